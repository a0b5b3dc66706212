package remoteauth

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/endpoints"

	"trivet/format/textfile"
)

// Credentials describe an OAuth client, and how it gets tokens. The JSON keys are those of Google's
// credential files, so that these can be used as downloaded.
type Credentials struct {
	Tenant    string `json:"tenant,omitempty"` // selects Microsoft's endpoints and scopes
	TokenURL  string `json:"token_uri,omitempty"`
	AuthURL   string `json:"auth_uri,omitempty"`
	DeviceURL string `json:"device_uri,omitempty"`
	Scope     string `json:"scope,omitempty"`

	ClientID     string `json:"client_id,omitempty"`
	ClientSecret string `json:"client_secret,omitempty"`
	RefreshToken string `json:"refresh_token,omitempty"`

	// A service account with domain-wide delegation.
	ClientEmail  string `json:"client_email,omitempty"`
	PrivateKey   string `json:"private_key,omitempty"`
	PrivateKeyID string `json:"private_key_id,omitempty"`
}

const maxFile = 32 << 10

// Parse reads a credential file. Its errors quote nothing from the file.
func Parse(file []byte) (Credentials, error) {
	var c Credentials
	// Google puts a client below a key that names its type.
	layouts := struct {
		*Credentials
		Web, Installed *Credentials
	}{&c, &c, &c}
	text, err := textfile.NewReader(bytes.NewReader(file), "")
	if len(file) > maxFile || err != nil || json.NewDecoder(text).Decode(&layouts) != nil {
		return c, errors.New("the OAuth file must be a JSON object with strings as values, of at most 32 KiB")
	}
	if c.ClientID == "" || c.endpoint().TokenURL == "" {
		return c, errors.New(`the OAuth file needs "client_id", and "tenant" (Microsoft) or "token_uri"`)
	}
	for _, address := range []string{c.TokenURL, c.AuthURL, c.DeviceURL} {
		if address != "" && !isSecure(address) {
			return c, errors.New("the URLs in the OAuth file must begin with https://")
		}
	}
	return c, nil
}

// JSON returns the credentials as they are stored.
func (c Credentials) JSON() string {
	text, _ := json.Marshal(c) // it has only strings
	return string(text)
}

func isSecure(address string) bool {
	u, err := url.Parse(address)
	return err == nil &&
		(u.Scheme == "https" || u.Scheme == "http" && net.ParseIP(u.Hostname()).IsLoopback())
}

// NeedsUser reports whether a user must log in before the client can get tokens.
func (c Credentials) NeedsUser() bool {
	return c.RefreshToken == "" && c.PrivateKey == "" &&
		(c.ClientSecret == "" || c.DeviceURL != "" || c.isGoogle())
}

func (c Credentials) isGoogle() bool {
	return strings.HasSuffix(c.ClientID, ".googleusercontent.com") ||
		strings.HasSuffix(c.ClientEmail, ".gserviceaccount.com")
}

func (c Credentials) endpoint() (e oauth2.Endpoint) {
	switch {
	case c.Tenant != "":
		e = endpoints.AzureAD(url.PathEscape(c.Tenant))
		e.AuthStyle = oauth2.AuthStyleInParams
	case c.isGoogle():
		e = endpoints.Google
		e.DeviceAuthURL = "" // Google gives devices no access to mail
	}
	e.TokenURL, e.AuthURL = cmp.Or(c.TokenURL, e.TokenURL), cmp.Or(c.AuthURL, e.AuthURL)
	e.DeviceAuthURL = cmp.Or(c.DeviceURL, e.DeviceAuthURL)
	return e
}

// scopes returns the scopes for IMAP, with a user's rights or with the application's own.
func (c Credentials) scopes(asUser bool) []string {
	switch {
	case c.Scope != "":
	case c.isGoogle():
		return []string{"https://mail.google.com/"}
	case c.Tenant != "" && asUser:
		return []string{"https://outlook.office.com/IMAP.AccessAsUser.All", "offline_access"}
	case c.Tenant != "":
		return []string{"https://outlook.office365.com/.default"}
	}
	return strings.Fields(c.Scope)
}

// ForSMTP returns the credentials with the scopes for sending, unless they name their own.
func (c Credentials) ForSMTP() Credentials {
	asUser := c.RefreshToken != "" || c.NeedsUser()
	if c.Scope == "" {
		c.Scope = strings.Replace(strings.Join(c.scopes(asUser), " "), "IMAP.AccessAsUser.All", "SMTP.Send", 1)
	}
	return c
}

// UserConfig returns the configuration for the flows in which a user signs in.
func (c Credentials) UserConfig(redirectURL string) *oauth2.Config {
	return &oauth2.Config{ClientID: c.ClientID, ClientSecret: c.ClientSecret, Endpoint: c.endpoint(),
		Scopes: c.scopes(true), RedirectURL: redirectURL}
}

// ErrDenied is wrapped by the error for a request that the provider refuses for good.
var ErrDenied = errors.New("the OAuth provider refused")

// explain reduces a provider's response to its error code and description, without secrets.
func (c Credentials) explain(err error) error {
	e, answered := errors.AsType[*oauth2.RetrieveError](err)
	if !answered {
		return fmt.Errorf("get an OAuth token: %v", err) // not wrapped: its certificate cannot be pinned
	}
	if status := e.Response.StatusCode; status >= 500 || status == 429 {
		return fmt.Errorf("the OAuth provider is unavailable (HTTP %d); try again later", status)
	}
	var body struct {
		Code        string `json:"error"`
		Description string `json:"error_description"`
	}
	_ = json.Unmarshal(e.Body, &body) // otherwise the status is all that is known
	text := strings.Join(strings.Fields(cmp.Or(body.Code, e.Response.Status)+" "+body.Description), " ")
	return fmt.Errorf("%w: %.400s", ErrDenied, Redact(text, c.ClientSecret, c.RefreshToken))
}

// Redact removes secrets from what a server has said.
func Redact(text string, secrets ...string) string {
	for _, secret := range secrets {
		if secret != "" {
			text = strings.ReplaceAll(text, secret, "…")
		}
	}
	return text
}
