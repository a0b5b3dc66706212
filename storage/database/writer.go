package database

import (
	"context"
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"trivet/internal/storage/pages"
	"trivet/internal/storage/precondition"
	"trivet/internal/storage/writeset"
)

// writer is the workspace on which a node executes autocommit statements and [sharedTx]s, one at a
// time. It is always on the newest state, including commits that are still being replicated.
//
// The turn is the right to use that workspace, and is held while a statement runs. The methods in this file
// require it, except cleanUp, which takes it, and transactions. The mutex mu is held only briefly, with or
// without the turn, so that any goroutine can find or end a transaction while another's statement runs.
type writer struct {
	d                 *Database
	turn              turnLock
	locks             writeset.Locks
	counters          counters
	usesAdvisoryLocks atomic.Bool   // a statement has taken an advisory lock
	proposed          atomic.Uint64 // numbers the proposals of the pipeline
	logged            atomic.Uint64 // the number of the last that has entered the log

	// The holder of the turn owns these.
	w          *workspace      // may be nil
	pipe       *pages.Pipeline // may be nil
	resident   *sharedTx       // the transaction that is open on w, or nil
	spares     []*workspace    // for when w is taken
	generation int             // of the workspaces
	term       uint64          // that this node led when the pipeline began, or 0
	detached   []*sharedTx     // transactions that have a workspace of their own
	lost       bool            // the pipeline cannot be trusted
	locking    bool            // the database has had transactions that lock rows

	favored      *sharedTx // has [step.Priority] until favoredUntil; may be nil
	favoredUntil time.Time

	// mu guards open and ended, and each transaction's cause, unsent and onEnd.
	mu    sync.Mutex
	open  map[uint64]*sharedTx
	ended []*sharedTx // whose locks and changes are still to be removed
}

// ticket stands for a commit that is being replicated.
type ticket = pages.Ticket

var errWriterLost = fail(StateConflict, "begin the transaction again",
	"the transaction was rolled back, because the leader has changed or could not commit")

// check resets a broken writer, and cleans up after ended transactions. It returns why t has ended, or nil. t
// may be nil.
func (wr *writer) check(t *sharedTx) error {
	if wr.broken() {
		wr.reset()
	}

	wr.sweep()
	if t == nil {
		return nil
	}
	return t.failure()
}

// vacate places the workspace on the newest state, without a transaction. The caller holds the turn,
// for t or else for autocommit statements. t is about to move to that state, so its reads are validated.
func (wr *writer) vacate(t *sharedTx) error {
	if err := wr.check(t); err != nil {
		return err
	}

	wr.evict()
	if err := wr.rebase(); err != nil || t == nil {
		return err
	}
	if err := t.validate(); err != nil {
		return err
	}
	return t.failure()
}

