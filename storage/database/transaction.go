package database

import (
	"context"
	"errors"
	"time"
)

// transaction is an explicit transaction, begun by the client.
type transaction struct {
	started, readCommitted bool        // the first statement has run, and has set the isolation level
	serializable           bool        // it locks rows, and validates its reads
	trial                  bool        // see trial.go
	shared                 *stepClient // its part on the writer, or nil
	w                      *workspace  // of a private one; nil until it is needed
	begun                  time.Time   // time of the first statement
	privilege              Privilege
	until                  time.Time
	wrote                  time.Time // the end of its last write, or else BEGIN
	changes                int64
	lastID                 int64 // the session's, at the start
	rerun                  rerun
	redrawn                map[int64]int64 // by a rerun; see [drawnBy]
	idle                   *time.Timer
	unlock                 func()    // releases the write lock; nil if it is not held
	lockEnds               time.Time // of the lock that a statement has asked for, or zero
	noSavepoint            bool      // it is known to have none
	failed                 bool
	ended                  *Error // why the server has rolled it back, or nil
	conflict               error  // the cause of that if a retry may succeed, or nil
}

// TxStatus is the transaction status of a session.
type TxStatus byte

// The values are those of PostgreSQL's ReadyForQuery message.
const (
	TxIdle   TxStatus = 'I'
	TxOpen   TxStatus = 'T'
	TxFailed TxStatus = 'E'
)

// Status returns the session's transaction status.
func (s *Session) Status() TxStatus {
	s.mu.Lock()
	defer s.mu.Unlock()

	switch {
	case s.tx == nil:
		return TxIdle
	case s.tx.failed || s.tx.ended != nil:
		return TxFailed
	}
	return TxOpen
}

// end rolls back the transaction. The caller holds mu.
func (s *Session) end() {
	if s.tx == nil {
		return
	}
	s.tx.release()
	s.tx = nil
}

// release rolls back and releases the transaction's resources.
func (t *transaction) release() {
	if t.idle != nil {
		t.idle.Stop()
	}

	t.shared.close()
	t.shared = nil
	if t.unlock != nil {
		defer t.unlock()
		t.unlock = nil
	}

	if t.w == nil {
		return
	}

	engine := t.w.d.engine
	t.w.abandon()
	t.w = nil
	<-engine.transactions
}

// SetAbortOnError makes any error abort the transaction, as in PostgreSQL.
func (s *Session) SetAbortOnError() { s.abortOnError = true }

// Fail marks the open transaction as aborted, if SetAbortOnError was called. Its locks end at once,
// unless it has a savepoint to return to.
func (s *Session) Fail() {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.tx == nil || !s.abortOnError {
		return
	}

	s.tx.failed = true
	if c := s.lockingClient(); c != nil && (s.tx.noSavepoint || !c.dropAhead()) {
		s.tx.release()
		s.tx.ended = errAborted()
	}
}

func errAborted() *Error {
	return fail(StateAborted, "ROLLBACK and begin it again",
		"current transaction is aborted, commands ignored until end of transaction block")
}

// control executes a transaction control statement while no transaction is open.
func (s *Session) control(sql string, kind StatementKind, privilege Privilege) error {
	switch {
	case kind.Transaction == "BEGIN":
		s.tx = &transaction{privilege: privilege, wrote: time.Now(), until: time.Now().Add(s.db.engine.Limits.TransactionTime)}
		s.startIdleTimer()
		return nil
	case kind.Savepoint != "":
		return fail(StateNoTransaction, "BEGIN one first", "%s can only be used in a transaction", verbOf(sql))
	}

	return fail(StateNoTransaction, "", "there is no transaction in progress")
}

// startIdleTimer limits the time until the transaction's next statement, and ends the transaction
// sooner if its total time runs out. If no total time is configured, the transaction also ends
// [DefaultTransactionTime] after the last write. The session stays open.
func (s *Session) startIdleTimer() {
	t := s.tx
	left := min(s.db.engine.Limits.IdleTime, time.Until(t.until))
	if s.db.engine.configured.TransactionTime == 0 {
		left = min(left, DefaultTransactionTime-time.Since(t.wrote))
	}

	if t.idle != nil {
		t.idle.Reset(left)
		return
	}

	t.idle = time.AfterFunc(left, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.tx == t && t.ended == nil {
			t.release()
			t.ended = fail(StateIdle, "retry the transaction, and commit it sooner", "the transaction was left open for too long")
		}
	})
}

