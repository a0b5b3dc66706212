package mailbox

import (
	"slices"
	"sort"
	"sync"
	"time"

	"trivet/storage/engine"
)

// cache holds one mailbox's message metadata in memory, for SELECT, FETCH FLAGS, SEARCH UNSEEN and
// polling. It is loaded from mail.db once and then updated by each command, up to modseq. A full
// cache has all rows. A light cache has evicted them and keeps only recent changes, which suffices
// for idle sessions.
type cache struct {
	mu        sync.RWMutex
	id        int64
	modseq    uint64 // the cache includes all changes up to this modification sequence
	byteCount int64  // approximate memory use

	full   bool
	blocks []*cacheBlock // blocks of rows in UID order; none is empty
	count  int
	// uids lists all UIDs, or is nil. Views share its memory, so it is only appended to.
	uids   []uint32
	words  []string // keyword sets, indexed by cacheRow.words
	wordAt map[string]uint32

	changed      []Change // light cache only: changes after changedFloor, oldest first
	changedFloor uint64
	gone         []goneUID // expunged after goneFloor, oldest first
	goneFloor    uint64
}

// cacheRow is a row of mailbox_message.
type cacheRow struct {
	message int64
	modseq  uint64
	size    int64
	date    int64 // Unix seconds
	saved   int64 // Unix milliseconds
	uid     uint32
	words   uint32 // index of the keywords in cache.words
	zone    int16  // minutes
	flags   Flags
}

// cacheBlock is a run of rows. Blocks limit the rows that a change moves, and let scans skip
// unchanged runs.
type cacheBlock struct {
	rows   []cacheRow
	modseq uint64 // upper bound for the rows
	unseen int    // rows without \Seen
}

type goneUID struct {
	modseq uint64
	uid    uint32
}

const (
	cacheBlockRows = 512
	cacheRowBytes  = 60      // memory per row, including its entry in uids
	cacheWordBytes = 64      // overhead of each keyword set
	maxCacheWords  = 1 << 14 // combinations of keywords
	maxCacheRecent = 128     // changes and expunges kept
)

func newCache(id int64) *cache {
	return &cache{id: id, words: []string{""}, wordAt: map[string]uint32{"": 0}}
}

// cacheChange describes a command's change to one mailbox under one modification sequence. Exactly
// one of row, store, gone and dropped is set.
type cacheChange struct {
	mailbox  int64
	modseq   uint64
	row      cacheRow // added; uid 0: none was
	keywords string   // of row
	store    *storeFlags
	stored   int      // rows that store changed
	few      []Change // the changed rows, if a light cache needs them and they are few
	gone     []uint32 // ascending
	dropped  bool     // the mailbox was deleted
}

// follow applies a change. It returns false if the cache is out of sync and must be reloaded.
func (r *cache) follow(c *cacheChange) bool {
	switch {
	case c.modseq <= r.modseq:
		return true // already included when the cache was loaded
	case c.modseq != r.modseq+1:
		return false
	}
	r.modseq = c.modseq
	switch {
	case c.gone != nil:
		r.remember(c)
		return r.remove(c.gone)
	case !r.full:
		return r.note(c)
	case c.store != nil:
		return r.store(c)
	}
	return r.add(c.row, c.keywords)
}

// remember records expunged UIDs, keeping at most maxCacheRecent.
func (r *cache) remember(c *cacheChange) {
	for _, uid := range c.gone {
		r.gone = append(r.gone, goneUID{c.modseq, uid})
	}
	if n := len(r.gone) - maxCacheRecent; n > 0 {
		r.goneFloor = r.gone[n-1].modseq
		r.gone = slices.DeleteFunc(r.gone, func(g goneUID) bool { return g.modseq <= r.goneFloor })
		r.forgetNotes(r.goneFloor) // they may refer to forgotten expunges
	}
}

// note records a change in a light cache.
func (r *cache) note(c *cacheChange) bool {
	switch {
	case c.store == nil:
		r.changed = append(r.changed,
			Change{UID: c.row.uid, Flags: c.row.flags, Keywords: c.keywords, ModSeq: c.modseq})
	case len(c.few) == c.stored:
		r.changed = append(r.changed, c.few...)
	default: // readers must fall back to the rows
		r.forgetNotes(c.modseq)
	}
	if n := len(r.changed) - maxCacheRecent; n > 0 {
		r.forgetNotes(r.changed[n-1].ModSeq)
	}
	return true
}

