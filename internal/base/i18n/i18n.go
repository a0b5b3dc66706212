// Package i18n reads catalogues of translated texts, and formats texts, plurals and numbers.
package i18n

import (
	"embed"
	"encoding/json"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/text/feature/plural"
	"golang.org/x/text/language"
)

// Catalogue has the texts of a language.
type Catalogue struct {
	tag         language.Tag
	RightToLeft bool
	Texts       map[string]string
}

// Catalogues has the catalogue of every language, by language code.
type Catalogues map[string]*Catalogue

// Embedded returns a function that reads the catalogues in files at its first call.
func Embedded(files embed.FS) func() Catalogues {
	return sync.OnceValue(func() Catalogues {
		all, err := Read(files)
		if err != nil {
			panic(err) // the files are part of the program
		}
		return all
	})
}

// Read reads messages/LANGUAGE.json and messages/SECTION.LANGUAGE.json.
func Read(files fs.FS) (Catalogues, error) {
	names, err := fs.Glob(files, "messages/*.json")
	all := Catalogues{}
	for _, name := range names {
		parts := strings.Split(path.Base(name), ".")
		code := parts[len(parts)-2]
		if all[code] == nil {
			tag := language.Make(code)
			script, _ := tag.Script()
			all[code] = &Catalogue{tag: tag,
				RightToLeft: script.String() == "Arab" || script.String() == "Hebr"}
		}
		data, err := fs.ReadFile(files, name)
		if err == nil {
			err = json.Unmarshal(data, &all[code].Texts) // merges into the existing map
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	return all, err
}

// For returns the language's catalogue if it has the key, otherwise the English one.
func (all Catalogues) For(code, key string) *Catalogue {
	if c := all[code]; c != nil && c.Texts[key] != "" {
		return c
	}
	return all["en"]
}

// Text formats the text for key. An unknown key is used as the text.
func (c *Catalogue) Text(key string, args ...any) string {
	text, ok := c.Texts[key]
	if !ok {
		text = key
	}
	if len(args) == 0 || !strings.Contains(text, "%") { // a singular such as "every week" has no verb
		return text
	}
	if c.RightToLeft {
		args = isolated(args)
	}
	return fmt.Sprintf(text, args...)
}

// isolated keeps names and addresses from being reordered with the sentence around them.
func isolated(args []any) []any {
	args = slices.Clone(args)
	for i, a := range args {
		if text, is := a.(string); is {
			args[i] = Isolate(text)
		}
	}
	return args
}

// Isolate gives text a writing direction of its own.
func Isolate(text string) string { return "\u2068" + text + "\u2069" }

// pluralSuffixes name CLDR's plural forms in keys. The form "other" is the key itself.
var pluralSuffixes = map[plural.Form]string{
	plural.Zero: ".zero", plural.One: ".one", plural.Two: ".two", plural.Few: ".few",
	plural.Many: ".many",
}

// PluralSuffix returns the suffix of the keys for the plural form of n.
func (c *Catalogue) PluralSuffix(n int) string {
	return pluralSuffixes[plural.Cardinal.MatchPlural(c.tag, max(n, -n, 0), 0, 0, 0, 0)]
}

// Count formats the text for key in the plural form for n.
func (c *Catalogue) Count(key string, n int) string {
	if form := key + c.PluralSuffix(n); c.Texts[form] != "" {
		key = form
	}
	digits := strconv.Itoa(n)
	return strings.Replace(c.Text(key, n), digits, c.Number(digits), 1)
}

// Number localises the decimal number at the start of text. Four digits are not grouped.
func (c *Catalogue) Number(text string) string {
	unsigned := strings.TrimLeft(text, "+-")
	rest := strings.TrimLeft(unsigned, "0123456789")
	sign, whole := text[:len(text)-len(unsigned)], unsigned[:len(unsigned)-len(rest)]
	if len(whole) > 4 {
		for i := len(whole) - 3; i > 0; i -= 3 {
			whole = whole[:i] + c.Texts["number.group"] + whole[i:]
		}
	}
	return sign + whole + strings.Replace(rest, ".", c.Texts["number.point"], 1)
}
