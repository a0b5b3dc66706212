package sso

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"

	"trivet/auth"
	"trivet/auth/openid"
	"trivet/internal/auth/oauth"
	"trivet/web"
)

// CallbackPath, followed by a domain, is the redirect URI of that domain's provider. Each domain
// has its own, to prevent mix-up attacks between providers (RFC 9700 section 4.4).
const CallbackPath = "/login/sso/"

const loginSeconds = 15 * 60

// loginCookie ties a login to the browser that began it.
func loginCookie(r *http.Request, value string, seconds int) *http.Cookie {
	c := &http.Cookie{Name: "trivet-sso", Value: value, Path: "/", MaxAge: seconds,
		Secure: r.TLS != nil, HttpOnly: true, SameSite: http.SameSiteLaxMode}
	if c.Secure {
		c.Name = "__Host-" + c.Name
	}
	return c
}

func (p *pages) begin(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	address, next := r.FormValue("address"), r.FormValue("next")
	// The provider checks the origin against the registered redirect URIs.
	target, login, err := p.Providers.Begin(r.Context(), address, oauth.Origin(r))
	if err != nil {
		return p.show(w, r, v, view{Next: next, Problem: problem(err, address != "", "sso.none")})
	}
	login.Next = next
	data, err := json.Marshal(login)
	if err != nil {
		return err
	}
	http.SetCookie(w, loginCookie(r, base64.RawURLEncoding.EncodeToString(data), loginSeconds))
	return p.forward(w, r, v, target)
}

func (p *pages) finish(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	login, ok := loginOf(r)
	if !ok {
		return p.show(w, r, v, view{Problem: "sso.expired"})
	}
	// The cookie of the second factor is not sent on a navigation that another site began.
	if q := r.URL.Query(); !q.Has("here") {
		return p.forward(w, r, v, CallbackPath+url.PathEscape(login.Domain)+"?here&"+q.Encode())
	}
	http.SetCookie(w, loginCookie(r, "", -1))
	if code := r.FormValue("error"); code != "" {
		login.Err = openid.ResponseError(code, r.FormValue("error_description"))
	}
	who, err := p.Providers.Finish(r.Context(), login, oauth.Origin(r), r.FormValue("code"), r.RemoteAddr)
	if err != nil {
		return p.show(w, r, v, view{Next: login.Next, Problem: problem(err, true, "sso.refused")})
	}
	return p.enter(w, r, who, login.Next)
}

func loginOf(r *http.Request) (l Login, ok bool) {
	c, err := r.Cookie(loginCookie(r, "", 0).Name)
	if err != nil {
		return l, false
	}
	data, err := base64.RawURLEncoding.DecodeString(c.Value)
	ok = err == nil && json.Unmarshal(data, &l) == nil
	return l, ok && l.State == r.FormValue("state") && l.Domain == r.PathValue("domain")
}

// problem returns the catalogue key for a login error. It returns "" instead of refusal if the user
// has not entered anything yet.
func problem(err error, tried bool, refusal string) string {
	switch {
	case errors.Is(err, auth.ErrDisabled):
		return "login.disabled"
	case errors.Is(err, openid.ErrSetup):
		return "sso.misconfigured"
	case !errors.Is(err, auth.ErrCredentials):
		return "login.unavailable"
	case tried:
		return refusal
	}
	return ""
}
