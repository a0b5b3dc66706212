package engine

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"zombiezen.com/go/sqlite"

	"trivet/internal/storage/dbfiles"
	"trivet/internal/storage/pagepatch"
	"trivet/internal/storage/statedir"
	"trivet/storage/database"
)

// State is a consistent snapshot of the whole state, ready to be sent. It holds a read transaction
// on every file until Close. Nothing is copied to disk, but the WAL files grow meanwhile.
// It is not safe for concurrent use.
type State struct {
	whole   bool    // the sealed packs are among sources
	sealed  []int64 // IDs of the sealed packs
	lacks   []int64 // see [State.Lacks]
	sources []*source
	size    int64
	index   uint64

	base    *pagepatch.Base // nil unless this is for an incremental backup
	mark    string
	changed map[string][]uint32 // pages written since base, by file
	tables  *frozenTables       // nil unless this is for [Engine.StreamChecked]
}

// Stream opens a snapshot of the current state. Commands continue to be applied.
func (m *Machine) Stream(ctx context.Context) (*State, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}

	s := &State{}
	if err := m.freeze(s); err != nil {
		return nil, errors.Join(fmt.Errorf("stream state: %w", err), s.Close())
	}

	s.measure()
	return s, nil
}

// measure computes what [State.Size] returns. The sources must be final.
func (s *State) measure() {
	s.size = int64(len(s.head())) + 1
	for _, f := range s.sources {
		s.size += int64(len(f.head())) + f.pages*f.pageSize + sha256.Size
	}
}

// Size returns the exact number of bytes that WriteTo writes.
func (s *State) Size() int64 { return s.size }

// Index returns the index of the last command in the snapshot.
func (s *State) Index() uint64 { return s.index }

// Lacks returns the users' databases that are omitted because this node's copies are behind.
func (s *State) Lacks() []int64 { return s.lacks }

// Close ends the read transactions.
func (s *State) Close() error {
	var errs []error
	for _, f := range s.sources {
		errs = append(errs, f.close())
	}

	s.sources = nil
	s.tables.close()
	return errors.Join(errs...)
}

// WriteTo implements [io.WriterTo]. It writes page by page, in bounded memory.
func (s *State) WriteTo(w io.Writer) (int64, error) {
	counted := &countingWriter{w: w}
	out := bufio.NewWriterSize(counted, 256<<10)
	out.Write(s.head())

	for len(s.sources) > 0 {
		f := s.sources[0]
		if err := f.write(out); err != nil {
			return counted.n, fmt.Errorf("stream %s: %w", f.name, err)
		}
		s.sources = s.sources[1:] // release it now, so that its WAL stops growing
		if err := f.close(); err != nil {
			return counted.n, fmt.Errorf("stream %s: %w", f.name, err)
		}
	}

	out.WriteByte(0)
	err := out.Flush()
	return counted.n, err
}

// head returns the first bytes of the stream.
func (s *State) head() []byte {
	if s.whole {
		return []byte(statedir.WholeMagic)
	}

	b := binary.AppendUvarint([]byte(statedir.Magic), uint64(len(s.sealed)))
	for _, id := range s.sealed {
		b = binary.AppendUvarint(b, uint64(id))
	}
	return b
}

type countingWriter struct {
	w io.Writer
	n int64
}

func (c *countingWriter) Write(p []byte) (int, error) {
	n, err := c.w.Write(p)
	c.n += int64(n)
	return n, err
}

// source is a database with an open read transaction.
type source struct {
	*Conn
	userDB          *database.Frozen // set instead of Conn for a user's database
	name            string
	pageSize, pages int64            // as sent
	patch           *pagepatch.Table // nil if the file is sent whole
}

func (f *source) close() error {
	if f.userDB != nil {
		return f.userDB.Close()
	}
	return f.Conn.close()
}

