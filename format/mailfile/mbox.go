package mailfile

import (
	"bytes"
	"io"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"trivet/internal/base/lazyregexp"
	"trivet/storage/message"
)

// Message is a message read from a mail file.
type Message struct {
	Octets []byte    // with CRLF line endings; nil if the message is too large
	Date   time.Time // when it was received, or else sent; zero: the file says neither
	Meta
	Span Span // in an mbox
	// Truncated reports that the message has more labels or keywords than were read into Meta.
	Truncated bool
	// Joined reports that another message seems to begin inside this one, at a line with a no-break
	// space after "From". No writer quotes such a line, so it may also be ordinary text.
	Joined bool
}

// Span locates a message in an mbox, excluding its "From " line.
type Span struct {
	Offset, Length int64
	counted        bool // the message has a valid Content-Length
	cr             bool // lines end with CR alone
}

// Read rereads the message's [Message.Octets] from the file.
func (s Span) Read(file io.ReaderAt) ([]byte, error) {
	raw := make([]byte, s.Length)
	if _, err := io.ReadFull(io.NewSectionReader(file, s.Offset, s.Length), raw); err != nil {
		return nil, err
	}
	if s.cr {
		crToLF(raw)
	}
	return unquote(raw, s.counted), nil
}

// HeadSize is the number of leading bytes needed to detect a file's format.
const HeadSize = 4096

const fromPrefix = "From "

func hasFrom(line []byte) bool { return bytes.HasPrefix(line, []byte(fromPrefix)) }

// plainSpaces replaces UTF-8 or Latin-1 no-break spaces, which come from copying a web page.
func plainSpaces(line []byte) []byte {
	if utf8.Valid(line) {
		return bytes.ReplaceAll(line, []byte("\u00a0"), []byte(" "))
	}
	return bytes.ReplaceAll(line, []byte("\xa0"), []byte(" "))
}

func trimLead(head []byte) []byte { return bytes.TrimLeft(head, "\ufeff \t\r\n") }

// IsMbox reports whether a file that begins with head is an mbox.
func IsMbox(head []byte) bool { return hasFrom(trimLead(head)) }

// The parts of a "From " line. Days and months may have their names in any language.
const (
	sender  = `(?:"[^"]*"\S*|\S+ at \S+|\S*)[ \t]+`
	weekday = `\pL{2,3}[.,]? +`
	month   = `\pL{3,4}\.? +`
	clock   = `\d\d?:\d\d(?::\d\d)?`
	zone    = `(?: *[+-]\d\d:?\d\d| *\(?[A-Z]{1,5}\)?)*`
	ctime   = weekday + month + `\d\d? +(?:` + clock + zone + ` +\d{2,4}|\d{4} +` + clock + `)`
	rfcTime = weekday + `\d\d? +` + month + `\d{2,4} +` + clock
)

var (
	datedLine = lazyregexp.New(
		`^From ` + sender + `((?:` + ctime + `|` + rfcTime + `)` + zone +
			`)(?: remote from \S+)?\s*$`)
	bareLine = lazyregexp.New(`^From -?\s*$`) // as Thunderbird writes it
	// senderLine matches a sender alone, or an address and a date that datedLine does not match.
	senderLine = lazyregexp.New(`^From (?:\S+|(?:\S+@\S+|MAILER-DAEMON|-)[ \t].*\d.*)\s*$`)
	fieldLine  = lazyregexp.New(`^[A-Za-z][\w.-]*:`)
)

// Split calls f for each message of an mbox (mboxo, mboxrd, mboxcl or mboxcl2). A message begins at
// a "From " line with a sender and a date, unless the line is inside a body with a valid
// Content-Length. An undated line counts only between an empty line and a header. A message of more
// than largest bytes has nil Octets.
func Split(r io.Reader, largest int64, f func(Message) error) error {
	s := &splitter{window: newWindow(r), largest: largest}
	head := s.peek(HeadSize)
	s.take(len(head) - len(trimLead(head)))
	s.undated = !datedLine.Match(plainSpaces(s.lineAt(0)))
	for line := s.lineAt(0); len(line) > 0 && !hasFrom(line); line = s.lineAt(0) {
		s.takeLine(func([]byte) {})
	}
	for len(s.peek(1)) > 0 {
		m := s.next()
		if s.failure() != nil {
			break
		}
		if err := f(m); err != nil {
			return err
		}
	}
	return s.failure()
}

type splitter struct {
	*window
	largest int64
	undated bool   // the first "From " line has no date, so the others need none
	raw     []byte // of the message that is being read
}

