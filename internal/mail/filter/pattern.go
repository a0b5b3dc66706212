package filter

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// pattern is the value of a [Text], ready to be looked for in normalized text.
type pattern struct {
	needle  string
	compare Compare
	extent  Extent
}

func newPattern(f Text) pattern {
	return pattern{f.Compare.normalize(f.Value), f.Compare, f.Extent}
}

// in reports whether a whole text matches.
func (p pattern) in(text string) bool { return p.inWindow(text, true, true) }

// overlap is how many bytes of a window the next one must repeat: a needle, and a character on
// either side of it.
func (p pattern) overlap() int { return len(p.needle) + 2*utf8.UTFMax }

// inWindow reports whether a stretch of a longer text matches. first and last say whether the
// window reaches the beginning and the end of that text.
func (p pattern) inWindow(text string, first, last bool) bool {
	switch {
	case p.extent == Whole:
		return first && last && strings.TrimSpace(text) == p.needle
	case p.extent == Substring || p.needle == "":
		return strings.Contains(text, p.needle)
	}
	for start := 0; ; start++ {
		i := strings.Index(text[start:], p.needle)
		if i < 0 {
			return false
		}
		start += i
		before, after := text[:start], text[start+len(p.needle):]
		if !first && len(before) < utf8.UTFMax || !last && len(after) < utf8.UTFMax {
			continue // the neighbouring window sees both sides
		}
		previous, _ := utf8.DecodeLastRuneInString(before)
		next, _ := utf8.DecodeRuneInString(after)
		if !inWord(previous) && !inWord(next) {
			return true
		}
	}
}

func inWord(r rune) bool { return unicode.In(r, unicode.Letter, unicode.Digit, unicode.Mark) }
