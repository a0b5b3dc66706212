package database

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"unsafe"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"

	"trivet/internal/pgsql/pgfunc"
	"trivet/internal/pgsql/plpgsql"
	"trivet/internal/pgsql/sqlfunc"
	"trivet/internal/storage/cptr"
	"trivet/internal/storage/cvalue"
	"trivet/internal/storage/spill"
	"trivet/internal/storage/stats"
	"trivet/pgsql/schema"
)

// This file is a thin layer over SQLite's C interface, for what the Go drivers lack: read-only
// checks of statements, declared types, a cheap authorizer and a custom VFS.

// conn is a SQLite connection. It is not safe for concurrent use.
type conn struct {
	tls        *libc.TLS
	db         uintptr
	authorizer *authorizer // nil allows every statement
	heap       heap
	statistics *stats.Collector

	account      *int64       // whose statement is running, for the temporary files
	space        *spill.Space // for the temporary files of a write's functions
	stopSpilling func()       // nil unless it is a client's read-only connection

	tableSet   uintptr                   // a handle in tableSets, or 0
	running    context.Context           // of the running statement, or nil
	interrupts func() bool               // called while that statement runs; may be nil
	slicer     slicer                    // of that statement
	handle     uintptr                   // in conns
	groups     map[uintptr]*pgfunc.Group // the aggregates that are being computed
	cause      error                     // the error of a virtual table or a function

	invocation invocation   // the running statement, for functions
	combining  *combination // the innermost call of Combine, or nil
	nesting    nesting

	rowHook
	locker
	observer      *observer // of a serializable transaction's statement, or nil
	guards        guardState
	unvalidated   unvalidatedKeys
	mailView      MailViews // nil: there are none
	writer        *writer   // nil unless this is one of its connections
	attempt       uint64    // identifies the running statement or job to the counters
	tx            *sharedTx // whose statement is running; nil for a job
	holdsCounters bool      // a function holds the mutex of the counters

	plain      map[string]*stmt // the cache of [conn.Query]
	cache      map[string]*stmt // cached prepared statements, by text
	cacheOrder []string         // keys of cache, least recently used first
}

// conns maps handles to open connections, because a C callback cannot carry a Go value.
var conns cptr.Handles[*conn]

// maxCachedStatements limits the cached statements of a connection.
const maxCachedStatements = 64

// busyTimeout is how long a statement waits for a lock, in milliseconds.
const busyTimeout = 5000

