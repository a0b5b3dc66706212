package engine

import (
	"fmt"
	"slices"

	"zombiezen.com/go/sqlite"

	"trivet/internal/storage/dbfiles"
	"trivet/internal/storage/pagepatch"
)

// Mark identifies the snapshot in a later call of [Machine.StreamSince]. It may be empty.
func (s *State) Mark() string { return s.mark }

// track marks the snapshot, and finds the pages written since its base. The caller holds mu.
func (s *State) track(f *files, databases []int64) {
	names := []string{"mail.db", packFileName(f.packs.id)}
	for _, id := range databases {
		names = append(names, dbfiles.Name(id))
	}
	s.mark, s.changed = f.written.Mark(f.dir, names, s.base.Mark)
}

// choosePatches turns the sources with few changes into patches. That of an unchanged file is
// empty.
func (s *State) choosePatches() {
	for _, f := range s.sources {
		pages, known := s.changed[f.name]
		if !known {
			continue
		}

		t := pagepatch.Table{PageSize: f.pageSize, Length: f.pages,
			Pages: slices.DeleteFunc(pages, func(page uint32) bool { return int64(page) > f.pages })}
		name, ok := s.base.Next(f.name, t)
		if !ok {
			continue
		}

		f.name = name
		f.patch = &t

		f.pages = int64(len(t.Pages))
		if f.pages > 0 {
			f.pages += t.Size() / f.pageSize
		}
	}
}

// eachChanged passes the pages of a patch to do, starting with its table.
func (f *source) eachChanged(do func(page []byte) error) error {
	if f.pages == 0 {
		return nil
	}

	for page := range slices.Chunk(f.patch.Encode(), int(f.pageSize)) {
		if err := do(page); err != nil {
			return err
		}
	}

	page := make([]byte, f.pageSize)
	for _, number := range f.patch.Pages {
		if err := f.readPage(number, page); err != nil {
			return err
		}
		if err := do(page); err != nil {
			return err
		}
	}
	return nil
}

func (f *source) readPage(number uint32, into []byte) error {
	if f.userDB != nil {
		return f.userDB.Page(number, into)
	}

	found, err := f.Row("SELECT data FROM sqlite_dbpage WHERE pgno = ?",
		func(st *sqlite.Stmt) { st.ColumnBytes(0, into) }, int64(number))
	if err == nil && !found {
		err = fmt.Errorf("there is no page %d", number)
	}
	return err
}
