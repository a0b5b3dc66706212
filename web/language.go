package web

import (
	"embed"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/text/feature/plural"
	"golang.org/x/text/language"
)

//go:embed messages
var messageFiles embed.FS

// english is the fallback for unsupported languages and missing texts.
const english = "en"

// catalogue has the texts of a language.
type catalogue struct {
	tag         language.Tag
	rightToLeft bool
	texts       map[string]string
}

// catalogues returns the catalogue of every language, by language code.
var catalogues = sync.OnceValue(func() map[string]*catalogue {
	all, err := readCatalogues(messageFiles)
	if err != nil {
		panic(err) // the files are part of the program
	}
	return all
})

// readCatalogues reads messages/LANGUAGE.json and messages/SECTION.LANGUAGE.json.
func readCatalogues(files fs.FS) (map[string]*catalogue, error) {
	names, err := fs.Glob(files, "messages/*.json")
	all := map[string]*catalogue{}
	for _, name := range names {
		parts := strings.Split(path.Base(name), ".")
		code := parts[len(parts)-2]
		if all[code] == nil {
			tag := language.Make(code)
			script, _ := tag.Script()
			all[code] = &catalogue{tag: tag,
				rightToLeft: script.String() == "Arab" || script.String() == "Hebr"}
		}
		data, err := fs.ReadFile(files, name)
		if err == nil {
			err = json.Unmarshal(data, &all[code].texts) // merges into the existing map
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	return all, err
}

// catalogueFor returns the language's catalogue if it has the key, otherwise the English one.
func catalogueFor(code, key string) *catalogue {
	if c := catalogues()[code]; c != nil && c.texts[key] != "" {
		return c
	}
	return catalogues()[english]
}

// translate formats the text for key in a language. An unknown key is used as the text.
func translate(code, key string, args ...any) string {
	return catalogueFor(code, key).text(key, args...)
}

func (c *catalogue) text(key string, args ...any) string {
	text, ok := c.texts[key]
	if !ok {
		text = key
	}
	if len(args) == 0 || !strings.Contains(text, "%") { // a singular such as "every week" has no verb
		return text
	}
	if c.rightToLeft {
		args = isolated(args)
	}
	return fmt.Sprintf(text, args...)
}

// isolated keeps names and addresses from being reordered with the sentence around them.
func isolated(args []any) []any {
	args = slices.Clone(args)
	for i, a := range args {
		if text, is := a.(string); is {
			args[i] = isolate(text)
		}
	}
	return args
}

func isolate(text string) string { return "\u2068" + text + "\u2069" }

// pluralSuffixes name CLDR's plural forms in keys. The form "other" is the key itself.
var pluralSuffixes = map[plural.Form]string{
	plural.Zero: ".zero", plural.One: ".one", plural.Two: ".two", plural.Few: ".few",
	plural.Many: ".many",
}

func (c *catalogue) pluralSuffix(n int) string {
	return pluralSuffixes[plural.Cardinal.MatchPlural(c.tag, max(n, -n, 0), 0, 0, 0, 0)]
}

// count formats the text for key in the plural form for n.
func (c *catalogue) count(key string, n int) string {
	if form := key + c.pluralSuffix(n); c.texts[form] != "" {
		key = form
	}
	digits := strconv.Itoa(n)
	return strings.Replace(c.text(key, n), digits, c.number(digits), 1)
}

// number localises the decimal number at the start of text. Four digits are not grouped.
func (c *catalogue) number(text string) string {
	unsigned := strings.TrimLeft(text, "+-")
	rest := strings.TrimLeft(unsigned, "0123456789")
	sign, whole := text[:len(text)-len(unsigned)], unsigned[:len(unsigned)-len(rest)]
	if len(whole) > 4 {
		for i := len(whole) - 3; i > 0; i -= 3 {
			whole = whole[:i] + c.texts["number.group"] + whole[i:]
		}
	}
	return sign + whole + strings.Replace(rest, ".", c.texts["number.point"], 1)
}

// Dir returns the writing direction of the visitor's language: ltr or rtl.
func (v *Visit) Dir() string {
	if c := catalogues()[v.Language]; c != nil && c.rightToLeft {
		return "rtl"
	}
	return "ltr"
}

// Languages returns the sorted codes of the available languages.
func (pageContext) Languages() []string { return slices.Sorted(maps.Keys(catalogues())) }

// LanguageName returns a language's name in that language.
func (pageContext) LanguageName(code string) string { return translate(code, "language.name") }

// languageOfRequest returns the language from the cookie, or else from Accept-Language.
func languageOfRequest(r *http.Request) string {
	if c, err := r.Cookie(languageCookie); err == nil && catalogues()[c.Value] != nil {
		return c.Value
	}
	return languageOf(r.Header.Get("Accept-Language"))
}

// languageOf picks a language by Accept-Language (RFC 9110 section 12.5.4).
func languageOf(field string) string {
	best, bestWeight := english, 0.0
	for item := range strings.SplitSeq(field, ",") {
		tag, parameter, _ := strings.Cut(strings.TrimSpace(item), ";")
		weight := 1.0
		if q, ok := strings.CutPrefix(strings.TrimSpace(parameter), "q="); ok {
			weight, _ = strconv.ParseFloat(q, 64) // an invalid weight counts as 0
		}
		primary, _, _ := strings.Cut(strings.ToLower(strings.TrimSpace(tag)), "-")
		if catalogues()[primary] != nil && weight > bestWeight {
			best, bestWeight = primary, weight
		}
	}
	return best
}

// setLanguage stores the chosen language in a cookie, and in the account's preferences for mail
// that the server writes.
func (s *Shell) setLanguage(w http.ResponseWriter, r *http.Request, v *Visit) error {
	chosen := r.PostFormValue("language")
	effective := chosen
	if catalogues()[chosen] == nil {
		chosen, effective = "", languageOf(r.Header.Get("Accept-Language"))
	}
	if v.LoggedIn() {
		s.keepLanguage(r.Context(), v.Account.ID, effective)
	}
	keepChoice(w, r, languageCookie, chosen)
	return nil
}
