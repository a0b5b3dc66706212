package database

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	lib "modernc.org/sqlite/lib"

	"trivet/internal/base/lazyregexp"
	"trivet/internal/pgsql/sqlfunc"
	"trivet/internal/pgsql/zoned"
	"trivet/internal/storage/cptr"
	"trivet/internal/storage/pages"
	"trivet/internal/storage/sqliteos"
)

// Frozen is a consistent read-only view of a database file.
type Frozen struct{ s *snapshot }

// Freeze opens a read transaction on the file at path.
func Freeze(path string) (*Frozen, error) {
	s, err := openSnapshot(path, &walReaders{})
	if err != nil {
		return nil, err
	}
	if err := s.Refresh(); err != nil {
		return nil, errors.Join(err, s.close())
	}
	return &Frozen{s}, nil
}

// Digest returns the hexadecimal SHA-256 of the content. It is equal on all nodes whose files
// contain the same effects.
func (f *Frozen) Digest(ctx context.Context) (string, error) {
	h := sha256.New()
	first := true
	err := f.Each(func(page []byte) error {
		if first {
			pages.ClearLocal(page)
		}
		first = false
		h.Write(page)
		return ctx.Err()
	})
	return hex.EncodeToString(h.Sum(nil)), err
}

// Pages returns the size of the file, in pages of [ImageBytes].
func (f *Frozen) Pages() int64 { return int64(f.s.pages) }

// Page reads the page with the given number, counted from 1.
func (f *Frozen) Page(number uint32, into []byte) error { return f.s.Page(number, into) }

// Each calls do with every page, in order. do may modify the slice.
func (f *Frozen) Each(do func(page []byte) error) error {
	var page [pageSize]byte
	for number := uint32(1); number <= f.s.pages; number++ {
		if err := f.s.Page(number, page[:]); err != nil {
			return err
		}
		if err := do(page[:]); err != nil {
			return err
		}
	}
	return nil
}

// Problems runs SQLite's integrity check and returns the problems that it finds.
func (f *Frozen) Problems(ctx context.Context) (problems []string, err error) {
	f.s.c.running = ctx
	defer func() { f.s.c.running = nil }()

	// A check of a postgresql database may depend on the session, or be NOT VALID. Its violation is no damage.
	if f.s.c.hasTable(sqlfunc.CounterTable) {
		db := cptr.At[lib.Tsqlite3](f.s.c.db)
		db.Fflags |= lib.SQLITE_IgnoreChecks
		defer func() { db.Fflags &^= lib.SQLITE_IgnoreChecks }()
	}

	const most = 100
	outdated := f.outdatedIndexes()
	limit := most
	if len(outdated) > 0 { // their rows must not use up the limit
		limit = math.MaxInt32
	}

	st, _, err := f.s.c.prepare(fmt.Sprintf("PRAGMA integrity_check(%d)", limit), 0)
	if err != nil {
		return nil, err
	}
	defer st.finalize()

	for len(problems) < most {
		row, err := st.step()
		if err != nil || !row {
			return problems, err
		}

		line := st.text(0)
		index := indexProblem.FindStringSubmatch(line)
		if line != "ok" && (index == nil || !outdated[index[1]]) && !slices.Contains(problems, line) {
			problems = append(problems, line)
		}
	}
	return problems, nil
}

var indexProblem = lazyregexp.New(`^(?:row \d+ missing from|wrong # of entries in|non-unique entry in) index (.+)$`)

// outdatedIndexes returns the indexes that may have been built under other time zone rules. They are no damage:
// no query uses them until the leader has built them again.
func (f *Frozen) outdatedIndexes() map[string]bool {
	usesZone, err := f.s.c.computedIndexes()
	if err != nil || sqliteos.FindTable(f.s.c.db, zoned.Stamp()) != nil { // the integrity check names the error's cause
		return nil
	}

	maps.DeleteFunc(usesZone, func(_ string, uses bool) bool { return !uses })
	return usesZone
}

// Close ends the read transaction.
func (f *Frozen) Close() error { return f.s.close() }
