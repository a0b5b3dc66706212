package engine

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"trivet/internal/storage/pagepatch"
	"trivet/internal/storage/statedir"
)

// SealedPack describes a file of message bodies that receives no new ones. Unreferenced bodies are
// still deleted from it.
type SealedPack struct {
	ID   int64
	Name string // the file's name in a state stream
	Size int64  // bytes
}

// SealedPacks returns the sealed packs.
func (m *Machine) SealedPacks() ([]SealedPack, error) {
	m.swap.RLock()
	defer m.swap.RUnlock()

	if err := m.Readable(); err != nil || m.closed {
		return nil, errors.Join(err, errClosed)
	}

	var packs []SealedPack
	for _, id := range m.files.packs.sealed() {
		info, err := os.Stat(m.files.packs.path(id))
		if err != nil {
			return nil, err
		}
		packs = append(packs, SealedPack{ID: id, Name: packFileName(id), Size: info.Size()})
	}
	return packs, nil
}

// StreamWhole is like [Machine.Stream] for a backup. It includes the sealed packs, except those in
// without, which the caller already has. Restore accepts such a stream without Prepare, once the
// omitted packs have been inserted before its end.
func (m *Machine) StreamWhole(ctx context.Context, without []int64) (*State, error) {
	return m.StreamSince(ctx, without, nil)
}

// StreamSince is like [Machine.StreamWhole], but has a patch in place of each file whose changes
// since base are known and few. The caller inserts that file and its earlier patches before it.
func (m *Machine) StreamSince(
	ctx context.Context, without []int64, base *pagepatch.Base,
) (*State, error) {
	return m.streamSince(ctx, without, base, false)
}

// streamSince implements [Machine.StreamSince]. withTables also opens a view of the tables at the same
// index, for their checksum.
func (m *Machine) streamSince(
	ctx context.Context, without []int64, base *pagepatch.Base, withTables bool,
) (*State, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}

	// Open the sealed packs first, without blocking apply. They only lose chunks, so a copy may be
	// older than mail.db, but never newer.
	sealed := &State{whole: true}
	err := m.addSealedTo(sealed, without)

	s := &State{whole: true, base: base}
	if withTables {
		s.tables = &frozenTables{}
	}
	if err == nil {
		err = m.freeze(s)
	}

	s.sources = append(s.sources, sealed.sources...)
	missing := func(id int64) bool { return !s.has(id, without) }
	if err == nil && slices.ContainsFunc(s.sealed, missing) {
		if err = s.Close(); err == nil { // a pack was sealed in between
			return m.streamSince(ctx, without, base, withTables)
		}
	}

	if err != nil {
		return nil, errors.Join(fmt.Errorf("stream state: %w", err), s.Close())
	}

	s.choosePatches()
	s.measure()
	return s, nil
}

// has reports whether a pack is in s or in without.
func (s *State) has(pack int64, without []int64) bool {
	name := packFileName(pack)
	return slices.Contains(without, pack) ||
		slices.ContainsFunc(s.sources, func(f *source) bool { return f.name == name })
}

// addSealedTo adds the sealed packs that are neither in s nor in without.
func (m *Machine) addSealedTo(s *State, without []int64) error {
	packs, err := m.SealedPacks()
	if err != nil {
		return err
	}

	for _, p := range packs {
		if s.has(p.ID, without) {
			continue
		}
		if err := s.add(m.dir, p.Name); err != nil {
			return err
		}
	}
	return nil
}

// ReadPacksFrom redirects reads of bodies to other files. uri maps a pack's name in a stream to a
// SQLite URI. The state's own packs may be empty files. They receive the changes of later commands,
// and the bodies that those add are read from there.
func (m *Machine) ReadPacksFrom(uri func(name string) string) (err error) {
	m.swap.Lock()
	defer m.swap.Unlock()

	packs := m.files.packs
	packs.mu.Lock()
	defer packs.mu.Unlock()

	for i, f := range packs.table {
		own, openErr := openWriter(packs.path(f.id))
		if openErr != nil {
			return openErr
		}
		err = errors.Join(err, migrate(own, packMigrations), own.close(), f.pool.close())
		packs.table[i].pool = newPool(uri(packFileName(f.id)), packs.readers)
	}

	packs.table = append(packs.table, packFile{id: packs.id, first: FirstID(m.mailApplied + 1),
		pool: newPool(packs.path(packs.id), packs.readers)})
	return err
}

type (
	// StreamParts splits the output of [Machine.StreamWhole] into parts, whose concatenation is the
	// stream. Its Next method returns the next part, or io.EOF after StreamEnd.
	StreamParts = statedir.Parts
)

// The names of the parts that are not files.
const (
	StreamBegin = statedir.Begin
	StreamEnd   = statedir.End
)

// NewStreamParts returns a StreamParts that reads from r.
func NewStreamParts(r io.Reader) *StreamParts { return statedir.NewParts(r) }
