package issuer

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"trivet/auth"
	"trivet/internal/auth/oauth"
	"trivet/storage"
)

// Kind is a token's typ header, which prevents using one kind of token as another.
type Kind string

// The kinds.
const (
	Access  Kind = "at+jwt"
	Refresh Kind = "rt+jwt"
	id      Kind = "JWT"
)

var lives = map[Kind]time.Duration{Access: time.Hour, id: time.Hour, Refresh: 30 * 24 * time.Hour}

// Grant records the access that a user has given a client.
type Grant struct {
	Account      int64  `json:"sub,string"`
	Session      int64  `json:"sid,string"`
	AuthTime     int64  `json:"auth_time"`
	Client       string `json:"client_id"`
	Registration int64  `json:"reg,string"` // [storage.OAuthClient].ID
	Scope        string `json:"scope"`
	Device       int64  `json:"dev,string,omitempty"` // if set, the grant depends on no session

	expires time.Time // expiry of the token that this was read from
}

// Has reports whether a scope was granted.
func (g Grant) Has(scope string) bool { return oauth.Has(g.Scope, scope) }

// Claims returns the claims about an account that the grant's scopes allow.
func (i *Issuer) Claims(
	ctx context.Context, g Grant, a storage.Account,
) (claims map[string]any, err error) {
	claims = map[string]any{"sub": strconv.FormatInt(a.ID, 10)}
	if g.Has("email") {
		claims["email"], claims["email_verified"] = a.Address, true
	}
	if g.Has("profile") {
		claims["name"], claims["preferred_username"] = cmp.Or(a.Name, a.Address), a.Address
	}
	if g.Has("groups") {
		claims["groups"], err = i.store.People.GroupsOf(ctx, a.Address)
	}
	return claims, err
}

// Tokens are the response of RFC 6749 section 5.1.
type Tokens struct {
	Type      string `json:"token_type"`
	Access    string `json:"access_token"`
	ID        string `json:"id_token,omitempty"`
	Refresh   string `json:"refresh_token,omitempty"`
	ExpiresIn int    `json:"expires_in"`
	Scope     string `json:"scope"`
}

// Issue creates the tokens for a grant. It fails with [auth.ErrCredentials] if the grant was
// revoked.
func (i *Issuer) Issue(ctx context.Context, g Grant, nonce string) (Tokens, error) {
	t := Tokens{Type: "Bearer", ExpiresIn: int(lives[Access].Seconds()), Scope: g.Scope}
	s, err := i.standing(ctx, g)
	if err != nil {
		return t, err
	}
	claims, err := i.Claims(ctx, g, s.account)
	if err != nil {
		return t, err
	}
	claims["aud"], claims["auth_time"] = g.Client, g.AuthTime
	if nonce != "" {
		claims["nonce"] = nonce
	}
	var errs [3]error
	if g.Has(oauth.OpenID) {
		t.ID, errs[0] = i.sign(ctx, id, claims)
	}
	g.Client = oauth.ClientName(g.Client) // mail protocols limit the length of a line
	t.Access, errs[1] = i.sign(ctx, Access, g)
	if g.Device == 0 && !s.client.Public { // a stolen refresh token would be usable without a secret
		t.Refresh, errs[2] = i.sign(ctx, Refresh, g)
	}
	return t, errors.Join(errs[:]...)
}

func (i *Issuer) sign(ctx context.Context, kind Kind, claims any) (string, error) {
	ring, keyErr := i.keyring(ctx)
	url, err := i.URL(ctx)
	if err := cmp.Or(keyErr, err); err != nil {
		return "", err
	}
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.RS256, Key: ring.Current},
		new(jose.SignerOptions).WithType(jose.ContentType(kind)))
	if err != nil {
		return "", err
	}

	audience := url
	if g, ok := claims.(Grant); ok && g.Has(oauth.MCP) {
		audience += oauth.MCPPath
	}

	now := i.now()
	return jwt.Signed(signer).Claims(jwt.Claims{Issuer: url, Audience: jwt.Audience{audience},
		IssuedAt: jwt.NewNumericDate(now), Expiry: jwt.NewNumericDate(now.Add(lives[kind]))}).
		Claims(claims).Serialize()
}

// Verify returns a token's grant and account. It fails with [auth.ErrCredentials] if the token is
// invalid, expired or revoked.
func (i *Issuer) Verify(
	ctx context.Context, kind Kind, token string,
) (g Grant, a storage.Account, err error) {
	if g, err = i.Parse(ctx, kind, token); err != nil {
		return g, a, err
	}
	s, err := i.current(ctx, g)
	return g, s.account, err
}

// Parse returns the grant of a token, which may be expired or revoked. It fails with
// [auth.ErrCredentials] unless this issuer has signed it.
func (i *Issuer) Parse(ctx context.Context, kind Kind, token string) (g Grant, err error) {
	parsed, err := jwt.ParseSigned(token, []jose.SignatureAlgorithm{jose.RS256})
	if err != nil || parsed.Headers[0].ExtraHeaders[jose.HeaderType] != string(kind) {
		return g, auth.ErrCredentials
	}
	keys, err := i.Keys(ctx)
	if err != nil && storage.KindOf(err) != storage.KindNotFound {
		return g, err
	}
	var registered jwt.Claims
	if err != nil || parsed.Claims(keys, &registered, &g) != nil {
		return g, auth.ErrCredentials
	}
	g.expires = registered.Expiry.Time()
	return g, nil
}
