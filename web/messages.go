package web

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"trivet/storage"
)

// Phrase is a catalogue key with its arguments. It lets code build a text before the reader's
// language is known.
type Phrase struct {
	Key  string   `json:"key,omitempty"` // empty: Args holds an untranslated text
	Args []string `json:"args,omitempty"`
}

// NewPhrase returns the phrase for key and args. The catalogue text may use only %s verbs.
func NewPhrase(key string, args ...any) Phrase {
	p := Phrase{Key: key}
	for _, a := range args {
		if d, is := a.(time.Duration); is {
			a = Duration(d)
		}
		p.Args = append(p.Args, fmt.Sprint(a))
	}
	return p
}

// Verbatim returns a phrase that is not translated, such as a name or a remote server's reply.
func Verbatim(text string) Phrase { return Phrase{Args: []string{text}} }

// String returns the text in English.
func (p Phrase) String() string { return p.in(english) }

// Error lets a phrase be the cause of an error.
func (p Phrase) Error() string { return p.String() }

func (p Phrase) in(language string) string {
	if p.Key == "" {
		return strings.Join(p.Args, "")
	}

	args := make([]any, len(p.Args))
	for i, a := range p.Args {
		args[i] = a
	}
	return translate(language, p.Key, args...)
}

// Say translates p into the visitor's language. On a page, it leaves out the clauses that name commands.
func (v *Visit) Say(p Phrase) string {
	if v.shell == nil {
		return v.SayAll(p)
	}
	return withoutShell(v.SayAll(p))
}

// SayAll translates p with its commands. It capitalises the first letter, unless the text is verbatim or
// begins with an argument.
func (v *Visit) SayAll(p Phrase) string {
	p.Key = v.variant(p.Key)
	text := v.withHostNames(p.in(v.Language))
	if strings.HasPrefix(translate(v.Language, p.Key), "%") || p.Key == "" {
		return text
	}
	return capitalized(text)
}

func capitalized(text string) string {
	first, size := utf8.DecodeRuneInString(text)
	return string(unicode.ToUpper(first)) + text[size:]
}

// Refusal returns an error with a catalogue text, which [Visit.Wrong] translates.
func Refusal(kind storage.Kind, key string, args ...any) error {
	return &storage.Error{Kind: kind, Err: NewPhrase(key, args...)}
}

// Wrong returns the text of err for a page, in the visitor's language. An error is translated if it wraps a
// [Phrase] or has a cause that the catalogue lists.
// Other errors exist only in English, as [PlainError] words them: for another language, summary is a generic
// text for the error's family or kind, and more is the English text if that tells more.
func (v *Visit) Wrong(err error) (summary, more string) {
	if words, ok := errors.AsType[Phrase](err); ok {
		return v.SayAll(words), ""
	}

	plain, kind := PlainError(err), keyOfKind(storage.KindOf(err))
	if plain == translate(english, kind) {
		plain = ""
	}

	cause, complete := phraseOf(err)
	switch {
	case v.Language == english && plain != "" && !slices.Contains(rawCauses, cause.Key):
		return plain, ""
	case complete:
		return v.SayAll(cause), ""
	case cause.Key != "":
		return v.SayAll(cause), plain
	}
	return v.T(kind), plain
}

// Reason describes a reason of a spam verdict in the visitor's language. name identifies the
// reason, and text is its recorded English text with details, or empty. If summary is a generic
// translation, more repeats text.
func (v *Visit) Reason(name, text string) (summary, more string) {
	if text != "" && v.Language == english {
		return text, ""
	}

	kind, _, _ := strings.Cut(name, ".") // every list.ZONE shares one text
	for _, key := range []string{"reason." + name, "reason." + kind} {
		if _, known := catalogues()[english].Texts[key]; known {
			return translate(v.Language, key), text
		}
	}
	return cmp.Or(text, name), ""
}
