package test

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const (
	siteHost    = "www." + domain
	siteURL     = "https://" + siteHost
	siteWebmail = "https://mail." + domain
)

// siteFiles are the contents of a folder by path.
type siteFiles map[string]string

func (files siteFiles) folder(t testing.TB) string {
	t.Helper()
	dir := t.TempDir()
	for name, content := range files {
		name = filepath.Join(dir, name)
		os.MkdirAll(filepath.Dir(name), 0o755)
		if err := os.WriteFile(name, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// newSiteNode starts a node with the site club.
func newSiteNode(t testing.TB, flags ...string) *node {
	t.Helper()
	n := &node{t: t, data: t.TempDir(), flags: flags, listen: usualListeners(t)}
	n.listen["https"], n.listen["proxy"], n.listen["proxy-tls"] = free(t), free(t), free(t)
	n.command(password, "setup", "admin@"+domain, "--password-stdin",
		"--hostname", "mail."+domain, "--listen", n.listenFlag())
	n.start()
	t.Cleanup(n.stop)
	n.command("", "site", "add", "club", "--host", siteHost, "--host", domain)
	return n
}

func siteDeploy(n *node, files siteFiles, flags ...string) {
	n.t.Helper()
	n.command("", append([]string{"site", "deploy", "club", files.folder(n.t)}, flags...)...)
}

// siteRefused fails the test unless a command fails with some words.
func siteRefused(n *node, words string, args ...string) {
	n.t.Helper()
	if _, err := n.try("", args...); err == nil || !strings.Contains(err.Error(), words) {
		n.t.Errorf("%v: %v, want %q", args, err, words)
	}
}

// siteVisitor reaches every name at one node, keeps cookies and follows no redirect.
type siteVisitor struct {
	t testing.TB
	*http.Client
}

func newSiteVisitor(n *node) siteVisitor {
	return siteVisitorOf(n.t, n.at("http"), n.at("https"))
}

func siteVisitorOf(t testing.TB, plain, secure string) siteVisitor {
	transport := &http.Transport{ForceAttemptHTTP2: true, DisableCompression: true,
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
		DialContext: func(_ context.Context, _, address string) (net.Conn, error) {
			if strings.HasSuffix(address, ":80") {
				return dial(plain, patience)
			}
			return dial(secure, patience)
		}}
	t.Cleanup(transport.CloseIdleConnections)
	jar, _ := cookiejar.New(nil)
	return siteVisitor{t, &http.Client{Transport: transport, Jar: jar, Timeout: patience,
		CheckRedirect: func(*http.Request, []*http.Request) error {
			return http.ErrUseLastResponse
		}}}
}

type siteAnswer struct {
	t testing.TB
	*http.Response
	text string
}

// try asks for a URL or a path of the site, with fields of the form "Name: value".
func (v siteVisitor) try(method, url, body string, fields ...string) (siteAnswer, error) {
	if url[0] == '/' {
		url = siteURL + url
	}
	r, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		return siteAnswer{}, err
	}
	for _, field := range fields {
		if name, value, found := strings.Cut(field, ": "); found {
			r.Header.Set(name, value)
		}
	}
	response, err := v.Do(r)
	if err != nil {
		return siteAnswer{}, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return siteAnswer{v.t, response, string(text)}, err
}

func (v siteVisitor) ask(method, url, body string, fields ...string) siteAnswer {
	v.t.Helper()
	a, err := v.try(method, url, body, fields...)
	if err != nil {
		v.t.Fatal(err)
	}
	return a
}

func (v siteVisitor) get(url string, fields ...string) siteAnswer {
	v.t.Helper()
	return v.ask("GET", url, "", fields...)
}

func (v siteVisitor) post(url, body string, fields ...string) siteAnswer {
	v.t.Helper()
	return v.ask("POST", url, body,
		append([]string{"Content-Type: application/x-www-form-urlencoded"}, fields...)...)
}

func (v siteVisitor) logIn(user string) siteVisitor {
	v.t.Helper()
	v.post(siteWebmail+"/login", "address="+user+"@"+domain+"&password="+password).is(303)
	return v
}

// ticket goes to the webmail as a browser does, consents, and returns the way back.
func (v siteVisitor) ticket(url string) string {
	v.t.Helper()
	handoff := v.get(url, "Accept: text/html").is(303).Header.Get("Location")
	back := v.post(handoff, "").is(200).Header.Get("Refresh")
	return "https:" + strings.TrimPrefix(back, "0; url=")
}

// is checks the status, and that the body has some texts.
func (a siteAnswer) is(status int, texts ...string) siteAnswer {
	a.t.Helper()
	right := a.StatusCode == status
	for _, text := range texts {
		right = right && strings.Contains(a.text, text)
	}
	if !right {
		a.t.Errorf("%s: %d %.900q, want %d %q", a.Request.URL, a.StatusCode, a.text, status, texts)
	}
	return a
}

func (a siteAnswer) lacks(text string) siteAnswer {
	a.t.Helper()
	if strings.Contains(a.text, text) {
		a.t.Errorf("%s has %q: %.900q", a.Request.URL, text, a.text)
	}
	return a
}

func (a siteAnswer) has(field, value string) siteAnswer {
	a.t.Helper()
	if got := a.Header.Get(field); got != value {
		a.t.Errorf("%s: %s is %q, want %q", a.Request.URL, field, got, value)
	}
	return a
}
