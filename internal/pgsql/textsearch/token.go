package textsearch

import (
	"iter"
	"strings"
	"unicode"
	"unicode/utf8"

	"trivet/internal/base/unicode15"
)

// kind is the class of a token. It merges those of PostgreSQL's parser that no caller tells apart.
type kind uint8

const (
	none     kind = iota
	blank         // white space and punctuation
	tag           // of HTML or XML
	markup        // an entity, or the scheme of a URL
	word          // letters
	compound      // words with hyphens between them; its parts follow
	mixed         // a compound with digits; its parts follow
	url           // its host and its path follow
	number
	literal // letters with digits, a host, a path or an address
)

type token struct {
	kind kind
	text string
}

// scanner splits a text into tokens. Its methods take the position where something may begin, and
// return where it ends, or 0 if it is not there.
type scanner struct {
	text    string
	ignores bool // within <script> or <style>
	work    budget
}

// tokens yields the tokens of a text. Without compounds and URLs, they add up to the text.
func tokens(text string) iter.Seq[token] {
	return func(yield func(token) bool) {
		s := &scanner{text: text}
		for at := 0; at < len(text); {
			k, end := s.next(at)
			t := token{k, text[at:end]}
			if !yield(t) || !yieldParts(t, yield) {
				return
			}
			if at = end; (k == compound || k == mixed) && s.at(at) == '-' && isAlnum(s.at(at+1)) {
				at++
				if !yield(token{blank, "-"}) { // no sign
					return
				}
			}
		}
	}
}

func yieldParts(t token, yield func(token) bool) bool {
	switch t.kind {
	case url:
		path := strings.IndexByte(t.text, '/')
		return yield(token{literal, t.text[:path]}) && yield(token{literal, t.text[path:]})
	case compound, mixed:
		first := true
		for part := range strings.SplitSeq(t.text, "-") {
			k := word
			if strings.ContainsFunc(part, isDigit) {
				k = literal
			}
			if !first && !yield(token{blank, "-"}) || !yield(token{k, part}) {
				return false
			}
			first = false
		}
	}
	return true
}

const end rune = -1

func isDigit(r rune) bool      { return r >= '0' && r <= '9' }
func isASCII(r rune) bool      { return r|0x20 >= 'a' && r|0x20 <= 'z' }
func isASCIIAlnum(r rune) bool { return isASCII(r) || isDigit(r) }
func isAlnum(r rune) bool      { return isLetter(r) || isDigit(r) }

func isLetter(r rune) bool {
	return isASCII(r) || r >= utf8.RuneSelf && (unicode15.IsLetterOrDigit(r) || unicode15.IsAlphabetic(r))
}

// inWord reports whether r continues a word.
func inWord(r rune) bool { return isAlnum(r) || r >= utf8.RuneSelf && unicode15.IsMark(r) }

func among(r rune, set string) bool { return r > 0 && strings.ContainsRune(set, r) }

func (s *scanner) at(i int) rune {
	if i >= len(s.text) {
		return end
	}
	r, _ := utf8.DecodeRuneInString(s.text[i:])
	return r
}

// skip returns the end of the characters from i on that are in a class.
func (s *scanner) skip(i int, in func(rune) bool) int {
	n := strings.IndexFunc(s.text[i:], func(r rune) bool { return !in(r) })
	if n < 0 {
		n = len(s.text) - i
	}
	s.work.spend(n + 1)
	return i + n
}

// next returns the token at i.
func (s *scanner) next(i int) (k kind, to int) {
	switch r := s.at(i); {
	case r == '<':
		k, to = tag, s.tag(i)
	case s.ignores:
	case isDigit(r):
		return s.numeric(i)
	case isLetter(r):
		return s.alphabetic(i)
	case r == '-' || r == '+':
		k, to = s.signed(i)
	case r == '&':
		k, to = markup, s.entity(i)
	case r == '~' || r == '/' || r == '.' && among(s.at(i+1), "./"):
		k, to = literal, s.path(i)
	}
	if to > 0 {
		return k, to
	}
	_, size := utf8.DecodeRuneInString(s.text[i:])
	return blank, s.skip(i+size, func(r rune) bool {
		return r != '<' && (s.ignores || !isAlnum(r) && !among(r, "-+&/"))
	})
}

