package harness

import (
	"fmt"
	"html"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/pquerna/otp/totp"

	"trivet/internal/testkit/await"
)

// Caller is somebody at the web pages of a node, without a browser.
type Caller struct {
	T      *testing.T
	URL    string // of the node
	Client http.Client
}

func (n *Node) Caller(t *testing.T) *Caller {
	t.Helper()
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	return &Caller{T: t, URL: "http://" + n.At("http"), Client: http.Client{Jar: jar, Timeout: Patience}}
}

// Ask gets a page, or posts a form if there are pairs of names and values. It returns where that led to.
func (v *Caller) Ask(path string, pairs ...string) (status int, text, where string) {
	v.T.Helper()
	form := url.Values{}
	for i := 0; i+1 < len(pairs); i += 2 {
		form.Add(pairs[i], pairs[i+1])
	}
	var answer *http.Response
	var err error
	if pairs == nil {
		answer, err = v.Client.Get(v.URL + path)
	} else {
		answer, err = v.Client.PostForm(v.URL+path, form)
	}
	if err != nil {
		v.T.Fatal(err)
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err != nil {
		v.T.Fatal(err)
	}
	return answer.StatusCode, html.UnescapeString(string(body)), answer.Request.URL.Path
}

// Enter logs somebody in.
func (v *Caller) Enter(account, secret string) *Caller {
	v.T.Helper()
	if status, text, where := v.Ask("/login", "address", account+"@"+Domain, "password", secret); !strings.HasPrefix(where, "/mail") {
		v.T.Fatalf("log in: %d at %s\n%s", status, where, text)
	}
	return v
}

// Contains returns an error that shows text unless it contains want.
func Contains(text, want string) error {
	if strings.Contains(text, want) {
		return nil
	}
	return fmt.Errorf("no %q in:\n%s", want, text)
}

// Until gets a page until it says something that is done meanwhile.
func (v *Caller) Until(path, says string) (text string) {
	v.T.Helper()
	await.Success(v.T, path, func() error {
		_, text, _ = v.Ask(path)
		return Contains(text, says)
	})
	return text
}

// TOTPCode is what an app shows some steps of 30 s from now.
func TOTPCode(t *testing.T, key string, steps int) string {
	t.Helper()
	code, err := totp.GenerateCode(key, time.Now().Add(time.Duration(steps)*30*time.Second))
	if err != nil {
		t.Fatal(err)
	}
	return code
}

// In reports whether somebody is logged in.
func (v *Caller) In() bool {
	v.T.Helper()
	status, _, where := v.Ask("/account")
	if status != http.StatusOK {
		v.T.Fatalf("/account: %d", status)
	}
	return where == "/account"
}

// Showing is Ask for a page that must have a status and a text.
func (v *Caller) Showing(status int, want, path string, pairs ...string) string {
	v.T.Helper()
	got, text, _ := v.Ask(path, pairs...)
	WantAll(v.T, text, want)
	if got != status {
		v.T.Fatalf("%s: status %d, want %d", path, got, status)
	}
	return text
}
