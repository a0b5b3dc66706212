package database

import (
	"encoding/binary"
	"errors"
	"maps"
	"slices"
	"sync"

	lib "modernc.org/sqlite/lib"
)

// pageSize is the page size of every database. Pages are numbered from 1.
const pageSize = 4096

// lockBytePage contains the byte at offset 2^30. SQLite uses it for file locks and never reads or
// writes it; see https://www.sqlite.org/fileformat2.html#the_lock_byte_page.
const lockBytePage = 1<<30/pageSize + 1

// Offsets in the database header; see https://www.sqlite.org/fileformat2.html#the_database_header.
const (
	headerFormat  = 18 // and 19: 1 with a rollback journal, 2 with a WAL
	headerCounter = 24 // 4 bytes: SQLite's file change counter
	headerPages   = 28 // 4 bytes: the number of pages
	headerFree    = 36 // 4 bytes: the number of free pages
	headerVersion = 72 // 8 of the reserved bytes: the number of effects applied
	headerIndex   = 80 // 8 more: the log index of the last effect
	headerValid   = 92 // 4 bytes: the change counter for which headerPages is valid
	headerEnd     = 100
)

// isLocalHeaderByte reports whether byte i of the first page is managed by each node itself, and is
// not part of effects.
func isLocalHeaderByte(i int) bool {
	return i == headerFormat || i == headerFormat+1 || i >= headerCounter && i < headerPages || i >= headerVersion && i < headerEnd
}

// source is the read-only version of a file under an overlay.
type source interface {
	page(number uint32, into []byte) error
	size() uint32 // in pages
}

// overlay is a private copy-on-write view of a file. SQLite treats it as a file with a rollback
// journal.
type overlay struct {
	base    source
	pages   map[uint32][]byte // the written pages
	count   uint32            // current size in pages
	counter uint32            // the file change counter that SQLite sees
	budget  *Budget
	held    int64 // bytes taken from the budget
	limit   int   // pages that may be written
	full    bool  // the limit or the budget stopped a write
	over    bool  // the limit, not the budget
	err     error // a read of the base failed, which is a fault of this node
	scratch [pageSize]byte
	handle  uintptr
}

var (
	sparePages = sync.Pool{New: func() any { return new([pageSize]byte) }}
	emptyPage  [pageSize]byte
)

func newOverlay(budget *Budget) *overlay {
	return &overlay{pages: map[uint32][]byte{}, budget: budget, counter: 1}
}

// rebase empties the overlay and places it on base. moved is true if the content differs from what
// the connection saw last.
func (o *overlay) rebase(base source, limit int, moved bool) {
	o.budget.give(o.held)
	o.held = 0
	for _, page := range o.pages {
		sparePages.Put((*[pageSize]byte)(page))
	}
	clear(o.pages)
	o.base, o.count, o.limit, o.full = base, base.size(), limit, false
	if moved {
		o.counter++
	}
}

// read implements xRead.
func (o *overlay) read(into []byte, at int64) int32 {
	number := uint32(at/pageSize) + 1
	from := int(at % pageSize)
	if number > o.count || from+len(into) > pageSize {
		clear(into)
		return lib.SQLITE_IOERR_SHORT_READ
	}
	page := o.pages[number]
	if page == nil {
		page = o.scratch[:]
		if number > o.base.size() {
			clear(page)
		} else if err := o.base.page(number, page); err != nil {
			o.err = errors.Join(o.err, err)
			return lib.SQLITE_IOERR_READ
		}
		if number == 1 {
			page[headerFormat], page[headerFormat+1] = 1, 1
			binary.BigEndian.PutUint32(page[headerCounter:], o.counter)
			binary.BigEndian.PutUint32(page[headerValid:], o.counter)
		}
	}
	copy(into, page[from:])
	return lib.SQLITE_OK
}

// write implements xWrite.
func (o *overlay) write(data []byte, at int64) int32 {
	if at%pageSize != 0 || len(data) != pageSize {
		return lib.SQLITE_IOERR_WRITE
	}
	number := uint32(at/pageSize) + 1
	page := o.pages[number]
	if page == nil {
		if over := len(o.pages) >= o.limit; over || !o.budget.take(pageSize) {
			o.full, o.over = true, over // a rollback rewrites only pages that are already here, so it succeeds
			return lib.SQLITE_FULL
		}
		o.held += pageSize
		page = sparePages.Get().(*[pageSize]byte)[:]
		o.pages[number] = page
	}
	copy(page, data)
	o.count = max(o.count, number)
	if number == 1 {
		o.counter = binary.BigEndian.Uint32(data[headerCounter:])
	}
	return lib.SQLITE_OK
}

func (o *overlay) truncate(size int64) {
	o.count = uint32(size / pageSize)
	for number := range o.pages {
		if number > o.count {
			delete(o.pages, number)
			o.held -= pageSize
			o.budget.give(pageSize)
		}
	}
}

// absorb moves the pages of upper, which lies on o, into o.
func (o *overlay) absorb(upper *overlay) {
	if upper.count < o.count {
		o.truncate(int64(upper.count) * pageSize)
	}
	for number, page := range upper.pages {
		if old := o.pages[number]; old != nil {
			sparePages.Put((*[pageSize]byte)(old))
		} else {
			o.held, upper.held = o.held+pageSize, upper.held-pageSize
		}
		o.pages[number] = page
	}
	o.count = upper.count
	clear(upper.pages)
}

// effect returns the differences from the base, or nil if there are none.
func (o *overlay) effect() (*Effect, error) {
	e := &Effect{Pages: o.count}
	old := &o.scratch
	for _, number := range slices.Sorted(maps.Keys(o.pages)) {
		if number > o.base.size() {
			break
		}
		if err := o.base.page(number, old[:]); err != nil {
			return nil, err
		}
		e.add(number, old[:], o.pages[number])
	}
	// Include every new page, even an empty one: a file that once shrank may have stale content
	// there.
	for number := o.base.size() + 1; number <= o.count; number++ {
		if number == lockBytePage {
			continue
		}
		page := o.pages[number]
		if page == nil {
			page = emptyPage[:]
		}
		e.addNew(number, emptyPage[:], page)
	}
	if len(e.patches) == 0 && o.count == o.base.size() {
		return nil, nil
	}
	return e, nil
}

// frees reports whether fewer pages are in use than in the base, or the file is shorter.
func (o *overlay) frees() bool {
	old := &o.scratch
	page, size := o.pages[1], o.base.size()
	if page == nil || o.base.page(1, old[:]) != nil {
		return false
	}
	free := func(page []byte) uint32 { return binary.BigEndian.Uint32(page[headerFree:]) }
	return o.count < size || o.count-free(page) < size-free(old[:])
}
