package sso

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"trivet/internal/auth/oauth"
	"trivet/storage"
	"trivet/web"
)

// Limits of an authorization request.
const (
	maxQuery     = 6 << 10 // bytes; the login form carries it
	maxResources = 16
)

// challengeLength is that of a SHA-256 hash in base64url.
const challengeLength = 43

// sessionScopes lists the scopes that a client can get without the user's consent.
const sessionScopes = "openid email profile groups mail"

// client is a program that an administrator has registered, or that has registered itself.
type client struct {
	storage.OAuthClient
	id      string
	program string // its name for users; may be empty
	scope   string // the scopes that it has registered for; empty: any
	// asAssistant replaces ID in the grants for [oauth.MCP]. It is 0 if the client can get none.
	asAssistant int64
}

// client returns the client with an ID. An unknown one has no redirect URI and no valid secret.
func (p *pages) client(ctx context.Context, id string) (c client, err error) {
	c.id = id
	self, registered := oauth.ParseClientID(id)
	if self.Scope != oauth.MCP {
		c.OAuthClient, err = p.Store.Identities.Client(ctx, oauth.ClientName(id))
	}
	if err == nil && (registered || id == oauth.AssistantClient) {
		err = p.admitAsAssistant(ctx, &c)
	}

	switch {
	case !c.open() && c.asAssistant == 0:
		c.program = c.Name
	case registered:
		c.program, c.Redirects, c.scope = self.Name, self.Redirects, self.Scope
	}
	return c, err
}

func (c client) open() bool { return c.Name == oauth.OpenClient }

func (c client) redirectsTo(uri string) bool {
	return slices.ContainsFunc(c.Redirects, func(registered string) bool {
		return registered == uri || c.Public && oauth.SameLoopback(registered, uri)
	})
}

// request is an authorization request with a known client and one of its redirect URIs.
type request struct {
	url.Values
	client client
	scope  string // the scopes that would be granted
	// device means that the grant needs the user's consent and outlasts the web session.
	device bool
}

func (p *pages) readRequest(r *http.Request) (q request, err error) {
	if len(r.URL.RawQuery) > maxQuery {
		return q, web.Refusal(storage.KindTooLarge, "oauth.too-long")
	}
	q.Values = r.URL.Query()
	if q.client, err = p.client(r.Context(), q.Get("client_id")); err != nil {
		return q, err
	}
	redirect := q.Get("redirect_uri")
	if !q.client.redirectsTo(redirect) {
		return q, web.Refusal(storage.KindInvalid, "sso.unknown-client")
	}

	if q.client.asAssistant != 0 && q.asksForMCP() {
		q.client.ID = q.client.asAssistant
		q.scope = oauth.MCP
		q.device = true
		return q, nil
	}

	q.scope = oauth.Within(cmp.Or(q.Get("scope"), q.client.scope), cmp.Or(q.client.scope, oauth.Supported))
	// An administrator's client can do without consent, at exactly the URI that was registered.
	silent := q.prompts("none") && !q.client.open() && slices.Contains(q.client.Redirects, redirect)
	q.device = !silent && q.client.Public && q.client.Mail && len(oauth.Data(q.scope)) > 0 &&
		(oauth.Native(redirect) || oauth.Has(q.scope, oauth.Offline))
	if !q.device {
		q.scope = oauth.Within(q.scope, sessionScopes)
	}
	return q, nil
}

func (q request) prompts(value string) bool {
	return slices.Contains(strings.Fields(q.Get("prompt")), value)
}

// objection returns the error with which a request is sent back to its client, or nil.
func (p *pages) objection(ctx context.Context, q request) *oauthError {
	challenge, mail := q.Get("code_challenge"), oauth.Has(q.scope, oauth.Mail)
	// A hostile server can name this issuer, to be sent the tokens that open mailboxes here.
	foreign := func(resource string) bool {
		return p.Host == nil || !p.Host.HasName(ctx, oauth.ResourceHost(resource))
	}
	switch {
	case q.Get("response_type") != "code":
		return refusal("unsupported_response_type", "use response_type=code")
	case q.Has("request") || q.Has("request_uri"):
		return refusal("request_not_supported", "send the parameters in the query")
	case q.client.Name == oauth.AssistantClient && q.scope != oauth.MCP:
		return refusal("invalid_scope", "this client can get only the scope "+oauth.MCP)
	case wrongTarget(q.scope, q.Values["resource"]):
		return errTarget
	case q.client.open() && !q.device:
		return refusal("invalid_scope", "register and ask for one or more of "+oauth.AllData)
	case mail && !q.client.Mail:
		return refusal("invalid_scope", "the client was registered without --mail")
	case !q.device && !mail && !oauth.Has(q.scope, oauth.OpenID):
		return refusal("invalid_scope", "ask for openid or mail")
	case (challenge != "" || q.client.Public) &&
		(q.Get("code_challenge_method") != "S256" || len(challenge) != challengeLength):
		return refusal("invalid_request", "send a code_challenge with code_challenge_method=S256")
	case q.device && (len(q.Values["resource"]) > maxResources ||
		slices.ContainsFunc(q.Values["resource"], foreign)):
		return refusal("invalid_target", "name at most 16 resources, all under this server's host names")
	}
	return nil
}