// alphabetic returns the token that begins with a letter.
func (s *scanner) alphabetic(from int) (kind, int) {
	i := s.skip(from, isASCII)
	if r := s.at(i); i > from && (among(r, ".-_@") || isDigit(r)) {
		if k, to := s.address(from); to > 0 {
			return k, to
		}
	}
	if i > from && strings.HasPrefix(s.text[i:], "://") {
		return markup, i + len("://")
	} else if to := s.pathAfterWord(i); i > from && to > 0 {
		return literal, to
	}
	return s.word(from)
}

// word returns the token that begins with letters and digits, and is no host.
func (s *scanner) word(from int) (kind, int) {
	k, i := word, s.skip(from, inWord)
	if strings.ContainsFunc(s.text[from:i], isDigit) {
		if to := max(s.mailDomain(i), s.pathAfterWord(i)); to > 0 {
			return literal, to
		}
		k = literal
	}
	for s.at(i) == '-' && isLetter(s.at(s.skip(i+1, isDigit))) {
		k, i = compound, s.skip(i+1, inWord)
	}
	if k == compound && strings.ContainsFunc(s.text[from:i], isDigit) {
		k = mixed
	}
	return k, i
}

// numeric returns the token that begins with a digit.
func (s *scanner) numeric(from int) (kind, int) {
	i := s.skip(from, isDigit)
	if to := s.exponent(i); to > 0 {
		return number, to
	} else if k, to := s.address(from); to > 0 {
		return k, to
	} else if inWord(s.at(i)) {
		return s.word(from)
	} else if to := s.pathAfterWord(i); to > 0 && s.at(i) == '/' {
		return literal, to
	}
	to, _ := s.fraction(i)
	return number, to
}

// signed returns the number that begins with a sign. A version such as 1.2.3 has none.
func (s *scanner) signed(from int) (kind, int) {
	if !isDigit(s.at(from + 1)) {
		return none, 0
	}
	to, isVersion := s.fraction(s.skip(from+1, isDigit))
	if isVersion {
		return blank, from + 1
	}
	return number, to
}

// fraction returns the end of a number or a version whose first digits end at i.
func (s *scanner) fraction(i int) (to int, isVersion bool) {
	dots := 0
	for ; s.at(i) == '.' && isDigit(s.at(i+1)); dots++ {
		i = s.skip(i+1, isDigit)
	}
	if dots > 1 {
		return i, true
	}
	return max(i, s.exponent(i)), false
}

func (s *scanner) exponent(i int) int {
	if !among(s.at(i), "eE") {
		return 0
	}
	if i++; among(s.at(i), "+-") {
		i++
	}
	if !isDigit(s.at(i)) {
		return 0
	}
	return s.skip(i, isDigit)
}

// address returns the host, URL or mail address at from.
func (s *scanner) address(from int) (kind, int) {
	host, labels := s.host(from)
	if to := s.mailDomain(labels); to > 0 {
		return literal, to
	}
	inURL := func(r rune) bool { return r > ' ' && r < 0x7f && !among(r, "\"<>\\^`{|}") }
	if host > 0 && s.at(host) == '/' && inURL(s.at(host+1)) {
		return url, s.skip(host, inURL)
	}
	return literal, host
}

// host returns the end of the longest host name at i with its port, and the end of all that looks
// like the labels of one.
func (s *scanner) host(i int) (host, labels int) {
	for dotted := false; ; i++ {
		from, letters := i, s.skip(i, isASCII)
		if i = s.skip(letters, isASCIIAlnum); dotted && i == letters && i-from >= 2 {
			host = i
		}
		dotted = s.at(i) == '.'
		if !among(s.at(i), ".-_") || !isASCIIAlnum(s.at(i+1)) {
			break
		}
	}
	if host == i && s.at(i) == ':' && isDigit(s.at(i+1)) {
		host = s.skip(i+1, isDigit)
	}
	return host, i
}

