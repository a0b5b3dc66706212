package database

import (
	"cmp"
	"context"
	"errors"
	"math"
	"time"

	"trivet/internal/pgsql/sqlfunc"
	"trivet/internal/storage/pages"
	"trivet/internal/storage/writeset"
)

// sharedTx is an explicit transaction on the [writer]. Its session sends it one [step] at a time.
//
// Normally it locks rows, and is parked or detached while others use the writer.
// An appending one is the start of a private transaction: it has only inserted rows, and ends
// instead of being parked. Its session then continues without the writer.
//
// Any goroutine may call failure, end, forget and close, as the timer of the lease does.
type sharedTx struct {
	wr        *writer
	id        uint64
	appending bool
	priority  time.Duration // see [step.Priority]
	lease     *time.Timer   // ends it if its node is lost; nil if the session is on this node
	done      chan struct{} // closed when it ends
	cause     error         // why it has ended; guarded by wr.mu

	// These concern the current statement. The goroutine that executes its step owns them.
	priorCommits ticket // the commits before its end
	stale        bool   // it has met a commit that its workspace lacks
	mustKeepTurn bool   // it must not step aside
	polling      string // its session while it waits for a lease, or ""
	needsWriter  bool   // it must run on the writer's workspace
	committing   bool   // it is COMMIT
	proof        proof  // of the last write that has asked for one

	// The holder of the turn owns these, except that the transaction keeps own and set while it is aside.
	own          *workspace // nil unless it is detached
	missedPages  pages.Set  // that others have changed since the snapshot of own
	schemaSeen   int64      // the version of the committed schema that own has
	snapshot     bool       // it stays detached, and copies no commits
	reads        *readLog   // nil unless it is serializable
	aside        bool       // it is at work without the turn
	set          *writeset.Set
	entered      bool          // it has seen the writer's state
	changes      int64         // rows changed
	replayTime   time.Duration // how long the statements take that a restore runs again
	pinned       bool          // one of those would give other results
	contended    bool          // it has waited for a lock, so others probably wait for it
	inserted     []string      // the tables that it has appended to
	keysReserved bool          // others will not take the keys of those rows
	unsent       *surplus      // for stepFetch; guarded by wr.mu
	onEnd        func()        // may be nil; guarded by wr.mu
}

// Limits of shared transactions.
const (
	maxShared = 4096 // open ones, for each database
	// leaseTime is how long a transaction outlives the last message from its session's node.
	leaseTime = 10 * time.Second
	// An idle transaction keeps the turn for graceTime, plus the time that parking and restoring it
	// would take at rowTime for each row. A busy one keeps it for at least sliceTime.
	graceTime = time.Millisecond
	rowTime   = 10 * time.Microsecond
	sliceTime = 20 * time.Millisecond
)

var errUnknownTransaction = fail(StateConflict, "begin the transaction again",
	"the transaction was rolled back, because the leader has changed or has not heard from this node for %v", leaseTime)

// find returns the transaction of a step, and begins it for the first.
func (wr *writer) find(s *step) (*sharedTx, error) {
	wr.mu.Lock()
	defer wr.mu.Unlock()

	t := wr.open[s.Transaction]
	switch {
	case t == nil && !s.First:
		return nil, errUnknownTransaction
	case t == nil && len(wr.open) >= maxShared:
		return nil, fail("53300", "try again later", "too many transactions are open")
	case t == nil:
		t = &sharedTx{wr: wr, id: s.Transaction, appending: s.Appending, priority: min(s.Priority, MaxHold), keysReserved: true,
			done: make(chan struct{}), set: wr.locks.NewSet(wr.d.engine.space)}
		wr.open[t.id] = t

		if s.CommitWaits {
			t.set.AllowDeferring()
		}
		if s.remote {
			t.lease = time.AfterFunc(leaseTime, t.close)
		}
	case t.lease != nil:
		t.lease.Reset(leaseTime)
	}
	return t, nil
}

// active reports whether the transaction must learn of every commit. The caller holds the turn.
func (t *sharedTx) active() bool { return t.own != nil || t.set.Open() }

// failure returns why the transaction has ended, or nil.
func (t *sharedTx) failure() error {
	t.wr.mu.Lock()
	defer t.wr.mu.Unlock()
	return t.cause
}

// end ends the transaction. The next holder of the turn removes its locks and changes.
func (t *sharedTx) end(cause error) {
	t.wr.mu.Lock()
	defer t.wr.mu.Unlock()

	if t.cause == nil {
		t.cause = cause
		t.wr.ended = append(t.wr.ended, t)
		t.set.Abandon()
		close(t.done)
	}
}

