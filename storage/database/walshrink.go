package database

import (
	"context"
	"sync/atomic"
	"time"

	"trivet/internal/storage/spill"
)

// SQLite empties a WAL only at a moment without readers. Where they overlap, a drain makes that moment:
// new readers wait until the present ones have finished and a checkpoint has run.

const (
	// shortRead is the age up to which a drain waits for a reader, and never ends it.
	shortRead = 3 * time.Second
	// maxDrain limits a drain, with its checkpoint.
	maxDrain = shortRead + 2*time.Second
	// drainPoll is how often a drain looks at the readers. A checkpoint itself waits for younger ones.
	drainPoll = 10 * time.Millisecond
	// admissionTime is how long a reader that was admitted before a drain may take to begin.
	admissionTime = 50 * time.Millisecond
	// urgentWAL is the size from which a drain delays single statements too.
	urgentWAL = 128 << 20
)

// walState keeps the WAL of a database short. It is safe for concurrent use.
type walState struct {
	readers walReaders
	drain   atomic.Pointer[drain] // nil unless one is under way
	retryAt atomic.Int64          // the size at which a drain that has failed is tried again
	uploads atomic.Int32          // of this node; no drain can remove their pages
}

type drain struct {
	urgent       bool          // it delays all new work, and not only transactions with a snapshot
	checkpointed chan struct{} // receives after a checkpoint
	done         chan struct{}
}

// awaitDrain delays a new statement or transaction during a drain, by at most half of its time limit.
func (w *walState) awaitDrain(ctx context.Context, keepsSnapshot bool) {
	current := w.drain.Load()
	if current == nil || !current.urgent && !keepsSnapshot {
		return
	}

	longest := maxDrain
	if deadline, ok := ctx.Deadline(); ok {
		longest = min(longest, time.Until(deadline)/2)
	}

	select {
	case <-current.done:
	case <-ctx.Done():
	case <-time.After(longest):
	}
}

// Checkpointed must be called after each attempt to empty a long WAL, by one goroutine. If readers have
// prevented that, it starts a drain.
func (d *Database) Checkpointed() {
	if current := d.wal.drain.Load(); current != nil {
		select {
		case current.checkpointed <- struct{}{}:
		default:
		}
		return
	}

	size := spill.WALSize(d.path)
	if size <= spill.LongWAL {
		d.wal.retryAt.Store(0)
		return
	}

	tight := 2*size > d.engine.Disk.Available()
	age := time.Since(d.wal.readers.oldest())
	switch {
	case d.wal.uploads.Load() > 0, age < drainPoll: // clients' reads are not the cause
	case age > shortRead && !d.walExceedsShare():
	case size < d.wal.retryAt.Load() && !tight:
	default:
		next := &drain{urgent: tight || size > urgentWAL, checkpointed: make(chan struct{}, 1), done: make(chan struct{})}
		d.wal.drain.Store(next)
		go d.runDrain(next)
	}
}

// walExceedsShare reports whether the WAL takes more disk space than it leaves.
func (d *Database) walExceedsShare() bool {
	return spill.WALSize(d.path) > max(d.engine.Disk.Available(), spill.LongWAL)
}

// runDrain waits for the present readers and a checkpoint, and then admits new readers. If the WAL stays
// long, the next drain waits until it has grown by half, or space is tight.
func (d *Database) runDrain(current *drain) {
	defer close(current.done)
	defer d.wal.drain.Store(nil)

	ctx, cancel := context.WithTimeout(context.Background(), maxDrain)
	defer cancel()

	if d.outwaitReaders(ctx) {
		select {
		case <-current.checkpointed: // that one has met the readers
		default:
		}

		d.engine.Checkpoint()
		select {
		case <-current.checkpointed:
		case <-ctx.Done():
		}
	}

	d.wal.retryAt.Store(spill.WALSize(d.path) * 3 / 2)
}

// outwaitReaders reports whether the present readers have finished, and the WAL needs a checkpoint. It
// gives up at a long reader, or ends that if the WAL exceeds its share of the disk.
func (d *Database) outwaitReaders(ctx context.Context) bool {
	admitted := time.Now().Add(admissionTime)

	for ctx.Err() == nil && spill.WALSize(d.path) > spill.LongWAL {
		switch oldest := d.wal.readers.oldest(); {
		case oldest.After(admitted):
			return true
		case time.Since(oldest) <= shortRead:
		case d.walExceedsShare() && d.wal.uploads.Load() == 0:
			d.wal.readers.endOlderThan(shortRead)
		default:
			return false
		}

		time.Sleep(drainPoll)
	}
	return false
}
