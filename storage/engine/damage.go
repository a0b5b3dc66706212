package engine

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"trivet/internal/storage/dbfiles"
	"trivet/internal/storage/disk"
	"trivet/internal/storage/statedir"

	"zombiezen.com/go/sqlite"
)

const (
	// quickCheckBytes is the size up to which mail.db is checked after a crash. That takes a
	// fraction of a second.
	quickCheckBytes = 64 << 20
)

var errFileMissing = errors.New("the file is missing")

// IsDamaged reports whether err means that a file of this node is corrupt or missing. Retrying does
// not help; the file must be replaced by another copy.
func IsDamaged(err error) bool {
	switch sqlite.ErrCode(err).ToPrimary() {
	case sqlite.ResultCorrupt, sqlite.ResultNotADB:
		return true
	}
	return errors.Is(err, errFileMissing)
}

// damage records why a machine's files are unusable.
type damage struct {
	rebuilds atomic.Bool // other nodes can supply the state
	cause    atomic.Pointer[error]
	logOnce  sync.Once
}

// Damaged returns the reason why this node's state is unusable, or nil. Nothing is read, applied or
// sent until Restore has replaced the state.
func (m *Machine) Damaged() error {
	if cause := m.damage.cause.Load(); cause != nil {
		return *cause
	}
	return nil
}

// Abandon marks this node's state as damaged, so that it is restored from another node. The Raft
// log is not affected.
func (m *Machine) Abandon(cause error) {
	if m.damage.cause.CompareAndSwap(nil, &cause) {
		m.log.Error("the state of this node is damaged; restoring it from another node",
			"error", cause)
		m.feed.publishAll()
	}
}

// SetRebuilds sets whether other nodes can supply the state. A single node keeps serving whatever
// is readable of a damaged state.
func (e *Engine) SetRebuilds(can bool) { e.machine.damage.rebuilds.Store(can) }

// Damaged calls [Machine.Damaged].
func (e *Engine) Damaged() error { return e.machine.Damaged() }

// checkDamage returns err. If err indicates a damaged file, it abandons the state so that another
// node's replaces it; a node that has no other only logs the damage, once.
func (m *Machine) checkDamage(err error) error {
	if !IsDamaged(err) {
		return err
	}

	if m.damage.rebuilds.Load() {
		m.Abandon(err)
	} else {
		m.damage.logOnce.Do(func() {
			m.log.Error("a file of this node is damaged", "error", err, "hint", hintSingleNode)
		})
	}
	return err
}

const hintSingleNode = "there is no other node to restore it from: stop this one, check the disk, " +
	"and restore the data directory from a backup"

// Readable returns an error if the state cannot be read.
func (m *Machine) Readable() error {
	if err := m.Damaged(); err != nil {
		return &Error{Op: "read", Kind: KindUnavailable,
			Hint: "use another node while this one restores its state", Err: err}
	}
	return nil
}

// noFiles returns a placeholder for files that cannot be opened.
func noFiles(dir string, disk *disk.Disk) *files {
	closed := newPool(mailFile(dir), 1)
	closed.close()
	return &files{dir: dir, disk: disk, reads: closed,
		packs:     &packs{stateDir: dir, table: []packFile{{id: 1, pool: closed}}},
		databases: new(dbfiles.Set)}
}

// checkQuickly runs SQLite's quick check on a small mail.db if a leftover WAL file shows that the
// process crashed.
func checkQuickly(dir string) error {
	path := mailFile(dir)
	if walSize(path) == 0 {
		return nil
	}
	if info, err := os.Stat(path); err != nil || info.Size() > quickCheckBytes {
		return nil
	}

	c, err := openReader(path)
	if err != nil {
		return err
	}
	defer c.close()

	found := ""
	if _, err := c.Row("PRAGMA quick_check(1)",
		func(st *sqlite.Stmt) { found = st.ColumnText(0) }); err != nil {
		return err
	}
	if found != "ok" {
		return fmt.Errorf("mail.db: %s: %w", found, sqlite.ResultCorrupt.ToError())
	}
	return nil
}

// keepDamagedFiles hard-links the damaged files into [statedir.Damaged] before they are replaced, except for
// sealed packs that stay in use.
func (m *Machine) keepDamagedFiles() error {
	to, err := statedir.BeginIncident(filepath.Dir(m.dir), m.Damaged())
	if err != nil {
		return err
	}

	return filepath.WalkDir(m.dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}

		inside, err := filepath.Rel(m.dir, path)
		if err != nil {
			return err
		}
		if entry.IsDir() {
			return os.MkdirAll(filepath.Join(to, inside), 0o700)
		}

		var pack int64
		if n, _ := fmt.Sscanf(filepath.ToSlash(inside), "packs/%d.db", &pack); n == 1 &&
			m.prepared[pack].own {
			return nil
		}
		return os.Link(path, filepath.Join(to, inside))
	})
}
