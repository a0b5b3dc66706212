package imap

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"runtime/debug"
	"time"

	"trivet/auth"
	"trivet/imap/internal/command"
	"trivet/imap/internal/edit"
	"trivet/imap/internal/fetch"
	"trivet/imap/internal/folder"
	"trivet/imap/internal/notify"
	"trivet/imap/internal/search"
	"trivet/imap/internal/selection"
	"trivet/imap/internal/urlauth"
	"trivet/imap/wire"
)

// state is a session's protocol state (RFC 9051 section 3). States are bits so that a command can
// allow several.
type state uint8

const (
	notAuthenticated state = 1 << iota
	authenticated
	selected

	anyState = notAuthenticated | authenticated | selected
	loggedIn = authenticated | selected
)

// session is one connection: its stream, its login, and the parts that answer its commands.
type session struct {
	command.Client // state shared with the command packages

	server  *Server
	socket  net.Conn   // the accepted connection; never replaced by TLS
	address netip.Addr // the client's IP address
	local   bool       // the peer is this machine: secure without TLS
	tls     bool
	stream  *transport
	r       *wire.Reader
	limits  *Limits // the server's limits, or those given to [Server.ServeAs]

	cancel context.CancelCauseFunc

	state    state
	failures int  // failed logins
	bad      int  // BAD responses since the last good command
	commands int  // number of commands, for the log
	linger   bool // the client may still be sending: see end

	folders   *folder.Folders
	selection *selection.Selection
	fetcher   *fetch.Fetcher
	searcher  *search.Searcher
	editor    *edit.Editor
	urls      *urlauth.Resolver
	notifier  *notify.Notifier
}

func newSession(srv *Server, conn net.Conn) *session {
	_, isTLS := conn.(*tls.Conn)
	s := &session{
		server: srv, socket: conn, address: addressOf(conn.RemoteAddr()), tls: isTLS,
		local: auth.Loopback(conn.RemoteAddr()), state: notAuthenticated, limits: &srv.limits,
		Client: command.Client{
			Log: srv.log.With("remote", conn.RemoteAddr().String()),
			Ctx: srv.ctx, StorageTimeout: srv.limits.Storage,
			AppendSize: srv.limits.AppendSize, MaxMessages: srv.limits.Messages,
		},
	}
	s.stream = &transport{conn: conn, server: srv, timeout: srv.limits.Stall}
	s.stream.loginBy = time.Now().Add(srv.limits.Login)
	s.W = wire.NewWriter(s.stream)
	s.stream.flush = s.W.Flush
	s.r = wire.NewReader(s.stream, srv.limits.preAuth(), s.goAhead)
	s.assemble()
	return s
}

// assemble creates the session's command handlers in dependency order.
func (s *session) assemble() {
	store, claims := s.server.cfg.Store, s.server.claims
	s.folders = folder.New(&s.Client, store, claims)
	s.selection = selection.New(&s.Client, store, claims, s)
	s.fetcher = fetch.New(s.selection, store)
	s.searcher = search.New(s.selection, store, s.folders)
	s.urls = urlauth.New(&s.Client, store, s.folders, s.server.cfg.Clock)
	s.editor = edit.New(s.selection, store, s.folders, s.urls)
	s.notifier = notify.New(s.selection, store, s.folders, s.fetcher)
}

// secure reports whether plaintext authentication is allowed.
func (s *session) secure() bool { return s.tls || s.local }

// interrupt wakes the session if it waits for its client. Called by Shutdown, on its goroutine.
func (s *session) interrupt() { _ = s.socket.SetReadDeadline(time.Unix(1, 0)) }

// goAhead sends the continuation request for a synchronizing literal. The next read flushes it.
func (s *session) goAhead() error {
	s.W.Raw("+ OK\r\n")
	return s.W.Err()
}

// run serves the connection to its end.
func (s *session) run() {
	s.Ctx, s.cancel = context.WithCancelCause(s.server.ctx)
	defer s.cancel(nil)
	defer s.end()
	defer func() {
		// A panic in one session must not end the others.
		if v := recover(); v != nil {
			s.Log.Error("imap session panicked", "panic", v, "stack", string(debug.Stack()))
			s.Bye("SERVERBUG", "Internal error")
		}
	}()
	if !s.handshake() {
		return
	}
	greeting := "OK"
	if s.Who.AccountID != 0 {
		greeting = "PREAUTH"
		s.enter(s.Who)
	}
	s.W.Raw("* " + greeting + " [CAPABILITY ")
	s.W.Raw(s.capabilities())
	s.W.Raw("] Trivet ready\r\n")
	for !s.Leaving && s.W.Err() == nil {
		if err := s.next(); err != nil {
			s.depart(err)
			return
		}
	}
}

// handshake completes implicit TLS here rather than at the first read, within the login time.
func (s *session) handshake() bool {
	conn, ok := s.socket.(*tls.Conn)
	if !ok {
		return true
	}
	ctx, cancel := context.WithDeadline(s.server.ctx, s.stream.loginBy)
	defer cancel()
	if err := conn.HandshakeContext(ctx); err != nil {
		s.Log.Debug("imap TLS handshake", "error", err)
		return false
	}
	return true
}

// next reads and runs one command. An error ends the session.
func (s *session) next() error {
	s.stream.timeout = s.server.limits.Idle
	if s.state == notAuthenticated {
		s.stream.timeout = s.server.limits.PreAuthIdle
	}
	if err := s.await(); err != nil {
		return err
	}
	if err := s.stream.login.Err(); err != nil { // commands may wait in the buffer
		return err
	}
	s.stream.timeout = s.server.limits.Stall
	d, err := s.r.Next()
	if err != nil {
		return err
	}
	return s.dispatch(d)
}

// await waits for the first byte of a command, sending NOTIFY updates meanwhile.
func (s *session) await() error {
	if s.notifier.Active() && s.r.Buffered() == 0 {
		return s.meanwhile(s.announceBetween, s.r.Wait)
	}
	s.stream.waiting.Store(true)
	defer s.stream.waiting.Store(false)
	return s.r.Wait()
}

// depart sends BYE with the reason for err, if the client can still receive it.
func (s *session) depart(err error) {
	switch ended := s.stream.login.Err(); {
	case errors.Is(ended, auth.ErrUnavailable):
		s.Bye("UNAVAILABLE", ended.Error())
	case ended != nil:
		s.Bye("", ended.Error())
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
	case errors.Is(err, errEnding):
		s.Bye("UNAVAILABLE", "The server is shutting down")
	case errors.Is(err, os.ErrDeadlineExceeded):
		s.Bye("", "Idle for too long")
	case errors.Is(err, wire.ErrFlood):
		s.linger = true
		s.Bye("TOOBIG", "The refused command is too long to skip")
	default:
		s.Log.Debug("imap connection", "error", err)
	}
}

// Closing a socket with unread data resets the connection, which may discard the BYE. The session
// therefore first drains its input, within these limits.
const (
	lingerTime  = time.Second
	lingerBytes = 1 << 20
)

func (s *session) end() {
	defer s.stream.login.Release()
	s.deselect()
	s.notifier.Stop()
	err := s.W.Flush()
	half, ok := s.stream.conn.(interface{ CloseWrite() error })
	if s.linger && ok && err == nil && half.CloseWrite() == nil {
		_ = s.socket.SetReadDeadline(time.Now().Add(lingerTime))
		_, _ = io.CopyN(io.Discard, s.socket, lingerBytes)
	}
	_ = s.socket.Close()
	s.Log.Info("imap session ended", "commands", s.commands)
}
