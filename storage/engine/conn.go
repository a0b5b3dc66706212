package engine

import (
	"fmt"
	"reflect"
	"strings"
	"time"

	"zombiezen.com/go/sqlite"
)

// Conn is one SQLite connection with its prepared statements. Statements are held and only reset:
// preparing again would make SQLite plan again, at three times the cost of a point read (see
// DESIGN.md).
type Conn struct {
	db     *sqlite.Conn
	path   string
	stmts  map[string]*sqlite.Stmt
	writes int // statements run that were no SELECT
}

// openWriter opens the one connection of this process that changes path. pageSize and autoVacuum
// take effect only when the file is created.
func openWriter(path string, pragmas ...string) (*Conn, error) {
	c, err := openConn(path, sqlite.OpenReadWrite|sqlite.OpenCreate)
	if err != nil {
		return nil, err
	}
	// The log replays whatever a power cut takes from the WAL, so commits need no fsync of their
	// own; checkpoints, which this package runs itself, sync.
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

// readerCache is small because SQLite has one cache for the process, as large as the sizes of all
// connections together, and a busy reader takes pages from idle ones. Each reader that a burst has
// opened adds its size for good.
const readerCache = "cache_size=-256"

// openReader opens a connection that cannot write, not even by mistake.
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

// script runs one statement that is not worth keeping.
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

// nameIfLocked adds the name of the file to an error that says its lock was not released in time.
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

// bindNamed binds a number or a text of a part's own type.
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

// Exec runs a statement to its end and returns how many rows it changed.
func (c *Conn) Exec(sql string, args ...any) (int, error) {
	_, err := c.Row(sql, nil, args...)
	return c.db.Changes(), err
}

// Row hands the first row, if there is one, to scan.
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

// Rows hands every row to scan, which may stop with false.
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
	var out []string
	err := c.Rows(sql, func(st *sqlite.Stmt) bool {
		out = append(out, st.ColumnText(0))
		return true
	}, args...)
	return out, err
}
