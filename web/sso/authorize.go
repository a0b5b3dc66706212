package sso

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"trivet/auth/issuer"
	"trivet/internal/auth/oauth"
	"trivet/storage"
	"trivet/web"
)

const (
	codeLife = 10 * time.Minute
	// justNow is the age in seconds up to which a login satisfies a client's request for a fresh
	// one.
	justNow = 30
)

// code holds the data behind an authorization code.
type code struct {
	issuer.Grant
	Redirect, Challenge, Nonce string
	DeviceName                 string `json:",omitempty"` // empty: the grant ends with the web session
}

// authorize answers an authorization request (RFC 6749 section 4.1.1), and the consent form, which
// is posted to the same URL.
func (p *pages) authorize(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	q, err := p.readRequest(r)
	if err != nil {
		return err
	}
	answered := q.device && r.Method == http.MethodPost
	switch objection := p.objection(r.Context(), q); {
	case objection != nil:
		return p.refuse(w, r, q, objection)
	case answered && r.PostFormValue("answer") != "allow":
		return p.refuse(w, r, q, refusal("access_denied", "the user has declined"))
	case answered && p.mayConsent(v):
		return p.allow(w, r, v, q)
	case !q.device && p.loggedIn(q, v):
		return p.grant(w, r, v, q, "")
	case q.prompts("none") && p.loggedIn(q, v):
		return p.refuse(w, r, q, refusal("consent_required", "each device needs the user's consent"))
	case q.prompts("none"):
		return p.refuse(w, r, q, refusal("login_required", "ask again without prompt=none"))
	case p.loggedIn(q, v) && p.mayConsent(v):
		return p.askConsent(w, r, v, q, "")
	}
	http.Redirect(w, r, q.loginURL(), http.StatusSeeOther)
	return nil
}

// loginURL returns the URL of the login form, which leads back to the request.
// The parameter login_hint fills in the address.
func (q request) loginURL() string {
	next := "/oauth/continue?"
	if q.device { // the form ends at the consent page, not at another site
		next = oauth.AuthorizePath + "?"
	}
	return "/login?" + url.Values{"again": {"1"}, "address": q.Values["login_hint"],
		"next": {next + q.Encode()}}.Encode()
}

// resume continues an authorization request after the login form.
func (p *pages) resume(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	return p.forward(w, r, v, oauth.AuthorizePath+"?"+r.URL.Query().Encode())
}

// loggedIn reports whether the visitor is logged in, and recently enough for the client.
func (p *pages) loggedIn(q request, v *web.Visit) bool {
	maxAge, err := strconv.Atoi(q.Get("max_age"))
	if q.prompts("login") {
		maxAge, err = 0, nil
	}
	age := int(p.Now().Sub(v.Session.Created).Seconds())
	return v.LoggedIn() && (err != nil || age <= max(maxAge, justNow))
}

// grant sends the client an authorization code.
func (p *pages) grant(
	w http.ResponseWriter, r *http.Request, v *web.Visit, q request, deviceName string,
) error {
	data, err := json.Marshal(code{
		issuer.Grant{Account: v.Account.ID, Session: v.Session.ID,
			AuthTime: v.Session.Created.Unix(), Client: q.client.id, Registration: q.client.ID,
			Scope: q.scope},
		q.Get("redirect_uri"), q.Get("code_challenge"), q.Get("nonce"), deviceName,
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
		Address: v.Account.Address, Service: "openid", Outcome: "success", Text: q.client.program})
	return p.respond(w, r, q, url.Values{"code": {secret}})
}

func (p *pages) refuse(w http.ResponseWriter, r *http.Request, q request, e *oauthError) error {
	// A redirect that needs no click would lend this server's name to phishing (RFC 9700 section 4.11.2).
	if q.leadsToStranger() && r.Method != http.MethodPost {
		return web.Refusal(storage.KindInvalid, "assistant.bad-request", e.Code+": "+e.Description)
	}
	return p.respond(w, r, q, url.Values{"error": {e.Code}, "error_description": {e.Description}})
}

// respond redirects the browser to the client.
func (p *pages) respond(w http.ResponseWriter, r *http.Request, q request, answer url.Values) error {
	self, err := p.Issuer.URL(r.Context())
	if err != nil {
		return err
	}
	answer["iss"], answer["state"] = []string{self}, q.Values["state"]
	target, separator := q.Get("redirect_uri"), "?"
	if strings.Contains(target, "?") {
		separator = "&"
	}
	http.Redirect(w, r, target+separator+answer.Encode(), http.StatusSeeOther)
	return nil
}
