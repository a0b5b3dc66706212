package app

import (
	"encoding/base64"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// asComponent converts the result of [url.QueryEscape] to that of encodeURIComponent.
var asComponent = strings.NewReplacer(
	"+", "%20", "%21", "!", "%27", "'", "%28", "(", "%29", ")", "%2A", "*")

// redactor hides secrets in their literal, JSON, URL-encoded and base64 forms.
type redactor struct {
	replacer *strings.Replacer
	longest  int
}

func newRedactor(secrets map[string]string) (r redactor) {
	var forms, pairs []string
	for _, secret := range secrets {
		quoted, escaped := strconv.Quote(secret), url.QueryEscape(secret)
		forms = append(forms, secret, quoted[1:len(quoted)-1], escaped,
			asComponent.Replace(escaped), base64.RawStdEncoding.EncodeToString([]byte(secret)))
	}
	slices.SortFunc(forms, func(a, b string) int { return len(b) - len(a) })
	for _, form := range forms {
		pairs, r.longest = append(pairs, form, "[secret]"), max(r.longest, len(form))
	}
	r.replacer = strings.NewReplacer(pairs...)
	return r
}

// hide replaces the secrets in text. It truncates text that is much longer than is ever shown, and
// drops the tail, which might hold part of a secret.
func (r redactor) hide(text string) string {
	enough := 2 * (maxText + r.longest)
	if len(text) <= enough {
		return r.replacer.Replace(text)
	}
	text = r.replacer.Replace(text[:enough])
	return text[:max(len(text)-2*r.longest, 0)] + "…"
}
