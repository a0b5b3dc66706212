package formtest

import (
	"context"
	"net"
	"net/http"
	"net/http/cookiejar"
	"testing"

	"trivet/auth"
	"trivet/storage"
	"trivet/storage/storagetest"
	"trivet/web"
)

const password = "secret word"

// Site is a web server with its store.
type Site struct {
	*storagetest.Fixture
	URL string
	t   *testing.T
}

// NewSite serves the pages that mount adds.
func NewSite(t *testing.T, mount func(*storagetest.Fixture, *web.Shell)) *Site {
	f := storagetest.NewFixture(t)
	server, err := web.NewServer(web.Config{Store: f.Store, Now: f.Clock.Now, Ready: func() error { return nil }})
	f.Must(err)
	server.Shell().SetAuth(auth.NewAuthenticator(f.Store, auth.Config{}))
	mount(f, server.Shell())

	listener, err := net.Listen("tcp", "127.0.0.1:0")
	f.Must(err)
	go server.Serve(listener)
	t.Cleanup(func() { server.Shutdown(context.Background()) })
	return &Site{f, "http://" + listener.Addr().String(), t}
}

// Visitor is a browser that is logged in.
type Visitor struct {
	Account storage.Account
	Client  *http.Client
	site    *Site
}

// LogIn adds an account, and logs it in.
func (s *Site) LogIn(address string) *Visitor {
	s.t.Helper()
	verifier, err := auth.NewVerifier(password)
	s.Must(err)
	v := &Visitor{Account: s.AddAccount(address), site: s}
	s.Must(s.SetPassword(s.t.Context(), address, verifier))

	jar, err := cookiejar.New(nil)
	s.Must(err)
	v.Client = &http.Client{Jar: jar}
	v.Open("/login").Type("address", address, "password", password).Click("Log in")
	return v
}

// Open loads the page at a path.
func (v *Visitor) Open(path string) *Page {
	v.site.t.Helper()
	return Open(v.site.t, v.Client, v.site.URL+path)
}