func (r *cache) forgetNotes(upTo uint64) {
	r.changedFloor = max(r.changedFloor, upTo)
	r.changed = slices.DeleteFunc(r.changed, func(c Change) bool {
		return c.ModSeq <= r.changedFloor
	})
}

func (r *cache) word(keywords string) (uint32, bool) {
	if at, known := r.wordAt[keywords]; known {
		return at, true
	}
	if len(r.words) == maxCacheWords {
		return 0, false
	}
	at := uint32(len(r.words))
	r.words, r.wordAt[keywords] = append(r.words, keywords), at
	r.byteCount += cacheWordBytes + int64(len(keywords))
	return at, true
}

func (r *cache) add(row cacheRow, keywords string) bool {
	at, ok := r.word(keywords)
	if !ok || row.uid <= r.lastUID() {
		return false
	}
	row.words = at
	last := len(r.blocks) - 1
	if last < 0 || len(r.blocks[last].rows) == cacheBlockRows {
		r.blocks = append(r.blocks, &cacheBlock{})
		last++
	}
	b := r.blocks[last]
	b.rows = append(b.rows, row)
	b.modseq = max(b.modseq, row.modseq)
	if row.flags&FlagSeen == 0 {
		b.unseen++
	}
	if r.uids != nil {
		r.uids = append(r.uids, row.uid)
	}
	r.count++
	r.byteCount += cacheRowBytes
	return true
}

func (r *cache) lastUID() uint32 {
	if len(r.blocks) == 0 {
		return 0
	}
	rows := r.blocks[len(r.blocks)-1].rows
	return rows[len(rows)-1].uid
}

// within calls f for the rows in a range of UIDs, block by block, until it returns false.
func (r *cache) within(uids Range, f func(b *cacheBlock, rows []cacheRow) bool) bool {
	first := sort.Search(len(r.blocks), func(i int) bool {
		rows := r.blocks[i].rows
		return rows[len(rows)-1].uid >= uids.First
	})
	for _, b := range r.blocks[first:] {
		lo := sort.Search(len(b.rows), func(i int) bool { return b.rows[i].uid >= uids.First })
		hi := len(b.rows)
		if b.rows[hi-1].uid > uids.Last {
			hi = sort.Search(hi, func(i int) bool { return b.rows[i].uid > uids.Last })
		}
		if lo >= hi {
			return true
		}
		if !f(b, b.rows[lo:hi]) {
			return false
		}
	}
	return true
}

// store repeats applyStoreFlags on the cached rows. It returns false if the number of changed rows
// differs.
func (r *cache) store(c *cacheChange) bool {
	since := c.store.UnchangedSince
	if since == 0 {
		since = c.modseq
	}
	changed, rewritten := 0, map[uint32]uint32{}
	for _, uids := range c.store.UIDs {
		ok := r.within(uids, func(b *cacheBlock, rows []cacheRow) bool {
			for i := range rows {
				row := &rows[i]
				flags, words, ok := r.altered(row, c.store, rewritten)
				if !ok {
					return false
				}
				if row.modseq > since || flags == row.flags && words == row.words {
					continue
				}
				b.unseen += int(row.flags&FlagSeen) - int(flags&FlagSeen)
				row.flags, row.words, row.modseq, b.modseq = flags, words, c.modseq, c.modseq
				changed++
			}
			return true
		})
		if !ok {
			return false
		}
	}
	return changed == c.stored
}

// altered returns a row's flags and keyword set after a STORE. rewritten memoizes the result for
// each keyword set.
func (r *cache) altered(
	row *cacheRow, b *storeFlags, rewritten map[uint32]uint32,
) (flags Flags, words uint32, ok bool) {
	switch b.Op {
	case FlagsReplace:
		flags = b.Flags
	case FlagsAdd:
		flags = row.flags | b.Flags
	default:
		flags = row.flags &^ b.Flags
	}
	if b.Keywords == "" && b.Op != FlagsReplace {
		return flags, row.words, true
	}
	if words, ok = rewritten[row.words]; !ok {
		words, ok = r.word(changeKeywords(r.words[row.words], b.Op, b.Keywords))
		rewritten[row.words] = words
	}
	return flags, words, ok
}

