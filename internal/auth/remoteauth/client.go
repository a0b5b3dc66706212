package remoteauth

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"
	"golang.org/x/oauth2/jwt"

	"trivet/internal/base/work"
)

// Client gets access tokens. It updates RefreshToken when the provider rotates it, and so is not
// safe for concurrent use.
type Client struct {
	Credentials
	Transport http.RoundTripper // nil: the default
}

const (
	requestTime = 30 * time.Second
	maxTries    = 5
)

var backoff = work.Backoff{First: time.Second / 2, Max: 4 * time.Second}

// withHTTP gives package oauth2 an HTTP client that follows no redirect, which would carry secrets.
func (c *Client) withHTTP(ctx context.Context) context.Context {
	return context.WithValue(ctx, oauth2.HTTPClient, &http.Client{
		Transport: c.Transport, Timeout: requestTime,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	})
}

// Token returns a new access token for a user's mailbox. Tokens are not cached: a server may end a
// session when its token expires, so each login should have one with its whole life ahead.
func (c *Client) Token(ctx context.Context, user string) (string, error) {
	if c.isGoogle() && c.PrivateKey != "" && c.Scope == "" {
		c.Scope = gmailAdminScope // it stays if the domain has delegated it
		token, err := c.request(ctx, user)
		if err == nil {
			return token, nil
		}
		c.Scope = ""
		if !errors.Is(err, ErrDenied) {
			return "", err
		}
	}
	return c.request(ctx, user)
}

// gmailAdminScope shows a service account all labels and messages, whatever their user has set.
const gmailAdminScope = "https://www.googleapis.com/auth/gmail.imap_admin"

// Unfiltered reports whether the latest token shows all mail of a Gmail user.
func (c *Client) Unfiltered() bool { return strings.Contains(c.Scope, gmailAdminScope) }

func (c *Client) request(ctx context.Context, user string) (string, error) {
	for tries := 1; ; tries++ {
		token, err := c.source(c.withHTTP(ctx), user).Token()
		if err == nil {
			if c.RefreshToken != "" {
				c.RefreshToken = token.RefreshToken
			}
			return token.AccessToken, nil
		}
		err = c.explain(err)
		if errors.Is(err, ErrDenied) || tries == maxTries || !work.Sleep(ctx, backoff.After(tries)) {
			return "", err
		}
	}
}

func (c *Client) source(ctx context.Context, user string) oauth2.TokenSource {
	e := c.endpoint()
	switch {
	case c.RefreshToken != "":
		return c.UserConfig("").TokenSource(ctx, &oauth2.Token{RefreshToken: c.RefreshToken})
	case c.PrivateKey != "":
		return (&jwt.Config{Email: c.ClientEmail, Subject: user, PrivateKey: []byte(c.PrivateKey),
			PrivateKeyID: c.PrivateKeyID, Scopes: c.scopes(false), TokenURL: e.TokenURL}).TokenSource(ctx)
	default:
		return (&clientcredentials.Config{ClientID: c.ClientID, ClientSecret: c.ClientSecret,
			Scopes: c.scopes(false), TokenURL: e.TokenURL, AuthStyle: e.AuthStyle}).TokenSource(ctx)
	}
}

// SignInOnDevice has prompt ask the user to enter a code in a browser, and waits until the user has
// done so (RFC 8628).
func (c *Client) SignInOnDevice(ctx context.Context, prompt func(url, code string)) error {
	config := c.UserConfig("")
	if config.Endpoint.DeviceAuthURL == "" {
		return errors.New(`the OAuth file grants no access; ` +
			`add "refresh_token" or "device_uri", or use the key of a service account`)
	}
	ctx = c.withHTTP(ctx)
	request, err := config.DeviceAuth(ctx)
	if err != nil {
		return c.explain(err)
	}
	prompt(request.VerificationURI, request.UserCode)
	return c.keep(config.DeviceAccessToken(ctx, request))
}

// SignInURL returns the provider's page for a sign-in in the browser.
func (c *Client) SignInURL(redirectURL, state, verifier, user string) string {
	options := []oauth2.AuthCodeOption{oauth2.S256ChallengeOption(verifier),
		oauth2.SetAuthURLParam("login_hint", user)}
	if c.isGoogle() { // otherwise Google gives no refresh token
		options = append(options, oauth2.AccessTypeOffline, oauth2.ApprovalForce)
	}
	return c.UserConfig(redirectURL).AuthCodeURL(state, options...)
}

// Redeem completes a sign-in in the browser (RFC 7636).
func (c *Client) Redeem(ctx context.Context, redirectURL, code, verifier string) error {
	return c.keep(c.UserConfig(redirectURL).Exchange(c.withHTTP(ctx), code, oauth2.VerifierOption(verifier)))
}

func (c *Client) keep(token *oauth2.Token, err error) error {
	if err != nil {
		return c.explain(err)
	}
	if c.RefreshToken = token.RefreshToken; c.RefreshToken == "" {
		return errors.New("the OAuth provider gave no refresh token; add offline_access to the client's scope")
	}
	return nil
}

// SignInRequired is the error for a login that the user must first allow at the provider.
type SignInRequired struct{ URL string }

func (SignInRequired) Error() string { return "log in at the provider first" }
