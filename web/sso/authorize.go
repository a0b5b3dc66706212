package sso

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/auth/issuer"
	"trivet/storage"
	"trivet/web"
)

const (
	codeLife = 2 * time.Minute
	// justNow is the age in seconds up to which a login satisfies a client's request for a fresh
	// one.
	justNow = 30
)

var scopes = []string{"openid", "email", "profile", "groups", issuer.ScopeMail}

// code holds the data behind an authorization code.
type code struct {
	issuer.Grant
	Redirect, Challenge, Nonce string
}

// authorize answers an authentication request (OpenID Connect Core, section 3.1.2). An
// administrator has registered the client, so the user is not asked for consent.
func (p *pages) authorize(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	q := r.URL.Query()
	client, err := p.Store.Identities.Client(r.Context(), q.Get("client_id"))
	if err != nil {
		return err
	}
	if !slices.Contains(client.Redirects, q.Get("redirect_uri")) {
		return web.Refusal(storage.KindInvalid, "sso.unknown-client")
	}
	switch objection := objection(q, client); {
	case objection != "":
		return p.respond(w, r, "error", objection)
	case p.loggedIn(q, v):
		return p.grant(w, r, v, client)
	case q.Get("prompt") == "none":
		return p.respond(w, r, "error", "login_required")
	}
	next := url.QueryEscape("/oauth/continue?" + q.Encode())
	http.Redirect(w, r, "/login?again=1&next="+next, http.StatusSeeOther)
	return nil
}

// resume continues an authorization request after the login form.
func (p *pages) resume(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	return p.forward(w, r, v, "/oauth/authorize?"+r.URL.Query().Encode())
}

func objection(q url.Values, client storage.OAuthClient) string {
	asked := issuer.Grant{Scope: q.Get("scope")}
	pkce := q.Get("code_challenge") != ""
	switch {
	case q.Get("response_type") != "code":
		return "unsupported_response_type"
	case q.Has("request") || q.Has("request_uri"):
		return "request_not_supported"
	case !asked.Has("openid"), asked.Has(issuer.ScopeMail) && !client.Mail:
		return "invalid_scope"
	case pkce && q.Get("code_challenge_method") != "S256", !pkce && client.Public:
		return "invalid_request"
	}
	return ""
}

// loggedIn reports whether the visitor is logged in, and recently enough for the client.
func (p *pages) loggedIn(q url.Values, v *web.Visit) bool {
	maxAge, err := strconv.Atoi(q.Get("max_age"))
	if slices.Contains(strings.Fields(q.Get("prompt")), "login") {
		maxAge, err = 0, nil
	}
	age := int(p.Now().Sub(v.Session.Created).Seconds())
	return v.LoggedIn() && (err != nil || age <= max(maxAge, justNow))
}

func (p *pages) grant(
	w http.ResponseWriter, r *http.Request, v *web.Visit, client storage.OAuthClient,
) error {
	q := r.URL.Query()
	asked := issuer.Grant{Scope: q.Get("scope")}
	granted := slices.DeleteFunc(slices.Clone(scopes), func(s string) bool { return !asked.Has(s) })
	data, err := json.Marshal(code{
		issuer.Grant{Account: v.Account.ID, Session: v.Session.ID,
			AuthTime: v.Session.Created.Unix(), Client: client.Name, Registration: client.ID,
			Scope: strings.Join(granted, " ")},
		q.Get("redirect_uri"), q.Get("code_challenge"), q.Get("nonce"),
	})
	if err != nil {
		return err
	}
	secret := rand.Text()
	err = p.Store.PutPending(r.Context(), storage.Pending{Hash: sha256.Sum256([]byte(secret)),
		Purpose: storage.PendingGrant, Account: v.Account.ID, Data: data}, codeLife)
	if err != nil {
		return err
	}
	p.Store.Note(storage.JournalEntry{Kind: storage.JournalLogin, Account: v.Account.ID,
		Address: v.Account.Address, Service: "openid", Outcome: "success", Text: client.Name})
	return p.respond(w, r, "code", secret)
}

// respond redirects the browser to the redirect URI, which the caller has validated.
func (p *pages) respond(w http.ResponseWriter, r *http.Request, name, value string) error {
	self, err := p.Issuer.URL(r.Context())
	if err != nil {
		return err
	}
	answer := url.Values{name: {value}, "iss": {self}, "state": r.URL.Query()["state"]}
	target, separator := r.URL.Query().Get("redirect_uri"), "?"
	if strings.Contains(target, "?") {
		separator = "&"
	}
	http.Redirect(w, r, target+separator+answer.Encode(), http.StatusSeeOther)
	return nil
}
