package remoteauth

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// exchange is a request that a provider expects, as words of its URL and form, and the response.
type exchange struct {
	want   string
	status int
	body   string
}

// provider plays a script in place of the network.
type provider struct {
	t      *testing.T
	script []exchange
}

func (p *provider) RoundTrip(r *http.Request) (*http.Response, error) {
	if len(p.script) == 0 {
		p.t.Fatalf("unexpected request to %s", r.URL)
	}
	next := p.script[0]
	p.script = p.script[1:]
	var claims []byte
	if parts := strings.Split(r.FormValue("assertion"), "."); len(parts) == 3 {
		claims, _ = base64.RawURLEncoding.DecodeString(parts[1])
	}
	form, _ := url.QueryUnescape(r.PostForm.Encode())
	for word := range strings.FieldsSeq(next.want) {
		if got := fmt.Sprint(r.URL, " ", form, string(claims)); !strings.Contains(got, word) {
			p.t.Errorf("no %s in %s", word, got)
		}
	}
	w := httptest.NewRecorder()
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(next.status)
	w.WriteString(next.body)
	return w.Result(), nil
}

func newClient(t *testing.T, file string, script ...exchange) *Client {
	c, err := Parse([]byte(file))
	if err != nil {
		t.Fatal(err)
	}
	return &Client{c, &provider{t, script}}
}

func wantToken(t *testing.T, c *Client) {
	t.Helper()
	if token, err := c.Token(t.Context(), "ann@example.org"); token != "A" || c.NeedsUser() {
		t.Errorf("got %q, %v", token, err)
	}
}

const (
	granted = `{"access_token":"A","token_type":"Bearer","expires_in":3599}`
	entra   = "https://login.microsoftonline.com/contoso/oauth2/v2.0/"
)

func TestMicrosoftApplication(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const request = entra + "token grant_type=client_credentials client_secret=s3cret " +
			"scope=https://outlook.office365.com/.default"
		c := newClient(t, "\ufeff"+`{"tenant":"contoso","client_id":"id","client_secret":"s3cret"}`,
			exchange{request, 503, ""}, exchange{request, 429, ""}, exchange{request, 200, granted},
			exchange{request, 401, `{"error":"invalid_client","error_description":"AADSTS7000222: s3cret"}`})
		wantToken(t, c)
		_, err := c.Token(t.Context(), "")
		if !errors.Is(err, ErrDenied) || !strings.HasSuffix(err.Error(), "invalid_client AADSTS7000222: …") {
			t.Errorf("an expired secret: %v", err)
		}
	})
}

func TestMicrosoftDeviceSignIn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClient(t, `{"tenant":"contoso","client_id":"id"}`,
			exchange{entra + "devicecode IMAP.AccessAsUser.All offline_access", 200,
				`{"device_code":"D","user_code":"U","verification_uri":"page","expires_in":900}`},
			exchange{"device_code=D", 400, `{"error":"authorization_pending"}`},
			exchange{"device_code=D", 200, `{"access_token":"A","refresh_token":"R1"}`},
			exchange{"refresh_token=R1", 200, `{"access_token":"A","refresh_token":"R2"}`},
			exchange{"refresh_token=R2", 200, granted}, exchange{"refresh_token=R2", 200, granted})
		needed, shown := c.NeedsUser(), ""
		err := c.SignInOnDevice(t.Context(), func(url, code string) { shown = url + " " + code })
		if err != nil || !needed || shown != "page U" {
			t.Fatalf("%v, %t, %q", err, needed, shown)
		}
		for range 3 {
			wantToken(t, c)
		}
		time.Sleep(requestTime) // package oauth2 leaves the first response open until its timeout
	})
}

func TestGoogleFiles(t *testing.T) {
	key, err := rsa.GenerateKey(rand.Reader, 1024)
	if err != nil {
		t.Fatal(err)
	}
	const endpoint, id = "https://oauth2.googleapis.com/token", `"client_id":"1.apps.googleusercontent.com"`
	service := newClient(t, fmt.Sprintf(`{"type":"service_account","client_id":"1","private_key":%q,
		"client_email":"move@p.iam.gserviceaccount.com"}`,
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})),
		exchange{"auth/gmail.imap_admin", 401, `{"error":"unauthorized_client"}`},
		exchange{endpoint + ` "sub":"ann@example.org" "scope":"https://mail.google.com/"`, 200, granted},
		exchange{"auth/gmail.imap_admin", 200, granted})
	for _, delegated := range []bool{false, true} {
		wantToken(t, service)
		if service.Unfiltered() != delegated {
			t.Errorf("Unfiltered is not %v", delegated)
		}
	}
	wantToken(t, newClient(t, `{"type":"authorized_user",`+id+`,"client_secret":"s","refresh_token":"R"}`,
		exchange{endpoint + " refresh_token=R", 200, granted}))
	web := newClient(t, `{"web":{`+id+`,"client_secret":"s","redirect_uris":["x"]}}`)
	if page := web.SignInURL("", "", "", ""); !web.NeedsUser() || !strings.Contains(page, "access_type=offline") {
		t.Errorf("signs in at %s", page)
	}
}

func TestInvalidFilesAndPins(t *testing.T) {
	for _, text := range []string{"s3cret", "null", `{"client_id":"s3cret"}`, `{"tenant":"s3cret"}`,
		`{"client_id":"id","token_uri":"http://idp.example/s3cret"}`, strings.Repeat("AB", 20), "sha256:"} {
		if _, err := Parse([]byte(text)); err == nil || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("file %q: %v", text, err)
		}
		if _, err := ParsePin(text); err == nil {
			t.Errorf("pin %q is accepted", text)
		}
	}
}
