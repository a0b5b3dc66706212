package database

import (
	"errors"
	"fmt"
	"os"

	"trivet/internal/base/crypt"
	"trivet/internal/storage/pages"
	"trivet/internal/storage/sqliteos"

	lib "modernc.org/sqlite/lib"
)

// File applies replicated effects to a database. It is this node's only connection that writes to
// the file, and is not safe for concurrent use.
type File struct {
	path            string
	c               *conn
	scratch         [pageSize]byte
	began           bool // a transaction with whole effects is open
	stage           stage
	abandonedUpload string // the key of an upload for which the disk was too full
	version         uint64 // number of effects applied, including uncommitted ones
	index           uint64 // log index of the last of them
	pages           uint32
	before          struct {
		version, index uint64
		pages          uint32
	}
}

// ImageBytes is the size of the result of [Image].
const ImageBytes = pageSize

// Image returns the content of a new database: one page.
func Image() ([]byte, error) { return ImageAfter(nil) }

// ImageAfter is like [Image] for a database in which statements have run. They must not need a
// second page, as a table does.
func ImageAfter(statements []string) ([]byte, error) {
	o := pages.NewOverlay(newSpace(NewBudget(0)))
	c, err := openOverlay(o)
	if err != nil {
		return nil, err
	}
	defer o.Unregister()
	defer c.close()

	o.Rebase(pages.Empty{}, 16, false)
	pragmas := []string{"PRAGMA page_size=4096", "PRAGMA journal_mode=MEMORY", "PRAGMA encoding='UTF-8'", "PRAGMA user_version=1", "PRAGMA user_version=0"}
	for _, sql := range append(pragmas, statements...) {
		if err := c.exec(sql); err != nil {
			return nil, fmt.Errorf("create an empty database: %w", err)
		}
	}

	if image := o.Image(); image != nil {
		return image, nil
	}
	return nil, errors.New("create an empty database: the result is not one page")
}

// Create durably creates the file of a new database, replacing any existing one.
func Create(path string, image []byte, index uint64) error {
	if len(image) != pageSize {
		return fmt.Errorf("create %s: the image has %d bytes", path, len(image))
	}

	for _, suffix := range []string{"-wal", "-shm"} {
		if err := os.Remove(path + suffix); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}

	page := append([]byte{}, image...)
	pages.Stamp(page, 0, index)

	f, err := crypt.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_WRONLY)
	if err != nil {
		return err
	}

	_, err = f.Write(page)
	if err == nil {
		err = f.Sync()
	}

	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, os.Remove(path)) // it may be readable without being durable
	}
	return nil
}

// OpenFile opens the file of a database.
func OpenFile(path string) (*File, error) {
	c, err := openConn(path, lib.SQLITE_OPEN_READWRITE, "")
	if err != nil {
		return nil, fmt.Errorf("open the file: %w", err)
	}

	f := &File{path: path, c: c}

	// With writable_schema, pages are accessible even if the schema is malformed.
	for _, p := range []string{"journal_mode=WAL", "synchronous=NORMAL", "wal_autocheckpoint=0", "temp_store=MEMORY", "cache_size=-2048", "writable_schema=ON"} {
		if err := c.exec("PRAGMA " + p); err != nil {
			return nil, errors.Join(fmt.Errorf("open the file: pragma %s: %w", p, err), c.close())
		}
	}

	if err := errors.Join(f.ignoreSchema(), f.readHeader()); err != nil {
		return nil, errors.Join(fmt.Errorf("open the file: %w", err), c.close())
	}
	return f, nil
}

// ignoreSchema keeps the connection from loading the schema again. It would do that with what it
// remembers of pages that have since been overwritten, and could take the file for corrupt.
func (f *File) ignoreSchema() error {
	for _, sql := range []string{readPage, writePage} {
		st, err := f.c.cachedStatement(sql)
		if err != nil {
			return err
		}
		sqliteos.IgnoreSchema(st.p)
	}
	return nil
}

func (f *File) readHeader() error {
	found, err := f.c.row(readPage, func(st *stmt) { f.header(st.bytes(0)) }, int64(1))
	if err == nil && !found {
		err = errors.New("the file is empty")
	}
	return err
}

func (f *File) header(page []byte) {
	f.version, f.index, f.pages = pages.Header(page)
}

const (
	readPage  = "SELECT data FROM sqlite_dbpage WHERE pgno = ?"
	writePage = "INSERT INTO sqlite_dbpage (pgno, data, schema) VALUES (?, ?, 'main')"
)

// Version returns the number of effects in the file.
func (f *File) Version() uint64 { return f.version }

// Index returns the log index of the last effect in the file.
func (f *File) Index() uint64 { return f.index }

