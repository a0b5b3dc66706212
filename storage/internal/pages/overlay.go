package pages

import (
	"encoding/binary"
	"errors"
	"maps"
	"slices"
	"sync"

	lib "modernc.org/sqlite/lib"
)

// Source is the read-only version of a file under an overlay.
type Source interface {
	Page(number uint32, into []byte) error
	Size() uint32 // in pages
}

// Overlay is a private copy-on-write view of a file. SQLite treats it as a file with a rollback
// journal.
type Overlay struct {
	base    Source
	pages   map[uint32][]byte // the written pages
	count   uint32            // current size in pages
	counter uint32            // the file change counter that SQLite sees
	budget  Budget
	held    int64 // bytes taken from the budget
	limit   int   // pages that may be written
	full    bool  // the limit or the budget stopped a write
	over    bool  // the limit, not the budget
	err     error // a read of the base failed, which is a fault of this node
	scratch [Size]byte
	handle  uintptr
}

var (
	sparePages = sync.Pool{New: func() any { return new([Size]byte) }}
	emptyPage  [Size]byte
)

// Budget limits the memory of overlays, in bytes.
type Budget struct {
	Take func(int64) bool
	Give func(int64)
}

// NewOverlay returns an overlay without a base.
func NewOverlay(budget Budget) *Overlay {
	return &Overlay{pages: map[uint32][]byte{}, budget: budget, counter: 1}
}

// Rebase empties the overlay and places it on base. moved is true if the content differs from what
// the connection saw last.
func (o *Overlay) Rebase(base Source, limit int, moved bool) {
	o.budget.Give(o.held)
	o.held = 0
	for _, page := range o.pages {
		sparePages.Put((*[Size]byte)(page))
	}
	clear(o.pages)
	o.base, o.count, o.limit, o.full = base, base.Size(), limit, false
	if moved {
		o.counter++
	}
}

// read implements xRead.
func (o *Overlay) read(into []byte, at int64) int32 {
	number := uint32(at/Size) + 1
	from := int(at % Size)
	if number > o.count || from+len(into) > Size {
		clear(into)
		return lib.SQLITE_IOERR_SHORT_READ
	}
	page := o.pages[number]
	if page == nil {
		page = o.scratch[:]
		if number > o.base.Size() {
			clear(page)
		} else if err := o.base.Page(number, page); err != nil {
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
func (o *Overlay) write(data []byte, at int64) int32 {
	if at%Size != 0 || len(data) != Size {
		return lib.SQLITE_IOERR_WRITE
	}
	number := uint32(at/Size) + 1
	page := o.pages[number]
	if page == nil {
		if over := len(o.pages) >= o.limit; over || !o.budget.Take(Size) {
			o.full, o.over = true, over // a rollback rewrites only pages that are already here, so it succeeds
			return lib.SQLITE_FULL
		}
		o.held += Size
		page = sparePages.Get().(*[Size]byte)[:]
		o.pages[number] = page
	}
	copy(page, data)
	o.count = max(o.count, number)
	if number == 1 {
		o.counter = binary.BigEndian.Uint32(data[headerCounter:])
	}
	return lib.SQLITE_OK
}

func (o *Overlay) truncate(size int64) {
	o.count = uint32(size / Size)
	for number := range o.pages {
		if number > o.count {
			delete(o.pages, number)
			o.held -= Size
			o.budget.Give(Size)
		}
	}
}

// absorb moves the pages of upper, which lies on o, into o.
func (o *Overlay) absorb(upper *Overlay) {
	if upper.count < o.count {
		o.truncate(int64(upper.count) * Size)
	}
	for number, page := range upper.pages {
		if old := o.pages[number]; old != nil {
			sparePages.Put((*[Size]byte)(old))
		} else {
			o.held, upper.held = o.held+Size, upper.held-Size
		}
		o.pages[number] = page
	}
	o.count = upper.count
	clear(upper.pages)
}

// Effect returns the differences from the base, or nil if there are none.
func (o *Overlay) Effect() (*Effect, error) {
	e := &Effect{Pages: o.count}
	old := &o.scratch
	for _, number := range slices.Sorted(maps.Keys(o.pages)) {
		if number > o.base.Size() {
			break
		}
		if err := o.base.Page(number, old[:]); err != nil {
			return nil, err
		}
		e.add(number, old[:], o.pages[number])
	}
	// Include every new page, even an empty one: a file that once shrank may have stale content
	// there.
	for number := o.base.Size() + 1; number <= o.count; number++ {
		if number == lockBytePage {
			continue
		}
		page := o.pages[number]
		if page == nil {
			page = emptyPage[:]
		}
		e.addNew(number, emptyPage[:], page)
	}
	if len(e.patches) == 0 && o.count == o.base.Size() {
		return nil, nil
	}
	return e, nil
}

// Frees reports whether fewer pages are in use than in the base, or the file is shorter.
func (o *Overlay) Frees() bool {
	old := &o.scratch
	page, size := o.pages[1], o.base.Size()
	if page == nil || o.base.Page(1, old[:]) != nil {
		return false
	}
	free := func(page []byte) uint32 { return binary.BigEndian.Uint32(page[headerFree:]) }
	return o.count < size || o.count-free(page) < size-free(old[:])
}

// Empty is the source of a file that does not exist yet.
type Empty struct{}

// Page implements [Source].
func (Empty) Page(uint32, []byte) error { return errors.New("there is no page") }

// Size implements [Source].
func (Empty) Size() uint32 { return 0 }

// Image returns the content of a new file that has been created on the overlay, or nil unless that
// has one page.
func (o *Overlay) Image() []byte {
	page := o.pages[1]
	if page == nil || o.count != 1 {
		return nil
	}
	page[headerFormat], page[headerFormat+1] = 2, 2
	clear(page[headerVersion:headerValid])
	return page
}

// Err returns why a read of the base has failed, or nil.
func (o *Overlay) Err() error { return o.err }

// Full reports whether the limit or the budget has stopped a write.
func (o *Overlay) Full() (limit, budget bool) { return o.full && o.over, o.full && !o.over }

// Written reports whether any page has been written.
func (o *Overlay) Written() bool { return len(o.pages) > 0 }
