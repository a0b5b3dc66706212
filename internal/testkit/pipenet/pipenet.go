// Package pipenet provides a listener in memory, so that a server can be tested in a bubble of
// testing/synctest, whose clock stands still while a goroutine waits for a real socket.
package pipenet

import (
	"net"
	"sync"
)

// Listener accepts the connections of its Dial method. They are made by [net.Pipe]: a write returns
// only when the other side has read it.
type Listener struct {
	pending chan net.Conn
	closed  chan struct{}
	once    sync.Once
}

// Listen returns a listener. It belongs to the bubble in which it is made.
func Listen() *Listener {
	return &Listener{pending: make(chan net.Conn), closed: make(chan struct{})}
}

// Dial waits until the listener accepts a connection or is closed.
func (l *Listener) Dial() (net.Conn, error) {
	client, server := net.Pipe()
	select {
	case l.pending <- conn{server}:
		return client, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Accept implements [net.Listener].
func (l *Listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.pending:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements [net.Listener].
func (l *Listener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

// Addr implements [net.Listener].
func (l *Listener) Addr() net.Addr { return loopback }

var loopback = &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}

// conn looks like a TCP connection on loopback, because servers check the client's address.
type conn struct{ net.Conn }

func (conn) LocalAddr() net.Addr  { return loopback }
func (conn) RemoteAddr() net.Addr { return loopback }
