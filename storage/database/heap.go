package database

import (
	"sync"
	"unsafe"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"
	"modernc.org/sqlite/vec"
)

const (
	// A client's connection may always allocate ownHeap. It borrows the rest, up to maxHeap, from
	// sharedHeap, so other clients cannot make ordinary statements fail.
	ownHeap    = 16 << 20
	maxHeap    = 256 << 20
	sharedHeap = 512 << 20
	// maxCopied limits the copy of a row or of a function's arguments. SQLite may hold a single
	// value that is copied for each column.
	maxCopied = 128 << 20
	// maxKept limits the memory of a cached prepared statement.
	maxKept = 1 << 20
)

var (
	errHeap = fail(StateMemory, "use fewer large values at a time",
		"the statement needs more than %d MiB of memory", maxHeap>>20)
	errSharedHeap = fail(StateMemory, "try again later",
		"the large statements of this node need more than %d MiB of memory", sharedHeap>>20)
	errCopied = fail(StateTooLong, "use fewer large values at a time",
		"a row, or the arguments of a function, exceed %d MiB", maxCopied>>20)
)

// SQLite has one allocator for the process.
var (
	standardHeap lib.Tsqlite3_mem_methods
	heaps        sync.Map // by *libc.TLS; only client connections are limited, never apply
	heapBudget   = NewBudget(sharedHeap)
)

// heap counts the memory of one connection: SQLite's allocations, copies of rows and arguments, and
// the working memory of functions.
type heap struct {
	held     int64
	borrowed int64  // of heapBudget
	extra    int64  // allowance beyond maxHeap
	refused  error  // the reason for the last failed allocation
	onBorrow func() // may be nil; must not allocate
}

// grow adds n bytes, which may be negative. It returns false if that would exceed a limit.
func (h *heap) grow(n int64) bool {
	held := max(h.held+n, 0) // connections free each other's cached pages
	more := max(held-ownHeap, 0) - h.borrowed
	switch {
	case n > 0 && held > maxHeap+h.extra:
		h.refused = errHeap
		return false
	case more > 0 && !heapBudget.take(more):
		h.refused = errSharedHeap
		return false
	case more > 0 && h.onBorrow != nil:
		h.onBorrow()
	case more < 0:
		heapBudget.give(-more)
	}
	h.held, h.borrowed = held, h.borrowed+more
	return true
}

// take is like grow for memory allocated in Go, and returns the error.
func (h *heap) take(n int64) error {
	before := h.refused
	if h.grow(n) {
		return nil
	}
	err := h.refused
	h.refused = before
	return err
}

// heavy reports whether the connection holds too much to be kept while it is idle.
func (h *heap) heavy() bool { return h.borrowed > 0 }

func (c *conn) limitHeap() { heaps.Store(c.tls, &c.heap) }

func (c *conn) releaseHeap() {
	heaps.Delete(c.tls)
	heapBudget.give(c.heap.borrowed)
}

// The allocator can be replaced only while SQLite is shut down. Importing vec has started it, and
// shutting it down unregisters that extension.
func init() {
	tls := libc.NewTLS()
	defer tls.Close()
	address := libc.Xmalloc(tls, libc.Tsize_t(unsafe.Sizeof(standardHeap)))
	defer libc.Xfree(tls, address)
	list := libc.NewVaList(address)
	defer libc.Xfree(tls, list)
	must := func(rc int32) {
		if rc != lib.SQLITE_OK {
			panic("replace SQLite's allocator: error " + itoa(int64(rc)))
		}
	}
	must(lib.Xsqlite3_shutdown(tls))
	must(lib.Xsqlite3_config(tls, lib.SQLITE_CONFIG_GETMALLOC, list))
	m := at[lib.Tsqlite3_mem_methods](address)
	standardHeap = *m
	m.FxMalloc, m.FxFree = cFunction(heapMalloc), cFunction(heapFree)
	m.FxRealloc, m.FxSize = cFunction(heapRealloc), cFunction(heapSize)
	must(lib.Xsqlite3_config(tls, lib.SQLITE_CONFIG_MALLOC, list))
	must(lib.Xsqlite3_auto_extension(tls, cFunction(vec.Xsqlite3_vec_init)))
	must(retainLocks(tls))
	bufferWALs()
}

func charge(tls *libc.TLS, n int32) bool {
	h, limited := heaps.Load(tls)
	return !limited || h.(*heap).grow(int64(n))
}

func heapSize(tls *libc.TLS, p uintptr) int32 {
	if pageSlab.has(p) {
		return slotSize
	}
	return goFunction[func(*libc.TLS, uintptr) int32](standardHeap.FxSize)(tls, p)
}

func heapMalloc(tls *libc.TLS, n int32) uintptr {
	if fitsSlot(n) {
		n = slotSize
	}
	if !charge(tls, n) {
		return 0
	}
	if n == slotSize {
		if p := pageSlab.take(tls); p != 0 {
			return p
		}
	}
	return goFunction[func(*libc.TLS, int32) uintptr](standardHeap.FxMalloc)(tls, n)
}

func heapRealloc(tls *libc.TLS, p uintptr, n int32) uintptr {
	if pageSlab.has(p) {
		moved := heapMalloc(tls, n)
		if moved != 0 {
			copy(libc.GoBytes(moved, int(n)), libc.GoBytes(p, slotSize))
			heapFree(tls, p)
		}
		return moved
	}
	if !charge(tls, n-heapSize(tls, p)) {
		return 0
	}
	return goFunction[func(*libc.TLS, uintptr, int32) uintptr](standardHeap.FxRealloc)(tls, p, n)
}

func heapFree(tls *libc.TLS, p uintptr) {
	charge(tls, -heapSize(tls, p))
	if pageSlab.has(p) {
		pageSlab.give(p)
		return
	}
	goFunction[func(*libc.TLS, uintptr)](standardHeap.FxFree)(tls, p)
}
