package database

import (
	"sync"
	"sync/atomic"

	"modernc.org/libc"
)

const (
	// slotSize holds a cached page with its headers. It is an odd number of cache lines.
	slotSize = pageSize + 5*64
	// slabSize bounds the slab. A slot takes memory from its first use on.
	slabSize = 7500 * slotSize
)

// slab is where SQLite's cached pages lie. The standard heap rounds to powers of two: there a page
// takes twice its size, and the headers of all pages compete for a few lines of the processor's
// cache. SQLITE_CONFIG_PAGECACHE would touch every slot at the start, and bypass the heap limits.
type slab struct {
	start atomic.Uintptr // 0 until it is needed

	mu    sync.Mutex
	used  uintptr // bytes from the start that were ever taken
	freed uintptr // the slot given back last, which holds the address of the one before
}

var pageSlab slab

func fitsSlot(n int32) bool { return n > pageSize && n <= slotSize }

func (s *slab) has(p uintptr) bool {
	start := s.start.Load()
	return start != 0 && p-start < slabSize
}

// take returns a slot, or 0 if none is left.
func (s *slab) take(tls *libc.TLS) (p uintptr) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.start.Load() == 0 {
		s.start.Store(libc.Xmalloc(tls, slabSize))
	}
	switch start := s.start.Load(); {
	case s.freed != 0:
		p, s.freed = s.freed, *at[uintptr](s.freed)
	case start != 0 && s.used < slabSize:
		p, s.used = start+s.used, s.used+slotSize
	}
	return p
}

func (s *slab) give(p uintptr) {
	s.mu.Lock()
	defer s.mu.Unlock()
	*at[uintptr](p), s.freed = s.freed, p
}