// mailDomain returns the end of @ and a host.
func (s *scanner) mailDomain(i int) (to int) {
	if s.at(i) == '@' && isASCIIAlnum(s.at(i+1)) {
		to, _ = s.host(i + 1)
	}
	return to
}

func startsName(r rune) bool { return isASCIIAlnum(r) || r == '_' }

// pathAfterWord returns the end of a file's name or path whose first word ends at i.
func (s *scanner) pathAfterWord(i int) int {
	if s.at(i) == '.' && startsName(s.at(i+1)) || s.at(i) == '/' {
		return s.path(i)
	}
	return 0
}

// path returns the end of the longest path of a file at i.
func (s *scanner) path(i int) (to int) {
	for ; ; i++ {
		s.work.spend(1)
		if strings.HasPrefix(s.text[i:], "..") {
			if i += 2; s.at(i) == end || s.at(i) == '/' || unicode.IsSpace(s.at(i)) {
				to = i
			}
		} else {
			if among(s.at(i), ".~") {
				i++
			}
			for startsName(s.at(i)) {
				i = s.skip(i, func(r rune) bool { return startsName(r) || r == '-' })
				to = i
				if s.at(i) == '.' && startsName(s.at(i+1)) {
					i++
				}
			}
		}
		if s.at(i) != '/' || s.at(i+1) == '/' {
			return to
		}
	}
}

func inXMLName(r rune) bool { return isAlnum(r) || among(r, ":_.-") }

func (s *scanner) entity(from int) int {
	i, in := from+1, inXMLName
	if r := s.at(i); r == '#' && among(s.at(i+1), "xX") {
		i, in = i+2, func(r rune) bool { return isDigit(r) || among(r|0x20, "abcdef") }
	} else if r == '#' {
		i, in = i+1, isDigit
	} else if !isASCII(r) && !among(r, ":_") {
		return 0
	}
	if to := s.skip(i, in); to > i && s.at(to) == ';' {
		return to + 1
	}
	return 0
}

func (s *scanner) tag(from int) int {
	i, rest := from+1, s.text[from+1:]
	switch r := s.at(i); {
	case strings.HasPrefix(rest, "!--"):
		length := strings.Index(rest[3:], "-->")
		if length < 0 {
			s.work.spend(len(rest) / 8)
			return 0
		}
		return i + length + len("!---->")
	case r == '!' && among(s.at(i+1), "dD"), r == '?' && s.at(i+1) == 'x':
		return s.attributes(i + 2)
	case r == '/' && isASCII(s.at(i+1)), isASCII(r), among(r, ":_"):
		i = s.skip(i+1, inXMLName)
	default:
		return 0
	}
	if strings.HasPrefix(s.text[i:], "/>") {
		return i + 2
	} else if s.at(i) != '>' && !unicode.IsSpace(s.at(i)) {
		return 0
	}
	name, closes := strings.CutPrefix(s.text[from+1:i], "/")
	if strings.EqualFold(name, "script") || strings.EqualFold(name, "style") {
		s.ignores = !closes
	}
	return s.attributes(i)
}

// attributes returns the end of a tag whose name ends at i.
func (s *scanner) attributes(i int) int {
	for {
		i = s.skip(i, func(r rune) bool {
			return isASCIIAlnum(r) || among(r, "=-_#/:.&?%~") || unicode.IsSpace(r)
		})
		quote := s.at(i)
		if quote == '>' {
			return i + 1
		} else if !among(quote, `"'`) {
			return 0
		}
		for i++; s.at(i) != quote; i++ {
			s.work.spend(1)
			if i >= len(s.text) {
				return 0
			} else if s.text[i] == '\\' {
				i++
			}
		}
		i++
	}
}