// Pages returns the size of the file, in pages of 4096 bytes.
func (f *File) Pages() uint32 { return f.pages }

// Path returns the path of the file.
func (f *File) Path() string { return f.path }

// Apply applies an effect that was computed on version base, in a transaction that Commit ends. It
// skips an effect that the file already contains, and returns [ErrVersion] if the version differs.
// Any other error is a fault of this node, and the caller must roll back.
func (f *File) Apply(index, base uint64, encoded []byte) error {
	if index <= f.index {
		return nil
	}

	e, err := DecodeEffect(encoded)
	if err != nil {
		return err
	}
	return f.ApplyEffect(index, base, e)
}

// ApplyEffect is like [File.Apply] for a decoded effect.
func (f *File) ApplyEffect(index, base uint64, e *Effect) error {
	if index <= f.index {
		return nil
	}
	if base != f.version {
		return ErrVersion
	}
	if err := f.Unstage(); err != nil {
		return err
	}

	if f.began && f.pages != f.before.pages {
		// sqlite_dbpage does not find pages that were added in the current transaction. Committing
		// early is safe: the effects are in the log, and are skipped on a retry.
		if err := f.Commit(); err != nil {
			return err
		}
	}

	if !f.began {
		if err := f.c.exec("BEGIN IMMEDIATE"); err != nil {
			return err
		}
		f.noteBegin()
	}
	return f.patch(index, e)
}

// noteBegin records the state to which [File.Rollback] returns.
func (f *File) noteBegin() {
	f.began = true
	f.before.version = f.version
	f.before.index = f.index
	f.before.pages = f.pages
}

func (f *File) write(number uint32, page []byte) error {
	return f.c.exec(writePage, int64(number), page)
}

// patch writes an effect in the open transaction, stamps the first page with the new version and the log
// index, and truncates a file that has shrunk.
func (f *File) patch(index uint64, e *Effect) error {
	page := f.scratch[:]
	if err := pages.Apply(e, page, f.read, f.write); err != nil {
		return err
	}

	shrunk := e.Pages < f.pages
	f.version = f.version + 1
	f.index = index
	f.pages = e.Pages
	pages.Stamp(page, f.version, index)

	if err := f.c.exec(writePage, int64(1), page); err != nil || !shrunk {
		return err
	}
	return f.c.exec(writePage, int64(e.Pages)+1, nil) // truncates the file before this page
}

// read reads a page. One beyond the end of the file is empty.
func (f *File) read(number uint32, into []byte) error {
	clear(into)
	if number > f.pages {
		return nil
	}
	_, err := f.c.row(readPage, func(st *stmt) { copy(into, st.bytes(0)) }, int64(number))
	return err
}

// Commit makes the effects applied visible.
func (f *File) Commit() error {
	if !f.began {
		return nil
	}
	if err := f.c.exec("COMMIT"); err != nil {
		return err
	}

	f.began = false
	return nil
}

// Rollback undoes the uncommitted effects.
func (f *File) Rollback() error {
	if !f.began {
		return nil
	}

	f.began = false
	f.version = f.before.version
	f.index = f.before.index
	f.pages = f.before.pages

	if lib.Xsqlite3_get_autocommit(f.c.tls, f.c.db) != 0 {
		return nil // SQLite has rolled back
	}
	return f.c.exec("ROLLBACK")
}

// Checkpoint copies as much of the WAL into the file as readers allow. If empty is set, it waits
// briefly for readers and then truncates the WAL.
func (f *File) Checkpoint(empty bool) error {
	if !empty {
		return f.c.exec("PRAGMA wal_checkpoint(PASSIVE)")
	}
	lib.Xsqlite3_busy_timeout(f.c.tls, f.c.db, readersTimeout)
	defer lib.Xsqlite3_busy_timeout(f.c.tls, f.c.db, busyTimeout)
	return f.c.exec("PRAGMA wal_checkpoint(TRUNCATE)") // a remaining reader is not an error
}

// readersTimeout is how long Checkpoint waits for readers of the WAL, in milliseconds.
const readersTimeout = 20

// Close closes the file. It checkpoints first, because SQLite's checkpoint on close reports no
// errors. After a failed fsync the file stays open; see [IsFailedFsync].
func (f *File) Close() error {
	if err := errors.Join(f.Unstage(), f.Checkpoint(false)); IsFailedFsync(err) {
		return err
	}
	return f.c.close()
}

// IsFailedFsync reports whether err is a failed fsync of a database. The data may be lost even if a
// later fsync succeeds.
func IsFailedFsync(err error) bool {
	var s *sqliteError
	return errors.As(err, &s) && (s.code == lib.SQLITE_IOERR_FSYNC || s.code == lib.SQLITE_IOERR_DIR_FSYNC)
}
