package mailconn

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"sync/atomic"
	"time"

	"trivet/auth"
	"trivet/internal/base/footprint"
)

const shuttingDown = "The server is shutting down"

// errShutdown interrupts a connection that is waiting for its client.
var errShutdown = errors.New("the server is shutting down")

// Conn is a client's connection, with a deadline on every read and write.
type Conn struct {
	Ctx context.Context // ends with the server or the login's credential
	Log *slog.Logger    // names the client and, after login, the account
	// Login is nil before login. Reads fail once it is ended.
	Login *auth.Connection
	// Flush, if set, is called before each read, so that the responses to pipelined commands are
	// sent together.
	Flush func() error
	// Timeout limits one read.
	Timeout time.Duration
	// Waiting allows Shutdown to interrupt a read. It is set between commands.
	Waiting atomic.Bool
	// Linger says that the client may still be sending when the connection ends.
	Linger bool

	server    *Server
	socket    net.Conn // as accepted
	stream    net.Conn // socket, or TLS over it
	address   netip.Addr
	protected bool // secure without TLS; see auth.Protected
	tried     bool // the client has logged in, or has been refused
	cancel    context.CancelCauseFunc
	loginBy   time.Time        // bounds every read; zero once logged in
	memory    footprint.Buffer // until the first login
	failures  int              // failed logins
}

func newConn(srv *Server, socket net.Conn) *Conn {
	remote := socket.RemoteAddr()
	c := &Conn{server: srv, socket: socket, stream: socket, protected: auth.Protected(socket)}
	// Peers without an IP address share the zero value.
	if ap, err := netip.ParseAddrPort(remote.String()); err == nil {
		c.address = ap.Addr().Unmap().WithZone("")
	}
	c.LogOut()
	return c
}

// Read implements [io.Reader].
func (c *Conn) Read(p []byte) (int, error) {
	if c.Flush != nil {
		if err := c.Flush(); err != nil {
			return 0, err
		}
	}
	deadline := time.Now().Add(c.Timeout)
	if !c.loginBy.IsZero() && c.loginBy.Before(deadline) {
		deadline = c.loginBy
	}
	for {
		if err := c.stream.SetReadDeadline(deadline); err != nil {
			return 0, err
		}
		// Check after setting the deadline. Shutdown signals before it sets its own deadline, so
		// one of the two takes effect.
		if c.Waiting.Load() && c.server.isClosing() {
			return 0, errShutdown
		}
		if err := c.Login.Err(); err != nil {
			return 0, err
		}
		n, err := c.stream.Read(p)
		if n > 0 || !errors.Is(err, os.ErrDeadlineExceeded) || !time.Now().Before(deadline) {
			return n, err
		}
	}
}

// ReadWithin reads what arrives within a short time. It leaves any error for the next Read to meet.
func (c *Conn) ReadWithin(p []byte, wait time.Duration) int {
	usual := c.Timeout
	c.Timeout = wait
	n, _ := c.Read(p)
	c.Timeout = usual
	return n
}

// Write implements [io.Writer].
func (c *Conn) Write(p []byte) (int, error) {
	if err := c.stream.SetWriteDeadline(time.Now().Add(c.server.cfg.Limits.Output)); err != nil {
		return 0, err
	}
	return c.stream.Write(p)
}

// tls returns the TLS connection, or nil if there is none.
func (c *Conn) tls() *tls.Conn {
	secured, _ := c.stream.(*tls.Conn)
	return secured
}

// Secure reports whether every account may log in.
func (c *Conn) Secure() bool { return c.tls() != nil || c.protected }

// CanStartTLS reports whether [Conn.StartTLS] may be called.
func (c *Conn) CanStartTLS() bool { return c.server.cfg.TLS != nil && c.tls() == nil }

// StartTLS performs the TLS handshake. The caller must have no buffered input, which an attacker
// may have injected. After an error no response can be sent.
func (c *Conn) StartTLS() error {
	secured := auth.ServerTLS(c.socket, c.server.cfg.TLS)
	c.stream = secured
	return c.handshake(secured)
}

func (c *Conn) handshake(secured *tls.Conn) error {
	ctx, cancel := context.WithDeadline(c.Ctx, c.loginBy)
	defer cancel()
	err := secured.HandshakeContext(ctx)
	if err != nil {
		c.Log.Debug(c.event("TLS handshake"), "error", err)
	}
	return err
}

// event returns a log message that begins with the protocol's name.
func (c *Conn) event(what string) string { return string(c.server.protocol.Service) + " " + what }

// Farewell returns the text to send after a read has failed with err, and whether the cause is a
// temporary one of the server. The text is empty if the client cannot be told.
func (c *Conn) Farewell(err error) (text string, temporary bool) {
	switch ended := c.Login.Err(); {
	case ended != nil:
		return ended.Error(), errors.Is(ended, auth.ErrUnavailable)
	case errors.Is(err, errShutdown):
		return shuttingDown, true
	case errors.Is(err, os.ErrDeadlineExceeded):
		return "Idle for too long", false
	case !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF):
		c.Log.Debug(c.event("connection"), "error", err)
	}
	return "", false
}

// interrupt wakes a pending read. It may be called from any goroutine.
func (c *Conn) interrupt() { _ = c.socket.SetReadDeadline(time.Unix(1, 0)) }

// Abort closes the socket, which also ends a pending read. It may be called from any goroutine.
func (c *Conn) Abort() { _ = c.socket.Close() }

// Closing a socket with unread data resets the connection, which may discard the last response. A
// lingering connection therefore first drains its input, within these limits.
const (
	lingerTime  = time.Second
	lingerBytes = 1 << 20
)

func (c *Conn) end() {
	if !c.Secure() && !c.tried { // a client that is offered no mechanism leaves without a word
		_ = c.RefuseInsecure("")
	}

	half, ok := c.stream.(interface{ CloseWrite() error })
	if c.Linger && ok && half.CloseWrite() == nil {
		_ = c.socket.SetReadDeadline(time.Now().Add(lingerTime))
		_, _ = io.CopyN(io.Discard, c.socket, lingerBytes)
	}
	_ = c.stream.Close()
	c.Login.Release()
	c.cancel(nil)
}