// forget ends the transaction, and stops answering for it.
func (t *sharedTx) forget() {
	t.end(errWriterLost)
	t.wr.mu.Lock()
	onEnd := t.onEnd
	delete(t.wr.open, t.id)
	t.unsent.close()
	t.unsent = nil

	if t.lease != nil {
		t.lease.Stop()
	}
	t.wr.mu.Unlock()

	if onEnd != nil {
		onEnd()
	}
}

// close forgets the transaction and rolls it back, without waiting for the turn.
func (t *sharedTx) close() {
	t.forget()
	if t.wr.turn.TryAcquire(t) {
		t.wr.releaseTurn()
	} else {
		go t.wr.cleanUp()
	}
}

// precedence returns how long the transaction may keep the turn while it is idle, and in all.
func (t *sharedTx) precedence() (grace, slice time.Duration) {
	grace = min(t.parkCost(), 5*graceTime)
	switch {
	case t.set.Waiting():
		return 0, 0
	case t.set.Overflowed():
		return t.wr.d.engine.Limits.IdleTime, math.MaxInt64
	case t.pinned:
		return MaxHold, math.MaxInt64
	case !t.keysReserved:
		return HoldTime, HoldTime
	case t.lease == nil || t.contended: // a round trip to another node costs more than parking
		grace += graceTime
	}
	return grace, sliceTime
}

var (
	errEvicted = fail(stateContended, "", "the transaction has lost its turn")
	errPinned  = fail(StateConflict, "begin the transaction again, and commit it sooner",
		"the transaction was rolled back: it has changed the schema with random or generated "+
			"values, and was idle while others had to write")
	errOverflowed = fail(StateConflict, "begin the transaction again, and lock its tables first",
		"the transaction was rolled back: it has changed over a million scattered rows, and then had to wait")
)

// park saves the changes of the resident transaction, or returns why it must end.
func (t *sharedTx) park() error {
	switch {
	case t.appending:
		return errEvicted
	case t.set.Overflowed():
		return errOverflowed
	case t.pinned:
		return errPinned
	}

	return clientError(context.Background(), t.wr.w.explain(t.set.Park(t.wr.w.rows)))
}

// drawnKeys returns the AUTOINCREMENT counters that a resident transaction has advanced, if it is
// going to commit its rows without the writer.
func (t *sharedTx) drawnKeys() (keys map[string]Value) {
	for _, table := range t.inserted {
		if key := t.wr.w.lastKey(table); key != nil && t.failure() == nil {
			if keys == nil {
				keys = map[string]Value{}
			}
			keys[table] = key
		}
	}
	return keys
}

// lastKey returns the counter of a table with AUTOINCREMENT, and otherwise nil.
func (w *workspace) lastKey(table string) (key Value) {
	// An error means that the database has no such table.
	_ = w.Query("SELECT seq FROM sqlite_sequence WHERE name = ?", func(r []Value) { key = r[0] }, table)
	return key
}

// inTurn takes the turn, and calls f with a workspace that is ready for a statement of the transaction. f
// may step aside.
func (t *sharedTx) inTurn(ctx context.Context, in Statement, f func(*workspace) error) error {
	if t.wr.turn.Acquire(ctx, t) != nil {
		return canceled(ctx)
	}
	defer t.wr.releaseTurn()

	if err := t.arrive(in); err != nil {
		return err
	}

	if in.Serializable && t.reads == nil {
		t.reads = newReadLog()
		t.set.Watch()
	}
	if in.Snapshot && !t.snapshot {
		if err := t.takeSnapshot(); err != nil {
			return err
		}
	}

	w := cmp.Or(t.own, t.wr.w)
	if t.appending {
		w.recordRows(true)
		defer w.recordRows(t.wr.locking)
	}

	err := f(w)
	if err != nil && t.set.Open() && (!w.inTransaction() || w.overlay.Err() != nil) {
		t.end(err) // SQLite has rolled it back
	}

	if ended := t.stepBack(); ended != nil {
		return ended
	}

	t.priorCommits = t.wr.pending()
	return err
}

// arrive puts the transaction on a workspace. The caller holds the turn.
func (t *sharedTx) arrive(in Statement) error {
	if err := t.wr.check(t); err != nil || t.wr.resident == t {
		return err
	}
	if t.own != nil {
		return t.catchUp(in)
	}
	if err := t.wr.enter(t); err != nil {
		return err
	}

	t.entered = true
	if !t.appending {
		t.wr.startLocking()
	}
	return nil
}

