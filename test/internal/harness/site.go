package harness

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"mime/multipart"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/net/websocket"

	"trivet/internal/testkit/freeport"
)

const (
	SiteHost    = "www." + Domain
	SiteURL     = "https://" + SiteHost
	SiteWebmail = "https://mail." + Domain
)

// SiteFiles are the contents of a folder by path.
type SiteFiles map[string]string

func (files SiteFiles) Folder(t testing.TB) string {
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

// NewSiteNode starts a node with the site club.
func NewSiteNode(t testing.TB, flags ...string) *Node {
	t.Helper()
	n := &Node{T: t, Data: t.TempDir(), Flags: flags, Listen: UsualListeners(t)}
	n.Listen["https"], n.Listen["proxy"], n.Listen["proxy-tls"] = freeport.Addr(t), freeport.Addr(t), freeport.Addr(t)
	n.Command(Password, "setup", "admin@"+Domain, "--password-stdin",
		"--hostname", "mail."+Domain, "--listen", n.ListenFlag())
	n.Start()
	t.Cleanup(n.Stop)
	n.Command("", "site", "add", "club", "--host", SiteHost, "--host", Domain)
	return n
}

// SiteDeploy replaces what the site serves, also if that opens it.
func SiteDeploy(n *Node, files SiteFiles, flags ...string) {
	n.T.Helper()
	n.Command("", append([]string{"site", "deploy", "club", files.Folder(n.T), "--keep-closed=false"}, flags...)...)
}

// SiteRefused fails the test unless a command fails with some words.
func SiteRefused(n *Node, words string, args ...string) {
	n.T.Helper()
	if _, err := n.Try("", args...); err == nil || !strings.Contains(err.Error(), words) {
		n.T.Errorf("%v: %v, want %q", args, err, words)
	}
}

// SiteVisitor reaches every name at one node, keeps cookies and follows no redirect.
type SiteVisitor struct {
	T testing.TB
	*http.Client
}

func NewSiteVisitor(n *Node) SiteVisitor {
	return SiteVisitorOf(n.T, n.At("http"), n.At("https"))
}

func SiteVisitorOf(t testing.TB, plain, secure string) SiteVisitor {
	transport := &http.Transport{ForceAttemptHTTP2: true, DisableCompression: true,
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
		DialContext: func(_ context.Context, _, address string) (net.Conn, error) {
			if strings.HasSuffix(address, ":80") {
				return Dial(plain, Patience)
			}
			return Dial(secure, Patience)
		}}
	t.Cleanup(transport.CloseIdleConnections)
	jar, _ := cookiejar.New(nil)
	return SiteVisitor{t, &http.Client{Transport: transport, Jar: jar, Timeout: Patience,
		CheckRedirect: func(*http.Request, []*http.Request) error {
			return http.ErrUseLastResponse
		}}}
}

type SiteAnswer struct {
	t testing.TB
	*http.Response
	Text string
}

// Try asks for a URL or a path of the site, with fields of the form "Name: value".
func (v SiteVisitor) Try(method, url, body string, fields ...string) (SiteAnswer, error) {
	if url[0] == '/' {
		url = SiteURL + url
	}
	r, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		return SiteAnswer{}, err
	}
	for _, field := range fields {
		if name, value, found := strings.Cut(field, ": "); found {
			r.Header.Set(name, value)
		}
	}
	response, err := v.Do(r)
	if err != nil {
		return SiteAnswer{}, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return SiteAnswer{v.T, response, string(text)}, err
}

func (v SiteVisitor) Ask(method, url, body string, fields ...string) SiteAnswer {
	v.T.Helper()
	a, err := v.Try(method, url, body, fields...)
	if err != nil {
		v.T.Fatal(err)
	}
	return a
}

func (v SiteVisitor) Get(url string, fields ...string) SiteAnswer {
	v.T.Helper()
	return v.Ask("GET", url, "", fields...)
}

func (v SiteVisitor) Post(url, body string, fields ...string) SiteAnswer {
	v.T.Helper()
	return v.Ask("POST", url, body,
		append([]string{"Content-Type: application/x-www-form-urlencoded"}, fields...)...)
}

func (v SiteVisitor) LogIn(user string) SiteVisitor {
	v.T.Helper()
	v.Post(SiteWebmail+"/login", "address="+user+"@"+Domain+"&password="+Password).Is(303)
	return v
}

// Ticket goes to the webmail as a browser does, consents, and returns the way back.
func (v SiteVisitor) Ticket(url string) string {
	v.T.Helper()
	handoff := v.Get(url, "Accept: text/html").Is(303).Header.Get("Location")
	back := v.Post(handoff, "").Is(200).Header.Get("Refresh")
	return "https:" + strings.TrimPrefix(back, "0; url=")
}

// Is checks the status, and that the body has some texts.
func (a SiteAnswer) Is(status int, texts ...string) SiteAnswer {
	a.t.Helper()
	right := a.StatusCode == status
	for _, text := range texts {
		right = right && strings.Contains(a.Text, text)
	}
	if !right {
		a.t.Errorf("%s: %d %.900q, want %d %q", a.Request.URL, a.StatusCode, a.Text, status, texts)
	}
	return a
}

func (a SiteAnswer) Lacks(text string) SiteAnswer {
	a.t.Helper()
	if strings.Contains(a.Text, text) {
		a.t.Errorf("%s has %q: %.900q", a.Request.URL, text, a.Text)
	}
	return a
}

func (a SiteAnswer) Has(field, value string) SiteAnswer {
	a.t.Helper()
	if got := a.Header.Get(field); got != value {
		a.t.Errorf("%s: %s is %q, want %q", a.Request.URL, field, got, value)
	}
	return a
}

func SiteBasic(user, secret string) string {
	return "Authorization: Basic " +
		base64.StdEncoding.EncodeToString([]byte(user+"@"+Domain+":"+secret))
}

// SiteUpload returns the body of a form with a field and a file, and its Content-Type.
func SiteUpload(field, value, file, content string) (string, string) {
	var body strings.Builder
	w := multipart.NewWriter(&body)
	w.WriteField(field, value)
	part, _ := w.CreateFormFile("file", file)
	fmt.Fprint(part, content)
	w.Close()
	return body.String(), "Content-Type: " + w.FormDataContentType()
}

func SiteQuery(n *Node, sql, want string) {
	n.T.Helper()
	got := n.Plain("sql", "-d", "site_club_production", "-c", sql)
	if !strings.Contains(string(got), want) {
		n.T.Errorf("%s:\n%s\nwant %s", sql, got, want)
	}
}

// SiteUpstream answers with its name and the request.
type SiteUpstream struct {
	*httptest.Server
	Sick    atomic.Bool
	Crashes atomic.Int32
}

func NewSiteUpstream(t testing.TB, name string) *SiteUpstream {
	u, mux := &SiteUpstream{}, http.NewServeMux()
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		w.Header().Set("Server", name)
		w.Header().Set("Set-Cookie", "a=b; Domain="+Domain+"; Path=/")
		w.Header().Set("Location", u.URL+"/there")
		if u.Sick.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		fmt.Fprintln(w, r.Proto, r.Host+r.RequestURI, string(body))
		r.Header.Write(w)
	})
	mux.HandleFunc("/crash", func(http.ResponseWriter, *http.Request) {
		u.Crashes.Add(1)
		panic(http.ErrAbortHandler)
	})
	mux.HandleFunc("/silent", func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	mux.HandleFunc("/stream", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintln(w, "first")
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	})
	mux.Handle("/socket", websocket.Handler(func(c *websocket.Conn) { io.Copy(c, c) }))
	u.Server = httptest.NewUnstartedServer(mux)
	u.Config.Protocols = new(http.Protocols)
	u.Config.Protocols.SetHTTP1(true)
	u.Config.Protocols.SetUnencryptedHTTP2(true)
	u.Start()
	t.Cleanup(u.Close)
	return u
}
