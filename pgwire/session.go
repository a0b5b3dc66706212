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
	"trivet/internal/pgsql/pgsetting"
	"trivet/storage"
)

// session is one connection. All its fields but those under mu belong to its goroutine.
type session struct {
	server  *Server
	conn    net.Conn
	back    *pgproto3.Backend
	input   *input        // of back
	arrival atomic.Uint64 // see [database.Statement.Arrival]
	log     *slog.Logger
	pid     uint32
	secret  []byte // of CancelRequest
	crowded bool   // the connection limit was exceeded
	counted bool   // counted against its user's limit

	user      string // as the client wrote it; in a postgresql database, the account's address
	identity  auth.Identity
	watch     *auth.Connection // nil for the operator
	confined  bool             // see [session.confine]
	database  string
	alias     string // the name by which the client has asked for it, if that differs
	owns      bool   // the user is known to own the database
	readsMail bool   // fixed at the start, so that no script can change it
	sql       storage.SQLSession
	settings  map[string]string // by SET and the StartupMessage, lower case
	began     map[string]string // the settings from the StartupMessage
	outside   map[string]string // the settings to restore after SET LOCAL, or nil
	timeZone  timeZone
	told      map[string]string // the settings that were last sent as ParameterStatus
	changed   bool              // settings may differ from told
	idling    *time.Timer       // see limitIdling; may be nil
	block     block
	ahead     lookahead
	listener  listener
	local     *local // set instead of conn and back

	constants  map[string]string // current_user and the like
	executor   executor
	statements map[string]*statement
	portals    map[string]*portal
	cursors    map[string]*cursor
	pending    string // the beginning of a CREATE TRIGGER
	bound      bool   // BindComplete is owed
	skipping   bool   // an extended query failed; ignore messages until Sync
	buffered   int    // bytes not flushed yet

	mu       sync.Mutex
	ctx      context.Context // for the client's requests; nil before the first
	cancel   context.CancelFunc
	idle     bool   // waits for the client
	woken    bool   // the wait was interrupted to deliver notifications
	leaving  string // the reason why the session must end, or empty
	stopping bool   // the server is stopping; end as soon as midway is false
	midway   bool   // in a transaction, or before the Sync of an extended query
	shown    activity
}

// errEnd ends a session whose client has left or was disconnected.
var errEnd = errors.New("the session is over")

func (n *session) serve() {
	defer n.server.gone(n)
	defer func() { n.conn.Close() }()
	defer func() { n.watch.Release() }()
	defer func() {
		if p := recover(); p != nil {
			n.log.Error("a session failed; only its connection is closed", "panic", p)
		}
	}()

	n.conn.SetDeadline(time.Now().Add(loginTime))
	if err := n.login(); err != nil {
		if !errors.Is(err, errEnd) && !errors.Is(err, io.EOF) {
			n.log.Debug("login failed", "error", err)
		}
		return
	}

	n.conn.SetDeadline(time.Time{})
	defer n.release()

	n.back.SetMaxBodyLen(MaxMessage)
	n.sweep()
	for {
		if err := n.next(); err != nil {
			if !errors.Is(err, errEnd) && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
				n.log.Debug("a session ended", "error", err)
			}
			return
		}
	}
}

// release frees what a session holds when it ends.
func (n *session) release() {
	n.dropTemporary()
	defer n.executor.unlock(true, true)
	defer func() { n.sql.Close() }() // SET may have replaced n.sql
	defer n.dropCursors(true)
	defer n.closePortals()

	if n.idling != nil {
		n.idling.Stop()
	}
	if n.listener.watching {
		n.server.watch(n, false)
	}
}

// next takes one message of the client and answers it.
func (n *session) next() error {
	if why := n.waiting(); why != "" {
		n.fatal("57P01", why)
		return errEnd
	}

	message, err := n.receive()
	ctx, why := n.working()
	if why != "" && (err != nil || n.watch.Err() != nil) {
		n.conn.SetDeadline(time.Now().Add(time.Second))
		n.fatal("57P01", why)
		return errEnd
	}
	if err != nil {
		return err
	}

	if n.block.waiting != nil {
		if err := n.runPostponed(ctx, message); err != nil {
			return err
		}
	}

	if n.skipping {
		if _, sync := message.(*pgproto3.Sync); !sync {
			if _, end := message.(*pgproto3.Terminate); end {
				return errEnd
			}
			return nil
		}
	}
	return n.answer(ctx, message)
}

// receive waits for a message, and meanwhile delivers notifications.
func (n *session) receive() (pgproto3.FrontendMessage, error) {
	for {
		message, err := n.back.Receive()
		if !n.wasWoken() || !errors.Is(err, os.ErrDeadlineExceeded) {
			if n.idling != nil {
				n.idling.Stop()
			}
			return message, err
		}

		if err := cmp.Or(n.deliver(), n.flush()); err != nil {
			return nil, err
		}
	}
}

func (n *session) answer(ctx context.Context, message pgproto3.FrontendMessage) error {
	if n.answerFromLookahead(message) {
		return nil
	}

	switch m := message.(type) {
	case *pgproto3.Query:
		if err := n.simple(ctx, m.String); err != nil {
			n.fail(err)
		}
		n.endImplicit(ctx)
		return n.ready()
	case *pgproto3.Parse:
		return n.extended(n.parse(ctx, m))
	case *pgproto3.Bind:
		return n.extended(n.bind(m))
	case *pgproto3.Describe:
		return n.extended(n.describe(ctx, m))
	case *pgproto3.Execute:
		if n.postpone(m) {
			return nil
		}
		return n.extended(n.execute(ctx, m, nil))
	case *pgproto3.Close:
		if m.ObjectType == 'S' {
			delete(n.statements, m.Name)
		} else {
			n.closePortal(m.Name)
		}
		n.send(&pgproto3.CloseComplete{})
		return nil
	case *pgproto3.Flush:
		return n.flush()
	case *pgproto3.Sync:
		n.skipping = false
		n.endImplicit(ctx)
		return n.ready()
	case *pgproto3.Terminate:
		return errEnd
	case *pgproto3.CopyData, *pgproto3.CopyDone, *pgproto3.CopyFail:
		return nil // of a COPY that failed
	}
	n.fail(&storage.SQLError{State: "08P01", Message: "this message is not supported"})
	return n.ready()
}