// canceled returns the error of a statement whose context has ended while it waited.
func canceled(ctx context.Context) error {
	if cause, ok := errors.AsType[*Error](context.Cause(ctx)); ok {
		return cause
	}
	return fail(StateCanceled, "", "the statement was cancelled while it waited for a lock")
}

// needsLock reports whether a statement has failed for a lock of another transaction.
func needsLock(err error) bool {
	_, is := errors.AsType[*writeset.Conflict](err)
	return is || needsLease(err)
}

var errDeadlock = fail("40P01", "begin the transaction again", "deadlock detected")

// write executes a statement that may change the database. It undoes the statement if that fails,
// or if it needs a lock that another transaction holds.
func (t *sharedTx) write(ctx context.Context, w *workspace, j *Job, sink Sink, r *stepResult) (
	out Outcome, err error,
) {
	if err := t.set.Begin(w.rows, ""); err != nil {
		return out, clientError(ctx, w.explain(err))
	}

	w.attempt = t.wr.counters.attempts.Add(1)
	t.set.Account = j.Statements[0].Account
	before := w.changes()
	began := time.Now()

	out, replays, err := t.runAndLock(ctx, w, j, sink)
	if most := w.d.engine.Limits.RowsChanged; err == nil && t.changes+w.changes()-before > most {
		err = tooManyRows(most)
	}
	if err == nil && t.own != nil && t.mayAdvance() && replays && (w.authorizer.volatile || t.set.Overflowed()) {
		t.needsWriter = true
		err = errRepeat
	}
	if err == nil && t.appending {
		err = t.noteInserted(w, out, r)
	}
	if err != nil && w.inTransaction() {
		return out, t.undo(ctx, w, j, err)
	}
	if err != nil {
		return out, err
	}

	t.changes += w.changes() - before
	if replays {
		t.replayTime += time.Since(began)
		t.pinned = t.pinned || w.authorizer.volatile
		r.Redefined = true
	}
	return out, t.set.Keep(w.rows)
}

// runAndLock executes a write and takes its locks. replays is as for [writeset.Set.End].
func (t *sharedTx) runAndLock(ctx context.Context, w *workspace, j *Job, sink Sink) (out Outcome, replays bool, err error) {
	if j.Statements[0].Locking&sqlfunc.ChecksDeferred != 0 {
		if err := t.checkDeferred(w); err != nil {
			return out, false, err
		}
	}
	describe, err := w.trackChange(j.Statements[0], j.Privilege)
	if err != nil {
		return out, false, err
	}

	w.takesLocks = true
	out, err = t.statement(ctx, w, j, sink)
	w.takesLocks = false

	st := describe()
	if w.blocked != nil {
		return out, false, w.blocked
	}
	if err != nil {
		return out, false, w.unlessPremature(err)
	}

	replays, err = t.set.End(w.rows, st)
	if err != nil && t.appending { // it can continue without locks
		err = errEvicted
	}
	return out, replays, err
}

// unlessPremature returns cause, the error of a statement. If the statement has touched a row that another
// transaction is changing, it returns that conflict instead, because the statement may succeed after waiting.
func (w *workspace) unlessPremature(cause error) error {
	if !showsData(StateOf(cause)) || !w.inTransaction() {
		return cause
	}
	if err := w.set.AwaitTouched(w.rows); mustRepeat(err) {
		return err
	}
	return cause
}

// undo undoes a statement that has failed, and returns its error. One that is to be repeated gets a place
// in the queue for its locks.
func (t *sharedTx) undo(ctx context.Context, w *workspace, j *Job, cause error) error {
	switch {
	case cause == writeset.ErrStale && t.aside:
		t.set.EnqueueForTables()
	case cause == writeset.ErrStale, needsLock(cause):
		t.set.Enqueue()
	}

	if err := t.set.Undo(w.rows); err != nil {
		return err
	}
	return t.unlessObstructed(ctx, w, j, cause)
}

func violatesKey(err error) bool {
	return err != nil && (StateOf(err) == StateUnique || StateOf(err) == StateForeignKey)
}

