package engine

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"time"

	"zombiezen.com/go/sqlite"
)

// Conn is a SQLite connection with a cache of prepared statements. Preparing a statement again
// would cost three times as much as a point read. The driver's Prep is no such cache: it clears the
// bindings, which makes SQLite plan again. A Conn is not safe for concurrent use.
type Conn struct {
	db     *sqlite.Conn
	path   string
	stmts  map[string]*sqlite.Stmt
	writes int // statements other than SELECT run so far
}

// openWriter opens the only connection of this process that writes to path, with additional
// pragmas.
func openWriter(path string, pragmas ...string) (*Conn, error) {
	c, err := openConn(path, sqlite.OpenReadWrite|sqlite.OpenCreate)
	if err != nil {
		return nil, err
	}

	// Commits need no fsync, because the Raft log replays whatever a power cut takes from the WAL.
	// This package runs the checkpoints, which do sync.
	pragmas = append(pragmas, "journal_mode=WAL", "synchronous=NORMAL", "wal_autocheckpoint=0",
		"foreign_keys=OFF", "temp_store=MEMORY")
	for _, p := range pragmas {
		if err := c.script("PRAGMA " + p); err != nil {
			c.close()
			return nil, fmt.Errorf("pragma %s: %w", p, err)
		}
	}
	return c, nil
}

// readerCache is small because SQLite has one page cache for the process, whose size is the sum
// over all connections. A busy reader takes pages from idle ones, and each reader opened in a burst
// adds its share permanently.
const readerCache = "cache_size=-256"

// openReader opens a read-only connection.
func openReader(path string) (*Conn, error) {
	c, err := openConn(path, sqlite.OpenReadWrite|sqlite.OpenURI)
	if err != nil {
		return nil, err
	}

	for _, p := range []string{"query_only=ON", "wal_autocheckpoint=0", "temp_store=MEMORY",
		readerCache} {
		if err := c.script("PRAGMA " + p); err != nil {
			c.close()
			return nil, fmt.Errorf("pragma %s: %w", p, err)
		}
	}
	return c, nil
}

// busyTimeout is how long a connection waits for another one's lock.
const busyTimeout = 5 * time.Second

func openConn(path string, flags sqlite.OpenFlags) (*Conn, error) {
	db, err := sqlite.OpenConn(path, flags)
	if err != nil {
		return nil, err
	}
	db.SetBusyTimeout(busyTimeout)
	return &Conn{db: db, path: path, stmts: map[string]*sqlite.Stmt{}}, nil
}

func (c *Conn) close() error { return c.db.Close() }

// script runs one statement without caching it.
func (c *Conn) script(sql string) error {
	st, _, err := c.db.PrepareTransient(sql)
	if err != nil {
		return c.nameIfLocked(err)
	}
	defer st.Finalize()

	for {
		row, err := st.Step()
		if err != nil || !row {
			return c.nameIfLocked(err)
		}
	}
}

// nameIfLocked adds the file name and a hint to a lock timeout error.
func (c *Conn) nameIfLocked(err error) error {
	if err == nil || sqlite.ErrCode(err).ToPrimary() != sqlite.ResultBusy {
		return err
	}
	return fmt.Errorf("%w (%s; close other programs that have it open)", err, c.path)
}

// prepare returns the statement for sql with args bound.
func (c *Conn) prepare(sql string, args []any) (*sqlite.Stmt, error) {
	st, ok := c.stmts[sql]
	if !ok {
		var err error
		if st, err = c.db.Prepare(sql); err != nil {
			return nil, fmt.Errorf("%s: %w", sql, c.nameIfLocked(err))
		}
		c.stmts[sql] = st
	}

	if !strings.HasPrefix(sql, "SELECT") {
		c.writes++
	}

	for i, a := range args {
		switch v := a.(type) {
		case int64:
			st.BindInt64(i+1, v)
		case int:
			st.BindInt64(i+1, int64(v))
		case uint32:
			st.BindInt64(i+1, int64(v))
		case uint64:
			st.BindInt64(i+1, int64(v))
		case float64:
			st.BindFloat(i+1, v)
		case bool:
			st.BindBool(i+1, v)
		case string:
			st.BindText(i+1, v)
		case []byte:
			st.BindBytes(i+1, v)
		case nil:
			st.BindNull(i + 1)
		default:
			if !bindNamed(st, i+1, reflect.ValueOf(a)) {
				return nil, fmt.Errorf("%s: argument %d has type %T", sql, i+1, a)
			}
		}
	}
	return st, nil
}

// bindNamed binds a value of a named unsigned or string type.
func bindNamed(st *sqlite.Stmt, param int, v reflect.Value) bool {
	switch {
	case v.CanUint():
		st.BindInt64(param, int64(v.Uint()))
	case v.Kind() == reflect.String:
		st.BindText(param, v.String())
	default:
		return false
	}
	return true
}

// Exec runs a statement and returns the number of rows it changed.
func (c *Conn) Exec(sql string, args ...any) (int, error) {
	_, err := c.Row(sql, nil, args...)
	return c.db.Changes(), err
}

// Row runs a statement, passes its first row to scan, and reports whether there was one. scan may
// be nil.
func (c *Conn) Row(sql string, scan func(*sqlite.Stmt), args ...any) (bool, error) {
	st, err := c.prepare(sql, args)
	if err != nil {
		return false, err
	}

	found := false
	for {
		row, err := st.Step()
		if err != nil {
			return false, fmt.Errorf("%s: %w", sql, c.nameIfLocked(err))
		}
		if !row {
			break
		}

		if !found && scan != nil {
			scan(st)
		}
		found = true
	}
	return found, st.Reset()
}

// Rows runs a statement and passes each row to scan, until scan returns false.
func (c *Conn) Rows(sql string, scan func(*sqlite.Stmt) bool, args ...any) error {
	st, err := c.prepare(sql, args)
	if err != nil {
		return err
	}

	for {
		row, err := st.Step()
		if err != nil {
			return fmt.Errorf("%s: %w", sql, c.nameIfLocked(err))
		}
		if !row || !scan(st) {
			return st.Reset()
		}
	}
}

// ColumnBytes returns a copy of a BLOB or TEXT column.
func ColumnBytes(st *sqlite.Stmt, col int) []byte {
	n := st.ColumnLen(col)
	if n == 0 {
		return nil
	}
	b := make([]byte, n)
	return b[:st.ColumnBytes(col, b)]
}

// Texts returns the first column of all rows.
func (c *Conn) Texts(sql string, args ...any) ([]string, error) {
	return ScanAll(c, sql, FirstText, args...)
}

// Integers is like Texts for a column of integers.
func (c *Conn) Integers(sql string, args ...any) ([]int64, error) {
	return ScanAll(c, sql, FirstInteger, args...)
}

// inTransaction runs f in a write transaction.
func (c *Conn) inTransaction(f func() error) error {
	if _, err := c.Exec("BEGIN IMMEDIATE"); err != nil {
		return err
	}

	err := f()
	if err == nil {
		_, err = c.Exec("COMMIT")
	}
	if err != nil && !c.db.AutocommitEnabled() {
		err = errors.Join(err, c.script("ROLLBACK"))
	}
	return err
}
