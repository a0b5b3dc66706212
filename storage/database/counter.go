package database

import (
	"context"
	"maps"
	"sync"
	"sync/atomic"

	"trivet/internal/pgsql/sqlfunc"
)

// On the writer, a changed counter stays in memory, where no rollback reaches it, and is written
// with the next commit. On a private workspace it is an ordinary row: such a transaction commits
// only if nobody else has drawn a value, or is executed again on the writer.

const (
	selectCounter = "SELECT last, called FROM " + sqlfunc.CounterTable + " WHERE id = ?"
	updateCounter = "UPDATE " + sqlfunc.CounterTable + " SET last = ?, called = ? WHERE id = ?"
)

// counters holds the counters that some workspace of the writer may lack. Detached transactions draw
// values without the turn, so the counters have their own lock.
type counters struct {
	attempts atomic.Uint64 // the last [conn.attempt]

	mu  sync.Mutex // guards all and its counters; see [conn.lockCounters]
	all map[int64]*counter
}

type counter struct {
	sqlfunc.Counter
	changed bool   // since it was written
	draws   []draw // the last ones, oldest first
}

// draw records the value that a counter had before an attempt set it.
type draw struct {
	attempt uint64
	before  sqlfunc.Counter
}

// setBy reports whether an attempt was the last to set the counter.
func (c *counter) setBy(attempt uint64) bool {
	return len(c.draws) > 0 && c.draws[len(c.draws)-1].attempt == attempt
}

// each calls f for every counter, and forgets those for which it returns false.
func (cs *counters) each(f func(id int64, c *counter) (keep bool)) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	maps.DeleteFunc(cs.all, func(id int64, c *counter) bool { return !f(id, c) })
}

// changed reports whether any counter has yet to be written.
func (cs *counters) changed() (found bool) {
	cs.each(func(_ int64, c *counter) bool {
		found = found || c.changed
		return true
	})
	return found
}

// markUnwritten has the next commit write all counters, after one has failed.
func (cs *counters) markUnwritten() {
	cs.each(func(_ int64, c *counter) bool {
		c.changed = true
		return true
	})
}

// rewind takes back the last values of an attempt that no client has seen, so that repeating it
// leaves no gap.
func (cs *counters) rewind(attempt uint64) {
	cs.each(func(_ int64, c *counter) bool {
		if c.setBy(attempt) {
			last := len(c.draws) - 1
			c.Counter = c.draws[last].before
			c.changed = true
			c.draws = c.draws[:last]
		}
		return true
	})
}

// lockCounters locks the writer's counters, unless the connection has done so or has none.
func (c *conn) lockCounters() (unlock func()) {
	if c.writer == nil || c.holdsCounters {
		return func() {}
	}

	c.writer.counters.mu.Lock()
	c.holdsCounters = true
	return func() {
		c.holdsCounters = false
		c.writer.counters.mu.Unlock()
	}
}

// callContextual calls a function. One that changes a counter does so atomically.
func (c *conn) callContextual(f *function, args []Value) (Value, error) {
	if f.contextual.Kind == sqlfunc.Outside {
		defer c.lockCounters()()
	}

	value, err := f.contextual.Call(&c.invocation, args)
	if f.name == "clock_timestamp" {
		value = c.observer.clock(value)
	}
	return value, err
}

// Counter implements [sqlfunc.Connection].
// It returns the state of a sequence, or in a trial the state that the statement first saw.
func (v *invocation) Counter(id int64) (sqlfunc.Counter, error) {
	return v.c.observer.counter(func() (sqlfunc.Counter, error) { return v.readCounter(id) })
}

// readCounter returns the writer's counter in memory if there is one, and otherwise the stored row.
func (v *invocation) readCounter(id int64) (c sqlfunc.Counter, err error) {
	if wr := v.c.writer; wr != nil {
		defer v.c.lockCounters()()
		if c := wr.counters.all[id]; c != nil {
			return c.Counter, nil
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
// On the writer it changes only memory, and keeps the earlier value for [counters.rewind]; the caller must
// have locked the counters.
func (v *invocation) SetCounter(id int64, c sqlfunc.Counter) error {
	wr := v.c.writer
	if wr == nil {
		return v.c.Query(updateCounter, nil, c.Last, c.Called, id)
	}
	if v.c.observer.inTrial() {
		return nil
	}
	if t := v.c.tx; t != nil && t.failure() != nil { // the counters may be forgotten, and its snapshot old
		return t.failure()
	}

	if wr.counters.all[id] == nil {
		stored, err := v.readCounter(id)
		if err != nil {
			return err
		}
		wr.counters.all[id] = &counter{Counter: stored}
	}

	known := wr.counters.all[id]
	if !known.setBy(v.c.attempt) {
		kept := known.draws[max(len(known.draws)-maxBatchJobs, 0):] // enough to rewind a batch
		known.draws = append(kept, draw{v.c.attempt, known.Counter})
	}

	known.Counter = c
	known.changed = true
	return nil
}

// writeCounters writes the changed counters on the workspace. One whose sequence an open
// transaction may have created stays in memory.
func (wr *writer) writeCounters() error {
	w := wr.w
	defer w.lockCounters()()
	defer w.rows.Forget()

	for id, c := range wr.counters.all {
		if !c.changed {
			continue
		}

		before := w.changes()
		err := w.Query(updateCounter, nil, c.Last, c.Called, id)
		if err != nil && StateOf(clientError(context.Background(), err)) != StateUndefined {
			return err
		}
		c.changed = w.changes() == before && !wr.locks.Empty()
	}
	return nil
}

// commitWithCounters ends the open transaction by calling commit, and spares the changed counters
// a commit of their own.
func (wr *writer) commitWithCounters(commit func() error) error {
	err := clientError(context.Background(), wr.w.explain(wr.writeCounters()))
	if err == nil {
		err = commit()
	}
	if err != nil {
		wr.counters.markUnwritten()
	}
	return err
}

// saveCounters commits the changed counters, and raises those of AUTOINCREMENT to keys, by table.
// Nobody waits for this commit: every later one depends on it.
func (wr *writer) saveCounters(keys map[string]Value) {
	if !wr.counters.changed() && keys == nil || wr.rebase() != nil {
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

	if _, err := wr.addToPipeline(context.Background(), []RowChange{}); err != nil {
		wr.w.tainted = true
		wr.counters.markUnwritten()
	}

	go wr.pipe.Flush()
	wr.releaseIdle()
}
