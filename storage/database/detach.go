package database

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	lib "modernc.org/sqlite/lib"

	"trivet/internal/storage/pages"
)

// A transaction that is too large to park, or in the middle of a slow statement, takes the writer's
// workspace with it when others need the turn. It is then detached: it copies their commits before
// each statement, and is merged into the writer at COMMIT.

// The thresholds for detaching. Only tests change them.
var (
	// parkTime is the most that parking and restoring a transaction may cost.
	parkTime = 64 * rowTime
	// yieldTime is how long a statement may keep others waiting.
	yieldTime = sliceTime
	// jobTime is how long a statement may hold up its batch, before it starts again as a transaction.
	jobTime = 100 * time.Millisecond
)

const (
	maxDetached = 64 // for each database, apart from serializable transactions
	maxSpares   = 4
	// maxCopiedRows limits the redefined tables that a transaction copies while others wait, in small rows.
	maxCopiedRows = 10_000
	// yieldCalls is the number of calls of [progress] between two looks at the clock.
	yieldCalls = 8
	// yieldingTime is the default time limit of a write that keeps nobody waiting.
	yieldingTime = time.Hour
)

// errRepeat means that a statement has been undone, and must be executed again at once.
var errRepeat = errors.New("the statement must be repeated")

// parkCost estimates how long parking and restoring the transaction would take.
func (t *sharedTx) parkCost() time.Duration {
	return time.Duration(t.set.Rows())*rowTime + t.replayTime
}

// mergeable reports whether the transaction's changes can be written again on another workspace.
func (t *sharedTx) mergeable() bool { return !t.appending && !t.pinned && !t.set.Overflowed() }

// mayDetach reports whether the resident transaction can continue on a workspace of its own.
func (t *sharedTx) mayDetach() bool {
	limited := 0
	for _, other := range t.wr.detached {
		if other.reads == nil {
			limited++
		}
	}
	return t.mergeable() && (limited < maxDetached || t.reads != nil)
}

// detach gives the writer's workspace to the transaction, which may be in a statement. The overlay
// moves from the pipeline to a snapshot with the same content, or else the transaction ends.
func (t *sharedTx) detach() {
	wr := t.wr
	_, failure := wr.pending().Wait()
	changed, err := wr.pipe.Refresh()
	t.own = wr.w
	t.own.overlay.SetBase(t.own.snap)
	t.set.Detach()
	t.schemaSeen = t.own.snap.schemaVersion()
	wr.w = nil
	wr.resident = nil
	wr.detached = append(wr.detached, t)

	if changed || failure != nil || err != nil {
		t.own.tainted = true
		wr.lost = true
		t.end(errWriterLost)
	}
}

// takeOwn takes the workspace from a detached transaction.
func (t *sharedTx) takeOwn() *workspace {
	w := t.own
	t.own = nil
	t.missedPages = pages.Set{}
	t.set.Attach()
	t.wr.detached = slices.DeleteFunc(t.wr.detached, func(other *sharedTx) bool { return other == t })
	return w
}

// recycle rolls a workspace of the writer back, and keeps it as a spare or closes it.
func (wr *writer) recycle(w *workspace) {
	switch {
	case w.overlay.Large(): // the rollback takes long
		go w.close()
	case len(wr.spares) >= maxSpares, w.stale(), w.inTransaction() && w.execInternal("ROLLBACK") != nil,
		w.overlay.Err() != nil, !w.resetForReuse():
		w.close()
	default:
		w.endCapture()
		lib.Xsqlite3_db_release_memory(w.tls, w.db)
		wr.spares = append(wr.spares, w)
	}
}

// stepAside releases the turn of a detached transaction, which goes on using its workspace and its set.
func (t *sharedTx) stepAside() {
	t.aside = true
	t.wr.releaseTurn()
}

// stepBack takes the turn again if the transaction has stepped aside. It returns why the transaction
// has ended meanwhile, or nil.
func (t *sharedTx) stepBack() error {
	if !t.aside {
		return nil
	}

	_ = t.wr.turn.Acquire(context.Background(), t) // fails only when the context ends
	t.aside = false

	err := t.failure()
	if err != nil {
		t.wr.release(t)
	}
	return err
}

// whileAside calls f without the turn. Its failure ends the transaction.
func (t *sharedTx) whileAside(f func() error) error {
	t.stepAside()
	if err := f(); err != nil {
		t.end(t.own.notRestored(err))
	}
	return t.stepBack()
}

// yielder returns the [conn.interrupts] of a statement. It lets others have the turn once the
// statement is slow, and stops the statement if the transaction ends.
func (t *sharedTx) yielder(w *workspace) func() bool {
	began := time.Now()
	calls := 0
	return func() bool {
		calls++
		if calls%yieldCalls != 0 {
			return false
		}

		if !t.aside && !w.holdsCounters && time.Since(began) >= yieldTime && t.wr.turn.Waiting() > 0 && t.yields(w) {
			if t.own == nil {
				t.detach()
			}
			t.stepAside()
		}
		return t.failure() != nil
	}
}

// yields reports whether the running statement can continue without the turn.
func (t *sharedTx) yields(w *workspace) bool {
	pins := w.authorizer.volatile && w.authorizer.reads != nil // it changes the schema, and cannot be replayed
	return !t.needsWriter && !t.mustKeepTurn && !w.skipsLocked && !pins && (t.own != nil || t.mayDetach())
}

