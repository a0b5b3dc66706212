package pgwire

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"trivet/auth"
	"trivet/internal/base/footprint"
	"trivet/internal/pgsql/pgsetting"
	"trivet/storage"
	"trivet/storage/database"
)

// session is one client's connection. One goroutine runs it, and owns the fields above mu.
//
// Other goroutines (Shutdown, timers, other sessions) may call askToEnd, endAfterTransaction, interrupt and
// wake, read pid and secret, and read the activity under mu. They unblock an idle session by setting a read
// deadline in the past.
type session struct {
	server    *Server
	conn      net.Conn
	backend   *pgproto3.Backend
	input     *input        // of backend
	arrival   atomic.Uint64 // see [database.Statement.Arrival]
	log       *slog.Logger
	pid       uint32
	secret    []byte           // of CancelRequest
	overLimit bool             // the connection limit was exceeded
	memory    footprint.Buffer // counts it until its login
	counted   bool             // counted against its user's limit

	user            string // as the client wrote it; in a postgresql database, the account's address
	identity        auth.Identity
	watch           *auth.Connection // nil for the operator
	confined        bool             // see [session.confine]
	database        string
	alias           string // the name by which the client has asked for it, if that differs
	owns            bool   // the user is known to own the database
	readsMail       bool   // fixed at the start, so that no script can change it
	sql             storage.SQLSession
	consistency     string            // the setting with which sql was opened
	settings        map[string]string // by SET and the StartupMessage, lower case
	initialSettings map[string]string // the settings from the StartupMessage
	outerSettings   map[string]string // the settings to restore after SET LOCAL, or nil
	timeZone        timeZone
	sentSettings    map[string]string // the settings that were last sent as ParameterStatus
	settingsChanged bool              // settings may differ from sentSettings
	idleTimer       *time.Timer       // see limitIdling; may be nil
	block           block
	ahead           lookahead
	listener        listener
	local           *local // set instead of conn and backend

	constants        map[string]string // current_user and the like
	executor         executor
	statements       map[string]*statement
	portals          map[string]*portal
	cursors          map[string]*cursor
	partialTrigger   string // the beginning of a CREATE TRIGGER
	owesBindComplete bool   // BindComplete is owed
	skipping         bool   // an extended query failed; ignore messages until Sync
	buffered         int    // bytes not flushed yet

	// mu guards the fields below, and the replacement of conn by its TLS connection. As an exception, the
	// busy session writes midway without it: others read that field only while idle is set.
	mu        sync.Mutex
	ctx       context.Context // for the client's requests; nil before the first
	cancel    context.CancelFunc
	idle      bool   // waits for the client
	woken     bool   // the wait was interrupted to deliver notifications
	endReason string // the reason why the session must end, or empty
	stopping  bool   // the server is stopping; end as soon as midway is false
	midway    bool   // in a transaction, or before the Sync of an extended query
	activity  activity
}

// errSessionEnded ends a session whose client has left or was disconnected.
var errSessionEnded = errors.New("the session is over")

// serve runs the session from its login until the connection closes.
func (s *session) serve() {
	defer s.server.removeSession(s)
	defer func() { s.conn.Close() }()
	defer func() { s.watch.Release() }()
	defer func() {
		if p := recover(); p != nil {
			s.log.Error("a session failed; only its connection is closed", "panic", p)
		}
	}()

	s.conn.SetDeadline(time.Now().Add(loginTime))
	if err := s.login(); err != nil {
		if !errors.Is(err, errSessionEnded) && !errors.Is(err, io.EOF) {
			s.log.Debug("login failed", "error", err)
		}
		return
	}

	s.memory.Release()
	s.conn.SetDeadline(time.Time{})
	defer s.release()

	s.backend.SetMaxBodyLen(MaxMessage)
	s.sweep()
	for {
		if err := s.handleNextMessage(); err != nil {
			if !errors.Is(err, errSessionEnded) && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
				s.log.Debug("a session ended", "error", err)
			}
			return
		}
	}
}

// release frees what a session holds when it ends.
func (s *session) release() {
	s.dropTemporary()
	defer s.executor.unlock(true, true)
	defer func() { s.sql.Close() }() // SET may have replaced s.sql
	defer s.dropCursors(true)
	defer s.closePortals()

	if s.idleTimer != nil {
		s.idleTimer.Stop()
	}
	if s.listener.watching {
		s.server.watch(s, false)
	}
}

