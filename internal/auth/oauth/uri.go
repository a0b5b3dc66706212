package oauth

import (
	"cmp"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// The paths of the endpoints, below the issuer.
const (
	AuthorizePath        = "/oauth/authorize"
	TokenPath            = "/oauth/token"
	DiscoveryPath        = "/.well-known/openid-configuration"
	ResourceMetadataPath = "/.well-known/oauth-protected-resource"
)

// LoopbackRedirects lists the redirect URIs of a program that listens on this machine.
var LoopbackRedirects = []string{"http://127.0.0.1/", "http://[::1]/", "http://localhost/"}

// parse returns an empty URL for a URI that is invalid, has a fragment or a user, or that a browser
// may read differently.
func parse(uri string) *url.URL {
	odd := func(r rune) bool { return r <= ' ' || r > '~' || r == '#' || r == '\\' }
	u, err := url.Parse(uri)
	if err != nil || u.User != nil || strings.ContainsFunc(uri, odd) || strings.Contains(u.Path, "..") {
		return &url.URL{}
	}
	return u
}

func loopback(u *url.URL) bool {
	return u.Scheme == "http" && slices.Contains([]string{"127.0.0.1", "::1", "localhost"}, u.Hostname())
}

// Native reports whether only a program on the user's device can receive a redirect to uri: it is
// on loopback, or has a private scheme in reverse domain notation (RFC 8252 section 7).
func Native(uri string) bool {
	u := parse(uri)
	// Web sites can register handlers for web+NAME.
	return loopback(u) || strings.Contains(u.Scheme, ".") && !strings.Contains(u.Scheme, "+")
}

// SameLoopback reports whether two URIs are on loopback and differ at most in their ports.
func SameLoopback(a, b string) bool {
	u, v := parse(a), parse(b)
	return loopback(u) && loopback(v) && u.Hostname() == v.Hostname() &&
		u.RequestURI() == v.RequestURI()
}

// ResourceHost returns the host of a resource indicator (RFC 8707), such as imap://HOST:993,
// smtp:HOST or a bare host name. It returns "" if there is none.
func ResourceHost(resource string) string {
	u, err := url.Parse("//" + resource)
	if err != nil || u.Host != resource || strings.Count(resource, ":") > 1 {
		if u, err = url.Parse(resource); err != nil || strings.ContainsAny(resource, `#\`) {
			return ""
		}
		u.Host = cmp.Or(u.Host, u.Opaque)
	}
	return strings.ToLower(u.Hostname())
}

// Origin returns the origin that a client has addressed. The client controls it. Plaintext under a
// public name has come through a front proxy.
func Origin(r *http.Request) string {
	host := (&url.URL{Host: r.Host}).Hostname()
	if r.TLS == nil && (host == "localhost" || net.ParseIP(host).IsLoopback()) {
		return "http://" + r.Host
	}
	return "https://" + r.Host
}
