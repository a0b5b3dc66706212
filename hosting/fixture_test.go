package hosting

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"trivet/auth"
	"trivet/hosting/form"
	"trivet/hosting/rules"
	"trivet/hosting/sitelog"
	"trivet/storage"
	"trivet/storage/storagetest"
)

const (
	password = "correct horse"
	www      = "https://www.example.org"
)

// fixture is a server without a listener, and its [Node]. It has the accounts ann@example.org and
// bob@example.org, and a site at www.example.org, to which example.org leads.
type fixture struct {
	*storagetest.Fixture
	server   *Server
	site     int64
	ann, bob storage.Account
	log      sitelog.Log

	// upstreams are the servers that can be reached, by the name of their dialer and their address.
	upstreams map[string]*httptest.Server
	submit    func(*form.Submission) error
}

func (f *fixture) WebHost() func() string { return func() string { return "node.example.org" } }

func (f *fixture) OwnsName(_ context.Context, host string) bool { return host == f.WebHost()() }
func (f *fixture) CatchUp(context.Context)                      {}
func (f *fixture) LoginKey(context.Context) ([]byte, error)     { return []byte("key"), nil }
func (f *fixture) LogOf(int64) *sitelog.Log                     { return &f.log }

// files are the contents of a deployment by their paths.
type files map[string]string

// newFixture makes the site with a deployment by somebody who is no administrator.
func newFixture(t *testing.T, deployment files) *fixture {
	t.Parallel()
	f := &fixture{Fixture: storagetest.NewFixture(t), upstreams: map[string]*httptest.Server{}}
	f.Must(storagetest.ErrorOf(f.CreateDomain(t.Context(), "example.org")))
	f.ann, f.bob = f.addUser("ann@example.org"), f.addUser("bob@example.org")
	authenticator := auth.NewAuthenticator(f.Store, auth.Config{})
	f.server = New(Config{Node: f, Store: f.Store,
		Auth:    func() *auth.Authenticator { return authenticator },
		Trusted: f.dialer("trusted"), Untrusted: f.dialer("untrusted"),
		App: func(w http.ResponseWriter, r *http.Request, v *Visit) {
			r.URL.Path = strings.TrimPrefix(r.URL.Path, "/by-app")
			v.Files().ServeHTTP(w, r)
		},
		Submit: func(_ context.Context, _ *Visit, _ *rules.Form, s *form.Submission) error {
			return f.submit(s)
		},
	})
	f.Must(f.Sites.Create(t.Context(), "www", []string{"www.example.org", "example.org"}, ""))
	site, err := f.Sites.ByName(t.Context(), "www")
	f.Must(err)
	f.site = site.ID
	f.deploy(deployment)
	return f
}

// deploy switches production to a new deployment.
func (f *fixture) deploy(deployment files) {
	f.Must(f.Sites.Switch(f.T.Context(), f.site, storage.Production, f.store(deployment), f.ann.Address))
}

// store stores a deployment without the checks of an upload, and returns its number.
func (f *fixture) store(deployment files) int {
	draft := f.Sites.NewDraft()
	for path, content := range deployment {
		f.Must(draft.Add(f.T.Context(), path, strings.NewReader(content)))
	}
	number, err := draft.Commit(f.T.Context(), f.site, f.ann.Address, false)
	f.Must(err)
	return number
}

func (f *fixture) addUser(address string) storage.Account {
	verifier, err := auth.NewVerifier(password)
	f.Must(err)
	account, err := f.CreateAccount(f.T.Context(),
		storage.NewAccount{Address: address, Verifier: verifier})
	f.Must(err)
	return account
}

// dialer connects only to the test's own upstreams.
func (f *fixture) dialer(name string) func(context.Context, string, string) (net.Conn, error) {
	return func(_ context.Context, _, address string) (net.Conn, error) {
		if upstream := f.upstreams[name+" "+address]; upstream != nil {
			return net.Dial("tcp", upstream.Listener.Addr().String())
		}
		return nil, errors.New("connection refused")
	}
}

func (f *fixture) addUpstream(dialer, address string, handler http.HandlerFunc) {
	upstream := httptest.NewServer(handler)
	f.T.Cleanup(upstream.Close)
	f.upstreams[dialer+" "+address] = upstream
}

// setRules sets the rules of the site, which are an administrator's.
func (f *fixture) setRules(text string) {
	f.Must(f.Sites.Configure(f.T.Context(), storage.SiteChange{Site: f.site, Rules: &text}))
}

// request returns one from 192.0.2.1, with header fields of the form "Name: value".
func request(method, url, body string, fields ...string) *http.Request {
	r := httptest.NewRequest(method, url, strings.NewReader(body))
	if r.URL.Scheme == "https" {
		r.TLS = &tls.ConnectionState{}
	}
	r.URL.Scheme, r.URL.Host = "", ""
	for _, field := range fields {
		name, value, _ := strings.Cut(field, ": ")
		r.Header.Add(name, value)
	}
	return r
}

// basic returns the Authorization field of HTTP Basic.
func basic(user, password string) string {
	r := http.Request{Header: http.Header{}}
	r.SetBasicAuth(user, password)
	return "Authorization: " + r.Header.Get("Authorization")
}

// send has the server answer a request, and checks the status.
func (f *fixture) send(status int, r *http.Request) reply {
	f.T.Helper()
	handler, _ := f.server.Route(r)
	if handler == nil {
		f.T.Fatalf("%s is no site", r.Host)
	}
	w := httptest.NewRecorder()
	handler.ServeHTTP(w, r)
	if w.Code != status {
		f.T.Fatalf("%s %s: status %d, want %d\n%s", r.Method, r.RequestURI, w.Code, status, w.Body)
	}
	return reply{f.T, w}
}

func (f *fixture) get(status int, url string, fields ...string) reply {
	f.T.Helper()
	return f.send(status, request("GET", url, "", fields...))
}

// reply is a response. Its checks return it, so that they can be chained.
type reply struct {
	t testing.TB
	*httptest.ResponseRecorder
}

func (r reply) hasBody(want string) reply {
	r.t.Helper()
	if got := r.Body.String(); got != want {
		r.t.Errorf("the body is %q, want %q", got, want)
	}
	return r
}

func (r reply) hasField(name, want string) reply {
	r.t.Helper()
	checkField(r.t, r.Header(), name, want)
	return r
}

func checkField(t testing.TB, h http.Header, name, want string) {
	t.Helper()
	if got := strings.Join(h.Values(name), ", "); got != want {
		t.Errorf("%s is %q, want %q", name, got, want)
	}
}

// cookie returns the Cookie field with which a browser returns the first cookie that was set.
func (r reply) cookie() string {
	c := r.Result().Cookies()[0]
	return "Cookie: " + c.Name + "=" + c.Value
}