// handleNextMessage takes one message of the client and answers it.
func (s *session) handleNextMessage() error {
	if why := s.markIdle(); why != "" {
		s.fatal("57P01", why)
		return errSessionEnded
	}

	message, err := s.receive()
	ctx, why := s.markBusy()
	if why != "" && (err != nil || s.watch.Err() != nil) {
		s.conn.SetDeadline(time.Now().Add(time.Second))
		s.fatal("57P01", why)
		return errSessionEnded
	}
	if err != nil {
		return err
	}

	if s.block.waiting != nil {
		if err := s.runPostponed(ctx, message); err != nil {
			return err
		}
	}

	if s.skipping {
		switch message.(type) {
		case *pgproto3.Sync: // ends the skipping
		case *pgproto3.Terminate:
			return errSessionEnded
		default:
			return nil
		}
	}
	return s.answer(ctx, message)
}

// receive waits for a message, and meanwhile delivers notifications.
func (s *session) receive() (pgproto3.FrontendMessage, error) {
	for {
		message, err := s.backend.Receive()
		if !s.wasWoken() || !errors.Is(err, os.ErrDeadlineExceeded) {
			if s.idleTimer != nil {
				s.idleTimer.Stop()
			}
			return message, err
		}

		if err := cmp.Or(s.deliverNotifications(), s.flush()); err != nil {
			return nil, err
		}
	}
}

// answer handles one message. It sends errors of statements to the client, and returns only those that end the
// session.
func (s *session) answer(ctx context.Context, message pgproto3.FrontendMessage) error {
	if s.answerFromLookahead(message) {
		return nil
	}

	switch m := message.(type) {
	case *pgproto3.Query:
		if err := s.simpleQuery(ctx, m.String); err != nil {
			s.fail(err)
		}
		s.endImplicit(ctx)
		return s.sendReady()
	case *pgproto3.Parse:
		return s.reportExtendedError(s.parse(ctx, m))
	case *pgproto3.Bind:
		return s.reportExtendedError(s.bind(m))
	case *pgproto3.Describe:
		return s.reportExtendedError(s.describe(ctx, m))
	case *pgproto3.Execute:
		if s.postpone(m) {
			return nil
		}
		return s.reportExtendedError(s.execute(ctx, m, nil))
	case *pgproto3.Close:
		if m.ObjectType == 'S' {
			delete(s.statements, m.Name)
		} else {
			s.closePortal(m.Name)
		}
		s.send(&pgproto3.CloseComplete{})
		return nil
	case *pgproto3.Flush:
		return s.flush()
	case *pgproto3.Sync:
		s.skipping = false
		s.endImplicit(ctx)
		return s.sendReady()
	case *pgproto3.Terminate:
		return errSessionEnded
	case *pgproto3.CopyData, *pgproto3.CopyDone, *pgproto3.CopyFail:
		return nil // of a COPY that failed
	}
	s.fail(&storage.SQLError{State: "08P01", Message: "this message is not supported"})
	return s.sendReady()
}

// reportExtendedError reports an error in an extended query, and ignores further messages until Sync.
func (s *session) reportExtendedError(err error) error {
	if err != nil {
		// A driver repeats the statement then, which is wrong after its commit.
		mustPrepare := errors.Is(err, errResultTypeChanged) && database.StateOf(err) != database.StateUnknown
		s.owesBindComplete = s.owesBindComplete && !mustPrepare
		s.fail(err)
		s.skipping = true
		return s.flush()
	}
	return nil
}

// markIdle marks the session as idle. It returns the reason if the session must end instead.
func (s *session) markIdle() (leaving string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.idle = true
	s.leaveIfStopping()
	return s.endReason
}

// markBusy marks the session as busy, and returns a context that CancelRequest cancels. The context
// is reused until then, because creating one per message costs as much as reading the message.
func (s *session) markBusy() (ctx context.Context, leaving string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.idle = false
	s.midway = true
	if s.ctx == nil || s.ctx.Err() != nil {
		s.ctx, s.cancel = context.WithCancel(context.Background())
	}
	return s.ctx, s.endReason
}

// askToEnd makes the session end, immediately if it is idle.
func (s *session) askToEnd(why string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.endReason = why
	if s.idle {
		s.conn.SetReadDeadline(time.Unix(1, 0))
	}
}

