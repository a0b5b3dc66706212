package textsearch

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// reader reads the text form of a vector or a query.
type reader struct{ text, rest, of string }

func (r *reader) fail() { fail("42601", "syntax error in %s: %.100q", r.of, r.text) }

// more skips white space, and reports whether anything follows.
func (r *reader) more() bool {
	r.rest = strings.TrimLeftFunc(r.rest, unicode.IsSpace)
	return r.rest != ""
}

func (r *reader) accept(prefix string) (found bool) {
	r.rest, found = strings.CutPrefix(r.rest, prefix)
	return found
}

// lexeme reads a word. Without quotes, it ends before white space, a colon or one of stops.
func (r *reader) lexeme(stops string) string {
	inQuotes := r.accept("'")
	var word []byte
	for {
		c, size := utf8.DecodeRuneInString(r.rest)
		switch {
		case r.accept(`\`), inQuotes && strings.HasPrefix(r.rest, "''") && r.accept("'"):
			_, size = utf8.DecodeRuneInString(r.rest)
		case inQuotes && r.accept("'"),
			!inQuotes && (size == 0 || unicode.IsSpace(c) || c == ':' && word != nil || among(c, stops)):
			if word == nil {
				r.fail()
			}
			return string(word)
		}
		if size == 0 {
			r.fail()
		}
		word, r.rest = append(word, r.rest[:size]...), r.rest[size:]
	}
}

// number reads digits. A large number becomes the largest int.
func (r *reader) number() int {
	rest := strings.TrimLeftFunc(r.rest, isDigit)
	if len(rest) == len(r.rest) {
		r.fail()
	}
	n, _ := strconv.Atoi(r.rest[:len(r.rest)-len(rest)])
	r.rest = rest
	return n
}

// weight reads the letter of a weight, and returns -1 if there is none.
func (r *reader) weight() int {
	if r.rest == "" || weightOf(r.rest[0]) < 0 {
		return -1
	}
	weight := weightOf(r.rest[0])
	r.rest = r.rest[1:]
	return weight
}

// positions reads the list after a lexeme of a vector, if there is one.
func (r *reader) positions() (all []Position) {
	for more := r.accept(":"); more; more = r.accept(",") {
		at := r.number()
		all = append(all, place(at, max(r.weight(), 0)))
		if at == 0 {
			r.fail()
		}
	}
	if next, _ := utf8.DecodeRuneInString(r.rest); all != nil && r.rest != "" && !unicode.IsSpace(next) {
		r.fail()
	}
	return all
}
