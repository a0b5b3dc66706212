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
	"trivet/storage"
	"trivet/web"
)

// oauthError is an error response (RFC 6749 section 5.2).
type oauthError struct {
	Code      string `json:"error"`
	challenge string // WWW-Authenticate; empty: the status is 400
}

func (e *oauthError) Error() string { return e.Code }

var (
	errClient    = &oauthError{"invalid_client", `Basic realm="oauth"`}
	errToken     = &oauthError{"invalid_token", `Bearer error="invalid_token"`}
	errGrant     = &oauthError{Code: "invalid_grant"}
	errGrantType = &oauthError{Code: "unsupported_grant_type"}
)

// endpoint returns a handler that responds in JSON. It uses no cookies, so it allows requests from
// any origin.
func endpoint(answer func(*http.Request) (any, error)) web.Handler {
	return func(w http.ResponseWriter, r *http.Request, _ *web.Visit) error {
		w.Header().Set("Access-Control-Allow-Origin", "*")
		if r.Method == http.MethodOptions {
			w.Header().Set("Access-Control-Allow-Headers", "Authorization")
			return nil
		}
		status := http.StatusOK
		body, err := answer(r)
		if refusal, ok := errors.AsType[*oauthError](err); ok {
			if body, status = refusal, http.StatusBadRequest; refusal.challenge != "" {
				status = http.StatusUnauthorized
				w.Header().Set("WWW-Authenticate", refusal.challenge)
			}
		} else if err != nil {
			return err
		}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		_ = json.NewEncoder(w).Encode(body) // fails only when the client has gone away
		return nil
	}
}

func (p *pages) discovery(r *http.Request) (any, error) {
	self, err := p.Issuer.URL(r.Context())
	return map[string]any{
		"issuer":                                self,
		"authorization_endpoint":                self + "/oauth/authorize",
		"token_endpoint":                        self + "/oauth/token",
		"userinfo_endpoint":                     self + "/oauth/userinfo",
		"jwks_uri":                              self + "/oauth/keys",
		"scopes_supported":                      scopes,
		"response_types_supported":              []string{"code"},
		"response_modes_supported":              []string{"query"},
		"grant_types_supported":                 []string{"authorization_code", "refresh_token"},
		"subject_types_supported":               []string{"public"},
		"id_token_signing_alg_values_supported": []string{"RS256"},
		"code_challenge_methods_supported":      []string{"S256"},
		"request_uri_parameter_supported":       false,
		"token_endpoint_auth_methods_supported": []string{
			"client_secret_basic", "client_secret_post", "none"},
		"authorization_response_iss_parameter_supported": true,
	}, err
}

func (p *pages) keys(r *http.Request) (any, error) { return p.Issuer.Keys(r.Context()) }

func (p *pages) token(r *http.Request) (any, error) {
	name, secret, basic := r.BasicAuth()
	if !basic {
		name, secret = r.PostFormValue("client_id"), r.PostFormValue("client_secret")
	}
	client, err := p.Store.Identities.Client(r.Context(), name)
	if err != nil || !client.Authenticates(secret) {
		return nil, cmp.Or(err, error(errClient))
	}
	var c code
	switch r.PostFormValue("grant_type") {
	case "authorization_code":
		c, err = p.redeem(r)
	case "refresh_token":
		c.Grant, _, err = p.Issuer.Verify(r.Context(), issuer.Refresh,
			r.PostFormValue("refresh_token"))
	default:
		err = errGrantType
	}
	if err != nil || c.Registration != client.ID {
		return nil, cmp.Or(refusedAs(errGrant, err), error(errGrant))
	}
	tokens, err := p.Issuer.Issue(r.Context(), c.Grant, c.Nonce)
	return tokens, refusedAs(errGrant, err)
}

func refusedAs(refusal, err error) error {
	if errors.Is(err, auth.ErrCredentials) || storage.KindOf(err) == storage.KindNotFound {
		return refusal
	}
	return err
}

// redeem consumes an authorization code, for the whole cluster.
func (p *pages) redeem(r *http.Request) (c code, err error) {
	ctx, hash := r.Context(), sha256.Sum256([]byte(r.PostFormValue("code")))
	if err := p.Barrier(ctx); err != nil {
		return c, err
	}
	pending, err := p.Store.Pending(ctx, hash, storage.PendingGrant)
	if err != nil {
		return c, err
	}
	err = cmp.Or(p.Store.EndPending(ctx, hash, storage.PendingGrant),
		json.Unmarshal(pending.Data, &c))
	challenge := ""
	if verifier := r.PostFormValue("code_verifier"); verifier != "" {
		challenge = oauth2.S256ChallengeFromVerifier(verifier)
	}
	if err == nil && (challenge != c.Challenge || r.PostFormValue("redirect_uri") != c.Redirect) {
		err = errGrant
	}
	return c, err
}

func (p *pages) userInfo(r *http.Request) (any, error) {
	_, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	grant, account, err := p.Issuer.Verify(r.Context(), issuer.Access, token)
	if err != nil {
		return nil, refusedAs(errToken, err)
	}
	return p.Issuer.Claims(r.Context(), grant, account)
}
