package threading

import (
	"context"
	"hash/maphash"
	"slices"
	"sync"

	"trivet/storage"
	"trivet/storage/message"
)

// Limits of the thread index.
const (
	maxIndexed = 1_000_000 // messages, in all mailboxes together
	indexPiece = 1000      // messages that are read at a time
)

// Store reads messages. storage.Store implements it.
type Store interface {
	Items(context.Context, int64, []storage.Range, storage.Fields, int) ([]storage.Item, error)
}

// Index groups the messages of a mailbox that refer to each other's IDs, directly or indirectly
// (RFC 5322 section 3.6.4). Messages never change, so it reads only new ones.
type Index struct {
	store Store
	seed  maphash.Seed

	mu    sync.Mutex
	boxes map[int64]*boxIndex
	turn  uint64 // counts uses, to find the least recently used mailbox
}

// boxIndex is the index of one mailbox. Its mutex is held while it is used.
type boxIndex struct {
	mu    sync.Mutex
	known Mailbox

	used uint64 // Index.turn at the last use; guarded by Index.mu
	size int
}

// Mailbox holds the threads of one mailbox.
type Mailbox struct {
	validity uint32
	next     uint32   // all lower UIDs are indexed
	uids     []uint32 // ascending
	of       []uint32 // the thread of each UID, before following parent
	parent   []uint32 // the thread that each thread was merged into, or itself
	ids      map[uint64]uint32
}

// New returns an empty index.
func New(store Store) *Index {
	return &Index{store: store, seed: maphash.MakeSeed(), boxes: map[int64]*boxIndex{}}
}

// With calls do with the index of a mailbox, brought up to date with a view of it.
func (t *Index) With(ctx context.Context, v storage.View, do func(*Mailbox)) error {
	t.mu.Lock()
	b := t.boxes[v.Mailbox.ID]
	if b == nil {
		b = &boxIndex{}
		t.boxes[v.Mailbox.ID] = b
	}
	t.turn++
	b.used = t.turn
	t.mu.Unlock()
	b.mu.Lock()
	defer b.mu.Unlock()
	k := &b.known
	if k.validity != v.Mailbox.UIDValidity || len(k.uids) > 2*len(v.UIDs)+indexPiece {
		*k = Mailbox{validity: v.Mailbox.UIDValidity, next: 1, ids: map[uint64]uint32{}}
	}
	err := t.learn(ctx, k, v)
	t.settle(b, len(k.uids))
	if err == nil {
		do(k)
	}
	return err
}

// settle records the size of b, and evicts the least recently used mailboxes above maxIndexed.
func (t *Index) settle(b *boxIndex, size int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	b.size = size
	total := 0
	for _, other := range t.boxes {
		total += other.size
	}
	for total > maxIndexed && len(t.boxes) > 1 {
		oldest := int64(0)
		for id, other := range t.boxes {
			if other != b && (oldest == 0 || other.used < t.boxes[oldest].used) {
				oldest = id
			}
		}
		total -= t.boxes[oldest].size
		delete(t.boxes, oldest)
	}
}

// learn indexes the messages that arrived since the last call.
func (t *Index) learn(ctx context.Context, k *Mailbox, v storage.View) error {
	if len(v.UIDs) == 0 {
		return nil
	}
	last := v.UIDs[len(v.UIDs)-1]
	for k.next <= last {
		items, err := t.store.Items(ctx, v.Mailbox.ID, []storage.Range{{First: k.next, Last: last}}, storage.FieldEnvelope|storage.FieldThread, indexPiece)
		if err != nil {
			return err
		}
		for i := range items {
			k.add(items[i].UID, t.IDs(&items[i]))
		}
		if len(items) == 0 {
			break
		}
	}
	return nil
}

// IDs returns the hashes of a message's own ID and of the IDs that it refers to.
func (t *Index) IDs(it *storage.Item) []uint64 {
	var ids []uint64
	add := func(text string) {
		for _, id := range storage.MessageIDs(text) {
			ids = append(ids, maphash.String(t.seed, id))
		}
	}
	if e, err := message.ParseEnvelope(it.Envelope); err == nil {
		add(e.MessageID)
		add(e.InReplyTo)
	}
	add(it.Thread.References)
	return ids
}

// add puts a message into the thread of the messages that it refers to, and merges their threads if
// there are several.
func (k *Mailbox) add(uid uint32, ids []uint64) {
	thread := uint32(len(k.parent))
	fresh := true
	for _, id := range ids {
		other, known := k.ids[id]
		if !known {
			continue
		}
		other = k.root(other)
		if fresh {
			thread, fresh = other, false
		} else if other != thread {
			k.parent[other] = thread
		}
	}
	if fresh {
		k.parent = append(k.parent, thread)
	}
	for _, id := range ids {
		k.ids[id] = thread
	}
	k.uids, k.of, k.next = append(k.uids, uid), append(k.of, thread), uid+1
}

// root returns the thread into which thread was finally merged.
func (k *Mailbox) root(thread uint32) uint32 {
	for k.parent[thread] != thread {
		k.parent[thread] = k.parent[k.parent[thread]]
		thread = k.parent[thread]
	}
	return thread
}

// threadOf returns a message's thread, and reports whether the message is indexed.
func (k *Mailbox) threadOf(uid uint32) (uint32, bool) {
	i, found := slices.BinarySearch(k.uids, uid)
	if !found {
		return 0, false
	}
	return k.root(k.of[i]), true
}

// Page groups uids into threads, ordered by their newest message, descending. It returns at most n
// threads starting at index first, and the total number of threads. The UIDs of each thread
// descend.
func (k *Mailbox) Page(uids []uint32, first, n int) (groups [][]uint32, total int) {
	place := make([]int32, len(k.parent)) // each thread's position in the list, from 1; 0: not seen yet
	at := len(k.uids) - 1
	for i := len(uids) - 1; i >= 0; i-- {
		for at >= 0 && k.uids[at] > uids[i] {
			at--
		}
		if at < 0 || k.uids[at] != uids[i] {
			continue
		}
		thread := k.root(k.of[at])
		if place[thread] == 0 {
			total++
			place[thread] = int32(total)
		}
		if p := int(place[thread]) - 1 - first; p >= 0 && p < n {
			if p == len(groups) {
				groups = append(groups, nil)
			}
			groups[p] = append(groups[p], uids[i])
		}
	}
	return groups, total
}

// Group returns those of uids that are in the same thread as uid, ascending.
func (k *Mailbox) Group(uids []uint32, uid uint32) []uint32 {
	thread, known := k.threadOf(uid)
	if !known {
		return []uint32{uid}
	}
	return k.all(uids, func(other uint32) bool { return other == thread })
}

// Naming returns those of uids whose threads contain one of ids, ascending.
func (k *Mailbox) Naming(uids []uint32, ids []uint64) []uint32 {
	wanted := map[uint32]bool{}
	for _, id := range ids {
		if thread, known := k.ids[id]; known {
			wanted[k.root(thread)] = true
		}
	}
	if len(wanted) == 0 {
		return nil
	}
	return k.all(uids, func(thread uint32) bool { return wanted[thread] })
}

func (k *Mailbox) all(uids []uint32, want func(thread uint32) bool) []uint32 {
	var out []uint32
	at := 0
	for _, uid := range uids {
		for at < len(k.uids) && k.uids[at] < uid {
			at++
		}
		if at < len(k.uids) && k.uids[at] == uid && want(k.root(k.of[at])) {
			out = append(out, uid)
		}
	}
	return out
}
