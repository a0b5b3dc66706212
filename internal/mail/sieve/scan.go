package sieve

import (
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"trivet/internal/base/textutil"
)

// kind is the type of a token or an argument, as error messages name it. The kind of a punctuation
// mark is the mark itself.
type kind string

const (
	endKind    kind = "the end of the script"
	nameKind   kind = "a name"
	tagKind    kind = "a tag"
	numberKind kind = "a number"
	stringKind kind = "a string"
	listKind   kind = "a list of strings"
)

type token struct {
	kind   kind
	line   int
	text   string // names and tags are in lower case
	number int64
}

func (t token) String() string {
	if t.kind == endKind || t.kind == stringKind || t.kind == numberKind {
		return string(t.kind)
	}
	return strconv.Quote(textutil.Truncate(t.text, 60))
}

// scanner splits a script into tokens (RFC 5228 section 8.1).
type scanner struct {
	rest string
	line int
}

func newScanner(source string) scanner {
	n := 0
	for line := range strings.Lines(source) {
		n++
		if !utf8.ValidString(line) || strings.Contains(line, "\x00") {
			failAt(n, "this is not UTF-8 text; save the script as UTF-8")
		}
		if strings.Contains(strings.TrimRight(line, "\r\n"), "\r") {
			failAt(n, "lines must end in LF or CRLF, not in CR")
		}
	}
	return scanner{strings.ReplaceAll(strings.TrimPrefix(source, "\ufeff"), "\r", ""), 1} // stored scripts may have the mark
}

func (s *scanner) take(n int) string {
	taken := s.rest[:n]
	s.rest, s.line = s.rest[n:], s.line+strings.Count(taken, "\n")
	return taken
}

func (s *scanner) takeWhile(is func(byte) bool) string { return s.take(span(s.rest, is)) }

// takeLine returns the rest of the line, and skips its end.
func (s *scanner) takeLine() (line string) {
	line, _, _ = strings.Cut(s.rest, "\n")
	s.take(min(len(line)+1, len(s.rest)))
	return line
}

// span returns the length of the longest prefix whose bytes satisfy is.
func span(s string, is func(byte) bool) (n int) {
	for n < len(s) && is(s[n]) {
		n++
	}
	return n
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }
func isSpace(c byte) bool { return c == ' ' || c == '\t' || c == '\n' }
func isWord(c byte) bool  { return c == '_' || 'a' <= c|0x20 && c|0x20 <= 'z' || isDigit(c) }

func (s *scanner) skipSpaceAndComments() {
	for {
		s.takeWhile(isSpace)
		switch {
		case strings.HasPrefix(s.rest, "#"):
			s.takeLine()
		case strings.HasPrefix(s.rest, "/*"):
			end := strings.Index(s.rest[2:], "*/")
			if end < 0 {
				failAt(s.line, "the comment has no closing */")
			}
			s.take(end + 4)
		default:
			return
		}
	}
}

func (s *scanner) next() token {
	s.skipSpaceAndComments()
	t := token{kind: endKind, line: s.line}
	if s.rest == "" {
		return t
	}
	switch c := s.rest[0]; {
	case c == '"':
		t.kind, t.text = stringKind, s.quoted()
	case len(s.rest) >= 5 && strings.EqualFold(s.rest[:5], "text:"):
		t.kind, t.text = stringKind, s.multiline()
	case isDigit(c):
		t.kind, t.number = numberKind, s.number()
	case isWord(c):
		t.kind, t.text = nameKind, strings.ToLower(s.takeWhile(isWord))
	case c == ':':
		t.kind, t.text = tagKind, s.take(1)+strings.ToLower(s.takeWhile(isWord))
	case strings.IndexByte(";,()[]{}", c) >= 0:
		t.text = s.take(1)
		t.kind = kind(t.text)
	default:
		r, _ := utf8.DecodeRuneInString(s.rest)
		failAt(s.line, `unexpected character %q; text must be in "double quotes"`, r)
	}
	return t
}

func (s *scanner) number() int64 {
	n, err := strconv.ParseInt(s.takeWhile(isDigit), 10, 64)
	unit := strings.ToUpper(s.takeWhile(isWord))
	shift, known := map[string]int{"": 0, "K": 10, "M": 20, "G": 30}[unit]
	if !known {
		failAt(s.line, "unknown unit %.20q; use K, M or G", unit)
	}
	if err != nil || n > math.MaxInt64>>shift {
		failAt(s.line, "the number is too large")
	}
	return n << shift
}

func (s *scanner) quoted() string {
	var b strings.Builder
	i := 1
	for ; i < len(s.rest) && s.rest[i] != '"'; i++ {
		if s.rest[i] == '\\' && i+1 < len(s.rest) {
			i++
		}
		b.WriteByte(s.rest[i])
	}
	if i == len(s.rest) {
		failAt(s.line, "the string has no closing quote")
	}
	s.take(i + 1)
	return strings.ReplaceAll(b.String(), "\n", "\r\n")
}

func (s *scanner) multiline() string {
	start := s.line
	if rest := strings.TrimSpace(s.takeLine()[len("text:"):]); rest != "" && rest[0] != '#' {
		failAt(start, `the text must begin on the line after "text:"`)
	}
	var b strings.Builder
	for line := s.takeLine(); line != "."; line = s.takeLine() {
		if s.rest == "" {
			failAt(start, "the text must end with a line that has only a dot")
		}
		if strings.HasPrefix(line, "..") {
			line = line[1:]
		}
		b.WriteString(line + "\r\n")
	}
	return b.String()
}
