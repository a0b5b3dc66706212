package database

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"trivet/storage/internal/writeset"
)

// sharedTx is an explicit transaction on the [writer]. Its session sends it one [step] at a time.
//
// Normally it is a READ COMMITTED transaction. While others use the writer it is parked, and holds
// locks. An appending one is serializable: it has only inserted rows, holds no locks, and ends
// instead of being parked. Its session then continues without the writer.
type sharedTx struct {
	wr        *writer
	id        uint64
	appending bool
	lease     *time.Timer   // ends it if its node is lost; nil if the session is on this node
	done      chan struct{} // closed when it ends
	cause     error         // why it has ended; guarded by wr.mu

	// The holder of the turn owns these.
	set       writeset.Set
	entered   bool          // it has seen the writer's state
	size      int64         // bytes of the budget that it holds while it is parked
	changes   int64         // rows changed
	replay    time.Duration // how long the statements take that a restore runs again
	pinned    bool          // one of those would give other results
	waitsFor  *sharedTx
	contended bool     // it has waited for a lock, so others probably wait for it
	inserted  []string // the tables that it has appended to
	reserved  bool     // others will not take the keys of those rows
	onEnd     func()   // may be nil; guarded by wr.mu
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

// find returns the transaction of a step, and begins it for the first.
func (wr *writer) find(s *step) (*sharedTx, error) {
	wr.mu.Lock()
	defer wr.mu.Unlock()
	t := wr.open[s.Transaction]
	switch {
	case t == nil && !s.First:
		return nil, errWriterLost
	case t == nil && len(wr.open) >= maxShared:
		return nil, fail("53300", "try again later", "too many transactions are open")
	case t == nil:
		t = &sharedTx{wr: wr, id: s.Transaction, appending: s.Appending, reserved: true,
			done: make(chan struct{})}
		if wr.open[t.id] = t; s.remote {
			t.lease = time.AfterFunc(leaseTime, t.close)
		}
	case t.lease != nil:
		t.lease.Reset(leaseTime)
	}
	return t, nil
}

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
		t.cause, t.wr.ended = cause, append(t.wr.ended, t)
		close(t.done)
	}
}

// forget ends the transaction, and stops answering for it.
func (t *sharedTx) forget() {
	t.end(errWriterLost)
	t.wr.mu.Lock()
	onEnd := t.onEnd
	delete(t.wr.open, t.id)
	if t.lease != nil {
		t.lease.Stop()
	}
	if t.wr.mu.Unlock(); onEnd != nil {
		onEnd()
	}
}

// close forgets the transaction and rolls it back, without waiting for the turn.
func (t *sharedTx) close() {
	if t.forget(); t.wr.turn.TryAcquire(t) {
		t.wr.leave()
	} else {
		go t.wr.tidy()
	}
}

// precedence returns how long the transaction may keep the turn while it is idle, and in all.
func (t *sharedTx) precedence() (grace, slice time.Duration) {
	cost := time.Duration(t.set.Rows())*rowTime + t.replay
	switch grace = min(cost, time.Second); {
	case t.waitsFor != nil:
		return 0, 0
	case t.pinned:
		return MaxHold, math.MaxInt64
	case !t.reserved:
		return HoldTime, HoldTime
	case t.lease == nil || t.contended: // a round trip to another node costs more than parking
		grace += graceTime
	}
	return grace, max(sliceTime, 2*cost)
}

var (
	errEvicted = fail(stateContended, "", "the transaction has lost its turn")
	errPinned  = fail(StateConflict, "begin the transaction again, and commit it sooner",
		"the transaction was rolled back: it has changed the schema with random or generated "+
			"values, and was idle while others had to write")
)

// park saves and locks the changes of the resident transaction, or else ends it.
func (t *sharedTx) park() {
	if t.appending {
		t.end(errEvicted)
		return
	} else if t.pinned {
		t.end(errPinned)
		return
	}
	claims, size, err := t.set.Park(t.wr.w.rows)
	switch {
	case err != nil:
		t.end(clientError(context.Background(), t.wr.w.explain(err)))
	case !t.wr.d.engine.Budget.take(size):
		t.end(errBudget)
	default:
		t.size = size
		t.wr.locks.Grant(t, claims)
	}
}

