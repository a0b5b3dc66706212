package conntest

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"trivet/auth"
	"trivet/internal/protocol/mailconn"
	"trivet/storage"
	"trivet/storage/storagetest"
)

// The accounts of a [Fixture], and the password of both.
const (
	Ann      = "ann@example.org"
	Bob      = "bob@example.org"
	Password = "open sesame"
)

// Fixture is a store with two accounts, and the configuration for a server on it.
type Fixture struct {
	*storagetest.Fixture
	Ann    storage.Account
	Config mailconn.Config
	Remote bool // clients seem to come from another machine
}

// NewFixture returns a Fixture.
func NewFixture(t testing.TB) *Fixture {
	f := &Fixture{Fixture: storagetest.NewFixture(t)}
	f.AddAccount("admin@example.org")
	verifier, err := auth.NewVerifier(Password)
	f.Must(err)
	for _, address := range []string{Bob, Ann} {
		f.Ann, err = f.CreateAccount(t.Context(), storage.NewAccount{Address: address, Verifier: verifier})
		f.Must(err)
	}
	certified := httptest.NewTLSServer(nil)
	certified.Close()
	f.Config = mailconn.Config{
		Auth:   auth.NewAuthenticator(f.Store, auth.Config{}),
		TLS:    &tls.Config{Certificates: certified.TLS.Certificates},
		Limits: mailconn.Limits{AuthDelay: time.Nanosecond},
	}
	return f
}

// Serve runs a server on loopback until the end of the test, and returns its address.
func (f *Fixture) Serve(srv *mailconn.Server) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	f.Must(err)
	if f.Remote {
		l = remoteListener{l}
	}
	served := make(chan error, 1)
	go func() { served <- srv.Serve(l) }()
	f.T.Cleanup(func() {
		f.Must(srv.Shutdown(context.Background()))
		f.Must(<-served)
	})
	return l.Addr().String()
}

type remoteListener struct{ net.Listener }

func (l remoteListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return remoteConn{conn}, err
}

type remoteConn struct{ net.Conn }

func (remoteConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1)} }

// Replay returns a connection on which a client sends input and then leaves. What the server
// writes goes to output.
func Replay(input string, output io.Writer) net.Conn {
	conn, _ := net.Pipe()
	return replay{conn, strings.NewReader(input), output}
}

type replay struct {
	net.Conn
	input  io.Reader
	output io.Writer
}

func (r replay) Read(p []byte) (int, error)     { return r.input.Read(p) }
func (r replay) Write(p []byte) (int, error)    { return r.output.Write(p) }
func (replay) SetReadDeadline(time.Time) error  { return nil }
func (replay) SetWriteDeadline(time.Time) error { return nil }
