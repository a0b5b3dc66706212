package database

import (
	"context"
	"errors"
	"sync"

	"trivet/internal/pgsql/sqlfunc"
	"trivet/storage/internal/pages"
	"trivet/storage/internal/turn"
	"trivet/storage/internal/writeset"
)

// writer is the workspace on which a node executes autocommit statements and [sharedTx]s, one at a
// time. It is always on the newest state, including commits that are still being replicated.
type writer struct {
	d    *Database
	turn turn.Lock[sharedTx]

	// The holder of the turn owns these.
	w        *workspace                 // may be nil
	pipe     *pages.Pipeline[RowChange] // may be nil
	resident *sharedTx                  // the transaction that is open on w, or nil
	locks    writeset.Locks[*sharedTx]
	counters map[int64]sqlfunc.Counter // those that differ from the table
	locking  bool                      // the database has had transactions that lock rows

	mu    sync.Mutex
	open  map[uint64]*sharedTx
	ended []*sharedTx // whose locks and changes are still to be removed
}

// ticket stands for a commit that is being replicated.
type ticket = pages.Ticket[RowChange]

var errWriterLost = fail(StateConflict, "begin the transaction again",
	"the transaction was rolled back, because the leader has changed or could not commit")

// enter readies the workspace for t, or for autocommit statements if t is nil. The caller holds the
// turn.
func (wr *writer) enter(t *sharedTx) error {
	if wr.pipe != nil && wr.pipe.Broken() || wr.w != nil && wr.w.stale() {
		wr.reset()
	}
	wr.sweep()
	if t != nil && t.failure() != nil {
		return t.failure()
	} else if t != nil && t == wr.resident {
		return nil
	}
	wr.evict()
	if err := wr.rebase(); err != nil || t == nil {
		return err
	}
	if err := t.failure(); err != nil {
		return err
	}
	wr.resident = t
	t.unpark()
	if err := t.set.Restore(wr.w.rows); err != nil {
		t.end(wr.w.notRestored(err))
		return t.failure()
	}
	return nil
}

// notRestored explains why the changes of a parked transaction could not be written again.
func (w *workspace) notRestored(err error) *Error {
	if limit, ok := errors.AsType[*Error](w.explain(err)); ok && limit.State != StateConflict {
		return limit
	}
	return &Error{State: StateConflict, Hint: "begin the transaction again", Err: err,
		Message: "could not serialize access: " + err.Error()}
}

// leave releases the turn.
func (wr *writer) leave() {
	wr.sweep()
	if t := wr.resident; t != nil && t.set.Open() {
		grace, slice := t.precedence()
		wr.turn.Release(t, grace, slice)
		return
	}
	wr.resident = nil
	wr.rest()
	wr.turn.Release(nil, 0, 0)
}

// rest releases what an idle workspace need not hold.
func (wr *writer) rest() {
	if wr.w != nil && (wr.w.over.Err() != nil || !wr.w.idle()) {
		wr.w.close()
		wr.w = nil
	}
	if wr.pipe != nil {
		wr.pipe.Drop()
	}
}

// sweep removes the locks and changes of transactions that have ended.
func (wr *writer) sweep() {
	wr.mu.Lock()
	ended := wr.ended
	wr.ended = nil
	wr.mu.Unlock()
	for _, t := range ended {
		if t.unpark(); t == wr.resident {
			wr.evict()
		}
	}
	if len(ended) > 0 && wr.resident == nil {
		wr.saveCounters(nil)
	}
}

// evict takes the resident transaction off the workspace, and parks it if it is to continue.
func (wr *writer) evict() {
	t := wr.resident
	if t == nil {
		return
	}
	wr.resident = nil
	keys := t.drawnKeys()
	if t.failure() == nil && t.set.Open() {
		t.park()
	}
	if wr.w.inTransaction() && wr.w.execInternal("ROLLBACK") != nil {
		wr.w.tainted = true
	}
	if wr.rest(); keys != nil {
		wr.saveCounters(keys)
	}
}

// rebase places the workspace on the newest state. It must have no open transaction.
func (wr *writer) rebase() (err error) {
	fresh := wr.w == nil
	if fresh {
		if wr.w, err = wr.d.workspace(); err != nil {
			return err
		}
		wr.w.share(wr)
	}
	if wr.pipe == nil {
		wr.pipe = &pages.Pipeline[RowChange]{Bulky: wr.tidy, Coming: wr.turn.Waiting,
			Propose: func(ctx context.Context, base uint64, o *pages.Overlay, rows []RowChange) (uint64, error) {
				return wr.d.replicate(ctx, base, o, rows, nil)
			}}
	}
	wr.pipe.File = wr.w.snap
	changed, err := wr.pipe.Refresh()
	if err == nil && wr.pipe.Broken() {
		wr.reset()
		return wr.rebase()
	}
	if err == nil && changed { // the other writer knew nothing of the locks and counters here
		wr.endAll(func(t *sharedTx) bool { return t.set.Open() })
	}
	if err == nil {
		err = wr.w.placeOn(wr.pipe, changed || fresh)
	}
	return clientError(context.Background(), err)
}

// endAll rolls back the selected transactions, and forgets the counters.
func (wr *writer) endAll(selected func(*sharedTx) bool) {
	for _, t := range wr.transactions() {
		if selected(t) {
			t.end(errWriterLost)
			t.unpark()
		}
	}
	wr.counters = nil
}

// transactions returns the transactions that have not ended.
func (wr *writer) transactions() (all []*sharedTx) {
	wr.mu.Lock()
	defer wr.mu.Unlock()
	for _, t := range wr.open {
		if t.cause == nil {
			all = append(all, t)
		}
	}
	return all
}

// reset discards all state, after a commit has failed or the file was replaced.
func (wr *writer) reset() {
	wr.endAll(func(t *sharedTx) bool { return t.entered })
	if wr.pipe != nil {
		_, _ = wr.pipe.Last().Wait() // each committer gets its own result
		wr.pipe.Drop()
	}
	if wr.w != nil {
		wr.w.close()
	}
	wr.w, wr.pipe, wr.resident = nil, nil, nil
}

// tidy takes the turn to release what is no longer needed, including a workspace on a file that was
// replaced.
func (wr *writer) tidy() {
	_ = wr.turn.Acquire(context.Background(), nil) // fails only when the context ends
	defer wr.leave()
	if wr.w != nil && wr.w.stale() {
		wr.reset()
	}
}

// seal passes the workspace's commits to the pipeline, together with the changed counters.
func (wr *writer) seal(ctx context.Context) (ticket, error) {
	w := wr.w
	rows, err := w.captured()
	if !w.over.Written() && rows == nil {
		rows = []RowChange{}
	}
	if err == nil {
		err = wr.writeCounters()
	}
	var t ticket
	if err == nil {
		t, err = wr.pipe.Add(ctx, w.over, rows)
	}
	if err != nil {
		w.tainted = true // it has seen a commit that did not happen
		return t, clientError(ctx, w.explain(err))
	}
	return t, nil
}

// pause parks the resident transaction, and waits until the file has all commits. The caller holds
// the turn.
func (wr *writer) pause() {
	wr.sweep()
	wr.evict()
	if wr.rest(); wr.pipe != nil {
		_, _ = wr.pipe.Last().Wait() // each committer gets its own result
	}
}

// isQuiet reports whether no transaction is open and no commit under way. The caller holds the
// turn.
func (wr *writer) isQuiet() bool {
	return wr.pending().Reached() && wr.resident == nil && wr.locks.Empty()
}
