package submit

import (
	"bytes"
	"cmp"
	"io"
	"strings"
	"sync"

	"trivet/storage/message"
)

var (
	errHeaderTooLarge = refuse(552, 3, 4, "Message header too large")
	errLineTooLong    = refuse(550, 6, 0, "Line too long in message")
	errSmuggling      = refuse(550, 6, 0, "Bare CR, LF or NUL beside a lone dot in message (RFC 5321 section 4.1.1.4)")
	errNUL            = refuse(550, 6, 0, "NUL in message header (RFC 5322 section 2.2)")
	errTooLargeToFix  = refuse(550, 6, 0,
		"Bare CR, LF or NUL in a message over 32 MiB; end its lines with CRLF (RFC 5321 section 2.3.8)")
)

const receivedPrefix = "received:"

// LineChecker checks the lines of a message as they are read, and records the first reason to refuse
// it. It keeps counting after that, because an SMTP server must read the whole message before it
// can reply (RFC 5321 section 4.2.5).
type LineChecker struct {
	limits   *Limits
	fromUser bool
	err      error

	hasBare     bool // a CR or LF by itself
	bareHeader  bool // the header has one
	hasNUL      bool
	hasLongLine bool // longer than [message.MaxLine]

	size       int64
	headerSize int64
	hops       int // Received fields
	inBody     bool
	lineLength int                       // length of the unfinished line
	lineStart  [len(receivedPrefix)]byte // first bytes of the unfinished line
	afterCR    bool                      // the last byte was a CR
}

// NewLineChecker returns a checker for one message. A message may have a bare CR or LF;
// [Transaction.Read] converts them.
func (s *Service) NewLineChecker(fromUser bool) LineChecker {
	return LineChecker{limits: &s.cfg.Limits, fromUser: fromUser}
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

	c.hasNUL = c.hasNUL || bytes.IndexByte(piece, 0) >= 0
	switch {
	case !c.inBody && c.hasNUL: // readers would disagree about the fields
		c.Refuse(errNUL)
	case c.limits.MessageBytes > 0 && c.size > c.limits.MessageBytes:
		c.Refuse(ErrTooLarge)
	case c.limits.LineBytes > 0 && c.lineLength > c.limits.LineBytes:
		c.Refuse(errLineTooLong)
	}

	if bytes.HasSuffix(piece, []byte("\n")) {
		c.inBody = c.inBody || c.lineLength == len(crlf) && ended || c.lineLength == 1
		c.lineLength = 0
	}
	return ended
}

// checkLineEnd notes a CR or LF that is not part of CRLF (RFC 5321 section 2.3.8).
func (c *LineChecker) checkLineEnd(piece []byte) (endsInCRLF bool) {
	afterCR := c.afterCR
	rest, lf := bytes.CutSuffix(piece, []byte("\n"))
	if len(rest) > 0 {
		if afterCR {
			c.noteBare()
		}
		rest, afterCR = bytes.CutSuffix(rest, []byte("\r"))
		if bytes.IndexByte(rest, '\r') >= 0 {
			c.noteBare()
		}
	}

	if lf && !afterCR {
		c.noteBare()
	}

	c.afterCR = afterCR && !lf
	return afterCR && lf
}

func (c *LineChecker) noteBare() {
	c.hasBare = true
	c.bareHeader = c.bareHeader || !c.inBody
}

// ChangesHeader reports whether converting the line ends may give the header other fields.
func (c *LineChecker) ChangesHeader() bool { return c.bareHeader }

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

	c.hops++
	if c.limits.Hops > 0 && c.hops > c.limits.Hops {
		c.Refuse(errLoop)
	}
}

// End must be called after the last byte.
func (c *LineChecker) End() {
	if c.afterCR {
		c.noteBare()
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

// hasFalseEnd reports whether a text has what a careless server takes for the end of a message, which
// is how SMTP smuggling works: a dot on a line with only NUL, or, if bare is set, on a line with a bare
// CR or LF at either end.
func hasFalseEnd(text []byte, bare bool) bool {
	isBreak := func(c byte) bool { return c == '\r' || c == '\n' }
	for i, c := range text {
		if c != '.' {
			continue
		}

		before := bytes.TrimRight(text[:i], "\x00")
		after := bytes.TrimLeft(text[i+1:], "\x00")
		if len(before) == 0 || len(after) == 0 || !isBreak(before[len(before)-1]) || !isBreak(after[0]) {
			continue
		}

		padded := len(before)+1+len(after) < len(text)
		regular := bytes.HasSuffix(before, []byte(crlf)) && bytes.HasPrefix(after, []byte(crlf))
		if padded || bare && !regular {
			return true
		}
	}
	return false
}

// CheckUnstuffed checks the byte after a dot that SMTP has removed from the start of a line.
func (c *LineChecker) CheckUnstuffed(next byte) {
	if !c.fromUser && (next == '\r' || next == '\n' || next == 0) {
		c.Refuse(errSmuggling)
	}
}

// maxFixed is the size of the largest message whose lines are fixed, which is done in memory.
const maxFixed = 32 << 20

// largeFixMu admits one large message at a time to memory, because anybody can send many.
var largeFixMu sync.Mutex

// fixLines rewrites a spooled message so that its lines end in CRLF. In a user's message, none is
// then longer than RFC 5322 section 2.1.1 allows, unless it is signed. fixLines returns the
// resulting size of the header.
func fixLines(s *spool, checked *LineChecker) (headerSize int64, _ error) {
	switch {
	case !checked.hasBare && !checked.hasNUL && !(checked.fromUser && checked.hasLongLine):
		return checked.headerSize, nil
	case s.size > maxFixed && (checked.hasBare || checked.hasNUL):
		return 0, errTooLargeToFix
	case s.size > maxFixed:
		return checked.headerSize, nil // most servers accept long lines
	}

	if s.size > spoolMemory {
		largeFixMu.Lock()
		defer largeFixMu.Unlock()
	}

	raw, err := io.ReadAll(s.readerFrom(0))
	if hasFalseEnd(raw, !checked.fromUser) {
		return 0, errSmuggling
	}
	if err != nil {
		return 0, Temporary(err)
	}

	raw = withoutBare(raw)
	if checked.fromUser {
		if raw, err = message.ShortenLines(raw); err != nil {
			return 0, Temporary(err)
		}
	}

	s.reset()
	if _, err := s.Write(raw); err != nil {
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