// next reads a "From " line and its message.
func (s *splitter) next() Message {
	from, joined := string(plainSpaces(s.lineAt(0))), false
	s.takeLine(func([]byte) {})
	span := Span{Offset: s.offset, cr: s.cr}
	s.raw = s.raw[:0]
	keep := func(piece []byte) {
		if span.Length += int64(len(piece)); span.Length <= s.largest {
			s.raw = append(s.raw, piece...)
		}
	}
	for inHeader, empty := true, false; !s.endsAt(0, empty); {
		empty, joined = isEmpty(s.lineAt(0)), joined || s.atMangledFrom()
		s.takeLine(keep)
		if inHeader && empty {
			n := s.contentLength()
			inHeader, span.counted = false, n > 0
			keep(s.take(n))
		}
	}
	m := Message{Span: span, Joined: joined}
	if span.Length <= s.largest {
		m.Octets = unquote(s.raw, span.counted)
		m.describe(from)
	}
	return m
}

// endsAt reports whether the file ends or another message begins at the given lookahead offset.
func (s *splitter) endsAt(at int, afterEmpty bool) bool {
	switch line := s.lineAt(at); {
	case !hasFrom(line):
		return len(line) == 0
	case datedLine.Match(plainSpaces(line)):
		return true
	default:
		if bareLine.Match(plainSpaces(line)) || s.undated && afterEmpty {
			return fieldLine.Match(s.lineAt(at + len(line)))
		}
		return afterEmpty && senderLine.Match(plainSpaces(line)) && s.headerAt(at+len(line))
	}
}

// atMangledFrom reports whether a message would begin here, but for a no-break space after "From".
func (s *splitter) atMangledFrom() bool {
	line := s.lineAt(0)
	if !bytes.HasPrefix(line, []byte("From")) || hasFrom(line) {
		return false
	}
	plain := plainSpaces(line)
	return (datedLine.Match(plain) || senderLine.Match(plain)) && fieldLine.Match(s.lineAt(len(line)))
}

// headerAt reports whether a message header begins at the given lookahead offset: only fields, at
// least one of them typical of mail.
func (s *splitter) headerAt(at int) bool {
	const maxHeader = 64 << 10 // bytes that are looked at
	mail := false
	for line := range bytes.Lines(s.peek(at + maxHeader)[at:]) {
		if isEmpty(line) {
			break
		}
		if line[0] != ' ' && line[0] != '\t' && !fieldLine.Match(line) {
			return false
		}
		mail = mail || mailField.Match(line)
	}
	return mail
}

// contentLength returns the current header's Content-Length if a message can end there, else 0.
func (s *splitter) contentLength() int {
	value, _ := message.FindHeader(s.raw, "Content-Length")
	n, err := strconv.Atoi(value)
	if err != nil || n <= 0 || int64(n) > s.largest || len(s.peek(n)) < n {
		return 0
	}
	line := s.lineAt(n)
	if isEmpty(line) && s.endsAt(n+len(line), true) || s.peek(n)[n-1] == '\n' && s.endsAt(n, true) {
		return n
	}
	return 0
}

func isEmpty(line []byte) bool { return len(bytes.TrimRight(line, "\r\n")) == 0 }

// gitDate stands in the "From " line of every patch that git writes.
const gitDate = "Mon Sep 17 00:00:00 2001"

// describe sets the date and metadata from the header and the optional "From " line.
func (m *Message) describe(from string) {
	header, _, _ := bytes.Cut(m.Octets, []byte("\r\n\r\n"))
	if match := datedLine.FindStringSubmatch(from); match != nil {
		_, date, _ := strings.Cut(match[1], " ") // "mar" may be a day of the week
		m.Date, _ = message.ParseDate(date)
	}
	if m.Date.Year() <= 1970 || strings.Contains(from, gitDate) {
		date, _ := message.FindHeader(header, "Date")
		if sent, ok := message.ParseDate(date); ok {
			m.Date = sent
		}
	}
	m.Meta, m.Truncated = metaOf(from, header)
}

// unquote converts a message to CRLF, and removes the mbox's trailing empty line and the ">" before
// quoted "From " lines. If one such line is unquoted, the writer quoted none (mboxcl2). A writer
// that uses Content-Length does not quote already quoted lines (mboxcl).
func unquote(raw []byte, counted bool) []byte {
	raw = bytes.TrimSuffix(bytes.TrimSuffix(raw, []byte("\n")), []byte("\r"))
	quotes := !bytes.Contains(raw, []byte("\n"+fromPrefix))
	out := make([]byte, 0, len(raw)+len(raw)/30)
	for line := range bytes.Lines(raw) {
		text := bytes.TrimRight(line, "\r\n")
		depth := len(text) - len(bytes.TrimLeft(text, ">"))
		if quotes && (depth == 1 || depth > 1 && !counted) && hasFrom(text[depth:]) {
			text = text[1:]
		}
		out = append(append(out, text...), "\r\n"...)
	}
	return out
}
