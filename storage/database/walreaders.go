package database

import (
	"context"
	"sync"
	"time"
)

var errReaderEnded = fail(StateFull, "run it when the database changes less, or free space on the node's disk",
	"the read was ended, because the write-ahead log behind it has used its share of the free disk space")

// walReaders is the set of clients' read transactions on a database's file. Each keeps SQLite from
// emptying the WAL. It is safe for concurrent use.
type walReaders struct {
	mu   sync.Mutex
	open map[*walReader]struct{}
}

type walReader struct {
	began time.Time
	end   func(*walReader) // ends the read transaction from another goroutine, if it is still open
}

func (rs *walReaders) add(end func(*walReader)) *walReader {
	r := &walReader{time.Now(), end}

	rs.mu.Lock()
	defer rs.mu.Unlock()
	if rs.open == nil {
		rs.open = map[*walReader]struct{}{}
	}
	rs.open[r] = struct{}{}
	return r
}

func (rs *walReaders) remove(r *walReader) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	delete(rs.open, r)
}

// oldest returns when the oldest reader began, or the present time if there is none.
func (rs *walReaders) oldest() time.Time {
	rs.mu.Lock()
	defer rs.mu.Unlock()

	oldest := time.Now()
	for r := range rs.open {
		if r.began.Before(oldest) {
			oldest = r.began
		}
	}
	return oldest
}

// endOlderThan starts to end the readers above an age.
func (rs *walReaders) endOlderThan(age time.Duration) {
	rs.mu.Lock()
	defer rs.mu.Unlock()

	for r := range rs.open {
		if r.end != nil && time.Since(r.began) > age {
			go r.end(r)
			r.end = nil
		}
	}
}

// endableRead is the sink of a read statement that can be ended even while its client takes no rows.
type endableRead struct {
	sink Sink

	mu sync.Mutex // held by the statement's goroutine, except while that is in sink
	st *stmt      // nil once it has finished or was ended
}

// runEndable executes a statement of a read-only connection as one of the WAL's readers.
func (d *Database) runEndable(ctx context.Context, st *stmt, sink Sink) (Outcome, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	limited, stop := d.withTimeout(ctx, d.engine.Limits.ReadTime)
	defer stop()

	read := &endableRead{sink: sink, st: st}
	read.mu.Lock()
	defer read.finish()

	reader := d.wal.readers.add(func(reader *walReader) {
		cancel(errReaderEnded)
		read.end()
		d.wal.readers.remove(reader)
	})
	defer d.wal.readers.remove(reader)

	return st.run(limited, read, d.engine.Limits.ResultBytes)
}

func (r *endableRead) finish() {
	r.st = nil
	r.mu.Unlock()
}

// end resets the statement from another goroutine, which ends its read transaction. It waits until the
// statement is in its sink or has finished.
func (r *endableRead) end() {
	r.mu.Lock()
	defer r.finish()

	if r.st != nil {
		r.st.reset()
	}
}

// Columns implements [Sink].
func (r *endableRead) Columns(columns []Column) (err error) {
	r.mu.Unlock()
	defer r.resume(&err)
	return r.sink.Columns(columns)
}

// Row implements [Sink].
func (r *endableRead) Row(row []Value) (err error) {
	r.mu.Unlock()
	defer r.resume(&err)
	return r.sink.Row(row)
}

// resume takes the statement back from the sink, and sets *err if it was ended meanwhile.
func (r *endableRead) resume(err *error) {
	r.mu.Lock()
	if r.st == nil {
		*err = errReaderEnded
	}
}