const whyStopping = "the server is stopping"

// endAfterTransaction makes the session end as soon as it is idle outside a transaction.
func (s *session) endAfterTransaction() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stopping = true
	s.leaveIfStopping()
}

// leaveIfStopping ends an idle session if the server is stopping. The caller holds s.mu. It reads
// midway only while the session is idle.
func (s *session) leaveIfStopping() {
	if s.stopping && s.idle && !s.midway {
		s.endReason = whyStopping
		s.conn.SetReadDeadline(time.Unix(1, 0))
	}
}

var errStatementTimeout = &storage.SQLError{State: "57014", Message: "canceling statement due to statement timeout"}

// withStatementTimeout returns a context for one statement, which statement_timeout ends.
func (s *session) withStatementTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	if limit, err := parseTimeout(s.settings["statement_timeout"]); err == nil && limit > 0 {
		return context.WithTimeoutCause(ctx, limit, errStatementTimeout)
	}
	return ctx, func() {}
}

// interrupt cancels the running request, if any.
func (s *session) interrupt() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.cancel != nil && !s.idle {
		s.cancel()
	}
}

// send buffers a message.
func (s *session) send(m pgproto3.BackendMessage) {
	notice, _ := m.(*pgproto3.NoticeResponse)
	switch {
	case notice != nil && s.databaseIsPostgreSQL() && pgsetting.Hides(s.settings, notice.Severity):
	case s.local != nil:
		s.local.receive(m)
	default:
		s.confirmBind()
		s.backend.Send(m)
	}
}

// confirmBind sends a pending BindComplete. It is delayed until the next response, because only
// Execute detects an outdated statement, and drivers expect that error from Bind.
func (s *session) confirmBind() {
	if s.owesBindComplete {
		s.owesBindComplete = false
		s.backend.Send(&pgproto3.BindComplete{})
	}
}

// flushIfFull counts buffered bytes, and flushes once they reach flushAt.
func (s *session) flushIfFull(octets int) error {
	if s.buffered += octets; s.buffered < flushAt {
		return nil
	}
	return s.flush()
}

func (s *session) flush() error {
	if s.local != nil {
		return nil
	}

	s.confirmBind()
	s.buffered = 0
	s.conn.SetWriteDeadline(time.Now().Add(writeTime))
	return s.closeOnFailure(s.backend.Flush())
}

// closeOnFailure closes the connection if a write has failed, and returns its error. The client may have
// a part of a message, and would take whatever follows for the rest.
func (s *session) closeOnFailure(err error) error {
	if err != nil {
		s.conn.Close()
	}
	return err
}

// cleanUpTransaction releases a finished transaction's cursors, advisory locks and local settings.
func (s *session) cleanUpTransaction() {
	if s.sql.Status() != database.TxIdle {
		return
	}

	s.dropCursors(false)
	s.settleTemporary()
	s.executor.unlock(false, true)

	if s.outerSettings != nil {
		s.settings = s.outerSettings
		s.outerSettings = nil
		s.settingsChanged = true
	}
}

// sendReady sends ReadyForQuery.
func (s *session) sendReady() error {
	s.cleanUpTransaction()
	if err := s.followConsistency(); err != nil {
		return err
	}
	s.announce()

	status := byte(s.sql.Status())
	if status == 'I' {
		if err := s.deliverNotifications(); err != nil {
			return err
		}
	}

	s.midway = status != 'I'
	s.recordIdle(status)
	s.limitIdling(status)
	s.send(&pgproto3.ReadyForQuery{TxStatus: status})
	return s.flush()
}

// fail tells the client of an error (ErrorResponse).
// It also fails the open transaction and forgets the lookahead.
func (s *session) fail(err error) {
	s.ahead = lookahead{}
	s.abort()
	s.send(errorResponse("ERROR", s.withDialectHint(err)))
}

// fatal sends the error with which the session ends.
func (s *session) fatal(code, message string) {
	s.send(&pgproto3.ErrorResponse{Severity: "FATAL", SeverityUnlocalized: "FATAL", Code: code, Message: message})
	s.flush() // the session is over either way
}

// notice sends a warning to the client (NoticeResponse).
func (s *session) notice(code, message string) {
	s.send(&pgproto3.NoticeResponse{Severity: "WARNING", SeverityUnlocalized: "WARNING", Code: code, Message: message})
}
