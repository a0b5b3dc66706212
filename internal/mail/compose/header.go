package compose

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"maps"
	"mime"
	"net/mail"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/emersion/go-message/textproto"
)

// Lengths in bytes, without CRLF (RFC 5322 section 2.1.1).
const (
	foldAt  = 76  // a longer line is folded if it has a space
	maxLine = 998 // no line is longer
	maxWord = 900 // leaves room for the name of the field
)

// header collects folded header fields in order, and the first error.
type header struct {
	fields [][]byte // each ends in CRLF
	err    error
}

func (h *header) fail(format string, args ...any) {
	h.err = cmp.Or(h.err, fmt.Errorf(format, args...))
}

func (h *header) append(other header) {
	h.fields, h.err = append(h.fields, other.fields...), cmp.Or(h.err, other.err)
}

// build converts the header for go-message. The fields are added in raw form because the library
// would respell their names (Message-Id) and insert spaces into long words. It writes the field
// that was added last first.
func (h *header) build() (out textproto.Header) {
	for _, field := range slices.Backward(h.fields) {
		out.AddRaw(field)
	}
	return out
}

// add adds a field whose value is the words, separated by spaces, and folds it between words. All
// generated fields pass through here, so its checks are what rules out header injection.
func (h *header) add(name string, words ...string) {
	if len(words) == 0 {
		return
	}
	if name == "" || strings.ContainsFunc(name, func(c rune) bool {
		return c <= ' ' || c > '~' || c == ':'
	}) {
		h.fail("%.200q is not a valid header field name", name)
		return
	}
	field, lineStart := []byte(name+":"), 0
	for i, word := range words {
		if i > 0 && word != "" && len(field)-lineStart+1+len(word) > foldAt {
			field = append(field, "\r\n"...)
			lineStart = len(field)
		}
		field = append(append(field, ' '), word...)
		if hasControl(word) || len(field)-lineStart > maxLine {
			h.fail("%s: %.200q is too long or contains a control character", name, word)
			return
		}
	}
	h.fields = append(h.fields, append(field, "\r\n"...))
}

// text adds a field of unstructured text, in encoded words (RFC 2047) where necessary.
func (h *header) text(name, value string) {
	switch value = singleLine(value); {
	case value == "":
	case mustEncode(value):
		h.add(name, encodedWords(value)...)
	default:
		h.add(name, strings.Split(mime.QEncoding.Encode("utf-8", value), " ")...)
	}
}

// id adds a field that holds one message id.
func (h *header) id(name, id string) {
	if id != "" {
		h.add(name, id)
	}
}

// addresses adds a field that holds a list of mailboxes.
func (h *header) addresses(name string, list ...mail.Address) {
	var words []string
	for i, a := range list {
		if !isAddress(a.Address) {
			h.fail("%s: %.200q is not a mail address of the form user@domain", name, a.Address)
			return
		}
		words = append(words, displayName(singleLine(a.Name))...)
		words = append(words, (&mail.Address{Address: a.Address}).String())
		if i < len(list)-1 {
			words[len(words)-1] += ","
		}
	}
	h.add(name, words...)
}

// isAddress reports whether an address can be written in angle brackets. The local part is quoted
// where necessary, but nothing protects the domain.
func isAddress(address string) bool {
	at := strings.LastIndexByte(address, '@')
	if at <= 0 || at == len(address)-1 || hasControl(address) || !utf8.ValidString(address) {
		return false
	}
	domain := address[at+1:]
	if literal, ok := strings.CutPrefix(domain, "["); ok && strings.HasSuffix(literal, "]") {
		domain = strings.ReplaceAll(literal[:len(literal)-1], ":", "")
	}
	return !strings.ContainsAny(domain, ` "(),:;<>[\]`)
}

// displayName returns the words of the name in front of an address.
func displayName(name string) []string {
	switch {
	case name == "":
		return nil
	case mustEncode(name) || strings.Contains(name, `\`) || strings.Count(name, `"`) > foldAt:
		// net/mail leaves a backslash in a Q-encoded word, and escaping quotes lengthens a word.
		return encodedWords(name)
	}
	const address = "a@b"
	written := (&mail.Address{Name: name, Address: address}).String()
	return strings.Split(strings.TrimSuffix(written, " <"+address+">"), " ")
}

// parameters adds a field such as Content-Type, folded between its parameters.
func (h *header) parameters(name, value string, params map[string]string) {
	words := []string{value}
	keys := slices.Sorted(maps.Keys(params))
	if len(keys) > 1 && keys[0] == "boundary" { // last, so that the first line shows the full type
		keys = append(keys[1:], keys[0])
	}
	for _, key := range keys {
		written := mime.FormatMediaType("x", map[string]string{key: params[key]})
		words[len(words)-1] += ";"
		words = append(words, strings.TrimPrefix(written, "x; "))
	}
	h.add(name, words...)
}

// mustEncode reports whether text needs encoded words even if it is ASCII: it would be mistaken
// for an encoded word, or it cannot be folded into short enough lines.
func mustEncode(text string) bool {
	if strings.Contains(text, "=?") {
		return true
	}
	start := 0 // of the current word, which includes the spaces after it
	for i := 1; i < len(text); i++ {
		if text[i-1] == ' ' && text[i] != ' ' {
			start = i
		}
		if i-start >= maxWord-2*foldAt {
			return true
		}
	}
	return false
}

// encodedWords encodes text as RFC 2047 words. Unlike [mime.WordEncoder], it also encodes ASCII.
func encodedWords(text string) (words []string) {
	const bytesPerWord = 39
	for text != "" {
		n := min(len(text), bytesPerWord)
		for n < len(text) && !utf8.RuneStart(text[n]) {
			n--
		}
		words = append(words, "=?utf-8?b?"+base64.StdEncoding.EncodeToString([]byte(text[:n]))+"?=")
		text = text[n:]
	}
	return words
}

// singleLine replaces control characters with spaces and invalid UTF-8 with U+FFFD, and trims the
// result.
func singleLine(text string) string {
	return strings.TrimSpace(strings.Map(func(c rune) rune {
		if isControl(c) {
			return ' '
		}
		return c
	}, text))
}

func isControl(c rune) bool { return c < ' ' || c == 0x7f }

func hasControl(text string) bool { return strings.ContainsFunc(text, isControl) }
