package paging

import (
	"cmp"
	"fmt"
	"strings"
	"unicode"
)

// Limits of an SQL search. Each distinct number of words needs its own cached statement.
const (
	maxWords       = 16
	maxSearchBytes = 2000
)

// Where returns the search as an SQLite condition. text is an SQL expression for a row's searchable
// text.
func (r Request) Where(text string) (condition string, args []any, err error) {
	words := newMatcher(r.Search)
	if len(words) > maxWords || len(r.Search) > maxSearchBytes {
		return "", nil, fmt.Errorf("search for at most %d words and %d bytes", maxWords,
			maxSearchBytes)
	}
	for _, word := range words {
		args = append(args, glob(word))
	}
	return "true" + strings.Repeat(" AND lower("+text+") GLOB ?", len(words)), args, nil
}

// Bounds returns the arguments for "LIMIT ? OFFSET ?".
func (r Request) Bounds() []any { return []any{cmp.Or(r.Limit, -1), r.Offset} }

// glob returns a GLOB pattern for text that contains word. SQLite's lower handles only ASCII, so
// other letters are listed in all their cases, and so is i because of İ.
func glob(word string) string {
	pattern := []rune{'*'}
	for _, c := range word {
		if c <= unicode.MaxASCII && !strings.ContainsRune("*?[\x00i", c) {
			pattern = append(pattern, c)
			continue
		}
		pattern = append(pattern, '[', c, unicode.TurkishCase.ToUpper(c))
		for other := unicode.SimpleFold(c); other != c; other = unicode.SimpleFold(other) {
			pattern = append(pattern, other)
		}
		pattern = append(pattern, ']')
	}
	return string(append(pattern, '*'))
}
