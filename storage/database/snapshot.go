package database

import (
	"errors"
	"fmt"
	"sync"

	"trivet/internal/storage/pages"
	"trivet/internal/storage/sqliteos"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"
)

// snapshot is one version of a file, held by a read transaction. It is the base of an overlay. Only
// revoke may be called by others than its owner.
type snapshot struct {
	readers *walReaders

	mu     sync.Mutex // guards the next three against revoke
	c      *conn
	read   *stmt
	reader *walReader // nil unless the read transaction is open

	version uint64
	pages   uint32
	first   [pageSize]byte // cached, because every transaction reads it several times
}

func openSnapshot(path string, readers *walReaders) (*snapshot, error) {
	c, err := openConn(path, lib.SQLITE_OPEN_READWRITE, "")
	if err != nil {
		return nil, err
	}

	for _, p := range []string{"query_only=ON", "wal_autocheckpoint=0", "temp_store=MEMORY", "cache_size=-1024", "writable_schema=ON"} {
		if err := c.exec("PRAGMA " + p); err != nil {
			return nil, errors.Join(err, c.close())
		}
	}
	return &snapshot{c: c, readers: readers}, nil
}

// Refresh moves to the newest version.
func (s *snapshot) Refresh() error {
	s.mu.Lock()
	defer s.mu.Unlock()

	if err := s.endLocked(); err != nil {
		return err
	}
	if err := s.c.exec("BEGIN"); err != nil {
		return err
	}
	s.reader = s.readers.add(s.revoke)

	var err error
	if s.read, err = s.c.cachedStatement(readPage); err != nil {
		return err
	}
	sqliteos.IgnoreSchema(s.read.p)
	if err := s.load(1, s.first[:]); err != nil {
		return err
	}
	s.version, _, s.pages = pages.Header(s.first[:])
	return nil
}

// end ends the read transaction, so that the WAL can be reset.
func (s *snapshot) end() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.endLocked()
}

func (s *snapshot) endLocked() error {
	if s.reader == nil {
		return nil
	}

	s.readers.remove(s.reader)
	s.reader = nil
	return s.c.exec("COMMIT")
}

// revoke ends a read transaction against its owner's will. Page then fails until the next Refresh.
func (s *snapshot) revoke(reader *walReader) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.reader == reader {
		_ = s.endLocked() // the next Refresh fails if the transaction is still open
	}
}

// Version implements [pages.Snapshot].
func (s *snapshot) Version() uint64 { return s.version }

// schemaVersion returns the version of the schema in the file's header.
func (s *snapshot) schemaVersion() int64 { return pages.SchemaVersion(s.first[:]) }

// Size implements [pages.Source].
func (s *snapshot) Size() uint32 { return s.pages }

// Page implements [pages.Source].
func (s *snapshot) Page(number uint32, into []byte) error {
	if number == 1 {
		copy(into, s.first[:])
		return nil
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.reader == nil {
		return errReaderEnded
	}
	return s.load(number, into)
}

func (s *snapshot) load(number uint32, into []byte) error {
	lib.Xsqlite3_bind_int64(s.c.tls, s.read.p, 1, int64(number))
	row, err := s.read.step()
	if err == nil && !row {
		err = fmt.Errorf("there is no page %d", number)
	}
	if err == nil {
		p := lib.Xsqlite3_column_blob(s.c.tls, s.read.p, 0)
		copy(into, libc.GoBytes(p, pageSize))
	}

	s.read.reset()
	return err
}

func (s *snapshot) close() error { return errors.Join(s.end(), s.c.close()) }
