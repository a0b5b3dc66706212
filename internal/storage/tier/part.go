package tier

import (
	"context"
	"sync/atomic"

	"golang.org/x/sync/singleflight"

	"trivet/internal/base/concurrent"
	"trivet/storage/engine"
	"trivet/storage/search"
)

// Store is the tiered storage of one state.
type Store struct {
	Index *search.Index // this node's, which would otherwise have to download moved bodies

	engine *engine.Engine
	short  func() bool // reports whether disk space is low

	connector atomic.Pointer[Connector]
	buckets   concurrent.Map // Bucket by Destination
	cache     *cache
	suspects  concurrent.Map // IDs of the objects that a read found missing or damaged
	probing   singleflight.Group
	restoring restoring

	configure, reserve, fill, release, bringBack, retire, forget, markLost *engine.Command
}

// New registers this package's schema and commands with e and returns the Store. short may be nil.
func New(e *engine.Engine, index *search.Index, short func() bool) *Store {
	s := &Store{engine: e, Index: index, cache: newCache(e.LocalDir("tier")),
		short: func() bool { return short != nil && short() }}
	var commands engine.Commands
	s.configure = engine.Declare(&commands, 510, applyConfigure).Since(9).Freeing()
	s.reserve = engine.Declare(&commands, 511, applyReserve).Since(9).Freeing()
	s.fill = engine.Declare(&commands, 512, s.applyFill).Since(9).Freeing()
	s.release = engine.Declare(&commands, 513, s.applyRelease).Since(9).Freeing()
	s.bringBack = engine.Declare(&commands, 514, applyBringBack).Since(9)
	s.retire = engine.Declare(&commands, 515, applyRetire).Since(9).Freeing()
	s.forget = engine.Declare(&commands, 516, applyForget).Since(9).Freeing()
	s.markLost = engine.Declare(&commands, 517, applyMarkLost).Since(9).Freeing()
	e.Register(engine.Part{
		Schema: schema, Tables: tables, Commands: commands, Recounts: recounts,
		Triggers: []engine.Trigger{engine.On(collected), engine.On(disown)},
		Remote:   s,
		Verify:   s.verify,
		Run: func(ctx context.Context) {
			<-ctx.Done()
			s.cache.close()
		},
	})
	return s
}

var schema = []engine.Step{{Version: 43, Piece: 1, SQL: []string{
	// New objects go to the current place, if there is one. owner is 'self', 'restore' for a place
	// that a running restore has made, or 'other' for that of the cluster whose copy this state is.
	`CREATE TABLE tier_place (folder TEXT PRIMARY KEY, location TEXT NOT NULL, access TEXT NOT NULL,
		after INTEGER NOT NULL, cache INTEGER NOT NULL, current INTEGER NOT NULL, owner TEXT NOT NULL)
		STRICT, WITHOUT ROWID`,
	// state only advances: 'reserved' before the upload, 'filled' once it was read back, 'released'
	// once the packs have dropped its bodies, 'retired' when it is no longer needed. bodies and live
	// count the bodies in use and their bytes. retired is a log index, retired_at its time.
	`CREATE TABLE tier_object (id INTEGER PRIMARY KEY, folder TEXT NOT NULL, name TEXT NOT NULL,
		state TEXT NOT NULL, key BLOB, sum BLOB, size INTEGER NOT NULL DEFAULT 0,
		bodies INTEGER NOT NULL DEFAULT 0, live INTEGER NOT NULL DEFAULT 0,
		purge INTEGER NOT NULL DEFAULT 0, lost INTEGER NOT NULL DEFAULT 0,
		retired INTEGER NOT NULL DEFAULT 0, retired_at INTEGER NOT NULL DEFAULT 0) STRICT`,
	`CREATE TABLE tier_body (message_id INTEGER PRIMARY KEY, object_id INTEGER NOT NULL,
		start INTEGER NOT NULL, length INTEGER NOT NULL) STRICT`,
	`CREATE INDEX tier_body_object ON tier_body (object_id)`,
}}}

var tables = []engine.Table{
	{Rank: 510, Name: "tier_place", Key: "folder"},
	{Rank: 511, Name: "tier_object", Key: "id"},
	{Rank: 512, Name: "tier_body", Key: "message_id"},
}

var recounts = []string{
	`SELECT 'object ' || name || ' of tiered storage: wrong counters' FROM tier_object o
	WHERE (bodies, live) <> (SELECT count(*), ifnull(sum(length), 0) FROM tier_body WHERE object_id = o.id)`,
	`SELECT 'message ' || message_id || ': its object in tiered storage is unknown' FROM tier_body
	WHERE object_id NOT IN (SELECT id FROM tier_object JOIN tier_place USING (folder) WHERE NOT retired)`,
}

// SQL for erasures.
const (
	// Purge marks the objects that may contain a deleted body, so that the mover replaces them.
	Purge = "UPDATE tier_object SET purge = 1 WHERE (live < size OR bodies = 0)"
	// Purging is true while a marked object exists.
	Purging = "EXISTS (SELECT 1 FROM tier_object WHERE purge)"
	// Replacing is like Purging, but ignores lost objects, which cannot be replaced before a repair.
	Replacing = "EXISTS (SELECT 1 FROM tier_object WHERE purge AND NOT lost)"
)
