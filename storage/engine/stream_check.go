package engine

import (
	"context"
	"errors"
	"slices"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/internal/storage/dbfiles"
	"trivet/internal/storage/pagepatch"
)

// CheckedState is a snapshot for a backup, whose message bodies have been checked.
type CheckedState struct {
	*State
	Damaged      int      // the number of bodies that no node could supply
	DamagedPacks []string // the files that hold them
	Checksum     Checksum // zero if it was not computed
	Unreadable   error    // why a table could not be read for the checksum
}

// StreamOptions are the parameters of [Engine.StreamChecked].
type StreamOptions struct {
	Without []int64 // see [Machine.StreamSince]
	Base    *pagepatch.Base
	Checked uint64 // the log index of Base; a patch is checked only for later bodies
	// ChecksumBytes is how much the checksum may read of tables that the stream leaves out.
	ChecksumBytes int64
}

// StreamChecked is like [Machine.StreamSince]. Pages are copied without being understood, so it
// first decodes the bodies that the stream adds to a backup, and repairs them from other nodes.
func (e *Engine) StreamChecked(ctx context.Context, o StreamOptions) (s CheckedState, err error) {
	if s.State, err = e.machine.streamSince(ctx, o.Without, o.Base, true); err != nil {
		return s, err
	}

	if suspect := e.suspectPacks(ctx, s.State, FirstID(o.Checked+1)); len(suspect) > 0 {
		if err := errors.Join(s.Close(), e.verifyPacks(ctx, suspect, &s)); err != nil {
			return s, err
		}
		if s.State, err = e.machine.streamSince(ctx, o.Without, &pagepatch.Base{}, true); err != nil {
			return s, err
		}
	}

	if s.omittedTableBytes() <= o.ChecksumBytes {
		s.Checksum, s.Unreadable = e.machine.checksum(ctx, s.tables.mail, s.tables.databases)
	}

	s.tables.close()
	if err := ctx.Err(); err != nil {
		return s, errors.Join(err, s.Close())
	}
	return s, nil
}

// frozenTables is a second view of a snapshot's tables, for their checksum.
type frozenTables struct {
	mail      *Conn
	databases *dbfiles.View
}

func (t *frozenTables) close() {
	if t != nil && t.mail != nil {
		t.mail.close()
		t.databases.Close()
		t.mail = nil
	}
}

func (f *source) isPack() bool { return strings.HasPrefix(f.name, "packs/") }

// omittedTableBytes returns the size of the files with tables of which only patches are sent.
func (s *State) omittedTableBytes() (size int64) {
	for _, f := range s.sources {
		if f.patch != nil && !f.isPack() {
			size += f.patch.Length * f.pageSize
		}
	}
	return size
}

// suspectPacks returns the packs of a snapshot in which a chunk cannot be read or fails its
// checksum. In a pack that is sent as a patch, it begins with the chunk firstNew.
func (e *Engine) suspectPacks(ctx context.Context, s *State, firstNew int64) (names []string) {
	var plain []byte
	for _, f := range s.sources {
		if !f.isPack() {
			continue
		}

		first := int64(0)
		if f.patch != nil {
			first = firstNew
		}

		var damage error
		err := f.Rows("SELECT data FROM chunk WHERE id >= ?", func(st *sqlite.Stmt) bool {
			plain, damage = e.machine.decoder.DecodeAll(ColumnBytes(st, 0), plain[:0])
			return damage == nil && ctx.Err() == nil
		}, first)
		if err != nil || damage != nil {
			name, _ := pagepatch.Split(f.name)
			names = append(names, name)
		}
	}
	return names
}

// verifyPacks verifies and repairs the bodies in some packs, and adds those that stay damaged to s.
func (e *Engine) verifyPacks(ctx context.Context, packs []string, s *CheckedState) error {
	type row struct {
		id, size int64
		hash     []byte
	}

	var rows []row
	inPacks := func(chunk int64) bool {
		f, _ := e.machine.files.packs.find(chunk)
		return slices.Contains(packs, packFileName(f.id))
	}

	err := e.Read(ctx, func(c *Conn) error {
		return c.Rows("SELECT id, size, hash, chunks FROM message WHERE refs > 0", func(st *sqlite.Stmt) bool {
			if id := st.ColumnInt64(0); slices.ContainsFunc(decodeChunks(id, ColumnBytes(st, 3)), inPacks) {
				rows = append(rows, row{id, st.ColumnInt64(1), ColumnBytes(st, 2)})
			}
			return true
		})
	})

	for _, r := range rows {
		v := &verifier{engine: e}
		v.body(ctx, r.id, r.size, r.hash)
		if ctx.Err() != nil {
			return ctx.Err()
		}

		if len(v.Problems) > 0 {
			s.Damaged++
			s.DamagedPacks = packs
		}
	}
	return ReadError("check bodies", err)
}
