package idptest

import (
	"cmp"
	"crypto/rand"
	"crypto/rsa"
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
)

// Claims are the contents of a token.
type Claims map[string]any

// With returns a copy with more claims. A nil value removes one.
func (c Claims) With(more Claims) Claims {
	all := maps.Clone(c)
	maps.Copy(all, more)
	maps.DeleteFunc(all, func(_ string, value any) bool { return value == nil })
	return all
}

// Provider is an OpenID provider that accepts any client ID with its one secret.
type Provider struct {
	*httptest.Server
	Issuer string

	vendor Vendor
	mu     sync.Mutex
	secret string
	user   Claims
	codes  map[string]Claims
}

var signingKey = sync.OnceValue(func() *rsa.PrivateKey {
	return must(rsa.GenerateKey(rand.Reader, 2048))
})

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// NewProvider runs a provider until the test ends.
func NewProvider(t testing.TB, vendor Vendor, secret string) *Provider {
	p := &Provider{vendor: vendor, secret: secret, codes: map[string]Claims{}}
	p.Server = httptest.NewUnstartedServer(http.HandlerFunc(p.serve))
	p.Issuer = "http://" + p.Listener.Addr().String() + vendor.path
	p.Start()
	t.Cleanup(p.Close)
	return p
}

// SetSecret makes the provider accept another secret, as if the former had expired.
func (p *Provider) SetSecret(secret string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.secret = secret
}

// SetUser says who logs in next. A user with the claim "error" is sent back with that error.
func (p *Provider) SetUser(user Claims) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.user = user
}

// Sign returns a JWT of the provider that is valid for an hour.
func (p *Provider) Sign(c Claims) string {
	signer := must(jose.NewSigner(jose.SigningKey{Algorithm: jose.RS256, Key: signingKey()}, nil))
	c = Claims{"iss": p.Issuer, "exp": time.Now().Add(time.Hour).Unix()}.With(c)
	return must(jwt.Signed(signer).Claims(map[string]any(c)).Serialize())
}

// Authorize logs a user in at an authorization URL, and returns the code.
func (p *Provider) Authorize(target string, user Claims) (code string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.user = user
	return p.newCode(must(url.Parse(target)).Query())
}

func (p *Provider) newCode(request url.Values) string {
	code := rand.Text()
	p.codes[code] = Claims{"aud": request.Get("client_id"), "nonce": request.Get("nonce")}.With(p.user)
	return code
}

func (p *Provider) serve(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	w.Header().Set("Content-Type", "application/json")
	var answer any
	switch path := r.URL.Path; {
	case strings.HasSuffix(path, "/.well-known/openid-configuration"):
		answer = Claims{"issuer": p.Issuer, "authorization_endpoint": p.URL + "/authorize",
			"token_endpoint": p.URL + "/token", "userinfo_endpoint": p.URL + "/userinfo",
			"jwks_uri": p.URL + "/keys"}
	case path == "/keys":
		answer = jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: signingKey().Public()}}}
	case path == "/authorize":
		back := url.Values{"state": {r.FormValue("state")}}
		if failure, failed := p.user["error"].(string); failed {
			back.Set("error", failure)
		} else {
			back.Set("code", p.newCode(r.Form))
		}
		http.Redirect(w, r, r.FormValue("redirect_uri")+"?"+back.Encode(), http.StatusFound)
		return
	case path == "/token":
		answer = p.token(w, r)
	case path == "/userinfo":
		answer = p.userInfo(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "))
	}
	_ = json.NewEncoder(w).Encode(answer) // fails only if the client has gone
}

// token uses the code as the access token.
func (p *Provider) token(w http.ResponseWriter, r *http.Request) Claims {
	_, secret, _ := r.BasicAuth()
	secret = cmp.Or(must(url.QueryUnescape(secret)), r.FormValue("client_secret"))
	code := r.FormValue("code")
	badCode := r.FormValue("grant_type") == "authorization_code" && p.codes[code] == nil
	refused := p.vendor.badSecret
	switch {
	case badCode && (p.vendor.codeFirst || secret == p.secret):
		refused = p.vendor.badCode
	case secret == p.secret:
		return Claims{"access_token": cmp.Or(code, "own"), "token_type": "Bearer",
			"id_token": p.Sign(p.codes[code])}
	}
	w.WriteHeader(refused.status)
	return Claims{"error": refused.code, "error_description": refused.description}
}

func (p *Provider) userInfo(token string) Claims {
	info := maps.Clone(p.codes[token])
	maps.DeleteFunc(info, func(name string, _ any) bool {
		return p.vendor.userInfo != nil && !slices.Contains(p.vendor.userInfo, name)
	})
	return info
}
