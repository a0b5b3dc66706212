package raft

import (
	"sync/atomic"

	hraft "github.com/hashicorp/raft"
)

// maxRecentBytes is the size of the largest cached entry. The library's LogCache limits only the
// number of entries.
const maxRecentBytes = 32 << 10

// entryCache caches the newest entries, which are read again at once: by the leader for each follower,
// and by a follower to apply them. It is nil on a single node.
type entryCache []atomic.Pointer[hraft.Log]

func newRecent(cfg Config) entryCache {
	if cfg.Listener == nil {
		return nil
	}
	return make(entryCache, 2*maxAppendEntries)
}

func (r entryCache) put(entry hraft.Log) {
	if r != nil && len(entry.Data) <= maxRecentBytes {
		r[entry.Index%uint64(len(r))].Store(new(entry))
	}
}

func (r entryCache) get(index uint64, into *hraft.Log) bool {
	if r == nil {
		return false
	}

	entry := r[index%uint64(len(r))].Load()
	if entry == nil || entry.Index != index {
		return false
	}

	*into = *entry
	return true
}

func (r entryCache) clear() {
	for i := range r {
		r[i].Store(nil)
	}
}
