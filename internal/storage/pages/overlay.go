package pages

import (
	"encoding/binary"
	"errors"
	"sync"

	lib "modernc.org/sqlite/lib"

	"trivet/internal/storage/spill"
)

// Source is the read-only version of a file under an overlay.
type Source interface {
	Page(number uint32, into []byte) error
	Size() uint32 // in pages
}

// Overlay is a private copy-on-write view of a file. SQLite treats it as a file with a rollback
// journal.
//
// The real file uses a WAL, so the overlay patches the two header bytes that select the mode. It also
// keeps its own change counter, so that the connection drops its cache exactly when another writer has
// changed the file.
type Overlay struct {
	Account int64 // pays for the disk space of the files that spill from now on

	base    Source
	space   *spill.Space
	pages   *spill.File // the written pages, at their offsets
	journal *spill.File // empty unless a transaction has written
	count   uint32      // current size in pages
	counter uint32      // the file change counter that SQLite sees
	limit   int         // pages that may be written
	refused error       // why a write has failed
	err     error       // a read has failed, which is a fault of this node
	handle  uintptr
}

var (
	sparePages = sync.Pool{New: func() any { return new([Size]byte) }}
	emptyPage  [Size]byte
)

// ErrLimit means that an overlay has as many written pages as it may.
var ErrLimit = errors.New("too many pages are changed")

var errUnfinished = errors.New("the overlay has an unfinished transaction")

// NewOverlay returns an overlay without a base.
func NewOverlay(space *spill.Space) *Overlay {
	o := &Overlay{space: space, counter: 1}
	o.pages = space.NewFileFor(&o.Account)
	o.journal = space.NewFileFor(&o.Account)
	return o
}

// Rebase empties the overlay and places it on base. moved is true if the content differs from what
// the connection saw last.
func (o *Overlay) Rebase(base Source, limit int, moved bool) {
	o.pages.Truncate(0)
	o.base, o.count, o.limit, o.refused = base, base.Size(), limit, nil
	if moved {
		o.counter++
	}
}

// Restrict allows at most some further pages to be written, until undo is called.
func (o *Overlay) Restrict(further int) (undo func()) {
	limit := o.limit
	o.limit = min(limit, o.pages.Count()+further)
	return func() { o.limit = limit }
}

// closeJournal empties the overlay if SQLite has left a transaction half written. It does that after
// a failed write, and expects the next reader to roll the journal back.
func (o *Overlay) closeJournal() {
	if o.journal.Size() > 0 {
		o.journal.Truncate(0)
		o.pages.Truncate(0)
		o.count = o.base.Size()
		o.counter++
	}
}

// has reports whether a page has been written.
func (o *Overlay) has(number uint32) bool { return o.pages.Has(int(number - 1)) }

// page reads a page as the connection sees it.
func (o *Overlay) page(number uint32, into []byte) error {
	if o.has(number) {
		_, err := o.pages.ReadAt(into, int64(number-1)*Size)
		return err
	}
	if number > o.base.Size() {
		clear(into)
	} else if err := o.base.Page(number, into); err != nil {
		return err
	}
	if number == 1 {
		into[headerFormat], into[headerFormat+1] = 1, 1
		binary.BigEndian.PutUint32(into[headerCounter:], o.counter)
		binary.BigEndian.PutUint32(into[headerValid:], o.counter)
	}
	return nil
}