// runInside executes a statement in an explicit transaction.
func (s *Session) runInside(ctx context.Context, in Statement, sink Sink) (out Outcome, rest string, err error) {
	t := s.tx
	t.idle.Stop()
	if t.failed || t.ended != nil {
		return s.runAborted(in)
	}

	if !t.started {
		t.started = true
		t.readCommitted = in.ReadCommitted
	}

	switch {
	case s.db.tables != nil:
		out, rest, err = s.runOnViews(ctx, in, sink)
	case t.readCommitted:
		out, rest, err = s.runCommitted(ctx, in, sink)
		s.checkOpen(err)
	default:
		out, rest, err = s.runPrivate(ctx, in, sink)
		t.reportRedrawn(&out)
	}

	if err != nil && s.tx == t && t.ended == nil && StateOf(err) != StateStale {
		s.afterError(err)
	}
	if !out.Kind.ReadOnly {
		t.wrote = time.Now()
	}
	if s.tx == t && t.ended == nil {
		s.startIdleTimer()
	}
	return out, rest, err
}

// afterError updates the transaction's status after a failed statement.
func (s *Session) afterError(err error) {
	t := s.tx
	t.rerun.giveUp()
	if t.w != nil && (!t.w.inTransaction() || t.w.overlay.Err() != nil) { // SQLite has rolled it back
		s.abort(err)
		return
	}
	t.failed = s.abortOnError
}

// abort rolls the transaction back. The session stays in a failed transaction until the client ends
// it.
func (s *Session) abort(err error) {
	s.tx.release()
	s.tx.ended = fail(StateAborted, "ROLLBACK and begin it again", "the transaction was rolled back: %v", err)
}

// runAborted handles a statement in a failed transaction.
// ROLLBACK TO resumes it unless the server has rolled it back, COMMIT and ROLLBACK end it, and other
// statements fail.
func (s *Session) runAborted(in Statement) (out Outcome, rest string, err error) {
	t := s.tx
	word := in.verb()
	out.Text = in.SQL

	following := in.following()
	switch partial := word == "ROLLBACK" && in.ending() == ""; {
	case partial && t.ended == nil:
		t.failed = false
		return s.runInside(context.Background(), in, &Rows{})
	case partial && t.noSavepoint && t.ended.State == StateAborted:
		return out, "", fail("3B001", "ROLLBACK and begin it again", "the transaction has no savepoint")
	case t.conflict != nil && (partial || !t.failed && in.ending() != "ROLLBACK"):
		if in.ending() == "COMMIT" {
			out.Kind.Transaction = "ROLLBACK"
			s.end()
		}
		return out, "", t.conflict // the client has yet to learn that it should retry
	case partial: // the work before the savepoint is lost too
	case in.Alone && verbOf(following) != "":
	case word == "ROLLBACK", word == "COMMIT", word == "END":
		out.Kind.Transaction = "ROLLBACK"
		ended := t.ended
		s.end()
		// PostgreSQL's clients learn from the tag that their COMMIT was a ROLLBACK.
		if ended != nil && (ended.State == StateIdle || word != "ROLLBACK" && !s.abortOnError) {
			return out, "", ended
		}
		return out, "", nil
	case word == "":
		return out, "", nil
	}

	if t.ended != nil {
		return out, "", t.ended
	}
	return out, "", errAborted()
}

// finish handles BEGIN, COMMIT or ROLLBACK within a transaction. A COMMIT returns once its effect
// is applied on this node.
func (s *Session) finish(ctx context.Context, how string) error {
	switch {
	case how == "BEGIN":
		return fail(StateInTransaction, "", "there is already a transaction in progress")
	case s.tx.trial:
		return s.endTrial(ctx, how)
	case how == "ROLLBACK":
		s.end()
		return nil
	}

	t, took := s.tx, time.Since(s.tx.begun)
	var err error
	if t.lockLapsed() {
		err = s.commitRelocked(ctx)
	} else {
		err = t.commit(ctx)
	}
	s.end() // release the write lock before a rerun

	if errors.Is(err, ErrVersion) {
		err = s.commitByRerun(context.WithoutCancel(ctx), t)
	}

	s.conflictedDuration = 0
	if StateOf(err) == StateConflict && (!t.readCommitted || t.serializable) {
		s.conflictedDuration = took
	}
	return err
}

// commit replicates the transaction's changes. It returns [ErrVersion] if another writer has
// committed first or is about to.
func (t *transaction) commit(ctx context.Context) error {
	switch {
	case t.shared != nil:
		return t.commitShared(ctx)
	case t.w == nil:
		return nil
	}

	release, err := t.tryLock(ctx)
	if err != nil {
		return err
	}
	defer release()

	if err := t.w.commit(ctx); err != nil {
		return err
	}
	return t.w.replicate(context.WithoutCancel(ctx))
}
