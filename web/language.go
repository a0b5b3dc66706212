package web

import (
	"embed"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/base/i18n"
)

//go:embed messages
var messageFiles embed.FS

// english is the fallback for unsupported languages and missing texts.
const english = "en"

// catalogues returns the catalogue of every language, by language code.
var catalogues = i18n.Embedded(messageFiles)

// translate formats the text for key in a language. An unknown key is used as the text.
func translate(code, key string, args ...any) string {
	return catalogues().For(code, key).Text(key, args...)
}

// Dir returns the writing direction of the visitor's language: ltr or rtl.
func (v *Visit) Dir() string {
	if c := catalogues()[v.Language]; c != nil && c.RightToLeft {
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
	best := english
	bestWeight := 0.0
	for item := range strings.SplitSeq(field, ",") {
		tag, parameter, _ := strings.Cut(strings.TrimSpace(item), ";")
		weight := 1.0
		if q, ok := strings.CutPrefix(strings.TrimSpace(parameter), "q="); ok {
			weight, _ = strconv.ParseFloat(q, 64) // an invalid weight counts as 0
		}

		primary, _, _ := strings.Cut(strings.ToLower(strings.TrimSpace(tag)), "-")
		if catalogues()[primary] != nil && weight > bestWeight {
			best = primary
			bestWeight = weight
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
		chosen = ""
		effective = languageOf(r.Header.Get("Accept-Language"))
	}
	if v.LoggedIn() {
		s.saveLanguage(r.Context(), v.Account.ID, effective)
	}

	setChoiceCookie(w, r, languageCookie, chosen)
	return nil
}
