package node

import (
	"context"
	"net"
	"sync"
	"time"

	"trivet/auth"
	"trivet/internal/feature"
	banpart "trivet/internal/feature/ban/part"
)

// guardConfig returns the rate limits and ban thresholds from the settings.
func (n *Node) guardConfig() auth.GuardConfig {
	c := auth.DefaultGuard()
	s := n.Settings
	c.Offences = int(s.BanOffences)
	c.BanTime = time.Duration(s.BanTime)
	c.Connections = int(s.ConnectionRate)
	c.Commands = int(s.CommandRate)
	c.MaxDelay = time.Duration(s.Tarpit)
	c.Node = string(s.Node)
	c.Logger = n.Log
	c.Now = n.Now
	return c
}

// guarded is a listener that closes the connections that the guard refuses. It is used for
// protocols that send no reply in that case.
type guarded struct {
	net.Listener
	guard *auth.Guard
}

// Accept implements net.Listener.
func (l guarded) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if l.guard.Admit(context.Background(), conn.RemoteAddr()) == nil {
			return conn, nil
		}
		conn.Close()
	}
}

// connQueue is a listener for connections that were accepted elsewhere.
type connQueue struct {
	address net.Addr
	conns   chan net.Conn
	gone    chan struct{}
	once    sync.Once
}

func newConnQueue(address net.Addr) *connQueue {
	return &connQueue{address: address, conns: make(chan net.Conn), gone: make(chan struct{})}
}

func (q *connQueue) Accept() (net.Conn, error) {
	select {
	case c := <-q.conns:
		return c, nil
	case <-q.gone:
		return nil, net.ErrClosed
	}
}

func (q *connQueue) Close() error {
	q.once.Do(func() { close(q.gone) })
	return nil
}

func (q *connQueue) Addr() net.Addr { return q.address }

// push waits until conn is accepted, or closes it when the queue is closed.
func (q *connQueue) push(conn net.Conn) {
	select {
	case q.conns <- conn:
	case <-q.gone:
		conn.Close()
	}
}

func (n *Node) guardFeature() feature.Part {
	return banpart.Feature(n.sites, n.authenticator.Load, func(ctx context.Context) { n.guard.Run(ctx) })
}
