package imap

import (
	"errors"
	"io"
	"runtime/debug"

	"trivet/imap/internal/command"
	"trivet/imap/internal/edit"
	"trivet/imap/internal/fetch"
	"trivet/imap/internal/folder"
	"trivet/imap/internal/notify"
	"trivet/imap/internal/search"
	"trivet/imap/internal/selection"
	"trivet/imap/internal/urlauth"
	"trivet/imap/wire"
	"trivet/internal/protocol/mailconn"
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
// It has no lock: only the connection's goroutine uses it, except that announceWhile lends the
// reader to a second one.
type session struct {
	command.Client // state shared with the command packages

	server *Server
	conn   *mailconn.Conn
	stream *transport
	r      *wire.Reader
	limits *Limits // the server's limits, or those given to [Server.ServeAs]

	state       state
	badCommands int // BAD responses since the last good command
	commands    int // number of commands, for the log

	folders   *folder.Folders
	selection *selection.Selection
	fetcher   *fetch.Fetcher
	searcher  *search.Searcher
	editor    *edit.Editor
	urls      *urlauth.Resolver
	notifier  *notify.Notifier
}

func newSession(srv *Server, conn *mailconn.Conn) *session {
	limits := srv.limits
	if srv.cfg.AppendSize != nil {
		limits.AppendSize = srv.cfg.AppendSize()
	}

	s := &session{
		server: srv, conn: conn, state: notAuthenticated, limits: &limits,
		Client: command.Client{
			Log: conn.Log, Ctx: conn.Ctx, StorageTimeout: srv.limits.Storage,
			AppendSize: limits.AppendSize, MaxMessages: srv.limits.Messages,
		},
	}

	s.stream = &transport{Reader: input{s}, Writer: conn}
	s.W = wire.NewWriter(s.stream)
	s.conn.Flush = s.W.Flush
	s.r = wire.NewReader(s.stream, srv.limits.preAuth(), s.requestLiteral)
	s.assemble()
	return s
}

// assemble creates the session's command handlers in dependency order.
func (s *session) assemble() {
	store := s.server.cfg.Store
	claims := s.server.claims
	s.folders = folder.New(&s.Client, store, claims)
	s.selection = selection.New(&s.Client, store, claims, s)
	s.fetcher = fetch.New(s.selection, store)
	s.searcher = search.New(s.selection, store, s.folders)
	s.urls = urlauth.New(&s.Client, store, s.folders, s.server.cfg.Clock)
	s.editor = edit.New(s.selection, store, s.folders, s.urls, s.finishHeld)
	s.notifier = notify.New(s.selection, store, s.folders, s.fetcher)
}

// requestLiteral sends the continuation request for a synchronizing literal. The next read flushes it.
func (s *session) requestLiteral() error {
	s.editor.Settle()
	s.W.Raw("+ OK\r\n")
	return s.W.Err()
}

// run serves the connection to its end.
func (s *session) run() {
	defer s.end()
	defer func() {
		// A panic in one session must not end the others.
		if v := recover(); v != nil {
			s.Log.Error("imap session panicked", "panic", v, "stack", string(debug.Stack()))
			s.Bye("SERVERBUG", "Internal error")
		}
	}()

	greeting := "OK"
	if s.Who.AccountID != 0 {
		greeting = "PREAUTH"
		s.bindAccount(s.Who)
	}

	s.W.Raw("* " + greeting + " [CAPABILITY ")
	s.W.Raw(s.capabilities())
	s.W.Raw("] Trivet ready\r\n")

	err := s.serveCommands()
	s.editor.Settle()
	if err != nil {
		s.sendByeFor(err)
	}
}

func (s *session) serveCommands() error {
	for !s.Leaving && s.W.Err() == nil {
		if err := s.next(); err != nil {
			return err
		}
	}
	return nil
}

// next reads and runs one command. An error ends the session.
func (s *session) next() error {
	s.conn.Timeout = s.server.limits.Idle
	if s.state == notAuthenticated {
		s.conn.Timeout = s.server.limits.PreAuthIdle
	}

	if err := s.awaitCommand(); err != nil {
		return err
	}
	if err := s.conn.Login.Err(); err != nil { // commands may wait in the buffer
		return err
	}

	s.conn.Timeout = s.server.limits.Stall
	d, err := s.r.Next()
	if err != nil {
		return err
	}
	return s.dispatch(d)
}

// awaitCommand waits for the first byte of a command, sending NOTIFY updates meanwhile.
func (s *session) awaitCommand() error {
	if s.notifier.Active() && s.r.Buffered() == 0 {
		s.editor.Settle()
		if s.Leaving {
			return io.EOF
		}
		return s.announceWhile(s.announceBetween, s.r.Wait)
	}

	s.conn.Waiting.Store(true)
	defer s.conn.Waiting.Store(false)
	return s.r.Wait()
}

// sendByeFor sends BYE with the reason for err, if the client can still receive it.
func (s *session) sendByeFor(err error) {
	switch text, temporary := s.conn.Farewell(err); {
	case temporary:
		s.Bye("UNAVAILABLE", text)
	case text != "":
		s.Bye("", text)
	case errors.Is(err, wire.ErrFlood):
		s.conn.Linger = true
		s.Bye("TOOBIG", "The refused command is too long to skip")
	}
}

func (s *session) end() {
	s.deselect()
	s.notifier.Stop()
	if s.W.Flush() != nil {
		s.conn.Abort()
	}
	s.Log.Info("imap session ended", "commands", s.commands)
}