// freeze opens read transactions on all mutable files, between two batches.
func (m *Machine) freeze(s *State) error {
	m.mu.Lock()
	err := m.reopen()
	if err == nil && s.tables != nil {
		s.tables.mail, s.tables.databases, err = m.freezeTables()
	}

	var databases *dbfiles.View
	if err == nil {
		databases, err = m.freezeFiles(s)
	}
	if err == nil && s.base != nil {
		s.track(m.files, databases.IDs)
	}
	m.mu.Unlock()

	if err != nil {
		return err
	}
	defer databases.Close()

	s.lacks = databases.Behind
	for _, id := range s.lacks {
		m.log.Warn(
			"a database is omitted from the snapshot: this node has no intact copy",
			"database", id)
	}

	for _, id := range databases.IDs {
		file, err := databases.Take(id)
		if err != nil {
			m.markUnreadable(id, err)
			return fmt.Errorf("%s: %w", dbfiles.Name(id), err)
		}
		s.sources = append(s.sources, &source{userDB: file, name: dbfiles.Name(id),
			pageSize: database.ImageBytes, pages: file.Pages()})
	}
	return nil
}

// freezeFiles opens read transactions on mail.db and the open pack, and returns a view of the
// users' databases at the same index. The caller holds mu.
func (m *Machine) freezeFiles(s *State) (*dbfiles.View, error) {
	s.index = min(m.mailApplied, m.applied.Load())
	// The receiver reads the last applied index from the files; see Machine.use.
	if err := m.files.packs.mark(s.index); err != nil {
		return nil, err
	}

	s.sealed = m.files.packs.sealed()
	for _, name := range []string{"mail.db", packFileName(m.files.packs.id)} {
		if err := s.add(m.files.dir, name); err != nil {
			return nil, err
		}
	}
	return m.freezeDatabases()
}

// add opens a read transaction on a file.
func (s *State) add(dir, name string) error {
	c, err := openReader(filepath.Join(dir, name))
	if err != nil {
		return err
	}

	f := &source{Conn: c, name: name}
	s.sources = append(s.sources, f)
	if err := f.freeze(); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// freeze begins the read transaction, and notes the size and number of the file's pages in it.
func (f *source) freeze() error {
	if _, err := f.Exec("BEGIN"); err != nil {
		return err
	}

	// The first read starts the snapshot.
	if _, err := f.Row("SELECT count(*) FROM sqlite_schema", nil); err != nil {
		return err
	}
	if _, err := f.Row("PRAGMA page_size",
		func(st *sqlite.Stmt) { f.pageSize = st.ColumnInt64(0) }); err != nil {
		return err
	}

	_, err := f.Row("PRAGMA page_count", func(st *sqlite.Stmt) { f.pages = st.ColumnInt64(0) })
	return err
}

// head returns the encoded head of the file.
func (f *source) head() []byte {
	return statedir.FileHead{Name: f.name, PageSize: f.pageSize, Pages: f.pages}.Encode()
}

func (f *source) write(out *bufio.Writer) error {
	out.Write(f.head())
	h := sha256.New()
	sent := int64(0)
	err := f.each(func(page []byte) error {
		h.Write(page)
		sent++
		_, err := out.Write(page)
		return err
	})
	if err != nil {
		return err
	}
	if sent != f.pages {
		return fmt.Errorf("%d pages, not %d", sent, f.pages)
	}

	_, err = out.Write(h.Sum(nil))
	return err
}

// each passes every page to do, in order.
func (f *source) each(do func(page []byte) error) error {
	if f.patch != nil {
		return f.eachChanged(do)
	}
	if f.userDB != nil {
		return f.userDB.Each(do)
	}

	page := make([]byte, f.pageSize)
	var failed error
	err := f.Rows("SELECT data FROM sqlite_dbpage ORDER BY pgno", func(st *sqlite.Stmt) bool {
		page = page[:st.ColumnBytes(0, page)]
		failed = do(page)
		return failed == nil
	})
	return errors.Join(err, failed)
}
