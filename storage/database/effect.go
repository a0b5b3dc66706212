package database

import (
	"context"

	lib "modernc.org/sqlite/lib"

	"trivet/internal/storage/pages"
	"trivet/internal/storage/spill"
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

// residentPages is the size from which a transaction's pages go to disk, and into the log in parts.
const residentPages = 2048

// newSpace returns a space for temporary data whose memory counts against a budget.
func newSpace(b *Budget) *spill.Space {
	return &spill.Space{Take: b.takeSpare, Give: b.give, Resident: residentPages, Overflow: true, Disk: &spill.Disk{}}
}

// SetSpool sets the directory for the temporary data of statements, and the function that
// reports whether its disk is nearly full. Call it before any database is used.
func (e *Engine) SetSpool(dir string, short func() bool) {
	e.Disk.Dir = dir
	e.space.Short = short
}

// openOverlay opens a connection whose main database is o.
func openOverlay(o *pages.Overlay) (*conn, error) {
	c, err := openConn(o.Register(), lib.SQLITE_OPEN_READWRITE, pages.FS)
	if err != nil {
		o.Unregister()
		return nil, err
	}

	c.account = &o.Account
	return c, nil
}

// replicate proposes the changes in o, which lies on the version base, and returns the resulting
// version. rows are the changed rows for the feed, or nil. snap, if not nil, is ended before the
// commit.
func (d *Database) replicate(
	ctx context.Context, base uint64, o *pages.Overlay, rows []RowChange, snap *snapshot,
) (uint64, error) {
	frees := o.Frees()
	grows := o.Growth() > 0
	shrinks := o.Shrinkage() > 0
	defer d.promiseSpace(o)()

	var send func(*Effect) error
	commit := func(ctx context.Context, whole *Effect, changes []byte) error {
		encoded, err := whole.Encode()
		if err != nil {
			return err
		}
		return d.host.Propose(ctx, base, encoded, changes, frees)
	}
	if o.Large() {
		d.wal.uploads.Add(1)
		defer d.wal.uploads.Add(-1)

		unchecked := o.Bytes()
		if shrinks { // see compact.go
			unchecked = 0
		}
		upload := d.host.Upload(base, unchecked, frees)
		defer upload.Close(ctx)

		send = func(part *Effect) error {
			if !d.partFits(frees) {
				return errCommitSpace
			}
			return upload.Send(ctx, part)
		}
		commit = upload.Commit
	}

	effect, err := o.Effect(send)
	if effect == nil {
		return base, err
	}
	changes, err := packChanges(rows)
	if err != nil {
		return 0, err
	}
	if shrinks && send != nil {
		if err := d.checkSpaceToApply(o); err != nil {
			return 0, err
		}
	}
	if snap != nil { // an open read transaction would keep the WAL from being reset
		if err := snap.end(); err != nil {
			return 0, err
		}
	}
	if err := commit(ctx, effect, changes); err != nil {
		return 0, err
	}

	if grows {
		d.engine.Disk.ExpectSize(d.path, int64(o.Pages())*pageSize)
	}
	if shrinks {
		d.engine.Checkpoint() // which truncates the file
	}
	d.newest.Store(base + 1)
	return base + 1, nil
}
