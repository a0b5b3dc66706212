// Package printable keeps control characters out of names and away from terminals.
package printable

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"
)

// IsLine reports whether a text is valid UTF-8 without control characters or line breaks.
func IsLine(text string) bool {
	return utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool {
		return unicode.IsControl(r) || r == '\u2028' || r == '\u2029'
	})
}

// ASCII replaces every character outside printable ASCII with a question mark.
func ASCII(text string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' {
			return '?'
		}
		return r
	}, text)
}

// Escape replaces control characters and invalid UTF-8 by escapes such as \x1B, so that the text
// stays on one line and in one column.
func Escape(text string) string {
	return string(appendEscaped(nil, []byte(text), ""))
}

// appendEscaped escapes all control characters but those in keep. The escapes of the characters
// that JSON allows in a string are valid JSON.
func appendEscaped(out, text []byte, keep string) []byte {
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		switch {
		case r == utf8.RuneError && size == 1:
			out = fmt.Appendf(out, `\x%02X`, text[0])
		case !unicode.IsControl(r) || strings.ContainsRune(keep, r):
			out = append(out, text[:size]...)
		case r == '\t':
			out = append(out, `\t`...)
		case r == '\n':
			out = append(out, `\n`...)
		case r == '\r':
			out = append(out, `\r`...)
		case r < ' ':
			out = fmt.Appendf(out, `\x%02X`, r)
		default:
			out = fmt.Appendf(out, `\u%04X`, r)
		}
		text = text[size:]
	}
	return out
}

// Writer escapes like [Escape], but passes tabs and line feeds. It is safe for concurrent use.
type Writer struct {
	to      io.Writer
	mu      sync.Mutex
	partial []byte // the start of a character that the next write completes
}

// NewWriter returns a writer that escapes what it passes to w.
func NewWriter(w io.Writer) *Writer { return &Writer{to: w} }

// Write implements [io.Writer].
func (w *Writer) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	text := append(w.partial, p...)
	end := len(text)
	for i := max(0, end-utf8.UTFMax+1); i < end; i++ {
		if !utf8.FullRune(text[i:]) {
			end = i
		}
	}
	escaped := appendEscaped(make([]byte, 0, end), text[:end], "\t\n")
	w.partial = append(text[:0], text[end:]...)
	if _, err := w.to.Write(escaped); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Unwrap returns the stream below a [Writer], and any other stream unchanged.
func Unwrap(w io.Writer) io.Writer {
	if escaping, ok := w.(*Writer); ok {
		return escaping.to
	}
	return w
}
