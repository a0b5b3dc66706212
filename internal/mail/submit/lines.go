package submit

import (
	"bytes"
	"cmp"
	"io"
	"strings"

	"trivet/storage/message"
)

var (
	errHeaderTooLarge = refuse(552, 3, 4, "Message header too large")
	errLineTooLong    = refuse(550, 6, 0, "Line too long in message")
	errBareCR         = refuse(550, 6, 0, "Bare CR in message (RFC 5321 section 2.3.8)")
	errBareLF         = refuse(550, 6, 0, "Bare LF in message (RFC 5321 section 2.3.8)")
	errNUL            = refuse(550, 6, 0, "NUL in message (RFC 5322 section 3.5)")
	errTooLargeToFix  = refuse(550, 6, 0,
		"Bare CR or LF in a message over 32 MiB; end its lines with CRLF (RFC 5321 section 2.3.8)")
)

const receivedPrefix = "received:"

// LineChecker checks the lines of a message as they are read, and records the first reason to refuse
// it. It keeps counting after that, because an SMTP server must read the whole message before it
// can reply (RFC 5321 section 4.2.5).
type LineChecker struct {
	limits  *Limits
	lenient bool // a bare LF ends a line, and a bare CR is allowed
	err     error

	hasBare     bool // a CR or LF by itself
	hasLongLine bool // longer than [message.MaxLine]

	size       int64
	headerSize int64
	hops       int // Received fields
	inBody     bool
	lineLength int                       // length of the unfinished line
	lineStart  [len(receivedPrefix)]byte // first bytes of the unfinished line
	afterCR    bool                      // the last byte was a CR
}

// NewLineChecker returns a checker for one message. A user's message may have a bare CR or LF;
// [Transaction.Read] converts them.
func (s *Service) NewLineChecker(fromUser bool) LineChecker {
	return LineChecker{limits: &s.cfg.Limits, lenient: fromUser}
}

// Err returns the first reason to refuse the message, or nil.
func (c *LineChecker) Err() error { return c.err }

// Size returns the number of bytes checked so far.
func (c *LineChecker) Size() int64 { return c.size }

// Refuse records a reason to refuse the message, unless there already is one.
func (c *LineChecker) Refuse(err error) {
	if c.err == nil {
		c.err = err
	}
}

// Check checks the next bytes of the message.
func (c *LineChecker) Check(p []byte) {
	for line := range bytes.Lines(p) {
		c.CheckLine(line)
	}
}

// CheckLine checks a line or a part of one, in which only the last byte may be an LF. It reports
// whether the line has ended in CRLF.
func (c *LineChecker) CheckLine(piece []byte) bool {
	c.size += int64(len(piece))
	if !c.inBody {
		c.checkHeader(piece)
	}
	c.lineLength += len(piece)
	ended := c.checkLineEnd(piece)
	c.hasLongLine = c.hasLongLine || c.lineLength > message.MaxLine+len(crlf)
	switch {
	case bytes.IndexByte(piece, 0) >= 0:
		// RFC 5322 section 3.5 does not allow NUL, and an IMAP literal cannot carry it (RFC 9051
		// section 9).
		c.Refuse(errNUL)
	case c.limits.MessageBytes > 0 && c.size > c.limits.MessageBytes:
		c.Refuse(ErrTooLarge)
	case c.limits.LineBytes > 0 && c.lineLength > c.limits.LineBytes:
		c.Refuse(errLineTooLong)
	}
	if ended || c.lenient && bytes.HasSuffix(piece, []byte("\n")) {
		c.inBody = c.inBody || c.lineLength == len(crlf) && ended || c.lineLength == 1
		c.lineLength = 0
	}
	return ended
}

