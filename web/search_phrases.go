package web

import (
	"slices"
	"strings"
	"unicode"

	"trivet/internal/base/match"
)

// stopWords are the words of a question that do not say what is wanted.
var stopWords = strings.Fields("a an the my our i do does how to can is of for in on up set setup " +
	"change configure edit enable turn use mail email e")

// synonyms maps words to the one that the lists of everyday phrases use.
var synonyms = map[string]string{
	"create": "add", "new": "add", "make": "add", "delete": "remove",
	"user": "account", "employee": "account", "forgotten": "forgot", "lost": "forgot", "reset": "forgot",
}

// searchTerms returns the words that matter in a text, without case, accents and plural endings.
func searchTerms(text string) (words []string) {
	separates := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	for word := range strings.FieldsFuncSeq(match.Fold(text), separates) {
		if slices.Contains(stopWords, word) {
			continue
		}

		if len(word) > 3 {
			word = strings.TrimSuffix(word, "s")
		}
		if same := synonyms[word]; same != "" {
			word = same
		}
		words = append(words, word)
	}

	slices.Sort(words)
	return slices.Compact(words)
}

// fit says how well a query matches a list of phrases.
type fit int

const (
	noFit    fit = iota
	partFit      // the query begins words of a phrase
	wideFit      // the query has all words of a phrase, and others
	exactFit     // the query is a phrase
)

// fitOf compares the search terms of a query with phrases that commas separate.
func fitOf(query []string, phrases string) (best fit) {
	for phrase := range strings.SplitSeq(phrases, ",") {
		words := searchTerms(phrase)
		switch {
		case len(query) == 0 || len(words) == 0:
		case slices.Equal(query, words):
			return exactFit
		case !slices.ContainsFunc(words, func(word string) bool { return !slices.Contains(query, word) }):
			best = wideFit
		case match.Words(query).Begin(strings.Join(words, " ")):
			best = max(best, partFit)
		}
	}
	return best
}

// knownAs reports whether a query is one of the everyday names of a page, in the visitor's language
// or in English. The catalogue has them under "words." and the key of the page's label.
func (v *Visit) knownAs(label string, query []string) bool {
	key := "words." + label
	phrases := catalogues().For(v.Language, key).Texts[key] + "," + catalogues()[english].Texts[key]
	f := fitOf(query, phrases)
	return f == exactFit || f == partFit && len(strings.Join(query, "")) >= minTyped
}

// minTyped is how many bytes of an everyday name must be typed before it matches.
const minTyped = 4
