package sql

import (
	"context"
	"crypto/rand"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"zombiezen.com/go/sqlite"

	"trivet/storage/database"
	"trivet/storage/engine"
)

// Hold briefly blocks statements on the given databases, until release is called or the hold times
// out. It skips a database that is already held.
func (s sessions) Hold(ids []int64) (release func()) {
	ctx, cancel := context.WithTimeout(context.Background(), database.HoldTime)
	defer cancel()

	var held []func()
	for _, id := range ids {
		if releaseOne, err := s.host(id).Hold(ctx, database.HoldTime); err == nil {
			held = append(held, releaseOne)
		}
	}

	return func() {
		for _, releaseOne := range held {
			releaseOne()
		}
		for _, id := range ids {
			s.host(id).Checkpointed()
		}
	}
}

// host is the [database.Host] of one database. All its sessions share it, and call it concurrently.
type host struct {
	*database.Database
	store *Store
	id    int64
	dates atomic.Pointer[dateColumns] // see [checkedSession.dateColumns]

	mu    sync.Mutex // protects the cached fields below
	asOf  uint64     // their catalogue generation plus 1; 0: not loaded
	quota int64      // in pages
	feed  bool
}

// host returns the host of a database, creating it on first use.
func (s *Store) host(id int64) *host {
	s.mu.Lock()
	defer s.mu.Unlock()

	h := s.open[id]
	if h == nil {
		h = newHost(s, id)
		s.open[id] = h
	}
	return h
}

func newHost(s *Store, id int64) *host {
	h := &host{store: s, id: id}
	h.Database = s.executor.Database(s.engine.DatabasePath(id), h)
	return h
}

// sessions implements [engine.Sessions].
type sessions struct{ *Store }

// Replaced makes sessions reopen the database files after a restore.
func (s sessions) Replaced() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, h := range s.open {
		h.Replaced()
	}
}

// closeUnused closes the connections to purged databases until ctx ends, and then all open databases.
func (s *Store) closeUnused(ctx context.Context) {
	for {
		select {
		case <-s.purges.Changed():
			s.releasePurged(ctx)
		case <-ctx.Done():
			s.closeAll()
			return
		}
	}
}

// releasePurged closes the connections to the databases that no longer exist. A deleted file keeps its
// space while it is open.
func (s *Store) releasePurged(ctx context.Context) {
	s.mu.Lock()
	open := maps.Clone(s.open) // first, so that a new database does not count as purged
	s.mu.Unlock()

	existing, err := engine.List(ctx, s.engine, "SELECT id FROM database ORDER BY id", engine.FirstInteger)
	if err != nil {
		return // the state is being closed or replaced, which closes all connections
	}

	for id, h := range open {
		if _, exists := slices.BinarySearch(existing, id); !exists {
			h.Replaced()
		}
	}
}

// closeAll closes all open databases.
func (s *Store) closeAll() {
	s.mu.Lock()
	open := s.open
	s.open = map[int64]*host{}
	s.mu.Unlock()

	for _, h := range open {
		h.Close()
	}
}

// QuotaPages implements [database.Host].
func (h *host) QuotaPages() int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.reloadSettings()
	return h.quota
}

// Feed implements [database.Host].
func (h *host) Feed() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.reloadSettings()
	return h.feed
}

// reloadSettings reloads quota and feed if the catalogue has changed. The caller holds mu.
func (h *host) reloadSettings() {
	asOf := h.store.catalogue.Load() + 1
	if h.asOf == asOf {
		return
	}

	err := h.store.engine.Read(context.Background(), func(c *engine.Conn) error {
		_, err := c.Row("SELECT quota, feed FROM database WHERE id = ?", func(st *sqlite.Stmt) {
			h.quota = (st.ColumnInt64(0) + 4095) / 4096
			h.feed = st.ColumnBool(1)
		}, h.id)
		return err
	})
	if err == nil {
		h.asOf = asOf
	}
}

// Propose implements [database.Host]. It replicates an effect that was computed on version base, in
// parts if it exceeds effectPart.
func (h *host) Propose(ctx context.Context, base uint64, effect, changes []byte, frees bool) error {
	e, err := database.DecodeEffect(effect)
	if err != nil {
		return err
	}

	change := changeDatabase{ID: h.id, Base: base, Pages: e.Pages, Changes: changes, frees: frees}
	if len(effect) <= effectPart {
		change.Effect = effect
		return h.commit(ctx, change, len(effect))
	}

	err = h.sendParts(ctx, &change, effect)
	defer h.store.discardParts(ctx, change.Key)
	if err != nil {
		return SQLErrorOf(err)
	}
	return h.commit(ctx, change, len(effect))
}

// commit proposes the command that applies an effect of the given size. It returns
// [database.ErrVersion] if the database no longer has the version change.Base.
func (h *host) commit(ctx context.Context, change changeDatabase, bytes int) error {
	if h.store.observer != nil {
		h.store.observer.Effect(bytes)
	}

	var version uint64
	if _, err := h.store.engine.Propose(ctx, kindChangeDatabase, nil, change,
		&version); err != nil {
		return SQLErrorOf(err)
	}
	if version == 0 {
		return database.ErrVersion
	}
	return nil
}

// sendParts proposes an effect in parts, ahead of the command that applies it, so that small commands
// need not wait behind a large one. It sets change.Key and change.Parts, even if it fails.
func (h *host) sendParts(ctx context.Context, change *changeDatabase, effect []byte) error {
	change.Key = make([]byte, 16)
	rand.Read(change.Key)

	parts := slices.Collect(slices.Chunk(effect, effectPart))
	change.Parts = len(parts)

	e := h.store.engine
	return e.SendParts(ctx, len(parts), func(ctx context.Context, n int) error {
		return e.Decide(ctx, kindPutEffectPart, putEffectPart{change.Key, n, parts[n], change.frees})
	})
}
