package balancer

import (
	"context"
	"errors"
	"net"
	"sync"

	"golang.org/x/sync/errgroup"

	"trivet/node/config"
)

// maxPending limits a listener's connections whose header is being read. Further ones wait in the
// kernel's backlog.
const maxPending = 1024

// proxyListener returns a balancer's connection once its header is read. The library's listener
// reads it in RemoteAddr, where one silent connection would block a server's accept loop.
type proxyListener struct {
	net.Listener
	front *Front
	name  string

	start   sync.Once
	results chan accepted
	open    context.Context // ends with Close
	cancel  context.CancelFunc
}

type accepted struct {
	conn net.Conn
	err  error
}

func newProxyListener(f *Front, name string, inner net.Listener) *proxyListener {
	l := &proxyListener{Listener: inner, front: f, name: name, results: make(chan accepted)}
	l.open, l.cancel = context.WithCancel(context.Background())
	return l
}

// Accept implements [net.Listener].
func (l *proxyListener) Accept() (net.Conn, error) {
	l.start.Do(func() { go l.run() })
	result, ok := <-l.results
	if !ok {
		return nil, net.ErrClosed
	}
	return result.conn, result.err
}

// Close implements [net.Listener].
func (l *proxyListener) Close() error {
	l.cancel()
	return l.Listener.Close()
}

// run accepts connections until the socket is closed or handed over. In the latter case the pending
// connections are still served.
func (l *proxyListener) run() {
	defer close(l.results)
	var pending errgroup.Group
	pending.SetLimit(maxPending)
	defer pending.Wait()
	for l.open.Err() == nil {
		conn, err := l.Listener.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err == nil && l.front.balancers.Contains(ipOf(conn.RemoteAddr())):
			l.front.noteContact()
			pending.Go(func() error {
				l.receive(conn)
				return nil
			})
		default:
			l.deliver(conn, err)
		}
	}
}

// receive delivers a balancer's connection, or closes it if it has no valid header.
func (l *proxyListener) receive(conn net.Conn) {
	stop := context.AfterFunc(l.open, func() { conn.Close() })
	client, err := readHeader(conn, l.name == config.ListenHTTP)
	stop()
	if err == nil {
		l.deliver(client, nil)
		return
	}
	if !errors.Is(err, errUnused) {
		l.front.noteRefusal(l.name, ipOf(conn.RemoteAddr()), err)
	}
	conn.Close()
}

func (l *proxyListener) deliver(conn net.Conn, err error) {
	select {
	case l.results <- accepted{conn, err}:
	case <-l.open.Done():
		if err == nil {
			conn.Close()
		}
	}
}
