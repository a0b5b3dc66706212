package hosting

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"trivet/hosting/proxy"
	"trivet/hosting/rules"
	"trivet/storage"
)

// finishHeader makes the final changes to the header of every response.
func (v *Visit) finishHeader(h http.Header) {
	if v.Deployment != nil && v.problem == "" && !strings.HasPrefix(v.asked.Path, ownPaths) {
		caching := h["Cache-Control"]
		if !v.byWorker {
			v.release.headers.Apply(h, v.host, v.asked.Path, cmp.Or(v.file, v.asked.Path))
		}
		if v.exchange.Status >= http.StatusBadRequest { // errors must not be cached for long
			h["Cache-Control"] = caching
		}
		for _, rule := range slices.Backward(v.matched) { // the first rule prevails
			proxy.SetFields(h, rule.SetResponse)
		}
	}
	if v.Name != storage.Production {
		h.Set("X-Robots-Tag", "noindex")
	}
	if v.User.ID != 0 || slices.ContainsFunc(v.matched, (*rules.Rule).ByNetwork) {
		keepPrivate(h)
	}
	confineCookies(h)
}

// sparingCookies removes cookies from Clear-Site-Data, which would clear them for the whole domain.
var sparingCookies = strings.NewReplacer(`"cookies"`, `"cache"`, `"*"`, `"cache", "storage"`)

// confineCookies prevents a response from affecting the cookies of sibling hosts, such as the
// webmail.
func confineCookies(h http.Header) {
	for i, kinds := range h["Clear-Site-Data"] {
		h["Clear-Site-Data"][i] = sparingCookies.Replace(kinds)
	}
	for i, cookie := range h["Set-Cookie"] {
		h["Set-Cookie"][i] = cookieDomain.ReplaceAllString(cookie, "")
	}
}

// keepPrivate prevents shared caches from storing a response.
func keepPrivate(h http.Header) {
	for name := range h { // a CDN obeys these instead (RFC 9213)
		if strings.HasSuffix(name, "-Cache-Control") || name == "Surrogate-Control" {
			delete(h, name)
		}
	}
	directives := []string{"private"}
	for d := range strings.SplitSeq(strings.Join(h["Cache-Control"], ","), ",") {
		if d = strings.TrimSpace(d); d != "" && d != "public" && d != "private" {
			directives = append(directives, d)
		}
	}
	h.Set("Cache-Control", strings.Join(directives, ", "))
}
