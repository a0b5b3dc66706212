package richtext

import (
	"strings"
	"unicode"
)

// tabWidth is the distance between tab stops, in characters.
const tabWidth = 8

// hardened writes the indentation, tabs and runs of spaces in a line with non-breaking spaces, so that HTML
// keeps their width. The text begins at a column, counted from 0.
func hardened(text string, column int) string {
	var b strings.Builder
	previous := ' '
	for _, r := range text {
		width := 1
		if r == '\t' {
			width = tabWidth - column%tabWidth
		}
		if r == '\t' || r == ' ' && previous == ' ' {
			r = '\u00a0'
		}

		for range width {
			b.WriteRune(r)
		}
		previous, column = r, column+width
	}
	return b.String()
}

// softened replaces isolated non-breaking spaces, of which editors insert many, by ordinary spaces. One in
// column 0 is indentation, and stays.
func softened(text string, column int) string {
	out := []rune(text)
	isSpace := func(i int) bool { return i >= 0 && i < len(out) && unicode.IsSpace(out[i]) }
	for i, r := range out {
		if r == '\u00a0' && len(out) > 1 && column+i > 0 && !isSpace(i-1) && !isSpace(i+1) {
			out[i] = ' '
		}
	}
	return string(out)
}

// collapsed replaces each run of white space by one space, as HTML rendering does.
func collapsed(text string) string {
	var b strings.Builder
	space := false
	for _, r := range text {
		if r == ' ' || r == '\n' || r == '\t' || r == '\r' || r == '\f' {
			space = true
			continue
		}
		if space {
			b.WriteByte(' ')
			space = false
		}
		b.WriteRune(r)
	}
	if space {
		b.WriteByte(' ')
	}
	return b.String()
}
