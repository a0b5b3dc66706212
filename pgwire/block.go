package pgwire

import (
	"context"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgproto3"

	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/storage"
	"trivet/storage/database"
)

// block tracks the transaction block of a session in a postgresql database.
//
// The statements between two Syncs, or of one Query, form an implicit transaction. A single
// statement needs none and is faster without, so an Execute waits for the next message, which shows
// whether it is alone.
type block struct {
	implicit bool              // the session began the open transaction, and ends it before ReadyForQuery
	waiting  *pgproto3.Execute // has not run yet
	marks    []mark            // for BEGIN, and then for each savepoint
}

// mark is the state of the session to which a rollback returns.
type mark struct {
	savepoint         string
	settings, outside map[string]string
	channels          map[string]int64
	holds             int // of advisory locks
}

// standalone are the statements that begin no implicit transaction.
var standalone = syntax.NewKeywords("COPY VACUUM DISCARD")

// mayBegin reports whether a statement begins an implicit transaction if others follow it.
func (n *session) mayBegin(s *statement) bool {
	return n.databaseIsPostgreSQL() && s.Verb != "" && !transactionVerbs.Has(s.Verb) && !standalone.Has(s.Verb) &&
		n.sql.Status() == database.TxIdle
}

func (n *session) beginImplicit(ctx context.Context) error {
	n.settle()
	err := n.in(ctx).do("BEGIN")
	n.block.implicit = err == nil
	return err
}

// endImplicit commits an implicit transaction, or rolls it back after an error.
func (n *session) endImplicit(ctx context.Context) {
	if !n.block.implicit {
		return
	}

	n.block.implicit = false
	if err := n.in(context.WithoutCancel(ctx)).end(nil); err != nil {
		n.fail(err)
	}
}

// postpone reports whether an Execute waits for the next message.
func (n *session) postpone(m *pgproto3.Execute) bool {
	if p := n.portals[m.Portal]; p != nil && !p.started && n.mayBegin(p.s) {
		n.block.waiting = &pgproto3.Execute{Portal: m.Portal, MaxRows: m.MaxRows}
	}
	return n.block.waiting != nil
}

// runPostponed answers the waiting Execute, now that the next message is known.
func (n *session) runPostponed(ctx context.Context, next pgproto3.FrontendMessage) (err error) {
	m := n.block.waiting
	n.block.waiting = nil
	_, alone := next.(*pgproto3.Sync)

	// A client may take longer over the pages of a result than a transaction may last.
	if _, flushes := next.(*pgproto3.Flush); !alone && !(flushes && m.MaxRows > 0 && n.portals[m.Portal].s.reads) {
		err = n.beginImplicit(ctx)
	}
	if err == nil {
		err = n.execute(ctx, m, next)
	}
	return n.extended(err)
}

// controlBlock handles transaction control within an implicit transaction. done reports that the
// statement must not run.
func (n *session) controlBlock(s *statement) (done bool, err error) {
	tokens := s.Tokens()
	switch {
	case s.Verb == "BEGIN", s.Verb == "START":
		n.block.implicit = false
		return true, n.set(append(syntax.Tokens("TRANSACTION"), tokens[1:]...))
	case s.Verb == "SAVEPOINT", s.Verb == "RELEASE",
		slices.ContainsFunc(tokens, func(t syntax.Token) bool { return t.Is("TO") }):
		return true, pgsql.Errorf("25P01", "savepoints can only be used in transaction blocks")
	}

	n.block.implicit = false
	n.notice("25P01", "there is no transaction in progress")
	return false, nil
}

// follow makes the session's settings and channels follow a statement that it has run.
func (n *session) follow(sql string, done storage.SQLOutcome, err error) error {
	if !n.databaseIsPostgreSQL() {
		return nil
	}

	n.followBlock(sql, done.Kind, err)
	if done.Report == nil || err != nil {
		return nil
	}

	if done.Report.Notified {
		n.notified()
	}
	return n.applySettings(done.Report)
}

func (n *session) followBlock(sql string, kind database.StatementKind, err error) {
	b := &n.block
	now := mark{settings: n.settings, outside: n.outside, channels: n.listener.channels,
		holds: n.executor.holds}
	switch {
	case kind.Transaction == "BEGIN" && err == nil:
		b.marks = append(b.marks[:0], now)
	case len(b.marks) == 0:
	case n.sql.Status() == database.TxIdle:
		if kind.Transaction != "COMMIT" || err != nil {
			n.returnTo(b.marks[0])
		}
		b.marks = b.marks[:0]
	case kind.Savepoint != "" && err == nil:
		tokens := syntax.Tokens(sql)
		now.savepoint = tokens[len(tokens)-1].Value()
		at := len(b.marks) - 1
		for at > 0 && !strings.EqualFold(b.marks[at].savepoint, now.savepoint) {
			at--
		}

		switch kind.Savepoint {
		case "BEGIN":
			b.marks = append(b.marks, now)
		case "RELEASE":
			b.marks = b.marks[:max(at, 1)]
		default:
			b.marks = b.marks[:at+1]
			n.returnTo(b.marks[at])
			n.executor.unlockAfter(b.marks[at].holds)
		}
	}
}

func (n *session) returnTo(m mark) {
	n.settings = m.settings
	n.outside = m.outside
	n.listener.channels = m.channels
	n.changed = true
}
