package database

import (
	"context"

	lib "modernc.org/sqlite/lib"

	"trivet/storage/internal/pages"
)

// Effect is the set of bytes that a transaction changed in a database file.
type Effect = pages.Effect

// DecodeEffect decodes the output of [Effect.Encode].
func DecodeEffect(b []byte) (*Effect, error) { return pages.DecodeEffect(b) }

// ErrVersion means that an effect was computed on another version of the file.
var ErrVersion = pages.ErrVersion

// MaxBytes is the maximum size of a database file.
const MaxBytes = pages.MaxBytes

const (
	pageSize = pages.Size
	maxPages = MaxBytes / pageSize
)

// newOverlay returns an empty overlay whose pages count against a budget.
func newOverlay(b *Budget) *pages.Overlay {
	return pages.NewOverlay(pages.Budget{Take: b.take, Give: b.give})
}

// openOverlay opens a connection whose main database is o.
func openOverlay(o *pages.Overlay) (*conn, error) {
	c, err := openConn(o.Register(), lib.SQLITE_OPEN_READWRITE, pages.FS)
	if err != nil {
		o.Unregister()
	}
	return c, err
}

// replicate proposes the changes in o, which lies on the version base, and returns the resulting
// version. rows are the changed rows for the feed, or nil. snap, if not nil, is ended first.
func (d *Database) replicate(
	ctx context.Context, base uint64, o *pages.Overlay, rows []RowChange, snap *snapshot,
) (uint64, error) {
	effect, err := o.Effect()
	if effect == nil {
		return base, err
	}
	frees := o.Frees()
	encoded, err := effect.Encode()
	if err != nil {
		return 0, err
	}
	changes, err := packChanges(rows)
	if err != nil {
		return 0, err
	}
	if snap != nil { // an open read transaction would keep the WAL from being reset
		if err := snap.end(); err != nil {
			return 0, err
		}
	}
	if err := d.host.Propose(ctx, base, encoded, changes, frees); err != nil {
		return 0, err
	}
	d.newest.Store(base + 1)
	return base + 1, nil
}