// extended reports an error in an extended query, and ignores further messages until Sync.
func (n *session) extended(err error) error {
	if err != nil {
		n.bound = n.bound && !errors.Is(err, errShape)
		n.fail(err)
		n.skipping = true
		return n.flush()
	}
	return nil
}

// waiting marks the session as idle. It returns the reason if the session must end instead.
func (n *session) waiting() (leaving string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.idle = true
	n.leaveIfStopping()
	return n.leaving
}

// working marks the session as busy, and returns a context that CancelRequest cancels. The context
// is reused until then, because creating one per message costs as much as reading the message.
func (n *session) working() (ctx context.Context, leaving string) {
	n.mu.Lock()
	defer n.mu.Unlock()

	n.idle, n.midway = false, true
	if n.ctx == nil || n.ctx.Err() != nil {
		n.ctx, n.cancel = context.WithCancel(context.Background())
	}
	return n.ctx, n.leaving
}

// askToEnd makes the session end, immediately if it is idle.
func (n *session) askToEnd(why string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.leaving = why
	if n.idle {
		n.conn.SetReadDeadline(time.Unix(1, 0))
	}
}

const whyStopping = "the server is stopping"

// endAfterTransaction makes the session end as soon as it is idle outside a transaction.
func (n *session) endAfterTransaction() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.stopping = true
	n.leaveIfStopping()
}

// leaveIfStopping ends an idle session if the server is stopping. The caller holds n.mu. It reads
// midway only while the session is idle.
func (n *session) leaveIfStopping() {
	if n.stopping && n.idle && !n.midway {
		n.leaving = whyStopping
		n.conn.SetReadDeadline(time.Unix(1, 0))
	}
}

var errStatementTimeout = &storage.SQLError{State: "57014", Message: "canceling statement due to statement timeout"}

// limited returns a context for one statement, which statement_timeout ends.
func (n *session) limited(ctx context.Context) (context.Context, context.CancelFunc) {
	if limit, err := timeout(n.settings["statement_timeout"]); err == nil && limit > 0 {
		return context.WithTimeoutCause(ctx, limit, errStatementTimeout)
	}
	return ctx, func() {}
}

// interrupt cancels the running request, if any.
func (n *session) interrupt() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.cancel != nil && !n.idle {
		n.cancel()
	}
}

// send buffers a message.
func (n *session) send(m pgproto3.BackendMessage) {
	notice, _ := m.(*pgproto3.NoticeResponse)
	switch {
	case notice != nil && n.databaseIsPostgreSQL() && pgsetting.Hides(n.settings, notice.Severity):
	case n.local != nil:
		n.local.receive(m)
	default:
		n.confirmBind()
		n.back.Send(m)
	}
}

// confirmBind sends a pending BindComplete. It is delayed until the next response, because only
// Execute detects an outdated statement, and drivers expect that error from Bind.
func (n *session) confirmBind() {
	if n.bound {
		n.bound = false
		n.back.Send(&pgproto3.BindComplete{})
	}
}

// sized counts buffered bytes, and flushes once they reach flushAt.
func (n *session) sized(octets int) error {
	if n.buffered += octets; n.buffered < flushAt {
		return nil
	}
	return n.flush()
}

func (n *session) flush() error {
	if n.local != nil {
		return nil
	}

	n.confirmBind()
	n.buffered = 0
	n.conn.SetWriteDeadline(time.Now().Add(writeTime))
	return n.closeOnFailure(n.back.Flush())
}

// closeOnFailure closes the connection if a write has failed, and returns its error. The client may have
// a part of a message, and would take whatever follows for the rest.
func (n *session) closeOnFailure(err error) error {
	if err != nil {
		n.conn.Close()
	}
	return err
}

// settle releases a finished transaction's cursors, advisory locks and local settings.
func (n *session) settle() {
	if n.sql.Status() != 'I' {
		return
	}

	n.dropCursors(false)
	n.settleTemporary()
	n.executor.unlock(false, true)

	if n.outside != nil {
		n.settings = n.outside
		n.outside = nil
		n.changed = true
	}
}

// ready sends ReadyForQuery.
func (n *session) ready() error {
	n.settle()
	n.announce()

	status := byte(n.sql.Status())
	if status == 'I' {
		if err := n.deliver(); err != nil {
			return err
		}
	}

	n.midway = status != 'I'
	n.recordIdle(status)
	n.limitIdling(status)
	n.send(&pgproto3.ReadyForQuery{TxStatus: status})
	return n.flush()
}

// fail tells the client of an error (ErrorResponse).
func (n *session) fail(err error) {
	n.ahead = lookahead{}
	n.abort()
	n.send(errorResponse("ERROR", err))
}

func (n *session) fatal(code, message string) {
	n.send(&pgproto3.ErrorResponse{Severity: "FATAL", SeverityUnlocalized: "FATAL", Code: code, Message: message})
	n.flush() // the session is over either way
}

// notice sends a warning to the client (NoticeResponse).
func (n *session) notice(code, message string) {
	n.send(&pgproto3.NoticeResponse{Severity: "WARNING", SeverityUnlocalized: "WARNING", Code: code, Message: message})
}
