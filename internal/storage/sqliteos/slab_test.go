package sqliteos

import (
	"testing"

	"trivet/internal/storage/cptr"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"
)

// A release of SQLite whose headers outgrow a slot would silently double the caches' memory.
func TestPagesFitSlots(t *testing.T) {
	tls := libc.NewTLS()
	defer tls.Close()
	headers := libc.Xcalloc(tls, 1, 4)
	defer libc.Xfree(tls, headers)
	list := libc.NewVaList(headers)
	defer libc.Xfree(tls, list)
	lib.Xsqlite3_config(tls, lib.SQLITE_CONFIG_PCACHE_HDRSZ, list)
	if size := pageSize + *cptr.At[int32](headers); !fitsSlot(size) {
		t.Errorf("a page takes %d bytes, a slot has %d", size, slotSize)
	}
}

func TestSlabIsBounded(t *testing.T) {
	tls := libc.NewTLS()
	defer tls.Close()
	var s slab
	var last uintptr
	for i := range slabSize / slotSize {
		p := s.take(tls)
		if p < last+slotSize || !s.has(p) || !s.has(p+slotSize-1) {
			t.Fatalf("slot %d is at %#x, the one before at %#x", i, p, last)
		}
		last = p
	}
	defer libc.Xfree(tls, s.start.Load())
	s.give(last)
	if s.take(tls) != last || s.take(tls) != 0 || s.has(last+slotSize) {
		t.Error("a full slab must have just the slot that came back")
	}
}