// enter makes a new or parked transaction the resident one.
func (wr *writer) enter(t *sharedTx) error {
	if err := wr.vacate(t); err != nil {
		return err
	}

	wr.resident = t
	wr.w.set = t.set
	if err := t.set.Restore(wr.w.rows, 0); err != nil {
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

// releaseTurn cleans up after ended transactions, and releases the turn. The resident or the favored
// transaction keeps precedence for its next statement.
func (wr *writer) releaseTurn() {
	wr.sweep()
	if t := wr.resident; t != nil && t.set.Open() {
		grace, slice := t.precedence()
		wr.turn.Release(t, grace, slice)
		return
	}
	wr.resident = nil
	wr.releaseIdle()
	wr.noteIdle()

	if t := wr.favored; t != nil && (t.failure() != nil || t.set.Waiting() || time.Now().After(wr.favoredUntil)) {
		wr.favored = nil
	}
	if wr.favored != nil {
		wr.turn.Release(wr.favored, time.Until(wr.favoredUntil), math.MaxInt64)
		return
	}
	wr.turn.Release(nil, 0, 0)
}

// releaseIdle releases what an idle workspace need not hold.
func (wr *writer) releaseIdle() {
	if wr.w != nil && (wr.w.overlay.Err() != nil || !wr.w.resetForReuse()) {
		wr.w.close()
		wr.w = nil
	}
	if wr.pipe != nil {
		wr.pipe.Drop()
	}
	if len(wr.detached) == 0 {
		wr.counters.each(func(_ int64, c *counter) bool { return c.changed })
	}
}

// sweep removes the locks and changes of transactions that have ended.
func (wr *writer) sweep() {
	wr.mu.Lock()
	ended := wr.ended
	wr.ended = nil
	wr.mu.Unlock()

	for _, t := range ended {
		wr.release(t)
		if t == wr.resident {
			wr.evict()
		}
	}

	if len(ended) > 0 && wr.resident == nil {
		wr.saveCounters(nil)
	}
}

// release frees the locks and the workspace of a transaction that has ended. One that has stepped
// aside does that when it steps back.
func (wr *writer) release(t *sharedTx) {
	if t.aside {
		return
	}

	if t.own != nil {
		wr.recycle(t.takeOwn())
	}
	t.set.Close()
}

// evict takes the resident transaction off the workspace, and parks or detaches it if it is to continue.
func (wr *writer) evict() {
	t := wr.resident
	if t == nil {
		return
	}
	if t.failure() == nil && t.set.Open() && t.mayDetach() && (t.parkCost() > parkTime || wr.w.overlay.Written()) {
		t.detach()
		return
	}

	wr.resident = nil
	keys := t.drawnKeys()
	if t.failure() == nil && t.set.Open() {
		if err := t.park(); err != nil {
			t.end(err)
			t.set.Close()
		}
	}

	wr.rollBack()
	if keys != nil {
		wr.saveCounters(keys)
	}
}

// rollBack ends the workspace's transaction, if it has one.
func (wr *writer) rollBack() {
	if wr.w.inTransaction() && wr.w.execInternal("ROLLBACK") != nil {
		wr.w.tainted = true
	}
	wr.releaseIdle()
}

// rebase places the workspace on the newest state. It must have no open transaction.
func (wr *writer) rebase() (err error) {
	fresh := wr.w == nil
	if fresh {
		if wr.w, err = wr.workspace(); err != nil {
			return err
		}
	}

	if wr.pipe == nil {
		term := wr.d.engine.leaderTerm()
		wr.term = term
		wr.generation = wr.w.generation
		wr.pipe = &pages.Pipeline{Bulky: wr.cleanUp, Coming: wr.turn.Waiting,
			Refused: func(err error) bool { return StateOf(err) == StateFull },
			Propose: func(ctx context.Context, base uint64, o *pages.Overlay, rows []RowChange) (uint64, error) {
				number := wr.proposed.Add(1)
				version, err := wr.d.replicate(precondition.InTerm(ctx, term), base, o, rows, nil)
				if err == nil && version != base {
					wr.logged.Store(number)
				}
				return version, err
			}}
	}

	wr.pipe.File = wr.w.snap
	changed, err := wr.pipe.Refresh()
	if err == nil && wr.broken() {
		wr.reset()
		return wr.rebase()
	}

	if err == nil && changed { // the other writer knew nothing of the locks and counters here
		wr.endAll((*sharedTx).active)
	}
	if err == nil {
		err = wr.w.placeOn(wr.pipe, changed || fresh)
	}
	if err == nil && fresh { // a restore relies on the schema that the connection has loaded
		err = wr.w.refreshSchema()
	}

	return clientError(context.Background(), err)
}

// workspace returns a spare workspace or a new one.
func (wr *writer) workspace() (*workspace, error) {
	if last := len(wr.spares) - 1; last >= 0 {
		w := wr.spares[last]
		wr.spares = wr.spares[:last]
		return w, nil
	}

	w, err := wr.d.workspace()
	if err == nil {
		w.share(wr)
	}
	return w, err
}

// broken reports whether a commit has failed, the file was replaced or the leader has changed.
func (wr *writer) broken() bool {
	return wr.pipe != nil && (wr.lost || wr.pipe.Broken() || wr.d.replacedSince(wr.generation) ||
		wr.term != wr.d.engine.leaderTerm())
}

// endAll rolls back the selected transactions, and forgets the counters.
func (wr *writer) endAll(selected func(*sharedTx) bool) {
	for _, t := range wr.transactions() {
		if selected(t) {
			t.end(errWriterLost)
			wr.release(t)
		}
	}
	wr.counters.each(func(int64, *counter) bool { return false })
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

// reset discards all state of a broken writer.
func (wr *writer) reset() {
	wr.endAll(func(t *sharedTx) bool { return t.entered })
	if wr.pipe != nil {
		_, _ = wr.pipe.Last().Wait() // each committer gets its own result
		wr.pipe.Drop()
	}
	wr.closeWorkspaces()

	wr.pipe = nil
	wr.resident = nil
	wr.lost = false
}

// closeWorkspaces closes the workspace and the spares.
func (wr *writer) closeWorkspaces() {
	if wr.w != nil {
		wr.w.close()
	}
	for _, w := range wr.spares {
		w.close()
	}

	wr.w = nil
	wr.spares = nil
}

// cleanUp takes the turn to release what is no longer needed, including a workspace on a file that was
// replaced.
func (wr *writer) cleanUp() {
	_ = wr.turn.Acquire(context.Background(), nil) // fails only when the context ends
	defer wr.releaseTurn()
	if wr.broken() {
		wr.reset()
	}
}

// seal passes the workspace's commits to the pipeline, together with the changed counters.
func (wr *writer) seal(ctx context.Context) (ticket, error) {
	w := wr.w
	rows, err := w.captured()
	if !w.overlay.Written() && rows == nil {
		rows = []RowChange{}
	}
	if err == nil {
		err = wr.writeCounters()
	}

	var t ticket
	if err == nil {
		t, err = wr.addToPipeline(ctx, rows)
	}
	if err != nil {
		w.tainted = true // it has seen a commit that did not happen
		wr.counters.markUnwritten()
		return t, clientError(ctx, w.explain(err))
	}
	return t, nil
}

// addToPipeline moves the workspace's committed pages to the pipeline. rows are the changed rows, or nil.
func (wr *writer) addToPipeline(ctx context.Context, rows []RowChange) (ticket, error) {
	if err := wr.d.admitEffect(wr.w.overlay); err != nil {
		return ticket{}, err
	}

	for _, t := range wr.detached {
		t.missedPages.AddChanges(wr.w.overlay)
	}
	return wr.pipe.Add(ctx, wr.w.overlay, rows)
}

// pause parks the resident transaction, and waits until the file has all commits. The caller holds
// the turn.
func (wr *writer) pause() {
	wr.sweep()
	wr.evict()
	wr.releaseIdle()
	if wr.pipe != nil {
		_, _ = wr.pipe.Last().Wait() // each committer gets its own result
	}
}

// isQuiet reports whether no transaction is open and no commit under way. The caller holds the
// turn.
func (wr *writer) isQuiet() bool {
	return wr.pending().Reached() && wr.resident == nil && wr.locks.Empty()
}
