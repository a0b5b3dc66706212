package database

import (
	"context"
	"reflect"
	"time"

	lib "modernc.org/sqlite/lib"

	"trivet/pgsql/syntax"
)

// Merging a large transaction into the writer would do all its work again while others wait. So at
// COMMIT it copies their rows once more, and its workspace replaces the writer's.

// takeoverTime is how much time replacing the workspace must save. Only tests change it.
var takeoverTime = 100 * time.Millisecond

const (
	// missedPageTime estimates what each page that others have changed adds to the commit.
	missedPageTime = 10 * rowTime
	// rowidGap is the number of hidden rowids that a transaction leaves to others while it writes its rows
	// again for COMMIT.
	rowidGap = 1 << 20
)

// prepareTakeover reports whether the detached transaction is ready for [sharedTx.takeOver]. If it
// cannot copy the others' commits, it tries once more on a new workspace, which it fills without the
// turn. The writer must be vacant, and is so afterwards.
//
// Rows are copied under the same rowids, and sequences survive in the writer's counters. The new workspace is
// needed if others have changed the schema, the header, a table without rowids, sqlite_sequence or
// sqlite_stat1. It is also needed if one of their hidden rowids is not below all new ones of the transaction,
// because notifications are read in that order. A transaction that itself changes sqlite_sequence or
// sqlite_stat1 fails both tries, and so is restored twice.
func (t *sharedTx) prepareTakeover() (ready bool, err error) {
	if !t.committing || !t.set.Open() || t.parkCost() <= takeoverTime || !t.own.takesCopies() {
		return false, nil
	}
	if t.includeOthers() {
		return true, nil
	}
	if err := t.move(rowidGap); err != nil {
		return false, err
	}
	if err := t.wr.vacate(t); err != nil {
		return false, err
	}

	return t.own.takesCopies() && t.includeOthers(), nil
}

// includeOthers copies the rows that the transaction lacks, if that is quicker than merging it. It
// reports whether its workspace then has all that the writer's has, under the same rowids, and
// its new rows last.
func (t *sharedTx) includeOthers() bool {
	own, newest := t.own, t.wr.w
	rows, outdated := t.set.Missed()
	saving := t.parkCost() - time.Duration(t.missedPages.Len())*missedPageTime
	if outdated || t.set.Redefined() || saving <= takeoverTime {
		return false
	}
	if rows && t.copyCommits(false) != nil {
		return false
	}
	if t.set.Aliased() || !t.set.InOrder(own.rows) {
		return false
	}

	mine, err := own.internalRows()
	theirs, theirErr := newest.internalRows()
	return err == nil && theirErr == nil && reflect.DeepEqual(mine, theirs)
}

// takesCopies reports whether copied rows can stand for the others' commits. The feed would report them
// again, and what a virtual table writes during COMMIT is not recorded.
func (w *workspace) takesCopies() bool {
	if w.session != 0 && lib.Xsqlite3session_enable(w.tls, w.session, -1) != 0 {
		return false
	}
	virtual := false
	err := w.Query("SELECT 1 FROM sqlite_schema WHERE type = 'table' AND rootpage = 0", func([]Value) { virtual = true })
	return err == nil && !virtual
}

// internalRows returns the content of SQLite's own tables, whose changes are not recorded.
func (w *workspace) internalRows() (map[string][][]Value, error) {
	tables := map[string][][]Value{}
	err := w.Query("SELECT name FROM sqlite_schema WHERE type = 'table' AND name GLOB 'sqlite_*'",
		func(row []Value) { tables[row[0].(string)] = nil })
	if err != nil {
		return tables, err
	}

	for name := range tables {
		err := w.Query("SELECT * FROM "+syntax.QuoteName(name)+" ORDER BY 1, 2",
			func(row []Value) { tables[name] = append(tables[name], row) })
		if err != nil {
			return tables, err
		}
	}
	return tables, nil
}

// takeOver commits on the workspace of a transaction that includes all other commits, and makes that
// workspace the writer's.
func (t *sharedTx) takeOver(ctx context.Context) error {
	wr := t.wr
	w := t.own
	if err := w.commit(ctx); err != nil {
		return err
	}
	if err := w.overlay.Move(wr.pipe, &t.missedPages); err != nil {
		w.tainted = true // it has seen a commit that did not happen
		return clientError(ctx, w.explain(err))
	}

	w.snap, wr.w.snap = wr.w.snap, w.snap // the pipeline keeps its file
	wr.recycle(wr.w)
	wr.w = t.takeOwn()
	wr.resident = t
	wr.counters.markUnwritten() // their rows are not copied
	return nil
}