// unlessObstructed returns the error of a statement that has been undone. If that has violated a
// key only through a row that another transaction is changing, it must wait instead.
func (t *sharedTx) unlessObstructed(ctx context.Context, w *workspace, j *Job, cause error) error {
	if !violatesKey(cause) || t.appending || j.Statements[0].Locking&sqlfunc.ChecksDeferred != 0 {
		return cause
	}

	least := writeset.NoKeyUpdate
	if StateOf(cause) == StateForeignKey {
		least = writeset.Update
	}

	defer func(attempt uint64) { w.attempt = attempt }(w.attempt)
	err := t.set.Obstacle(w.rows, least, func() bool {
		w.attempt = t.wr.counters.attempts.Add(1)
		defer t.wr.counters.rewind(w.attempt)

		_, err := w.statement(ctx, j.Statements[0], j.Privilege, rowFunc(nil))
		return err == nil
	})
	return cmp.Or(err, cause)
}

// waitIfLocked returns the error of an attempt, and notes the lock that the next must wait for, if any.
func (t *sharedTx) waitIfLocked(err error) error {
	if lease, ok := err.(leaseConflict); ok {
		return t.pollLease(lease)
	}

	switch conflict, locked := err.(*writeset.Conflict); {
	case err == writeset.ErrMemory:
		return errBudget
	case err == writeset.ErrStale && !t.mayAdvance():
		return errConcurrentUpdate
	case err == writeset.ErrStale:
		t.stale = true
		return errRepeat
	case !locked:
		return err
	case t.appending:
		return errEvicted
	case t.set.WaitFor(conflict) != nil:
		return errDeadlock
	}

	t.contended = true
	return err
}

// mayAdvance reports whether the transaction may move to a newer state before COMMIT. A serializable one
// may if its reads are valid there, because its client then cannot tell.
func (t *sharedTx) mayAdvance() bool { return !t.snapshot || t.reads != nil }

// noteInserted adds the row that an appending transaction has inserted to the result.
func (t *sharedTx) noteInserted(w *workspace, out Outcome, r *stepResult) error {
	row, err := t.set.Inserted(w.rows)
	if err != nil || row == nil {
		return errEvicted
	}

	r.Inserted = &Statement{SQL: row.SQL, Args: row.Args}
	t.inserted = append(t.inserted, row.Table)
	drawn := out.Report != nil && len(out.Report.Drawn) > 0
	t.keysReserved = t.keysReserved && (!row.Keyed || drawn || w.lastKey(row.Table) != nil)
	return nil
}

// savepoint executes SAVEPOINT, RELEASE or ROLLBACK TO.
func (t *sharedTx) savepoint(w *workspace, kind StatementKind) (err error) {
	switch kind.Savepoint {
	case "BEGIN":
		err = t.set.Begin(w.rows, kind.savepointName)
	case "RELEASE":
		err = t.set.Release(w.rows, kind.savepointName)
	default:
		err = t.set.RollBackTo(w.rows, kind.savepointName)
	}

	if errors.Is(err, writeset.ErrNoSavepoint) {
		return fail("3B001", "", "savepoint %q does not exist", kind.savepointName)
	}
	if err == nil {
		t.reads.followSavepoint(kind)
	}
	return err
}

// commit commits the transaction once it has the locks of its deferred constraints, and returns when that
// is replicated.
func (t *sharedTx) commit(ctx context.Context, s *step) (r stepResult, err error) {
	t.needsWriter = true
	t.committing = true
	for began := time.Now(); ; {
		expired, blocked := t.await(ctx, began, s.Patience)
		if blocked {
			return stepResult{Open: true, Blocked: true}, nil
		}

		committed, err := t.tryCommit(ctx, expired || !s.CommitWaits)
		if mustRepeat(err) {
			continue
		}
		if err == nil {
			r.Outcome.Version, err = committed.Wait()
			t.forget()
		} else {
			t.close()
		}

		if err == nil {
			err = t.wr.finishProof(ctx, t.proof)
		}
		if errors.Is(err, ErrVersion) {
			return r, errWriterLost
		}
		return r, clientError(ctx, err)
	}
}

// tryCommit takes the turn and commits. If last is set, a lock of another is an error.
func (t *sharedTx) tryCommit(ctx context.Context, last bool) (committed ticket, err error) {
	err = t.inTurn(ctx, Statement{}, func(w *workspace) error {
		err := t.checkDeferred(w)
		if last && needsLock(err) {
			return errLockTimeout
		}
		if err != nil {
			return t.waitIfLocked(err)
		}

		defer t.end(errWriterLost)
		switch {
		case t.own != nil:
			err = t.takeOver(ctx)
		case t.set.Open():
			err = t.wr.commitWithCounters(func() error { return w.commit(ctx) })
		}
		if err != nil {
			return err
		}

		t.set.Commit()
		committed, err = t.wr.seal(ctx)
		return err
	})
	return committed, err
}