// checkLineEnd allows CR and LF only as CRLF (RFC 5321 section 2.3.8). A server that takes either
// alone for a line end would see a different message, which is how SMTP smuggling works.
func (c *LineChecker) checkLineEnd(piece []byte) (endsInCRLF bool) {
	afterCR := c.afterCR
	rest, lf := bytes.CutSuffix(piece, []byte("\n"))
	if len(rest) > 0 {
		if afterCR {
			c.noteBare(errBareCR)
		}
		rest, afterCR = bytes.CutSuffix(rest, []byte("\r"))
		if bytes.IndexByte(rest, '\r') >= 0 {
			c.noteBare(errBareCR)
		}
	}
	if lf && !afterCR {
		c.noteBare(errBareLF)
	}
	c.afterCR = afterCR && !lf
	return afterCR && lf
}

// noteBare refuses a bare CR or LF, unless it will be repaired.
func (c *LineChecker) noteBare(refusal error) {
	c.hasBare = true
	if !c.lenient {
		c.Refuse(refusal)
	}
}

// checkHeader limits the size of the header and its Received fields (RFC 5321 section 6.3).
func (c *LineChecker) checkHeader(piece []byte) {
	c.headerSize += int64(len(piece))
	if c.limits.HeaderBytes > 0 && c.headerSize > c.limits.HeaderBytes {
		c.Refuse(errHeaderTooLarge)
	}
	if c.lineLength >= len(c.lineStart) {
		return
	}
	n := copy(c.lineStart[c.lineLength:], piece)
	if c.lineLength+n < len(c.lineStart) ||
		!strings.EqualFold(string(c.lineStart[:]), receivedPrefix) {
		return
	}
	if c.hops++; c.limits.Hops > 0 && c.hops > c.limits.Hops {
		c.Refuse(errLoop)
	}
}

// End must be called after the last byte.
func (c *LineChecker) End() {
	if c.afterCR {
		c.noteBare(errBareCR)
	}
}

// checkedReader passes a message through a LineChecker, and stops at the first refusal.
type checkedReader struct {
	r     io.Reader
	lines *LineChecker
}

func (r *checkedReader) Read(p []byte) (int, error) {
	n, err := r.r.Read(p)
	r.lines.Check(p[:n])
	if err == io.EOF {
		r.lines.End()
	} else if err != nil {
		err = Temporary(err)
	}
	return n, cmp.Or(r.lines.err, err)
}

// maxFixed is the size of the largest message whose lines are fixed, which is done in memory.
const maxFixed = 32 << 20

// fixLines rewrites a user's spooled message so that every server accepts it: lines end in CRLF, and
// none is longer than RFC 5322 section 2.1.1 allows. Signed content keeps its long lines. fixLines
// returns the resulting size of the header.
func fixLines(s *spool, checked *LineChecker) (headerSize int64, _ error) {
	switch {
	case !checked.lenient || !checked.hasBare && !checked.hasLongLine:
		return checked.headerSize, nil
	case s.size > maxFixed && checked.hasBare:
		return 0, errTooLargeToFix
	case s.size > maxFixed:
		return checked.headerSize, nil // most servers accept long lines
	}
	raw, err := io.ReadAll(s.readerFrom(0))
	if err == nil {
		raw, err = message.ShortenLines(withoutBare(raw))
	}
	if err == nil {
		s.reset()
		_, err = s.Write(raw)
	}
	if err != nil {
		return 0, Temporary(err)
	}
	fixed := LineChecker{limits: checked.limits}
	fixed.Check(raw)
	return fixed.headerSize, fixed.err
}

// withoutBare ends lines in CRLF. Any other CR is dropped at the end of a line, and elsewhere becomes a
// space, as in Postfix: a line break would let a field's value add another field.
func withoutBare(text []byte) []byte {
	fixed := make([]byte, 0, len(text)+len(text)/30)
	for line := range bytes.Lines(text) {
		for _, c := range bytes.TrimRight(line, crlf) {
			if c == '\r' {
				c = ' '
			}
			fixed = append(fixed, c)
		}
		if line[len(line)-1] == '\n' {
			fixed = append(fixed, crlf...)
		}
	}
	return fixed
}
