package paging

import (
	"cmp"
	"fmt"
	"strings"
	"unicode"
)

// Bounds of a search in SQL: each number of words is a statement to prepare and keep.
const (
	maxWords       = 16
	maxSearchBytes = 2000
)

// Where is the search as a condition for SQLite. text is an expression for all that a row shows.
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

// Bounds are the arguments of "LIMIT ? OFFSET ?".
func (r Request) Bounds() []any { return []any{cmp.Or(r.Limit, -1), r.Offset} }

// glob matches what contains a word. SQLite's lower knows ASCII only, so other letters are listed
// in all their cases, and so is i for the sake of İ.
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