// unpark releases the locks and the budget that park has taken.
func (t *sharedTx) unpark() {
	t.wr.locks.Release(t)
	t.wr.d.engine.Budget.give(t.size)
	t.size = 0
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

// inTurn calls f while the transaction is on the writer's workspace.
func (t *sharedTx) inTurn(ctx context.Context, f func(*workspace) error) error {
	if t.wr.turn.Acquire(ctx, t) != nil {
		return canceled(ctx)
	}
	defer t.wr.leave()
	t.waitsFor = nil
	if err := t.wr.enter(t); err != nil {
		return err
	}
	w := t.wr.w
	if t.entered = true; t.appending {
		w.recordRows(true)
		defer w.recordRows(t.wr.locking)
	} else {
		t.wr.startLocking()
	}
	err := f(w)
	if err != nil && t.wr.resident == t && t.set.Open() && (!w.inTransaction() || w.over.Err() != nil) {
		t.end(err) // SQLite has rolled it back
	}
	return err
}

// canceled returns the error of a statement whose context has ended while it waited.
func canceled(ctx context.Context) error {
	if cause, ok := errors.AsType[*Error](context.Cause(ctx)); ok {
		return cause
	}
	return fail(StateCanceled, "", "the statement was cancelled while it waited for a lock")
}

// lockConflict is the error of a statement that needs a lock of another transaction.
type lockConflict struct{ holder *sharedTx }

func (lockConflict) Error() string { return "another transaction holds a lock" }

var errDeadlock = fail("40P01", "begin the transaction again", "deadlock detected")

// write executes a statement that may change the database. It undoes the statement if that fails,
// or if it needs a lock that another transaction holds.
func (t *sharedTx) write(ctx context.Context, w *workspace, j *Job, sink Sink, r *stepResult) (
	out Outcome, err error,
) {
	if err := t.set.Begin(w.rows, ""); err != nil {
		return out, clientError(ctx, w.explain(err))
	}
	before, began, replays := w.changes(), time.Now(), false
	describe, err := w.change(j.Statements[0], j.Privilege)
	if err == nil {
		w.setLastID(j.LastID)
		out, err = w.statement(ctx, j.Statements[0], j.Privilege, sink)
		if st := describe(); err == nil {
			replays, err = t.set.End(w.rows, st)
		}
	}
	if most := w.d.engine.Limits.RowsChanged; err == nil && t.changes+w.changes()-before > most {
		err = tooManyRows(most)
	}
	if err == nil {
		err = t.checkLocks(w)
	}
	if err == nil && t.appending {
		err = t.noteInserted(w, out, r)
	}
	if err != nil && w.inTransaction() {
		if err := t.set.Undo(w.rows); err != nil {
			return out, err
		}
		return out, t.unlessObstructed(ctx, w, j, err)
	} else if err != nil {
		return out, err
	}
	if t.changes += w.changes() - before; replays {
		t.replay += time.Since(began)
		t.pinned = t.pinned || w.authorizer.volatile
		r.Redefined = true
	}
	return out, t.set.Keep(w.rows)
}

// checkLocks returns a [lockConflict] or errDeadlock if the last statement must wait.
func (t *sharedTx) checkLocks(w *workspace) error {
	locks := &t.wr.locks
	if locks.Empty() {
		return nil
	}
	claims, err := t.set.Claims(w.rows, locks.Covers)
	holder, found := locks.Conflict(claims...)
	if err != nil || !found {
		return err
	} else if t.appending {
		return errEvicted
	}
	return t.waitFor(holder)
}

func violatesKey(err error) bool {
	return err != nil && (StateOf(err) == StateUnique || StateOf(err) == StateForeignKey)
}

// unlessObstructed returns the error of a statement that has been undone. If that has violated a
// key only through a row that another transaction is changing, it must wait instead.
func (t *sharedTx) unlessObstructed(ctx context.Context, w *workspace, j *Job, cause error) error {
	if !violatesKey(cause) || t.appending {
		return cause
	}
	holder, found, err := t.wr.locks.Obstacle(w.rows, func() bool {
		_, err := w.statement(ctx, j.Statements[0], j.Privilege, rowFunc(nil))
		return err == nil
	})
	if !found {
		return cmp.Or(clientError(ctx, err), cause)
	}
	return t.waitFor(holder)
}

// waitFor returns a [lockConflict], or errDeadlock if the holder waits for t.
func (t *sharedTx) waitFor(holder *sharedTx) error {
	for h := holder; h != nil && h.failure() == nil; h = h.waitsFor {
		if h == t {
			return errDeadlock
		}
	}
	t.waitsFor, t.contended = holder, true
	return lockConflict{holder}
}

// noteInserted adds the row that an appending transaction has inserted to the result.
func (t *sharedTx) noteInserted(w *workspace, out Outcome, r *stepResult) error {
	row, err := t.set.Inserted(w.rows)
	if err != nil || row == nil {
		return errEvicted
	}
	r.Inserted = &Statement{SQL: row.SQL, Args: row.Args}
	t.inserted = append(t.inserted, row.Table)
	drawn := out.Report != nil && len(out.Report.Drawn) > 0
	t.reserved = t.reserved && (!row.Keyed || drawn || w.lastKey(row.Table) != nil)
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
	return err
}

// commit commits the transaction, and returns once that is replicated.
func (t *sharedTx) commit(ctx context.Context) error {
	defer t.forget()
	var committed ticket
	ctx = context.WithoutCancel(ctx)
	err := t.inTurn(ctx, func(*workspace) (err error) {
		defer t.end(errWriterLost)
		if t.set.Open() {
			if err := t.wr.commitWithCounters(ctx); err != nil {
				return err
			}
		}
		t.set = writeset.Set{}
		committed, err = t.wr.seal(ctx)
		return err
	})
	if err == nil {
		_, err = committed.Wait()
	}
	if errors.Is(err, ErrVersion) {
		return errWriterLost
	}
	return err
}

// exclude keeps the turn until the transaction ends, for at most [MaxHold], so that its session can
// commit an effect of its own. It fails if that would disregard another transaction.
func (t *sharedTx) exclude(ctx context.Context) error {
	release, err := t.wr.d.Hold(ctx, MaxHold)
	if err != nil {
		return errEvicted
	}
	t.wr.mu.Lock()
	t.onEnd = release
	t.wr.mu.Unlock()
	if slices.ContainsFunc(t.wr.transactions(), func(t *sharedTx) bool { return t.set.Open() }) {
		return errEvicted
	}
	return nil
}
