package priority

import (
	"net"
	"sync/atomic"

	"trivet/internal/base/socket"
)

// Prefer returns a listener whose connections take precedence from each successful read until the
// next read or close.
func (g *Gate) Prefer(l net.Listener) net.Listener { return listener{l, g} }

type listener struct {
	net.Listener
	gate *Gate
}

func (l listener) Accept() (net.Conn, error) {
	accepted, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &conn{Conn: accepted, gate: l.gate}, nil
}

type conn struct {
	net.Conn
	gate    *Gate
	working atomic.Bool
}

func (c *conn) Read(p []byte) (int, error) {
	c.rest()
	n, err := c.Conn.Read(p)
	if n > 0 && !c.working.Swap(true) {
		c.gate.begin()
	}
	return n, err
}

func (c *conn) Close() error {
	defer c.rest()
	return c.Conn.Close()
}

func (c *conn) CloseWrite() error { return socket.CloseWrite(c.Conn) }

func (c *conn) rest() {
	if c.working.Swap(false) {
		c.gate.end()
	}
}
