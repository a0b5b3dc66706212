package tier

import (
	"context"
	"path"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// Usage counts what tiered storage holds.
type Usage struct {
	Messages int64 `json:"messages"`
	Bytes    int64 `json:"bytes"` // of those messages, compressed
	Objects  int64 `json:"objects"`
	Stored   int64 `json:"stored"`  // bytes of all objects, including deleted mail
	Leaving  int64 `json:"leaving"` // messages that are still at a former destination
	Lost     int64 `json:"lost"`    // messages in missing or damaged objects
}

// Usage returns the current counts.
func (s *Store) Usage(ctx context.Context) (u Usage, err error) {
	err = s.engine.Read(ctx, func(c *engine.Conn) error {
		_, err := c.Row(`SELECT sum(bodies), sum(live), sum(size > 0), sum(size),
			sum(bodies * (NOT current OR owner = 'other')), sum(bodies * lost) FROM `+objectTables,
			func(st *sqlite.Stmt) {
				n := st.ColumnInt64
				u = Usage{n(0), n(1), n(2), n(3), n(4), n(5)}
			})
		return err
	})
	return u, engine.ReadError("count the moved mail", err)
}

// Folders returns the paths of the places that this cluster needs.
func (s *Store) Folders(ctx context.Context) ([]string, error) {
	places, err := s.places(ctx, placeInUse)
	paths := make([]string, len(places))
	for i, p := range places {
		paths[i] = p.path()
	}
	return paths, err
}

// OwnFolders returns the places that this cluster may write to.
func (s *Store) OwnFolders(ctx context.Context) (folders []Destination, _ error) {
	places, err := s.places(ctx, "owner <> 'other'")
	for _, p := range places {
		folders = append(folders, Destination{p.path(), p.Access})
	}
	return folders, err
}

// Reach returns an error unless the marker of a folder is readable.
func (s *Store) Reach(ctx context.Context, folder Destination) error {
	location, name := path.Split(folder.Location)
	parent := Destination{strings.TrimSuffix(location, "/"), folder.Access}
	_, err := s.reach(ctx, place{Policy: Policy{Destination: parent}, folder: name})
	return err
}

// LostMessages names the first messages whose bodies are lost. It reads all mailboxes.
func (s *Store) LostMessages(ctx context.Context) ([]string, error) {
	return s.messageNames(ctx, "lost")
}

// CacheStats returns the counters of this node's cache.
func (s *Store) CacheStats() CacheStats {
	s.cache.mu.Lock()
	defer s.cache.mu.Unlock()
	return s.cache.stats
}

// Used reports whether the state has a current or a former destination.
func (s *Store) Used(ctx context.Context) (bool, error) {
	places, err := s.places(ctx, "true")
	return len(places) > 0, err
}

// MostlyUnindexed reports whether this node's search index lacks most moved bodies.
func (s *Store) MostlyUnindexed(ctx context.Context) (bool, error) {
	if err := s.Index.AwaitOpen(ctx); err != nil {
		return false, err
	}
	found, err := engine.List(ctx, s.engine, `SELECT 1 WHERE (SELECT sum(bodies) FROM tier_object) <
		2 * (SELECT count(*) FROM tier_body WHERE message_id > ?)`, scanID, s.Index.Mark())
	return len(found) > 0, err
}
