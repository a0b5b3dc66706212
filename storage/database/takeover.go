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

// missedPageTime estimates what each page that others have changed adds to the commit.
const missedPageTime = 10 * rowTime

// worthTakeover reports whether the detached transaction is much larger than the commits beside it.
func (t *sharedTx) worthTakeover() bool {
	return t.parkCost()-time.Duration(t.missedPages.Len())*missedPageTime > takeoverTime
}

// includeOthers copies the rows that a detached transaction lacks, and reports whether its workspace
// then has all that the writer's has, under the same rowids. The writer must be vacant.
func (t *sharedTx) includeOthers() bool {
	own, newest := t.own, t.wr.w
	rows, outdated := t.set.Missed()
	if outdated || !t.set.Open() || own.capturing() { // the feed would report the copies again
		return false
	}
	if rows && t.set.CatchUp(own.rows, newest.rows) != nil {
		return false
	}
	mine, err := own.internalRows()
	theirs, theirErr := newest.internalRows()
	return err == nil && theirErr == nil && reflect.DeepEqual(mine, theirs) && !t.set.Aliased()
}

// capturing reports whether the workspace still records rows for the feed.
func (w *workspace) capturing() bool {
	return w.session != 0 && lib.Xsqlite3session_enable(w.tls, w.session, -1) != 0
}

// internalRows returns the content of SQLite's own tables, whose changes are not recorded.
func (w *workspace) internalRows() (map[string][][]Value, error) {
	tables := map[string][][]Value{}
	err := w.Query("SELECT name FROM sqlite_schema WHERE type = 'table' AND name GLOB 'sqlite_*'",
		func(row []Value) { tables[row[0].(string)] = nil })
	for name := range tables {
		if err == nil {
			err = w.Query("SELECT * FROM "+syntax.QuoteName(name)+" ORDER BY 1, 2",
				func(row []Value) { tables[name] = append(tables[name], row) })
		}
	}
	return tables, err
}

// takeOver commits on the workspace of a transaction that includes all other commits, and makes that
// workspace the writer's.
func (t *sharedTx) takeOver(ctx context.Context) error {
	wr, w := t.wr, t.own
	if err := w.commit(ctx); err != nil {
		return err
	}
	if err := w.over.Move(wr.pipe, &t.missedPages); err != nil {
		w.tainted = true // it has seen a commit that did not happen
		return clientError(ctx, w.explain(err))
	}
	w.snap, wr.w.snap = wr.w.snap, w.snap // the pipeline keeps its file
	wr.recycle(wr.w)
	wr.w, wr.resident = t.takeOwn(), t
	wr.counters.markUnwritten() // their rows are not copied
	return nil
}
