package imap

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"time"

	"trivet/auth"
	"trivet/imap/internal/recent"
	"trivet/internal/protocol/mailconn"
)

// ErrServerClosed is returned by Serve after Shutdown.
var ErrServerClosed = errors.New("imap: server closed")

// Server serves any number of listeners. Create it with NewServer.
// Its methods may be called from any goroutine.
type Server struct {
	cfg    Config
	limits Limits
	conns  *mailconn.Server
	claims *recent.Claims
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

	srv := &Server{cfg: cfg, limits: cfg.Limits.withDefaults()}

	srv.conns = mailconn.NewServer(
		mailconn.Config{Auth: cfg.Auth, TLS: cfg.TLS, Logger: cfg.Logger, Limits: cfg.Limits.connection()},
		mailconn.Protocol{
			Service:     auth.ServiceIMAP,
			Handle:      func(c *mailconn.Conn) { newSession(srv, c).run() },
			Unavailable: func(why string) string { return "* BYE [UNAVAILABLE] " + why + "\r\n" },
		})

	srv.claims = recent.New(srv.conns.Context(), cfg.Store, cfg.Logger, srv.conns.Closing(),
		&srv.conns.Running)
	return srv
}

// Sessions returns the number of open connections.
func (srv *Server) Sessions() int { return srv.conns.Sessions() }

// Serve accepts connections until l fails, or until Shutdown, when it returns ErrServerClosed. A
// *tls.Conn is treated as implicit TLS.
func (srv *Server) Serve(l net.Listener) error {
	if err := srv.conns.Serve(l); err != nil {
		return err
	}
	return ErrServerClosed
}

// ServeAs serves one preauthenticated connection (PREAUTH, RFC 9051 section 7.1.4) on the caller's
// goroutine. The caller must have verified who. Imports use such sessions, so they may append
// messages of at least 256 MiB regardless of the configured limit.
func (srv *Server) ServeAs(conn net.Conn, who auth.Identity) {
	srv.conns.ServeLocal(conn, func(c *mailconn.Conn) {
		s := newSession(srv, c)
		s.Who = who
		s.AppendSize = max(s.AppendSize, 256<<20)
		s.limits.AppendSize = s.AppendSize
		s.run()
	})
}

// Shutdown stops accepting, says BYE to the sessions that wait for their clients, and lets running
// commands finish. When ctx ends first, it closes what is left and returns ctx's error.
func (srv *Server) Shutdown(ctx context.Context) error { return srv.conns.Shutdown(ctx) }
