// Package match compares what a user types with names, for completion and search. Case, accents
// and the order of words do not matter.
package match

import (
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// Fold removes case and accents from text.
func Fold(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.Is(unicode.Mn, r) {
			return -1
		}
		return unicode.ToLower(r)
	}, norm.NFD.String(text))
}

// Words holds the folded words of a query. Without any, it matches everything.
type Words []string

// New splits a query into words.
func New(query string) Words {
	return slices.Compact(slices.Sorted(strings.FieldsSeq(Fold(query))))
}

// In reports whether text contains every word.
func (w Words) In(text string) bool {
	text = Fold(text)
	return !slices.ContainsFunc(w, func(word string) bool { return !strings.Contains(text, word) })
}

// Begin reports whether every word begins a word of text.
func (w Words) Begin(text string) bool {
	text = " " + Fold(text)
	return !slices.ContainsFunc(w, func(word string) bool { return !strings.Contains(text, " "+word) })
}

// Best returns the items whose text contains every word. Those in which the words begin words come
// first; otherwise the order is kept.
func Best[T any](w Words, items []T, text func(T) string) []T {
	var first, rest []T
	for _, item := range items {
		switch text := text(item); {
		case !w.In(text):
		case w.Begin(text):
			first = append(first, item)
		default:
			rest = append(rest, item)
		}
	}
	return append(first, rest...)
}
