package database

import (
	"context"
	"maps"

	"trivet/internal/pgsql/sqlfunc"
)

// On the writer, a changed counter stays in memory, where no rollback reaches it, and is written
// with the next commit. On a private workspace it is an ordinary row: such a transaction commits
// only if nobody else has drawn a value, or is executed again on the writer.

const (
	selectCounter = "SELECT last, called FROM " + sqlfunc.CounterTable + " WHERE id = ?"
	updateCounter = "UPDATE " + sqlfunc.CounterTable + " SET last = ?, called = ? WHERE id = ?"
)

// Counter implements [sqlfunc.Connection].
func (v *invocation) Counter(id int64) (c sqlfunc.Counter, err error) {
	if wr := v.c.writer; wr != nil {
		if c, changed := wr.counters[id]; changed {
			return c, nil
		}
	}
	found := false
	err = v.c.Query(selectCounter, func(row []Value) {
		c.Last, found = row[0].(int64)
		c.Called = row[1] != int64(0)
	}, id)
	if err == nil && !found {
		err = fail(StateUndefined, "", "the sequence does not exist")
	}
	return c, err
}

// SetCounter implements [sqlfunc.Connection].
func (v *invocation) SetCounter(id int64, c sqlfunc.Counter) error {
	wr := v.c.writer
	if wr == nil {
		return v.c.Query(updateCounter, nil, c.Last, c.Called, id)
	}
	if wr.counters == nil {
		wr.counters = map[int64]sqlfunc.Counter{}
	}
	wr.counters[id] = c
	return nil
}

// writeCounters writes the changed counters on the workspace. One whose sequence an open
// transaction may have created stays in memory.
func (wr *writer) writeCounters() error {
	if len(wr.counters) == 0 {
		return nil
	}
	w := wr.w
	defer w.rows.Forget()
	for id, c := range wr.counters {
		before := w.changes()
		err := w.Query(updateCounter, nil, c.Last, c.Called, id)
		if err != nil && StateOf(clientError(context.Background(), err)) != StateUndefined {
			return err
		}
		if w.changes() != before || wr.locks.Empty() {
			delete(wr.counters, id)
		}
	}
	return nil
}

// commitWithCounters commits the open transaction on the workspace, and spares the changed counters
// a commit of their own.
func (wr *writer) commitWithCounters(ctx context.Context) error {
	changed := maps.Clone(wr.counters)
	err := clientError(ctx, wr.w.explain(wr.writeCounters()))
	if err == nil {
		err = wr.w.commit(ctx)
	}
	if err != nil {
		wr.counters = changed
	}
	return err
}

// saveCounters commits the changed counters, and raises those of AUTOINCREMENT to keys, by table.
// Nobody waits for this commit: every later one depends on it.
func (wr *writer) saveCounters(keys map[string]Value) {
	if len(wr.counters) == 0 && keys == nil || wr.rebase() != nil {
		return
	}
	for table, key := range keys {
		if err := wr.w.Query(`REPLACE INTO sqlite_sequence (rowid, name, seq)
			SELECT max(rowid), ?1, max(?2, ifnull(max(seq), 0)) FROM sqlite_sequence WHERE name = ?1`,
			nil, table, key); err != nil {
			return // the key may be taken, which its transaction learns at COMMIT
		}
	}
	wr.w.endCapture()
	if wr.writeCounters() != nil {
		return // the next commit tries again
	}
	if _, err := wr.pipe.Add(context.Background(), wr.w.over, []RowChange{}); err != nil {
		wr.w.tainted = true
	}
	go wr.pipe.Flush()
	wr.rest()
}