// openConn opens a connection with PostgreSQL's functions and collations. An empty vfs selects the
// default. It allows all statements until [conn.restrict].
func openConn(path string, flags int32, vfs string) (*conn, error) {
	tls := libc.NewTLS()
	name, err := libc.CString(path)
	if err != nil {
		tls.Close()
		return nil, fmt.Errorf("open %s: %w", path, err)
	}
	defer libc.Xfree(tls, name)

	var vfsName uintptr
	if vfs != "" {
		if vfsName, err = libc.CString(vfs); err != nil {
			tls.Close()
			return nil, fmt.Errorf("open %s: %w", path, err)
		}
		defer libc.Xfree(tls, vfsName)
	}

	pointer := libc.Xmalloc(tls, 8)
	defer libc.Xfree(tls, pointer)

	rc := lib.Xsqlite3_open_v2(tls, name, pointer, flags|lib.SQLITE_OPEN_NOMUTEX, vfsName)
	c := &conn{tls: tls, db: *cptr.At[uintptr](pointer), cache: map[string]*stmt{}, account: new(int64)}
	c.statistics = stats.NewCollector(tls, c.db)
	c.groups = map[uintptr]*pgfunc.Group{}

	if rc != lib.SQLITE_OK {
		err := c.failure(rc)
		c.close()
		return nil, err
	}

	c.handle = conns.Add(c)
	c.invocation.c = c
	lib.Xsqlite3_progress_handler(tls, c.db, progressSteps, cptr.OfFunc(progress), c.handle)
	lib.Xsqlite3_extended_result_codes(tls, c.db, 1)
	lib.Xsqlite3_busy_timeout(tls, c.db, busyTimeout)

	for _, option := range []int32{lib.SQLITE_DBCONFIG_DQS_DDL, lib.SQLITE_DBCONFIG_DQS_DML} {
		c.configure(option, 0)
	}

	if err := errors.Join(c.addFunctions(), c.addCollations(), c.addAggregates()); err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

func (c *conn) configure(option, value int32) {
	list := libc.NewVaList(value, uintptr(0))
	defer libc.Xfree(c.tls, list)
	lib.Xsqlite3_db_config(c.tls, c.db, option, list)
}

func (c *conn) close() error {
	if c.tls == nil { // already closed
		return nil
	}

	c.nesting.clear()
	for _, st := range c.cache {
		st.finalize()
	}

	c.dropPlain()
	c.statistics.Close()
	rc := lib.Xsqlite3_close(c.tls, c.db)
	conns.Drop(c.handle)
	tableSets.Drop(c.tableSet)

	if c.authorizer != nil {
		authorizers.drop(c.db)
	}
	if c.stopSpilling != nil {
		c.stopSpilling()
	}

	c.releaseHeap()
	c.tls.Close()
	c.tls = nil

	if rc != lib.SQLITE_OK {
		return fmt.Errorf("close a database: SQLite error %d", rc)
	}
	return nil
}

// progressSteps is the number of VM steps, about 50 µs, between calls of progress. Shorter
// statements never read the clock.
const progressSteps = 2000

// progress interrupts the running statement if its context has ended.
func progress(_ *libc.TLS, handle uintptr) int32 { return libc.Bool32(conns.Of(handle).interrupted()) }

// interrupted lets a background statement yield, and reports whether the statement must end. c may be nil.
func (c *conn) interrupted() bool {
	if c == nil || c.running == nil {
		return false
	}
	c.slicer.step(c.running)
	return c.running.Err() != nil || c.interrupts != nil && c.interrupts()
}

// sqliteError is an error from SQLite.
type sqliteError struct {
	code    int32 // extended
	message string
	offset  int // byte position of the error in the statement, or -1
}

func (e *sqliteError) Error() string { return e.message }

func (e *sqliteError) primary() int32 { return e.code & 0xff }

// Is makes SQLITE_FULL match syscall.ENOSPC.
func (e *sqliteError) Is(target error) bool {
	return target == syscall.ENOSPC && e.primary() == lib.SQLITE_FULL
}

// failure returns the error for a result code. It prefers a cause that SQLite does not know: the error of
// a callback, which it clears, or a limit on memory or disk.
func (c *conn) failure(rc int32) error {
	if c.cause != nil {
		cause := c.cause
		c.cause = nil
		return cause
	}
	if c.heap.refused != nil && (rc == lib.SQLITE_NOMEM || rc == lib.SQLITE_IOERR_NOMEM) {
		return c.heap.refused
	}
	if rc == lib.SQLITE_FULL && c.stopSpilling != nil {
		return errSortSpace
	}

	e := &sqliteError{code: rc, offset: -1, message: fmt.Sprintf("SQLite error %d", rc)}
	if c.db != 0 {
		if code := lib.Xsqlite3_extended_errcode(c.tls, c.db); code != lib.SQLITE_OK {
			e.code = code
		}
		e.message = libc.GoString(lib.Xsqlite3_errmsg(c.tls, c.db))
		e.offset = int(lib.Xsqlite3_error_offset(c.tls, c.db))
	}
	return e
}

// exec executes one of Trivet's own statements.
func (c *conn) exec(sql string, args ...Value) error {
	_, err := c.row(sql, nil, args...)
	return err
}

// row executes and caches one of Trivet's own statements, and passes its first row to scan.
func (c *conn) row(sql string, scan func(*stmt), args ...Value) (found bool, err error) {
	st, err := c.cachedStatement(sql)
	if err != nil {
		return false, err
	}
	defer st.reset()

	if err := st.bindAll(args); err != nil {
		return false, err
	}

	for {
		row, err := st.step()
		if err != nil || !row {
			return found, err
		}
		if !found && scan != nil {
			scan(st)
		}
		found = true
	}
}

// cachedStatement returns the cached prepared statement for sql, which must be a single statement.
func (c *conn) cachedStatement(sql string) (*stmt, error) {
	if st := c.cache[sql]; st != nil {
		c.use(sql)
		return st, nil
	}

	st, _, err := c.prepare(sql, lib.SQLITE_PREPARE_PERSISTENT)
	if err != nil {
		return nil, err
	}
	if st == nil {
		return nil, &Error{State: StateSyntax, Message: "the statement is empty"}
	}

	if len(c.cache) >= maxCachedStatements {
		oldest := c.cacheOrder[0]
		c.cacheOrder = c.cacheOrder[1:]
		c.cache[oldest].finalize()
		delete(c.cache, oldest)
	}

	c.cache[sql] = st
	c.cacheOrder = append(c.cacheOrder, sql)
	return st, nil
}

// use marks a cached statement as most recently used.
func (c *conn) use(sql string) {
	last := len(c.cacheOrder) - 1
	for i := last; i >= 0; i-- {
		if c.cacheOrder[i] == sql {
			copy(c.cacheOrder[i:], c.cacheOrder[i+1:])
			c.cacheOrder[last] = sql
			return
		}
	}
}

// forget removes a statement from the cache.
func (c *conn) forget(sql string) {
	if st := c.cache[sql]; st != nil {
		st.finalize()
		delete(c.cache, sql)
		for i, s := range c.cacheOrder {
			if s == sql {
				c.cacheOrder = append(c.cacheOrder[:i], c.cacheOrder[i+1:]...)
				break
			}
		}
	}
}

// stmt is a prepared statement of a connection.
type stmt struct {
	c        *conn
	p        uintptr
	info     StatementKind // as recorded by the authorizer
	internal bool          // prepared without the authorizer, so clients must not reuse it
	params   []parameter
	usage    stats.Statement
	schema   *int64          // [Statement.Schema] of the current execution
	firing   *plpgsql.Firing // its triggers; nil until one fires
	mail     *mailTables     // nil unless it reads mail; it is then never cached
	edits    []schema.Edit   // [Statement.Edits] of the current execution
	rebuilds bool            // [Statement.Rebuild] of the current execution

	written     map[string][]int64 // the rows of guarded tables in the last step
	locksRowsOf []string           // tables

	columns  []Column // result columns, valid until SQLite prepares the statement again
	prepared int32
}

// prepare prepares the first statement of sql, and returns the remaining text. The statement is nil
// if sql has none.
func (c *conn) prepare(sql string, flags uint32) (*stmt, string, error) {
	if c.authorizer != nil {
		c.authorizer.seen = StatementKind{}
		c.authorizer.zones.inserted = nil
	}

	text, err := libc.CString(sql)
	if err != nil {
		return nil, "", err
	}
	defer libc.Xfree(c.tls, text)

	pointers := libc.Xcalloc(c.tls, 2, 8)
	defer libc.Xfree(c.tls, pointers)

	rc := lib.Xsqlite3_prepare_v3(c.tls, c.db, text, int32(len(sql)+1), flags, pointers, pointers+8)
	if rc != lib.SQLITE_OK {
		err := c.failure(rc)
		if c.authorizer != nil && c.authorizer.refused != nil {
			err = c.authorizer.refused
			c.authorizer.refused = nil
		}
		return nil, "", err
	}

	rest := sql[min(len(sql), int(*cptr.At[uintptr](pointers + 8)-text)):]
	p := *cptr.At[uintptr](pointers)
	if p == 0 {
		return nil, rest, nil
	}

	st := &stmt{c: c, p: p, prepared: -1}
	st.params = make([]parameter, lib.Xsqlite3_bind_parameter_count(c.tls, p))
	for i := range st.params {
		st.params[i] = st.parameter(i + 1)
	}

	if c.authorizer != nil {
		st.info = c.authorizer.seen
		st.internal = c.authorizer.internal
	}
	if st.info.locksRows {
		st.locksRowsOf = tablesOfRowLocks(st.source())
	}

	st.info.ReadOnly = lib.Xsqlite3_stmt_readonly(c.tls, p) != 0 && !st.info.callsWriter
	st.info.Explain = lib.Xsqlite3_stmt_isexplain(c.tls, p) != 0
	if !st.info.ReadOnly && !st.info.Explain && st.info.Transaction == "" && st.info.Savepoint == "" && st.info.Needs < PrivilegeWrite {
		st.info.Needs = PrivilegeOwn // VACUUM, which reaches the authorizer only when it runs
	}
	return st, rest, nil
}

// source returns the text that the statement was prepared from.
func (s *stmt) source() string { return libc.GoString(lib.Xsqlite3_sql(s.c.tls, s.p)) }

func (s *stmt) finalize() {
	s.dropFiring()
	lib.Xsqlite3_finalize(s.c.tls, s.p)
	s.mail.close()
}

func (s *stmt) reset() {
	s.dropFiring()
	lib.Xsqlite3_reset(s.c.tls, s.p)
}

// advance makes SQLite advance to the next row. See [stmt.step].
func (s *stmt) advance() (row bool, err error) {
	s.written = nil
	switch rc := lib.Xsqlite3_step(s.c.tls, s.p); rc {
	case lib.SQLITE_ROW, lib.SQLITE_DONE:
		err := s.checkWritten()
		return err == nil && rc == lib.SQLITE_ROW, err
	default:
		err := s.c.failure(rc)
		if s.c.authorizer != nil && s.c.authorizer.refused != nil { // it was prepared again after a schema change
			err = s.c.authorizer.refused
			s.c.authorizer.refused = nil
		}
		return false, err
	}
}

func (s *stmt) bindAll(args []Value) error {
	for i, a := range args {
		if err := s.bind(i+1, a); err != nil {
			return err
		}
	}
	return nil
}

func (s *stmt) bind(i int, value Value) error {
	var rc int32
	n := int32(i)
	switch v := value.(type) {
	case nil:
		rc = lib.Xsqlite3_bind_null(s.c.tls, s.p, n)
	case int64:
		rc = lib.Xsqlite3_bind_int64(s.c.tls, s.p, n, v)
	case float64:
		rc = lib.Xsqlite3_bind_double(s.c.tls, s.p, n, v)
	case bool:
		rc = lib.Xsqlite3_bind_int64(s.c.tls, s.p, n, libc.Bool64(v))
	case string:
		rc = s.bindBytes(n, unsafe.StringData(v), len(v), lib.Xsqlite3_bind_text)
	case []byte:
		if len(v) == 0 {
			rc = lib.Xsqlite3_bind_zeroblob(s.c.tls, s.p, n, 0)
			break
		}
		rc = s.bindBytes(n, unsafe.SliceData(v), len(v), lib.Xsqlite3_bind_blob)
	default:
		return &Error{State: StateParameter, Message: fmt.Sprintf("parameter %d has type %T", i, value)}
	}

	if rc != lib.SQLITE_OK {
		return s.c.failure(rc)
	}
	return nil
}

// bindBytes binds a copy in SQLite's memory, because goroutine stacks move.
func (s *stmt) bindBytes(i int32, data *byte, size int, bind func(*libc.TLS, uintptr, int32, uintptr, int32, uintptr) int32) int32 {
	memory := lib.Xsqlite3_malloc64(s.c.tls, uint64(size+1))
	if memory == 0 {
		return lib.SQLITE_NOMEM
	}
	copy(libc.GoBytes(memory, size+1), unsafe.Slice(data, size))
	return bind(s.c.tls, s.p, i, memory, int32(size), cptr.OfFunc(lib.Xsqlite3_free))
}

// width returns the number of result columns. The placeholder of a write that is wrapped in a SELECT does
// not count.
func (s *stmt) width() int {
	count := int(lib.Xsqlite3_column_count(s.c.tls, s.p))
	if count == 1 && s.info.callsWriter && s.columnName(0) == sqlfunc.NoColumn {
		return 0
	}
	return count
}

func (s *stmt) columnName(i int) string {
	return libc.GoString(lib.Xsqlite3_column_name(s.c.tls, s.p, int32(i)))
}

// declared returns a column's declared type, or "" for an expression.
func (s *stmt) declared(i int) string {
	if p := lib.Xsqlite3_column_decltype(s.c.tls, s.p, int32(i)); p != 0 {
		return libc.GoString(p)
	}
	return ""
}

func (s *stmt) int(i int) int64 { return lib.Xsqlite3_column_int64(s.c.tls, s.p, int32(i)) }

// bytes returns a column's content without copying. It is valid until the next step.
func (s *stmt) bytes(i int) []byte {
	p := lib.Xsqlite3_column_blob(s.c.tls, s.p, int32(i))
	n := int(lib.Xsqlite3_column_bytes(s.c.tls, s.p, int32(i)))
	if p == 0 || n == 0 {
		return nil
	}
	return libc.GoBytes(p, n)
}

func (s *stmt) text(i int) string {
	p := lib.Xsqlite3_column_text(s.c.tls, s.p, int32(i))
	n := int(lib.Xsqlite3_column_bytes(s.c.tls, s.p, int32(i)))
	if p == 0 || n == 0 {
		return ""
	}
	return string(libc.GoBytes(p, n))
}

// size returns the length of a text or BLOB column, and 0 for other types.
func (s *stmt) size(i int) int64 {
	return cvalue.Size(s.c.tls, lib.Xsqlite3_column_value(s.c.tls, s.p, int32(i)))
}

// value returns a copy of a column.
func (s *stmt) value(i int) Value {
	switch lib.Xsqlite3_column_type(s.c.tls, s.p, int32(i)) {
	case lib.SQLITE_INTEGER:
		return s.int(i)
	case lib.SQLITE_FLOAT:
		return lib.Xsqlite3_column_double(s.c.tls, s.p, int32(i))
	case lib.SQLITE_TEXT:
		return s.text(i)
	case lib.SQLITE_BLOB:
		return append([]byte{}, s.bytes(i)...)
	default:
		return nil
	}
}
