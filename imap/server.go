package imap

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"trivet/auth"
	"trivet/imap/internal/recent"
)

// refusalTime limits the time to send BYE to a refused connection.
const refusalTime = time.Second

// ErrServerClosed is returned by Serve after Shutdown.
var ErrServerClosed = errors.New("imap: server closed")

// Server serves any number of listeners. Create it with NewServer.
type Server struct {
	cfg     Config
	limits  Limits
	tls     *tls.Config // configuration for STARTTLS; nil: not offered
	log     *slog.Logger
	ctx     context.Context // ends when running commands must stop
	cancel  context.CancelFunc
	ending  atomic.Bool   // Shutdown has begun
	closing chan struct{} // closed when Shutdown begins

	mu        sync.Mutex
	listeners map[net.Listener]struct{}
	sessions  map[*session]struct{}
	byAddress map[netip.Addr]int
	running   sync.WaitGroup
	claims    *recent.Claims
}

// NewServer returns a Server. Call Serve to start it.
func NewServer(cfg Config) *Server {
	if cfg.Current == nil {
		cfg.Current = func() error { return nil }
	}
	if cfg.Clock == nil {
		cfg.Clock = time.Now
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	ctx, cancel := context.WithCancel(context.Background())
	starttls := cfg.TLS
	if starttls != nil {
		starttls = auth.RecordCertificate(starttls)
	}
	srv := &Server{
		tls: starttls,
		cfg: cfg, limits: cfg.Limits.withDefaults(), log: cfg.Logger, ctx: ctx, cancel: cancel,
		listeners: map[net.Listener]struct{}{},
		sessions:  map[*session]struct{}{},
		byAddress: map[netip.Addr]int{},
		closing:   make(chan struct{}),
	}
	srv.claims = recent.New(ctx, cfg.Store, srv.log, srv.closing, &srv.running)
	return srv
}

// Sessions returns the number of open connections.
func (srv *Server) Sessions() int {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	return len(srv.sessions)
}

// Serve accepts connections until l fails, or until Shutdown, when it returns ErrServerClosed. A
// *tls.Conn is treated as implicit TLS.
func (srv *Server) Serve(l net.Listener) error {
	if !srv.listen(l) {
		_ = l.Close()
		return ErrServerClosed
	}
	defer srv.forget(l)
	for {
		conn, err := l.Accept()
		switch {
		case err == nil:
			srv.start(conn)
		case srv.ending.Load():
			return ErrServerClosed
		case errors.Is(err, net.ErrClosed):
			return err
		default:
			// Usually a temporary shortage of file descriptors.
			srv.log.Warn("imap accept", "error", err)
			time.Sleep(50 * time.Millisecond)
		}
	}
}

func (srv *Server) listen(l net.Listener) bool {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	if srv.ending.Load() {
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

// ServeAs serves one preauthenticated connection (PREAUTH, RFC 9051 section 7.1.4) on the caller's
// goroutine. The caller must have verified who. Imports use such sessions, so they may append
// messages of at least 256 MiB regardless of the configured limit.
func (srv *Server) ServeAs(conn net.Conn, who auth.Identity) {
	s, limits := newSession(srv, conn), srv.limits
	limits.AppendSize = max(limits.AppendSize, 256<<20)
	s.local, s.Who, s.limits, s.AppendSize = true, who, &limits, limits.AppendSize
	if refusal := srv.admit(s); refusal != "" {
		refuse(conn, refusal)
		return
	}
	defer srv.leave(s)
	s.run()
}

func (srv *Server) start(conn net.Conn) {
	s := newSession(srv, conn)
	if refusal := srv.admit(s); refusal != "" {
		go refuse(conn, refusal)
		return
	}
	go func() {
		defer srv.leave(s)
		s.run()
	}()
}

// refuse sends BYE with a reason and closes conn. With implicit TLS, this includes a handshake.
func refuse(conn net.Conn, why string) {
	_ = conn.SetDeadline(time.Now().Add(refusalTime))
	_, _ = conn.Write([]byte("* BYE [UNAVAILABLE] " + why + "\r\n"))
	_ = conn.Close()
}

// admit registers a session, or returns the reason for refusing it.
func (srv *Server) admit(s *session) string {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	most, each := srv.limits.Connections, srv.limits.ConnectionsPerAddress
	switch {
	case srv.ending.Load():
		return "The server is shutting down"
	case most > 0 && len(srv.sessions) >= most:
		return "Too many connections"
	case each > 0 && srv.byAddress[s.address] >= each:
		return "Too many connections from your address"
	}
	srv.sessions[s] = struct{}{}
	srv.byAddress[s.address]++
	srv.running.Add(1)
	return ""
}

func (srv *Server) leave(s *session) {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	delete(srv.sessions, s)
	if srv.byAddress[s.address]--; srv.byAddress[s.address] == 0 {
		delete(srv.byAddress, s.address)
	}
	srv.running.Done()
}

// Shutdown stops accepting, says BYE to the sessions that wait for their clients, and lets running
// commands finish. When ctx ends first, it closes what is left and returns ctx's error.
func (srv *Server) Shutdown(ctx context.Context) error {
	if !srv.ending.Swap(true) {
		close(srv.closing)
	}
	srv.each(func(s *session) { s.interrupt() })
	done := make(chan struct{})
	go func() {
		srv.running.Wait()
		close(done)
	}()
	select {
	case <-done:
		srv.cancel()
		return nil
	case <-ctx.Done():
	}
	srv.cancel()
	srv.each(func(s *session) { _ = s.socket.Close() })
	<-done
	return ctx.Err()
}

// each closes the listeners and calls f for every session.
func (srv *Server) each(f func(*session)) {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	for l := range srv.listeners {
		_ = l.Close()
	}
	for s := range srv.sessions {
		f(s)
	}
}

// addressOf returns a peer's IP address. Peers without one share the zero value.
func addressOf(addr net.Addr) netip.Addr {
	ap, err := netip.ParseAddrPort(addr.String())
	if err != nil {
		return netip.Addr{}
	}
	return ap.Addr().Unmap().WithZone("")
}
