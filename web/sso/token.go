package sso

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"net/http"
	"strings"

	"golang.org/x/oauth2"

	"trivet/auth"
	"trivet/auth/issuer"
	"trivet/internal/auth/oauth"
	"trivet/storage"
)

var (
	errClient = &oauthError{"invalid_client", "the client is unknown or its secret is wrong",
		`Basic realm="oauth"`}
	errToken = &oauthError{"invalid_token", "send a valid access token with the scope openid",
		`Bearer error="invalid_token"`}
	errGrant = refusal("invalid_grant", "the code or token is wrong, expired or revoked; log in again")
)

// caller authenticates the client of a request to the token or revocation endpoint.
func (p *pages) caller(r *http.Request) (client, error) {
	if r.ParseForm() != nil {
		return client{}, refusal("invalid_request", "send a form of at most 16 KiB")
	}
	id, secret, basic := r.BasicAuth()
	if !basic {
		id, secret = r.PostFormValue("client_id"), r.PostFormValue("client_secret")
	}
	c, err := p.client(r.Context(), id)
	if err == nil && !c.Authenticates(secret) {
		err = errClient
	}
	return c, err
}

func (p *pages) token(r *http.Request) (any, error) {
	c, err := p.caller(r)
	var tokens issuer.Tokens
	switch grantType := r.PostFormValue("grant_type"); {
	case err != nil:
	case grantType == "authorization_code":
		tokens, err = p.redeem(r, c)
		if storage.KindOf(err) == storage.KindNotFound {
			err = cmp.Or(p.revokeReplayed(r, c), err)
		}
	case grantType == "refresh_token" && c.Public:
		tokens, err = p.refreshDevice(r, c)
	case grantType == "refresh_token":
		tokens, err = p.refresh(r, c)
	default:
		err = refusal("unsupported_grant_type", "use "+strings.Join(grantTypes, " or "))
	}
	return tokens, refusedAs(errGrant, err)
}

func refusedAs(refusal, err error) error {
	if errors.Is(err, auth.ErrCredentials) || storage.KindOf(err) == storage.KindNotFound {
		return refusal
	}
	return err
}

// redeem consumes an authorization code, for the whole cluster.
func (p *pages) redeem(r *http.Request, by client) (none issuer.Tokens, err error) {
	ctx, hash := r.Context(), sha256.Sum256([]byte(r.PostFormValue("code")))
	if err := p.Barrier(ctx); err != nil {
		return none, err
	}
	var c code
	pending, err := p.Store.Pending(ctx, hash, storage.PendingGrant)
	if err := cmp.Or(err, json.Unmarshal(pending.Data, &c)); err != nil {
		return none, err
	}
	valid := c.matches(r, by)
	if valid && wrongTarget(c.Scope, r.PostForm["resource"]) {
		return none, errTarget
	}
	if valid && c.DeviceName != "" {
		return p.addDevice(r, by, c, hash)
	}
	if err := p.Store.EndPending(ctx, hash, storage.PendingGrant); err != nil || !valid {
		return none, cmp.Or(err, error(errGrant))
	}
	return p.Issuer.Issue(ctx, c.Grant, c.Nonce)
}

// matches reports whether a token request comes from the program that has asked for the code.
func (c code) matches(r *http.Request, by client) bool {
	challenge := ""
	if verifier := r.PostFormValue("code_verifier"); verifier != "" {
		challenge = oauth2.S256ChallengeFromVerifier(verifier)
	}
	return c.Client == by.id && (c.Registration == by.ID || c.Registration == by.asAssistant) && c.Challenge == challenge &&
		c.Redirect == r.PostFormValue("redirect_uri")
}

// refresh renews the tokens of a client with a secret.
func (p *pages) refresh(r *http.Request, by client) (issuer.Tokens, error) {
	grant, _, err := p.Issuer.Verify(r.Context(), issuer.Refresh, r.PostFormValue("refresh_token"))
	if err != nil || grant.Registration != by.ID {
		return issuer.Tokens{}, cmp.Or(err, error(errGrant))
	}
	return p.Issuer.Issue(r.Context(), grant, "")
}

func (p *pages) userInfo(r *http.Request) (any, error) {
	_, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	grant, account, err := p.Issuer.Verify(r.Context(), issuer.Access, token)
	if err != nil || !grant.Has(oauth.OpenID) {
		return nil, cmp.Or(refusedAs(errToken, err), error(errToken))
	}
	return p.Issuer.Claims(r.Context(), grant, account)
}
