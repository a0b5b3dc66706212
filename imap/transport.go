package imap

import (
	"errors"
	"io"
	"net"
	"os"
	"sync/atomic"
	"time"

	"trivet/auth"
)

// errEnding interrupts a session that is waiting for its client during shutdown.
var errEnding = errors.New("imap: the server is shutting down")

// transport is a session's connection, with a deadline on every read and write. It flushes pending
// responses before it blocks on a read, so that responses to pipelined commands are sent together.
type transport struct {
	conn    net.Conn // TCP, or TLS over it
	server  *Server
	flush   func() error  // nil while another goroutine reads, in IDLE
	timeout time.Duration // timeout of one read
	loginBy time.Time     // login deadline, which bounds every read; zero once logged in
	// Set by COMPRESS; nil without compression.
	inflated io.Reader
	deflated io.Writer

	login   *auth.Connection // reads fail once this login is ended; nil before login
	waiting atomic.Bool      // between commands or in IDLE: Shutdown may interrupt
}

// Read reads from the client, decompressing if necessary.
func (t *transport) Read(p []byte) (int, error) {
	if t.inflated != nil {
		return t.inflated.Read(p)
	}
	return t.readPlain(p)
}

func (t *transport) readPlain(p []byte) (int, error) {
	if t.flush != nil {
		if err := t.flush(); err != nil {
			return 0, err
		}
	}
	deadline := time.Now().Add(t.timeout)
	if !t.loginBy.IsZero() && t.loginBy.Before(deadline) {
		deadline = t.loginBy
	}
	for {
		if err := t.conn.SetReadDeadline(deadline); err != nil {
			return 0, err
		}
		// Check after setting the deadline. Shutdown sets its flag before its own deadline, so one
		// of the two takes effect.
		if t.waiting.Load() && t.server.ending.Load() {
			return 0, errEnding
		}
		if err := t.login.Err(); err != nil {
			return 0, err
		}
		n, err := t.conn.Read(p)
		if n > 0 || !errors.Is(err, os.ErrDeadlineExceeded) || !time.Now().Before(deadline) {
			return n, err
		}
	}
}

// Write sends p immediately, compressing if necessary.
func (t *transport) Write(p []byte) (int, error) {
	if t.deflated != nil {
		return t.deflated.Write(p)
	}
	return t.writePlain(p)
}

func (t *transport) writePlain(p []byte) (int, error) {
	if err := t.conn.SetWriteDeadline(time.Now().Add(t.server.limits.Output)); err != nil {
		return 0, err
	}
	return t.conn.Write(p)
}
