package handover

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"
)

const drainPoll = 10 * time.Millisecond

// Listener is a listener that can be handed over. It remembers its connections without wrapping
// them, so serving them costs nothing more.
type Listener struct {
	*net.TCPListener
	close func() error

	mu    sync.Mutex // held while accepting, so that Drain misses no connection
	conns []*net.TCPConn
}

// NewListener wraps l. The caller must not use l afterwards.
func NewListener(l *net.TCPListener) *Listener {
	return &Listener{TCPListener: l, close: sync.OnceValue(l.Close)}
}

// Accept implements [net.Listener].
func (l *Listener) Accept() (net.Conn, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	conn, err := l.AcceptTCP()
	if err != nil {
		return nil, err
	}
	if len(l.conns) == cap(l.conns) {
		open := slices.DeleteFunc(l.conns, isClosed)
		l.conns = slices.Grow(open, len(open)) // so that sweeps are rare
	}
	l.conns = append(l.conns, conn)
	return conn, nil
}

// Close implements [net.Listener]. It may be called after HandOver.
func (l *Listener) Close() error { return l.close() }

// HandOver leaves the socket, and all connections not yet accepted, to the next process.
func (l *Listener) HandOver() error { return errors.Join(store(l), l.Close()) }

// Drain waits, after HandOver, until all connections are closed or ctx ends.
func (l *Listener) Drain(ctx context.Context) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, conn := range l.conns {
		for !isClosed(conn) && ctx.Err() == nil {
			time.Sleep(drainPoll)
		}
	}
}

func isClosed(conn *net.TCPConn) bool { return control(conn, func(uintptr) {}) != nil }
