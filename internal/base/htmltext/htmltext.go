// Package htmltext turns the tokens of HTML and XML into readable text.
package htmltext

import (
	"strings"
	"unicode/utf8"

	"golang.org/x/net/html/atom"

	"trivet/internal/base/textutil"
)

// Writer collects the text that a document shows. It collapses white space, and starts a new line
// for block elements and line breaks.
type Writer struct {
	out     strings.Builder
	limit   int
	hidden  atom.Atom // the element whose content is being skipped
	newline bool      // a line break is due before the next word
	space   bool      // a space is due before the next word
}

// firstText is the initial capacity of the text buffer, in bytes.
const firstText = 1024

// NewWriter returns a Writer that keeps up to limit bytes.
func NewWriter(limit int) *Writer {
	w := &Writer{limit: limit}
	w.out.Grow(min(limit, firstText))
	return w
}

// Full reports whether the text has reached the limit.
func (w *Writer) Full() bool { return w.out.Len() >= w.limit }

// Newline puts the next word on a new line.
func (w *Writer) Newline() { w.newline = true }

// Space separates the next word from the last.
func (w *Writer) Space() { w.space = true }

// Start records a start tag.
func (w *Writer) Start(a atom.Atom) {
	if w.hidden == 0 && isHidden(a) {
		w.hidden = a
	}
	w.tag(a)
}

// End records an end tag.
func (w *Writer) End(a atom.Atom) {
	if a == w.hidden {
		w.hidden = 0
	}
	w.tag(a)
}

// isHidden reports whether an element's content is not shown. All of these are raw text to the tokenizer or end before
// the body, so an unclosed one hides no more than a browser would.
func isHidden(a atom.Atom) bool {
	switch a {
	case atom.Script, atom.Style, atom.Title, atom.Noframes, atom.Iframe, atom.Textarea:
		return true
	}
	return false
}

// Text adds a run of text, its entities already resolved.
func (w *Writer) Text(b []byte) {
	for len(b) > 0 && w.hidden == 0 && !w.Full() {
		n := wordLength(b)
		if n == 0 {
			w.space = true
			_, size := utf8.DecodeRune(b)
			b = b[size:]
			continue
		}
		w.word(b[:n])
		b = b[n:]
	}
}

// wordLength returns the length of b up to the first ASCII white space or no-break space.
func wordLength(b []byte) int {
	for i, c := range b {
		if c <= ' ' || c == 0xc2 && i+1 < len(b) && b[i+1] == 0xa0 {
			return i
		}
	}
	return len(b)
}

func (w *Writer) word(b []byte) {
	switch {
	case w.out.Len() == 0:
	case w.newline:
		w.out.WriteByte('\n')
	case w.space:
		w.out.WriteByte(' ')
	}
	w.newline, w.space = false, false
	w.out.Write(b)
}

// tag records the line break or space that an element implies.
func (w *Writer) tag(a atom.Atom) {
	switch a {
	case atom.Br, atom.P, atom.Div, atom.Tr, atom.Table, atom.Li, atom.Ul, atom.Ol, atom.Dl, atom.Dt, atom.Dd, atom.H1,
		atom.H2, atom.H3, atom.H4, atom.H5, atom.H6, atom.Hr, atom.Pre, atom.Blockquote, atom.Article, atom.Section,
		atom.Header, atom.Footer, atom.Address, atom.Center, atom.Form, atom.Fieldset, atom.Figure, atom.Main, atom.Nav:
		w.newline = true
	case atom.Td, atom.Th, atom.Option, atom.Button:
		w.space = true
	}
}

// String returns the text, truncated to the limit at a character boundary.
func (w *Writer) String() string { return textutil.Truncate(w.out.String(), w.limit) }
