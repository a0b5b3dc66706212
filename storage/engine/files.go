package engine

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"trivet/internal/storage/dbfiles"
	"trivet/internal/storage/disk"
	"trivet/internal/storage/sqliteos"
	"trivet/internal/storage/statedir"

	"zombiezen.com/go/sqlite"
)

// files are the open databases in DATA/state. Each has one writer, owned by the machine, and a pool
// of readers.
type files struct {
	dir   string // DATA/state
	mail  *Conn
	reads *pool
	packs *packs

	databases *dbfiles.Set
	disk      *disk.Disk
	written   sqliteos.Tracker // for incremental backups
}

// openFiles opens or creates the machine's databases.
func (m *Machine) openFiles() error {
	f := &files{dir: m.dir, disk: m.disk}
	if err := f.open(m.readers, &m.registry); err != nil {
		return errors.Join(err, f.close())
	}
	return m.use(f)
}

func (f *files) open(readers int, parts *registry) error {
	for _, dir := range statedir.Subdirs {
		if err := os.MkdirAll(filepath.Join(f.dir, dir), 0o700); err != nil {
			return err
		}
	}

	var err error
	// The cache is modest because a commit may scan all of it.
	if f.mail, err = openWriter(mailFile(f.dir), "cache_size=-8192"); err != nil {
		return err
	}
	if err := parts.initWriter(f.mail); err != nil {
		return fmt.Errorf("mail.db: %w", err)
	}

	f.reads = newPool(mailFile(f.dir), readers)
	applied, err := ReadApplied(f.mail)
	if err != nil {
		return err
	}
	if f.packs, err = openPacks(f.dir, readers, f.mail, applied == 0, f.disk); err != nil {
		return err
	}

	catalogue, err := readCatalogue(f.mail)
	if err != nil {
		return err
	}
	if f.databases, err = dbfiles.Open(f.dir, catalogue, f.disk); err != nil {
		return err
	}

	for _, dir := range []string{filepath.Join(f.dir, "packs"), filepath.Join(f.dir, "databases"),
		f.dir, filepath.Dir(f.dir)} {
		if err := f.disk.Sync(dir); err != nil {
			return err
		}
	}
	return nil
}

// ReadApplied returns the index of the last command in mail.db: that of the newest request, or the
// one recorded for a batch that ended with a refusal.
func ReadApplied(c *Conn) (index uint64, err error) {
	_, err = c.Row(`SELECT max("index", ifnull((SELECT max("index") FROM request), 0))
		FROM applied`,
		func(st *sqlite.Stmt) { index = uint64(st.ColumnInt64(0)) })
	return index, err
}

func (f *files) close() error {
	f.written.Reset()
	if err := f.disk.Check(); err != nil {
		return err // closing would make SQLite checkpoint; the process is about to exit
	}

	var errs []error
	if f.reads != nil {
		errs = append(errs, f.reads.close())
	}
	if f.packs != nil {
		errs = append(errs, f.packs.close())
	}
	if f.databases != nil {
		errs = append(errs, f.databases.Close())
	}

	if f.mail != nil {
		errs = append(errs, f.mail.close())
	}
	return errors.Join(errs...)
}

func mailFile(dir string) string { return filepath.Join(dir, "mail.db") }

func packFileName(id int64) string { return fmt.Sprintf("packs/%d.db", id) }
