package database

import (
	"context"
	"errors"
	"maps"
	"time"

	lib "modernc.org/sqlite/lib"

	"trivet/internal/pgsql/dialect"
)

var errLocked = fail(StateLocked, "try again",
	"could not obtain lock: another transaction has locked the database")

// lockForUpdate takes the database's write lock for at most [MaxHold], and moves the transaction to the
// newest version. It implements FOR UPDATE and BEGIN IMMEDIATE for a private transaction.
func (s *Session) lockForUpdate(ctx context.Context, timeout time.Duration) error {
	t := s.tx
	waiting := ctx
	if timeout > 0 {
		var cancel context.CancelFunc
		waiting, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}

	for t.unlock == nil {
		asked := time.Now()
		release, had := s.db.hold(waiting, MaxHold)
		switch {
		case !had && waiting.Err() != nil && ctx.Err() == nil:
			return errLocked
		case had, ctx.Err() == nil && time.Since(asked) < holdTimeout: // or the leader is unreachable
			t.unlock = release
			t.lockEnds = time.Now().Add(MaxHold)
		case ctx.Err() != nil, time.Now().After(t.until):
			return fail(StateCanceled, "",
				"the statement was cancelled while it waited for the write lock")
		}
	}

	if t.w == nil || t.rerun.abandoned {
		return nil
	}

	w, err := s.db.workspace()
	if err != nil {
		return err
	}

	changes := w.changes()
	if t.replay(ctx, w) {
		t.w, t.changes, w = w, changes, t.w
		s.lastID = lib.Xsqlite3_last_insert_rowid(t.w.tls, t.w.db)
	}

	w.abandon()
	return nil
}

var errLapsed = fail(StateConflict, "retry the transaction, and commit sooner; in a postgresql database, locks do not lapse",
	"the transaction's lock has lapsed after %v, and another has used the database since", MaxHold)

// relockTime is how long a COMMIT waits for a lock that has lapsed.
const relockTime = 500 * time.Millisecond

// lockLapsed reports whether the transaction has outlasted the lock of [Session.lockForUpdate] in an auto database.
func (t *transaction) lockLapsed() bool {
	return !t.lockEnds.IsZero() && time.Now().After(t.lockEnds) && t.w != nil && t.w.dialect() == dialect.Auto
}

// commitRelocked commits a transaction whose lock has lapsed, provided that the lock is free and nobody has
// written meanwhile. A slow transaction that is alone so loses nothing.
func (s *Session) commitRelocked(ctx context.Context) error {
	t := s.tx
	waiting, cancel := context.WithTimeout(ctx, relockTime)
	defer cancel()

	t.unlock()
	var had bool
	if t.unlock, had = s.db.hold(waiting, MaxHold); !had {
		return errLapsed
	}

	if s.Before != nil {
		if err := s.Before(ctx); err != nil {
			return err
		}
	}
	if !t.hasNewestVersion() {
		return errLapsed
	}

	err := t.commit(ctx)
	if errors.Is(err, ErrVersion) {
		return errLapsed
	}
	return err
}

// hasNewestVersion reports whether the transaction has seen all commits that this node has applied.
func (t *transaction) hasNewestVersion() bool {
	w, err := t.w.d.workspace()
	if err != nil {
		return false
	}
	defer w.abandon()
	return w.rebase() == nil && w.snap.version == t.w.snap.version
}

// lockAtBegin takes the write lock if the BEGIN of the new transaction asks for it.
func (s *Session) lockAtBegin(ctx context.Context, in Statement) error {
	if in.ReadCommitted || s.tx.privilege < PrivilegeWrite || s.db.tables != nil {
		return nil
	}
	if !in.Lock && !in.has("IMMEDIATE", "EXCLUSIVE") {
		return nil
	}

	s.tx.idle.Stop()
	if err := s.lockForUpdate(ctx, in.Patience); err != nil {
		s.end()
		return err
	}
	s.startIdleTimer()
	return nil
}

// replay executes the transaction so far on w, and reports whether w has a newer version with the
// same results. If not, the transaction keeps its version, and any conflict shows at COMMIT.
func (t *transaction) replay(ctx context.Context, w *workspace) bool {
	if w.rebase() != nil || w.snap.version == t.w.snap.version || w.execInternal("BEGIN") != nil {
		return false
	}

	ctx, cancel := w.d.withTimeout(ctx, MaxHold)
	defer cancel()

	w.setLastID(t.lastID)
	job := t.asJob()
	var outcomes []Outcome
	for i, savepoints := 0, t.rerun.savepoints; ; i++ {
		for ; len(savepoints) > 0 && savepoints[0].before == i; savepoints = savepoints[1:] {
			if w.execInternal(savepoints[0].sql) != nil {
				return false
			}
		}
		if i == len(job.Statements) {
			break
		}

		out, err := w.rerunStatement(ctx, &job, outcomes)
		if err != nil {
			return false
		}
		outcomes = append(outcomes, out)
	}

	if !maps.Equal(drawnBy(outcomes), drawnBy(t.rerun.drawing)) { // the session has those
		return false
	}
	t.rerun.correctInsertIDs(outcomes)
	return true
}
