package engine

import (
	"context"
	"errors"
	"slices"
	"sync"

	"zombiezen.com/go/sqlite"

	"trivet/storage/database"
)

// frozenDatabases is a view of the users' databases at one log index. Each file is opened when it
// is read, or earlier if the machine is about to change it. So few files are open at a time, and
// the machine never waits for thousands to be opened.
type frozenDatabases struct {
	freezer *freezer
	path    func(id int64) string
	held    func() error // a failpoint
	ids     []int64
	behind  []int64 // databases of which this node has no current copy
	waiting map[int64]bool
	early   map[int64]earlyFrozen // opened early because they were about to change
}

type earlyFrozen struct {
	file *database.Frozen
	err  error
}

// freezer tracks the open frozenDatabases.
type freezer struct {
	mu    sync.Mutex // guards all views; held while a file is opened for one
	ended bool       // the state was closed or replaced
	all   map[*frozenDatabases]bool
}

var errReplaced = errors.New("the state was replaced meanwhile")

// freezeDatabases returns a view of the databases as they are now. The caller holds mu.
func (m *Machine) freezeDatabases() (*frozenDatabases, error) {
	if m.files.mail == nil {
		return nil, errClosed // the files could not be opened
	}
	ids, err := databaseIDs(m.files.mail)
	if err != nil {
		return nil, err
	}
	d := m.files.databases
	f := &frozenDatabases{freezer: &d.frozen, path: d.path, held: func() error {
		return m.fail("storage.database.read")
	},
		waiting: map[int64]bool{}, early: map[int64]earlyFrozen{}}
	f.ids = slices.DeleteFunc(ids, func(id int64) bool {
		_, behind := d.behind[id]
		if behind {
			f.behind = append(f.behind, id)
		}
		return behind
	})
	for _, id := range f.ids {
		f.waiting[id] = true
	}
	d.frozen.mu.Lock()
	defer d.frozen.mu.Unlock()
	if d.frozen.all == nil {
		d.frozen.all = map[*frozenDatabases]bool{}
	}
	d.frozen.all[f] = true
	return f, nil
}

// databaseIDs lists the databases in the catalogue, including dropped ones.
func databaseIDs(mail *Conn) (ids []int64, err error) {
	err = mail.Rows("SELECT id FROM database ORDER BY id", func(st *sqlite.Stmt) bool {
		ids = append(ids, st.ColumnInt64(0))
		return true
	})
	return ids, err
}

// keep opens a database for the views that still need it. It must be called before the database is
// changed or deleted.
func (z *freezer) keep(id int64) {
	z.mu.Lock()
	defer z.mu.Unlock()
	for f := range z.all {
		if f.waiting[id] {
			delete(f.waiting, id)
			file, err := database.Freeze(f.path(id))
			f.early[id] = earlyFrozen{file, err}
		}
	}
}

// end must be called before the files are closed or replaced.
func (z *freezer) end() {
	z.mu.Lock()
	defer z.mu.Unlock()
	z.ended = true
}

// take returns one of the databases, which the caller closes.
func (f *frozenDatabases) take(id int64) (*database.Frozen, error) {
	if err := f.held(); err != nil {
		return nil, err
	}
	f.freezer.mu.Lock()
	defer f.freezer.mu.Unlock()
	if opened, ok := f.early[id]; ok {
		delete(f.early, id)
		return opened.file, opened.err
	}
	if f.freezer.ended {
		return nil, errReplaced
	}
	delete(f.waiting, id)
	return database.Freeze(f.path(id))
}

// each calls do for each database in turn.
func (f *frozenDatabases) each(
	ctx context.Context, do func(id int64, file *database.Frozen) error,
) error {
	for _, id := range f.ids {
		if err := ctx.Err(); err != nil {
			return err
		}
		file, err := f.take(id)
		if err != nil {
			return err
		}
		if err := errors.Join(do(id, file), file.Close()); err != nil {
			return err
		}
	}
	return nil
}

// close releases the files that were not read.
func (f *frozenDatabases) close() {
	f.freezer.mu.Lock()
	defer f.freezer.mu.Unlock()
	delete(f.freezer.all, f)
	for _, opened := range f.early {
		if opened.err == nil {
			opened.file.Close()
		}
	}
}

// digests returns the digest of each database, by file name.
func (f *frozenDatabases) digests(ctx context.Context) (map[string]string, error) {
	digests := map[string]string{}
	err := f.each(ctx, func(id int64, file *database.Frozen) (err error) {
		digests[databaseFileName(id)], err = file.Digest(ctx)
		return err
	})
	return digests, err
}