// behind reports whether the transaction's workspace may lack a commit.
func (t *sharedTx) behind() bool {
	if t.own == nil {
		return false
	}
	rows, outdated := t.set.Missed()
	return t.aside || rows || outdated
}

// catchUp readies a detached transaction for a statement. It may make the transaction resident.
// A snapshot stays unless it must advance. Otherwise the transaction copies the commits that it has
// missed, or moves to a new workspace where that fails.
func (t *sharedTx) catchUp(in Statement) error {
	rows, outdated := t.set.Missed()
	switch {
	case t.snapshot && !t.needsWriter && (t.stale || (rows || outdated) && t.reads.isFirstLock(in)):
		return t.advance()
	case t.snapshot && !t.needsWriter:
		return nil
	case t.needsWriter, !t.set.Open():
		return t.merge()
	case in.Snapshot: // ROLLBACK TO would take copied rows out of the snapshot
		return t.move(0)
	case outdated && in.Continues && !t.stale && !t.mustKeepTurn:
		return nil
	case rows, outdated:
		if err := t.wr.vacate(t); err != nil {
			return err
		}
		outdated = t.copyCommits(outdated) != nil
	}

	if outdated || t.set.Aliased() && (in.redefines() || in.Edits != nil) {
		return t.move(0)
	}
	return nil
}

// copyCommits copies what others have committed from the writer, which must be vacant. After an error
// the transaction must be parked.
//
// A copied row whose hidden rowid is taken gets an alias. After DDL, copying fails if it would take over 100 ms
// or longer than a move. It also fails where a copy could differ: for GIN indexes, AUTOINCREMENT, tables
// without rowids, a new table of SQLite's own, foreign key actions, and views after the transaction's own ALTER.
func (t *sharedTx) copyCommits(outdated bool) error {
	own, newest := t.own, t.wr.w
	most := min(int((t.parkCost()+graceTime)/rowTime), maxCopiedRows) // a move would cost about as much
	if !outdated {
		return t.set.CatchUp(own.rows, newest.rows, most)
	}
	if err := cmp.Or(own.refreshSchema(), newest.refreshSchema()); err != nil {
		return err
	}

	// Sessions recognize a schema by its version, so that must be the one that a restore would give.
	version := own.schemaVersion() + newest.schemaVersion() - t.schemaSeen
	t.schemaSeen = newest.schemaVersion()
	if err := t.set.CatchUp(own.rows, newest.rows, most); err != nil {
		return err
	}
	return own.setSchemaVersion(version)
}

var errConcurrentUpdate = fail(StateConflict, "begin the transaction again",
	"could not serialize access due to concurrent update")

// takeSnapshot makes the transaction keep the state that it sees now.
func (t *sharedTx) takeSnapshot() error {
	t.snapshot = true
	if t.priority > 0 {
		t.wr.favored = t
		t.wr.favoredUntil = time.Now().Add(t.priority)
	}

	switch {
	case t.own != nil:
	case t.mayDetach():
		t.detach()
	default:
		t.end(fail("53300", "try again later", "too many REPEATABLE READ transactions are open in this database"))
	}
	return t.failure()
}

// advance moves the snapshot of a serializable transaction to the newest state, if its reads are valid there.
// A stale statement needs that. A first lock gains by it, because it shows what the last holder has written.
func (t *sharedTx) advance() error {
	needed := t.stale
	t.stale = false

	switch err := t.wr.vacate(t); {
	case err == nil:
		return t.move(0)
	case err == errReadChanged && !needed:
		return t.failure()
	case t.set.HasSavepoint():
		return err
	default:
		t.end(err)
		return err
	}
}

// parkOwn parks a detached transaction, which gives up its workspace.
func (t *sharedTx) parkOwn() error {
	park := func() error {
		if t.set.Open() && !t.own.inTransaction() || !t.mergeable() {
			return errSerialization
		}
		return t.set.Park(t.own.rows)
	}

	if t.parkCost() > parkTime {
		if err := t.whileAside(park); err != nil {
			return err
		}
	} else if err := park(); err != nil {
		t.end(t.own.notRestored(err))
		return t.failure()
	}

	t.wr.recycle(t.takeOwn())
	return nil
}

// move writes the changes of a detached transaction on a new workspace, which has all commits.
// gap is as for [writeset.Set.Restore].
func (t *sharedTx) move(gap int64) error {
	if err := t.parkOwn(); err != nil {
		return err
	}
	if err := t.wr.vacate(t); err != nil {
		return err
	}

	t.wr.w.set = t.set
	t.detach()

	err := t.whileAside(func() error { return t.set.Restore(t.own.rows, gap) })
	if err == nil && t.set.Overflowed() { // with its new rowids; a copied row could then replace one of its own
		t.end(errOverflowed)
		return t.failure()
	}
	return err
}

// merge makes a detached transaction the resident one. If nobody has committed since it left, the
// writer takes its workspace back. One that is ready for [sharedTx.takeOver] stays detached.
func (t *sharedTx) merge() error {
	wr := t.wr
	if err := wr.vacate(t); err != nil {
		return err
	}

	if !wr.pipe.Equals(t.own.snap) || t.set.Aliased() {
		if ready, err := t.prepareTakeover(); ready || err != nil {
			return err
		}
		if err := t.parkOwn(); err != nil {
			return err
		}
		return wr.enter(t)
	}

	wr.recycle(wr.w)
	wr.w = t.takeOwn()
	wr.resident = t
	wr.pipe.File = wr.w.snap
	wr.w.overlay.SetBase(wr.pipe)
	return nil
}
