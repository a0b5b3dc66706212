package web

import (
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// cause recognises an English error of the layers below, which know no languages. As with gettext,
// the English text identifies the message: it is that of a key "cause.NAME" in the catalogue.
type cause struct {
	key     string
	pattern *regexp.Regexp
}

var causes = sync.OnceValue(func() (all []cause) {
	texts := catalogues()[english].Texts
	for _, key := range slices.Sorted(maps.Keys(texts)) {
		if strings.HasPrefix(key, "cause.") {
			pattern := strings.ReplaceAll(regexp.QuoteMeta(texts[key]), "%s", `("[^"]*"|[^\s;]+)`)
			all = append(all, cause{key, regexp.MustCompile(pattern)})
		}
	}
	return all
})

// families recognise errors that come from libraries or have many wordings. They apply if no cause does.
var families = []cause{
	{"form.line", regexp.MustCompile(`\bline (\d+)[:,]`)},
	{"form.rule", regexp.MustCompile(`\brule (\d+):`)},
	{"form.duration", regexp.MustCompile(`time: .*duration ("[^"]*")`)},
	{"form.zip", regexp.MustCompile(`not a valid zip file`)},
	{"form.connection", regexp.MustCompile(`dial tcp|lookup \S+:|x509: certificate|unsupported protocol scheme`)},
	{"form.limit", regexp.MustCompile(`an? (?:account|domain|site|environment) can (?:have|save) (?:at most )?(\d+)`)},
	{"form.limit", regexp.MustCompile(`at most (\d+) [a-z ]+ are allowed`)},
	{"form.account", regexp.MustCompile(`find account(?: \S+)?: not found`)},
	{"form.hold", regexp.MustCompile(`under a legal hold`)},
}

// rawCauses are the families whose own texts mean nothing to a visitor, even in English.
var rawCauses = []string{"form.duration", "form.zip", "form.account", "form.connection"}

// errorLocation matches the part of an error that tells where in a document it arose, or how much was done before.
var errorLocation = regexp.MustCompile(`\b(line|rule) \d+|after \d+ changes`)

// phraseOf returns the phrase that an error wraps, or that of its cause or family, or else one without a key.
// complete reports whether the phrase can replace the error's text.
func phraseOf(err error) (phrase Phrase, complete bool) {
	if phrase, ok := errors.AsType[Phrase](err); ok {
		return phrase, true
	}

	const maxText = 2000
	text := err.Error()
	if len(text) > maxText {
		return Phrase{}, false
	}
	if phrase := firstMatch(causes(), text); phrase.Key != "" && !strings.Contains(text, "\n") {
		return phrase, !errorLocation.MatchString(text)
	}

	phrase = firstMatch(families, text) // a list of problems has no single cause
	hasDetails := phrase.Key == "form.connection" || errorLocation.MatchString(text) || strings.Contains(text, "\n")
	return phrase, slices.Contains(rawCauses, phrase.Key) && !hasDetails
}

// firstMatch returns the phrase of the cause that comes first in a text, since general advice follows the
// specific fault.
func firstMatch(list []cause, text string) (phrase Phrase) {
	first := len(text)
	for _, c := range list {
		if at := c.pattern.FindStringIndex(text); at != nil && at[0] < first {
			first = at[0]
			phrase = Phrase{Key: c.key, Args: c.pattern.FindStringSubmatch(text)[1:]}
		}
	}
	return phrase
}
