package database

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"trivet/internal/pgsql/sqlfunc"
)

// A serializable transaction on the writer is a snapshot transaction that validates its reads whenever it
// moves to a newer state, and so at COMMIT. The order of commits is then a serial order.
//
// A read is valid if nobody has changed its tables. Otherwise a trial decides, which is rolled back: the
// statement must give the same result and want the same changes on the newer state.

// Limits of the statements that a transaction keeps for trials. The others are validated by table.
const (
	trialBytes = 4 << 20
	trialTime  = time.Second // other writers wait during a trial
)

var errReadChanged = fail(StateConflict, "begin the transaction again",
	"could not serialize access: another transaction has changed what this one has read")

// readLog records what a serializable transaction has read.
type readLog struct {
	kept    []*observation
	size    int64
	took    time.Duration
	closed  bool            // a write was not kept, so no later statement can be tried
	locked  bool            // a statement has taken an explicit lock
	byTable map[string]bool // the tables that were read by statements that are not kept
	last    *observation    // of the current attempt, or nil
	savepointStack
}

func newReadLog() *readLog {
	return &readLog{byTable: map[string]bool{}, savepointStack: savepointStack{lastLocked: map[string]int{}}}
}

// statement executes the statement of a step, and observes it if the transaction is serializable.
func (t *sharedTx) statement(ctx context.Context, w *workspace, j *Job, sink Sink) (Outcome, error) {
	w.setLastID(j.LastID)
	if t.reads == nil {
		return w.statement(ctx, j.Statements[0], j.Privilege, sink)
	}

	o := newObservation(j)
	o.undoable = t.set.HasSavepoint()
	t.reads.last = o
	out, err := w.observe(ctx, o, sink)

	// Before the snapshot, statements only lock or append. Their locks protect all that they have read,
	// unless they have failed, or a function in a default or a check has run a query.
	if !t.snapshot && err == nil && !o.nested {
		clear(o.tables)
	}
	return out, err
}

// keepLast adds the last observation, if the attempt that has ended with err tells the client anything
// about the data. l may be nil.
func (l *readLog) keepLast(err error) {
	if l == nil || l.last == nil {
		return
	}

	o := l.last
	l.last = nil
	if err == nil || !o.savepoint && !mustRepeat(err) && showsData(StateOf(err)) {
		l.add(o)
	}
}

// showsData reports whether an error depends on the rows, and not on locks, time or resources.
func showsData(state State) bool {
	return !slices.ContainsFunc([]string{"40", "53", "54", "55P03", "57"},
		func(prefix string) bool { return strings.HasPrefix(string(state), prefix) })
}

// add keeps an observation for trials. Beyond the limits it keeps only the tables, any change of which
// then fails the validation.
func (l *readLog) add(o *observation) {
	l.count++
	o.number = l.count
	l.locked = l.locked || l.isFirstLock(o.in)

	if l.closed || l.size+o.size > trialBytes || l.took+o.took > trialTime {
		l.closed = l.closed || !o.onlyReads
		maps.Copy(l.byTable, o.tables)
		for table := range o.locked {
			l.lastLocked[table] = o.number
		}
		return
	}

	o.in = o.in.clone()
	o.in.Schema = nil
	o.in.MaxChange = 0
	l.kept = append(l.kept, o)
	l.size += o.size
	l.took += o.took
}

// isFirstLock reports whether a statement is the transaction's first explicit lock. l may be nil.
func (l *readLog) isFirstLock(in Statement) bool {
	return l != nil && !l.locked && in.Locking&sqlfunc.Explicit != 0
}

func overlap(a, b map[string]bool) bool {
	for table := range a {
		if b[table] {
			return true
		}
	}
	return false
}

// toTry returns the statements that have read a changed table, and the writes that precede them.
func (l *readLog) toTry(changed map[string]bool) (needed []*observation) {
	for _, o := range slices.Backward(l.kept) {
		if overlap(o.tables, changed) || needed != nil && !o.onlyReads {
			needed = append(needed, o)
		}
	}

	slices.Reverse(needed)
	return needed
}

// validate fails unless all that the transaction has read still holds on the writer, which must be vacant.
// One that commits no change needs no validation, because it is serialized at its snapshot.
func (t *sharedTx) validate() error {
	changed := t.set.ChangedTables()
	if len(changed) == 0 || t.committing && !t.set.Changed() {
		return nil
	}

	var err error = errReadChanged
	if !overlap(t.reads.byTable, changed) {
		err = t.wr.runTrial(t.reads.toTry(changed))
	}
	if err == nil {
		t.set.Watch()
	} else if t.own == nil { // it has no snapshot to return to
		t.end(err)
	}
	return err
}

// runTrial runs a trial, and leaves the writer vacant again.
func (wr *writer) runTrial(statements []*observation) error {
	if statements == nil {
		return nil
	}

	w := wr.w
	ctx := withPolledTimeout(context.Background(), 5*trialTime)
	differs := func(o *observation) bool { return !w.reproduces(ctx, o) }
	valid := w.refreshSchema() == nil && w.execInternal("BEGIN") == nil && !slices.ContainsFunc(statements, differs)

	wr.rollBack()
	if err := wr.rebase(); err != nil || valid {
		return err
	}
	return errReadChanged
}
