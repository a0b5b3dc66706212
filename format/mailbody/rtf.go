package mailbody

import (
	"encoding/hex"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"

	"trivet/storage/message"
)

// rtfHidden lists the control words whose groups contain no document text.
var rtfHidden = []string{"*", "fonttbl", "colortbl", "stylesheet", "info", "pict", "object"}

var rtfCharacters = map[string]uint16{
	"par": '\n', "line": '\n', "row": '\n', "\n": '\n', "\r": '\n', "tab": '\t', "cell": '\t',
	"~": ' ', "_": '-', "endash": '–', "emdash": '—', "bullet": '•',
	"lquote": '‘', "rquote": '’', "ldblquote": '“', "rdblquote": '”',
}

type rtfReader struct {
	rest     string
	text     []uint16
	pending  []byte // in charset
	charset  string
	depth    int
	hidden   int // the depth of the group that is left out; 0: none
	fallback int // bytes that follow each \u for old readers
	skip     int // fallback bytes still to skip
}

// rtfText returns the text of RTF, read in the code page of the document; fonts are ignored.
func rtfText(rtf []byte) string {
	r := &rtfReader{rest: string(rtf), fallback: 1}
	for r.rest != "" {
		switch c := r.take(1)[0]; c {
		case '{':
			r.depth++
		case '}':
			if r.depth--; r.depth < r.hidden {
				r.hidden = 0
			}
		case '\\':
			r.control(r.word())
		case '\r', '\n', 0:
		default:
			r.put(c)
		}
	}
	r.flush()
	return strings.TrimSpace(string(utf16.Decode(r.text)))
}

func (r *rtfReader) take(n int) (s string) {
	n = min(n, len(r.rest))
	s, r.rest = r.rest[:n], r.rest[n:]
	return s
}

// word reads what follows a backslash: a symbol, or a name and its number.
func (r *rtfReader) word() (name string, n int) {
	run := func(set string) string {
		return r.take(len(r.rest) - len(strings.TrimLeft(r.rest, set)))
	}
	if name = run("abcdefghijklmnopqrstuvwxyz"); name == "" {
		return r.take(1), 0
	}
	n, _ = strconv.Atoi(run("-") + run("0123456789")) // none is 0
	r.rest = strings.TrimPrefix(r.rest, " ")
	return name, n
}

func (r *rtfReader) control(name string, n int) {
	switch {
	case name == "bin":
		r.take(max(n, 0))
	case r.hidden > 0:
	case slices.Contains(rtfHidden, name):
		r.hidden = r.depth
	case name == "ansicpg":
		r.charset = charsetOf(uint32(n))
	case name == "uc":
		r.fallback = n
	case name == "u":
		r.flush()
		r.text, r.skip = append(r.text, uint16(n)), r.fallback
	case name == "'":
		if b, _ := hex.DecodeString(r.take(2)); len(b) == 1 {
			r.put(b[0])
		}
	case name == `\`, name == "{", name == "}":
		r.put(name[0])
	case rtfCharacters[name] != 0:
		r.flush()
		r.text = append(r.text, rtfCharacters[name])
	}
}

func (r *rtfReader) put(c byte) {
	if r.skip > 0 {
		r.skip--
	} else if r.hidden <= 0 {
		r.pending = append(r.pending, c)
	}
}

func (r *rtfReader) flush() {
	if len(r.pending) == 0 {
		return
	}
	for _, c := range message.DecodeCharset(r.charset, r.pending) {
		r.text = utf16.AppendRune(r.text, c)
	}
	r.pending = r.pending[:0]
}
