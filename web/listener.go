package web

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"syscall"

	"trivet/internal/base/footprint"
	"trivet/internal/base/socket"
)

// MaxSiteConnections limits the connections to hosted sites on each listener, in addition to
// [MaxConnections]. Further ones are refused.
const MaxSiteConnections = 4096

var errSitesFull = errors.New("too many connections; try again in a moment")

// withinFileLimit scales a limit down if [MaxConnections] would take more than three fifths of the
// files that the process may open. The rest is for the state and for mail.
func withinFileLimit(limit int) int {
	const needed = MaxConnections * 5 / 3
	var files syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files) != nil {
		return limit
	}
	return limit * int(min(files.Cur, needed)) / needed
}

// slots is a counting semaphore.
type slots chan struct{}

// countingListener limits connections with two pools. A connection starts in the mail pool and
// moves to the sites pool as soon as it names a site.
type countingListener struct {
	net.Listener
	mail, sites slots
	closed      chan struct{}
	closing     sync.Once
}

func newCountingListener(l net.Listener, mail slots, sites int) *countingListener {
	return &countingListener{Listener: footprint.HTTPListener(l), mail: mail, sites: make(slots, sites),
		closed: make(chan struct{})}
}

func (l *countingListener) Accept() (net.Conn, error) {
	select {
	case l.mail <- struct{}{}:
	case <-l.closed:
		return nil, net.ErrClosed
	}

	conn, err := l.Listener.Accept()
	if err != nil {
		<-l.mail
		return nil, err
	}
	return &countedConn{Conn: conn, sites: l.sites, pool: l.mail}, nil
}

func (l *countingListener) Close() error {
	l.closing.Do(func() { close(l.closed) })
	return l.Listener.Close()
}

// countedConn holds one slot until it is closed. Its requests and Close may run concurrently.
type countedConn struct {
	net.Conn
	sites slots

	mu   sync.Mutex // protects pool
	pool slots      // the pool that holds its slot; nil once closed
}

func (c *countedConn) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.pool != nil {
		<-c.pool
		c.pool = nil
	}
	return c.Conn.Close()
}

func (c *countedConn) CloseWrite() error { return socket.CloseWrite(c.Conn) }

// connKey is the context key of a request's countedConn. net/http has no other way to give a handler
// its connection.
type connKey struct{}

func withConn(ctx context.Context, conn net.Conn) context.Context {
	if secured, is := conn.(*tls.Conn); is {
		conn = secured.NetConn()
	}
	return context.WithValue(ctx, connKey{}, conn)
}

// countAsSite moves the context's connection to the sites pool. It returns false if that pool is
// full.
func countAsSite(ctx context.Context) bool {
	c := ctx.Value(connKey{}).(*countedConn)
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.pool == c.sites || c.pool == nil {
		return true
	}

	select {
	case c.sites <- struct{}{}:
		<-c.pool
		c.pool = c.sites
		return true
	default:
		return false
	}
}
