package docsearch

import (
	"cmp"
	"slices"
	"strings"
	"unicode"
)

// maxTerms limits the words of a question that are used.
const maxTerms = 12

// stopWords frame a question, and say nothing of its subject.
var stopWords = strings.Fields(`a about am an and any are as at be being but by can configure could did do does doesn don for
	from get getting have how i if in is it just kind know m me more my need of on or our possible problem problems s should
	some specific support supported t that the there this to trivet up use using want way we what when where which why will
	with work would you your`)

func isStopWord(word string) bool { return slices.Contains(stopWords, word) }

// manualWords has the manual's term for a common word. The word itself is so rare there that it would outweigh all others.
var manualWords = map[string]string{"email": "mail", "cert": "certificate", "admin": "administrator", "instance": "node"}

// synonyms has a second term that a word may mean.
var synonyms = map[string]string{
	"user": "account", "create": "add", "delete": "remove", "update": "upgrade", "ssl": "tls", "spam": "junk",
	"ram": "memory", "outgoing": "outbound", "incoming": "inbound", "maximum": "limit", "excel": "xlsx",
}

// termsOf returns an FTS5 expression for each word of a question that matters.
func termsOf(question string) (terms []string) {
	separates := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	question = strings.ReplaceAll(strings.ToLower(question), "e-mail", "email")

	words := strings.FieldsFunc(question, separates)
	if subject := slices.DeleteFunc(slices.Clone(words), isStopWord); len(subject) > 0 {
		words = subject // otherwise the stop words are the subject, as in SQL's WITH or USING
	}

	for _, word := range words {
		singular := strings.TrimSuffix(word, "s")
		term := `"` + cmp.Or(manualWords[singular], word) + `"`
		if other := synonyms[singular]; other != "" {
			term += ` OR "` + other + `"`
		}

		if len(terms) < maxTerms && !slices.Contains(terms, term) {
			terms = append(terms, term)
		}
	}
	return terms
}
