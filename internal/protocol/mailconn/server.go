package mailconn

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"time"

	"trivet/auth"
	"trivet/internal/base/footprint"
)

// refusalTime limits the time to tell a refused connection why.
const refusalTime = time.Second

// Server serves one protocol on any number of listeners.
type Server struct {
	// Running counts the connections, and any background work that Shutdown must wait for.
	Running sync.WaitGroup

	cfg      Config
	protocol Protocol
	ctx      context.Context
	cancel   context.CancelFunc
	closing  chan struct{}

	mu        sync.Mutex
	listeners map[net.Listener]struct{}
	conns     map[*Conn]struct{}
	byAddress map[netip.Addr]int
}

// NewServer returns a Server. Call Serve to start it.
func NewServer(cfg Config, p Protocol) *Server {
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	cfg.Limits = cfg.Limits.withDefaults()
	if cfg.TLS != nil {
		cfg.TLS = auth.RecordCertificate(cfg.TLS)
	}
	ctx, cancel := context.WithCancel(context.Background())
	return &Server{
		cfg: cfg, protocol: p, ctx: ctx, cancel: cancel,
		closing:   make(chan struct{}),
		listeners: map[net.Listener]struct{}{},
		conns:     map[*Conn]struct{}{},
		byAddress: map[netip.Addr]int{},
	}
}

// Context returns a context that ends when running commands must stop.
func (srv *Server) Context() context.Context { return srv.ctx }

// Closing returns a channel that is closed when Shutdown begins.
func (srv *Server) Closing() <-chan struct{} { return srv.closing }

func (srv *Server) isClosing() bool {
	select {
	case <-srv.closing:
		return true
	default:
		return false
	}
}

// Sessions returns the number of open connections.
func (srv *Server) Sessions() int {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	return len(srv.conns)
}

// Serve accepts connections until l fails, or until Shutdown, when it returns nil. A [*tls.Conn] is
// treated as implicit TLS.
func (srv *Server) Serve(l net.Listener) error {
	if !srv.listen(l) {
		_ = l.Close()
		return nil
	}
	defer srv.forget(l)
	for {
		socket, err := l.Accept()
		switch {
		case err == nil:
			srv.start(socket)
		case srv.isClosing():
			return nil
		case errors.Is(err, net.ErrClosed):
			return err
		default:
			// Usually a temporary shortage of file descriptors.
			srv.cfg.Logger.Warn(string(srv.protocol.Service)+" accept", "error", err)
			time.Sleep(50 * time.Millisecond)
		}
	}
}

func (srv *Server) listen(l net.Listener) bool {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	if srv.isClosing() {
		return false
	}
	srv.listeners[l] = struct{}{}
	return true
}

func (srv *Server) forget(l net.Listener) {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	delete(srv.listeners, l)
}

func (srv *Server) start(socket net.Conn) {
	c := newConn(srv, socket)
	if why := srv.admit(c); why != "" {
		go srv.refuse(socket, why)
		return
	}
	go srv.run(c, srv.protocol.Handle)
}

// ServeLocal serves one connection from this machine with handle, on the caller's goroutine.
func (srv *Server) ServeLocal(socket net.Conn, handle func(*Conn)) {
	c := newConn(srv, socket)
	c.protected = true
	if why := srv.admit(c); why != "" {
		srv.refuse(socket, why)
		return
	}
	srv.run(c, handle)
}

func (srv *Server) run(c *Conn, handle func(*Conn)) {
	defer srv.leave(c)
	c.Ctx, c.cancel = context.WithCancelCause(srv.ctx)
	defer c.end()
	if secured, is := c.socket.(*tls.Conn); !is || c.handshake(secured) == nil {
		handle(c)
	}
}

// refuse sends the reason and closes socket. With implicit TLS, this includes a handshake.
func (srv *Server) refuse(socket net.Conn, why string) {
	_ = socket.SetDeadline(time.Now().Add(refusalTime))
	_, _ = io.WriteString(socket, srv.protocol.Unavailable(why))
	_ = socket.Close()
}

// admit registers a connection, or returns the reason for refusing it.
func (srv *Server) admit(c *Conn) string {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	most, each := srv.cfg.Limits.Connections, srv.cfg.Limits.ConnectionsPerAddress
	switch {
	case srv.isClosing():
		return shuttingDown
	case most > 0 && len(srv.conns) >= most:
		return "Too many connections"
	case each > 0 && srv.byAddress[c.address] >= each:
		return "Too many connections from your address"
	case !c.memory.Grow(footprint.Login, footprint.Connection):
		return "Too many connections"
	}
	srv.conns[c] = struct{}{}
	srv.byAddress[c.address]++
	srv.Running.Add(1)
	return ""
}

func (srv *Server) leave(c *Conn) {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	c.memory.Release()
	delete(srv.conns, c)
	if srv.byAddress[c.address]--; srv.byAddress[c.address] == 0 {
		delete(srv.byAddress, c.address)
	}
	srv.Running.Done()
}

// Shutdown stops accepting, interrupts the connections that are [Conn.Waiting], and lets running
// commands finish. When ctx ends first, it closes what is left and returns ctx's error.
func (srv *Server) Shutdown(ctx context.Context) error {
	srv.stop((*Conn).interrupt)
	done := make(chan struct{})
	go func() {
		srv.Running.Wait()
		close(done)
	}()
	select {
	case <-done:
		srv.cancel()
		return nil
	case <-ctx.Done():
	}
	srv.cancel()
	srv.stop((*Conn).Abort)
	<-done
	return ctx.Err()
}

// stop closes the listeners and calls end for every connection.
func (srv *Server) stop(end func(*Conn)) {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	if !srv.isClosing() {
		close(srv.closing)
	}
	for l := range srv.listeners {
		_ = l.Close()
	}
	for c := range srv.conns {
		end(c)
	}
}
