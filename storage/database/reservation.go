package database

import (
	"context"
	"reflect"

	"golang.org/x/sync/semaphore"
	"modernc.org/libc"
	"zombiezen.com/go/sqlite"
)

// Reservation counts memory that a statement holds outside of its connection, such as rows that
// wait to be sent, towards the limit that a node's large statements share. The zero value is
// ready for use by one goroutine at a time, and must be released.
type Reservation struct {
	heap  heap
	conn  *libc.TLS // see [Reservation.Watch]
	share int64     // of longTexts
}

// Take counts more bytes, or fails with [StateMemory].
func (r *Reservation) Take(bytes int64) error {
	if r.conn == nil {
		r.heap.extra = sharedHeap
	}
	return r.heap.take(bytes)
}

// longTexts bounds the memory of the syntax trees that are alive at a time. It is apart from
// [largeCalls], for which a statement may wait while it holds its tree.
var longTexts = semaphore.NewWeighted(sharedHeap / 2)

// Await is Take for the syntax tree of a statement that holds nothing yet, and so can wait for
// other long statements to end. It is called once, before anything else.
func (r *Reservation) Await(ctx context.Context, bytes int64) error {
	if bytes > ownHeap {
		ctx, cancel := context.WithTimeout(ctx, DefaultReadTime)
		defer cancel()
		share := min(bytes, sharedHeap/2)
		if longTexts.Acquire(ctx, share) != nil {
			return errSharedHeap
		}
		r.share = share
	}
	return r.Take(bytes)
}

// Give returns bytes that were taken.
func (r *Reservation) Give(bytes int64) { r.heap.grow(-bytes) }

// Watch also counts what SQLite allocates for a connection of another package, within the limit of
// one statement. [Reservation.Release] must be called before the connection is closed.
func (r *Reservation) Watch(conn *sqlite.Conn) {
	// The driver has no accessor for the thread state, by which the allocator knows connections.
	r.conn = (*libc.TLS)(reflect.ValueOf(conn).Elem().FieldByName("tls").UnsafePointer())
	heaps.Store(r.conn, &r.heap)
}

// Refused returns why SQLite was denied memory for the watched connection, or nil.
func (r *Reservation) Refused() error { return r.heap.refused }

// Release returns everything.
func (r *Reservation) Release() {
	if r.conn != nil {
		heaps.Delete(r.conn)
	}
	if r.heap.grow(-r.heap.held); r.share > 0 {
		longTexts.Release(r.share)
	}
	*r = Reservation{}
}

// largeCall is the memory from which a call of a function waits for [largeCalls].
const largeCall = 1 << 20

// largeCalls bounds the memory of the function calls that run at a time. A call needs nothing else
// to end, so others can wait for it and need not fail. Half of the shared heap is left for what
// cannot wait.
var largeCalls = semaphore.NewWeighted(sharedHeap / 2)

// during counts memory while f runs, for a statement whose context is ctx, or nil.
func (h *heap) during(ctx context.Context, bytes int64, f func()) error {
	if bytes >= largeCall && ctx != nil && h.held+bytes > ownHeap {
		if h.held+bytes > maxHeap+h.extra {
			return errHeap
		}
		if until, ok := ctx.Deadline(); ok { // a [timed] context has no timer
			waiting, cancel := context.WithDeadline(context.WithoutCancel(ctx), until)
			defer cancel()
			defer context.AfterFunc(ctx, cancel)()
			ctx = waiting
		}
		share := min(bytes, sharedHeap/2)
		if largeCalls.Acquire(ctx, share) != nil {
			return errSharedHeap
		}
		defer largeCalls.Release(share)
	}
	if err := h.take(bytes); err != nil {
		return err
	}
	defer h.grow(-bytes)
	f()
	return nil
}