// remove deletes the rows with the given UIDs. It returns false if any is missing.
func (r *cache) remove(uids []uint32) bool {
	if !r.full {
		return true
	}
	removed := 0
	r.uids = nil
	for i := 0; i < len(r.blocks) && removed < len(uids); i++ {
		b := r.blocks[i]
		if b.rows[len(b.rows)-1].uid < uids[removed] {
			continue
		}
		before := removed
		b.rows = slices.DeleteFunc(b.rows, func(row cacheRow) bool {
			if removed == len(uids) || row.uid != uids[removed] {
				return false
			}
			removed++
			if row.flags&FlagSeen == 0 {
				b.unseen--
			}
			return true
		})
		r.count -= removed - before
	}
	r.blocks = slices.DeleteFunc(r.blocks, func(b *cacheBlock) bool { return len(b.rows) == 0 })
	r.byteCount -= cacheRowBytes * int64(removed)
	return removed == len(uids)
}

// lighten evicts the rows, making the cache light.
func (r *cache) lighten() {
	r.full, r.blocks, r.count, r.byteCount, r.uids = false, nil, 0, 0, nil
	r.words, r.wordAt = []string{""}, map[string]uint32{"": 0}
	r.changed, r.changedFloor = nil, r.modseq
}

// view returns the UIDs, which must not be modified, and the first UID without \Seen. The caller
// holds the write lock.
func (r *cache) view() (uids []uint32, firstUnseen uint32) {
	if r.uids == nil {
		r.uids = make([]uint32, 0, r.count+r.count/16+16)
		for _, b := range r.blocks {
			for i := range b.rows {
				r.uids = append(r.uids, b.rows[i].uid)
			}
		}
	}
	for _, b := range r.blocks {
		if b.unseen > 0 {
			firstUnseen = b.firstUnseen()
			break
		}
	}
	return r.uids[:len(r.uids):len(r.uids)], firstUnseen
}

func (b *cacheBlock) firstUnseen() uint32 {
	for i := range b.rows {
		if b.rows[i].flags&FlagSeen == 0 {
			return b.rows[i].uid
		}
	}
	return 0
}

// changes returns the messages changed and expunged after since. If more is true, the expunges must
// be read from mail.db instead. ok is false if the cache does not reach back to since.
func (r *cache) changes(since uint64) (changed []Change, expunged []uint32, more, ok bool) {
	switch {
	case r.full:
		changed = r.changedRows(since)
	case since < r.changedFloor:
		return nil, nil, false, false
	default:
		changed = r.changedNotes(since)
	}
	if since < r.goneFloor {
		return changed, nil, true, true
	}
	for _, g := range r.gone {
		if g.modseq > since {
			expunged = append(expunged, g.uid)
		}
	}
	slices.Sort(expunged)
	return changed, expunged, false, true
}

func (r *cache) changedRows(since uint64) (changed []Change) {
	for _, b := range r.blocks {
		if b.modseq <= since {
			continue
		}
		for i := range b.rows {
			if row := &b.rows[i]; row.modseq > since {
				changed = append(changed, Change{UID: row.uid, Flags: row.flags,
					Keywords: r.words[row.words], ModSeq: row.modseq})
			}
		}
	}
	return changed
}

// changedNotes returns the latest recorded change of each message that has not been expunged.
func (r *cache) changedNotes(since uint64) (changed []Change) {
	last := map[uint32]bool{}
	for _, g := range r.gone {
		last[g.uid] = true
	}
	for i := len(r.changed) - 1; i >= 0 && r.changed[i].ModSeq > since; i-- {
		if c := r.changed[i]; !last[c.UID] {
			last[c.UID] = true
			changed = append(changed, c)
		}
	}
	slices.SortFunc(changed, func(a, b Change) int { return int(int64(a.UID) - int64(b.UID)) })
	return changed
}

// appendItems appends the messages of ranges of UIDs, at most limit (0: all).
func (r *cache) appendItems(out []Item, ranges []Range, limit int) []Item {
	zones := map[int]*time.Location{0: time.UTC}
	n := 0
	for _, uids := range ranges {
		r.within(uids, func(_ *cacheBlock, rows []cacheRow) bool {
			if limit > 0 {
				rows = rows[:min(len(rows), limit-n)]
			}
			for i := range rows {
				row := &rows[i]
				out = append(out, Item{UID: row.uid, MessageID: row.message, Flags: row.flags,
					Keywords: r.words[row.words], ModSeq: row.modseq,
					Size:         row.size,
					InternalDate: time.Unix(row.date, 0).In(zone(zones, int(row.zone))),
					SaveDate:     engine.Millis(row.saved)})
			}
			n += len(rows)
			return limit == 0 || n < limit
		})
		if limit > 0 && n >= limit {
			break
		}
	}
	return out
}