// read implements xRead.
func (o *Overlay) read(into []byte, at int64) int32 {
	number := uint32(at/Size) + 1
	from := int(at % Size)
	if number > o.count || from+len(into) > Size {
		clear(into)
		return lib.SQLITE_IOERR_SHORT_READ
	}
	page := sparePages.Get().(*[Size]byte)
	defer sparePages.Put(page)
	if err := o.page(number, page[:]); err != nil {
		o.err = errors.Join(o.err, err)
		return lib.SQLITE_IOERR_READ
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
	if !o.has(number) && o.pages.Count() >= o.limit {
		return o.refuse(ErrLimit)
	}
	if _, err := o.pages.WriteAt(data, at); err != nil {
		return o.refuse(err)
	}
	o.count = max(o.count, number)
	if number == 1 {
		o.counter = binary.BigEndian.Uint32(data[headerCounter:])
	}
	return lib.SQLITE_OK
}

// refuse records why a write has failed, and returns the code for SQLite.
func (o *Overlay) refuse(why error) int32 {
	o.refused = why
	return lib.SQLITE_FULL
}

func (o *Overlay) truncate(size int64) {
	o.count = uint32(size / Size)
	o.pages.Truncate(size)
}

func (o *Overlay) size() int64 { return int64(o.count) * Size }

func (o *Overlay) close() { o.pages.Truncate(0) }

// absorb moves the pages of upper, which lies on o and is not large, into o.
func (o *Overlay) absorb(upper *Overlay) {
	if upper.count < o.count {
		o.truncate(upper.size())
	}
	o.pages.Absorb(upper.pages)
	o.count = upper.count
}

// changed yields the pages that may differ from the base. That includes every new page, even an
// empty one: a file that once shrank may have stale content there.
func (o *Overlay) changed(yield func(uint32) bool) {
	old := o.base.Size()
	for block := range o.pages.Blocks {
		if number := uint32(block + 1); number <= old && !yield(number) {
			return
		}
	}
	for number := old + 1; number <= o.count; number++ {
		if number != lockBytePage && !yield(number) {
			return
		}
	}
}

// compare adds the differences of one page to e.
func (o *Overlay) compare(e *Effect, number uint32) error {
	page := sparePages.Get().(*[Size]byte)
	defer sparePages.Put(page)
	if err := o.page(number, page[:]); err != nil {
		return err
	}
	if number > o.base.Size() {
		e.addNew(number, emptyPage[:], page[:])
		return nil
	}
	old := sparePages.Get().(*[Size]byte)
	defer sparePages.Put(old)
	if err := o.base.Page(number, old[:]); err != nil {
		return err
	}
	e.add(number, old[:], page[:])
	return nil
}

// Effect returns the differences from the base, or nil if there are none. If send is not nil, it
// gets most of them in parts, and the result has only the rest, with the first page.
func (o *Overlay) Effect(send func(part *Effect) error) (*Effect, error) {
	if o.journal.Size() > 0 {
		return nil, errUnfinished
	}
	rest, part := &Effect{Pages: o.count}, &Effect{Pages: o.count}
	sent := false
	for number := range o.changed {
		to := part
		if number == 1 || send == nil {
			to = rest
		}
		if err := o.compare(to, number); err != nil {
			return nil, err
		}
		if part.Written() == PartBytes {
			if err := send(part); err != nil {
				return nil, err
			}
			part = &Effect{Pages: o.count}
			sent = true
		}
	}
	rest.patches = append(rest.patches, part.patches...)
	if !sent && len(rest.patches) == 0 && o.count == o.base.Size() {
		return nil, nil
	}
	return rest, nil
}

// Frees reports whether fewer pages are in use than in the base, or the file is shorter.
func (o *Overlay) Frees() bool {
	buffer := sparePages.Get().(*[Size]byte)
	defer sparePages.Put(buffer)
	page, size := buffer[:], o.base.Size()
	if !o.has(1) || o.page(1, page) != nil {
		return false
	}
	used := o.count - binary.BigEndian.Uint32(page[headerFree:])
	if o.base.Page(1, page) != nil {
		return false
	}
	return o.count < size || used < size-binary.BigEndian.Uint32(page[headerFree:])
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
	page := make([]byte, Size)
	if o.count != 1 || o.page(1, page) != nil {
		return nil
	}
	page[headerFormat], page[headerFormat+1] = 2, 2
	clear(page[headerVersion:headerValid])
	return page
}

// Err returns why a read has failed, or nil.
func (o *Overlay) Err() error { return o.err }

// Refused returns why a write has failed: [ErrLimit], [spill.ErrNoSpace] or nil.
func (o *Overlay) Refused() error { return o.refused }

// Large reports whether the written pages are too many to be handled in memory.
func (o *Overlay) Large() bool { return o.pages.Large() }

// Bytes returns the size of the written pages.
func (o *Overlay) Bytes() int64 { return int64(o.pages.Count()) * Size }

// Growth returns by how many bytes the overlay is longer than its base.
func (o *Overlay) Growth() int64 { return max(o.size()-int64(o.base.Size())*Size, 0) }

// Pages returns the current size in pages.
func (o *Overlay) Pages() uint32 { return o.count }

// Written reports whether any page has been written.
func (o *Overlay) Written() bool { return o.pages.Count() > 0 }

// SetBase replaces the base by one with the same content.
func (o *Overlay) SetBase(base Source) { o.base = base }
