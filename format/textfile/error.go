package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"unicode/utf8"

	"trivet/internal/base/lazyregexp"
)

// Error says that a file is not UTF-8, and that no named charset settles how to read it.
type Error struct {
	// Lines has the first lines that cannot be read, at least one.
	Lines []Line
	// Charset is the named charset, in which the line is not valid either.
	Charset string
	// UTF8Line is a line in UTF-8 that the named charset would spoil, or 0.
	UTF8Line int
	// Final says that naming a charset is impossible, or would not help.
	Final bool
}

// Line is a line of a file that is not UTF-8.
type Line struct {
	Number int
	Text   []byte // around the first invalid byte; nil if it may hold a secret
}

func (e *Error) Error() string {
	line := e.Lines[0]
	quoted := ""
	if line.Text != nil {
		quoted = fmt.Sprintf(" (%q)", line.Text)
	}

	switch {
	case e.UTF8Line > 0:
		return fmt.Sprintf("the file mixes charsets: line %d has UTF-8, but line %d is not UTF-8%s; "+
			"correct one of them, and save the file as UTF-8", e.UTF8Line, line.Number, quoted)
	case e.Charset != "":
		return fmt.Sprintf("line %d is neither UTF-8 nor %s%s; name another charset with --charset", line.Number, e.Charset, quoted)
	case e.Final:
		return fmt.Sprintf("line %d is not UTF-8%s; save the file as UTF-8", line.Number, quoted)
	}
	return fmt.Sprintf("line %d is not UTF-8%s; name the file's charset, "+
		"as in --charset windows-1252 (Western Europe), windows-1250 (Central Europe) or windows-1251 (Cyrillic)", line.Number, quoted)
}

// Conceal removes the file's text from an error of this package that is not wrapped yet, and returns the error.
func Conceal(err error) error {
	if ambiguous, ok := errors.AsType[*Error](err); ok {
		for i := range ambiguous.Lines {
			ambiguous.Lines[i].Text = nil
		}
	}
	return err
}

// shownBytes is how much of a line is shown on each side of its first invalid byte.
const shownBytes = 60

var secretWord = lazyregexp.New(`(?i)passw|secret|token`)

// lineAt returns the line of text that has an invalid byte at an offset.
func lineAt(number int, text []byte, at int) Line {
	rest := text[at:min(len(text), at+shownBytes)]
	if end := bytes.IndexAny(rest, "\r\n"); end >= 0 {
		rest = rest[:end]
	}

	shown := append(bytes.Clone(lastLine(text[:at])), rest...)
	if secretWord.MatchString(string(shown)) {
		shown = nil
	}
	return Line{number, shown}
}

// lastLine returns what follows the last line break, as far as it is shown.
func lastLine(text []byte) []byte {
	text = text[max(len(text)-shownBytes, 0):]
	return text[bytes.LastIndexAny(text, "\r\n")+1:]
}

// firstInvalid returns the offset of the first byte that is not UTF-8, or -1.
func firstInvalid(text []byte) int {
	if utf8.Valid(text) {
		return -1
	}
	for at := 0; ; {
		r, size := utf8.DecodeRune(text[at:])
		if r == utf8.RuneError && size == 1 {
			return at
		}
		at += size
	}
}

// lineCount counts lines that end with LF, CRLF or CR.
type lineCount struct{ lf, cr int }

func (c *lineCount) add(text []byte) {
	c.lf += bytes.Count(text, []byte("\n"))
	c.cr += bytes.Count(text, []byte("\r"))
}

// next returns the number of the line that has not ended.
func (c lineCount) next() int {
	if c.lf == 0 {
		return c.cr + 1
	}
	return c.lf + 1
}
