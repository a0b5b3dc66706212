package database

import (
	"context"
	"reflect"
	"slices"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"

	"trivet/internal/pgsql/gin"
	"trivet/internal/storage/cptr"
	"trivet/internal/storage/cvalue"
	"trivet/internal/storage/sqlhook"
	"trivet/internal/storage/sqliteos"
	"trivet/internal/storage/writeset"
	"trivet/pgsql/schema"
)

// This file connects a workspace to package writeset.

// rowHook holds the users of a connection's pre-update hook, of which SQLite has only one.
type rowHook struct {
	feed, feedArg uintptr        // the hook of SQLite's session extension, or 0
	tally         *sqlhook.Tally // of the running statement, or nil
	changed       rowCounts      // by the running DROP TABLE, or nil
	rows          *writeset.Conn // nil except on the writer
	set           *writeset.Set  // of the running statement, while rows are recorded
	recording     bool           // rows is told of changes
	table         string         // the last one, to save allocating its name
}

// installHook sets the pre-update hook. Without one, SQLite can empty a table without visiting its
// rows.
func (c *conn) installHook() {
	if c.recording || c.tally != nil || c.changed != nil || c.combining != nil || len(c.guards.tables) > 0 ||
		c.unvalidated.watching {
		lib.Xsqlite3_preupdate_hook(c.tls, c.db, cptr.OfFunc(noteRow), c.handle)
	} else {
		lib.Xsqlite3_preupdate_hook(c.tls, c.db, c.feed, c.feedArg)
	}
}

// noteRow is the pre-update hook. It also sees the actions of foreign keys and triggers.
func noteRow(tls *libc.TLS, handle, db uintptr, op int32, schema, table uintptr, oldID, newID int64) {
	c := conns.Of(handle)
	if c.feed != 0 {
		type hook = func(*libc.TLS, uintptr, uintptr, int32, uintptr, uintptr, int64, int64)
		cptr.Func[hook](c.feed)(tls, c.feedArg, db, op, schema, table, oldID, newID)
	}
	if name := libc.GoBytes(table, int(libc.Xstrlen(tls, table))); string(name) != c.table {
		c.table = string(name)
	}

	c.noteGuarded(op, newID)
	c.noteUnvalidated(op, newID)
	c.tallyRow(op, oldID, newID)
	c.observeRow(op, oldID, newID)

	if c.changed != nil {
		c.changed[rowEvent{c.table, rowVerbs[op]}]++
	}

	if !c.recording || c.maintainsIndex() {
		return
	}

	c.observer.noteChange(c, op)
	c.recordRow(op, oldID, newID)
}

// recordRow tells package writeset of the row of the pre-update hook.
func (c *conn) recordRow(op int32, oldID, newID int64) {
	if op == lib.SQLITE_UPDATE && newID == oldID {
		c.rows.Update(c.table, oldID, c.mayChange)
		return
	}

	if op != lib.SQLITE_INSERT {
		c.rows.Delete(c.table, oldID)
	}
	if op != lib.SQLITE_DELETE {
		c.rows.Insert(c.table, newID)
	}
}

// mayChange reports whether the update of the pre-update hook may change a column.
func (c *conn) mayChange(column int32) bool {
	after := c.hookValue(lib.Xsqlite3_preupdate_new, column)
	return after == unknownValue{} || !reflect.DeepEqual(after, c.hookValue(lib.Xsqlite3_preupdate_old, column))
}

// unknownValue stands for a value that the pre-update hook cannot get, such as that of a virtual column.
type unknownValue struct{}

// hookValue returns a column's old or new value, whichever get provides.
func (c *conn) hookValue(get func(*libc.TLS, uintptr, int32, uintptr) int32, column int32) Value {
	pointer := c.tls.Alloc(8)
	defer c.tls.Free(8)

	if get(c.tls, c.db, column, pointer) != lib.SQLITE_OK {
		return unknownValue{}
	}
	return cvalue.Copy(c.tls, *cptr.At[uintptr](pointer))
}

// maintainsIndex reports whether the pre-update hook is called for an entry of a GIN index that follows
// from a row: it is written by a trigger, or by [conn.Query] in a trigger's place.
func (c *conn) maintainsIndex() bool {
	return gin.Owns(c.table) && (lib.Xsqlite3_preupdate_depth(c.tls, c.db) > 0 ||
		cptr.At[lib.Tsqlite3](c.db).Fflags&lib.SQLITE_EnableTrigger == 0)
}

// share makes the workspace the one of a writer.
func (w *workspace) share(wr *writer) {
	w.writer = wr
	w.rows = writeset.NewConn(w)
	if wr.locking {
		w.startRecording()
	}
}

// recordRows starts or stops telling w.rows of changes.
func (w *workspace) recordRows(on bool) {
	if w.recording != on {
		w.recording = on
		w.installHook()
	}
}

// startLocking makes the writer record rows from now on.
func (wr *writer) startLocking() {
	if !wr.locking {
		wr.locking = true
		wr.w.startRecording()
	}
}

// startRecording records all rows from now on. Statements are prepared again, because those prepared
// without a hook may not call it.
func (w *workspace) startRecording() {
	w.recordRows(true)
	w.expireStatements()
}

// plainStatements limits the cache of [conn.Query].
const plainStatements = 256

// Query implements [writeset.Database]. It runs one of Trivet's own statements without triggers, foreign
// keys or checks, and preserves the last rowid and count of changes. It changes SQLite's flags directly,
// because the functions for that expire all prepared statements.
func (c *conn) Query(sql string, row func([]Value), args ...Value) error {
	db := cptr.At[lib.Tsqlite3](c.db)
	authorizer := *c.authorizer
	cause := c.cause
	const enforcing = lib.SQLITE_ForeignKeys | lib.SQLITE_EnableTrigger
	enforced := db.Fflags & enforcing
	lastID := db.FlastRowid
	changes := db.FnChange
	db.Fflags = db.Fflags&^enforcing | lib.SQLITE_IgnoreChecks
	defer func() {
		db.Fflags = db.Fflags&^lib.SQLITE_IgnoreChecks | enforced
		db.FlastRowid = lastID
		db.FnChange = changes
		*c.authorizer = authorizer
		c.cause = cause
	}()

	st, err := c.plainStatement(sql)
	if err != nil {
		return err
	}
	defer st.free(true)

	if err := st.bindAll(args); err != nil {
		return err
	}

	for {
		if more, err := st.step(); !more {
			return err
		}

		values := make([]Value, st.width())
		for i := range values {
			values[i] = st.value(i)
		}

		if row != nil {
			row(values)
		}
	}
}

// plainStatement returns a statement from a cache that clients' statements cannot get into.
func (c *conn) plainStatement(sql string) (*stmt, error) {
	if st := c.plain[sql]; st != nil {
		return st, nil
	}

	if c.plain == nil || len(c.plain) >= plainStatements {
		c.dropPlain()
	}

	st, _, err := c.prepare(sql, lib.SQLITE_PREPARE_PERSISTENT)
	if err == nil {
		c.plain[sql] = st
	}
	return st, err
}

// dropPlain empties the cache, except for the statements that are running.
func (c *conn) dropPlain() {
	running := map[string]*stmt{}
	for sql, st := range c.plain {
		if lib.Xsqlite3_stmt_busy(c.tls, st.p) != 0 {
			running[sql] = st
		} else {
			st.finalize()
		}
	}

	c.plain = running
}

// SchemaStamp implements [writeset.Database]. A rollback may bring an earlier schema version back,
// but then SQLite counts another generation.
func (c *conn) SchemaStamp() int64 {
	main := cptr.At[lib.TDb](cptr.At[lib.Tsqlite3](c.db).FaDb)
	return int64(cptr.At[lib.TSchema](main.FpSchema).FiGeneration)<<32 | int64(uint32(c.schemaVersion()))
}

// Violations implements [writeset.Database].
// It returns SQLite's counts of violated foreign keys: those that are declared deferred, and those that
// the pragma defers.
func (c *conn) Violations() [2]int64 {
	db := cptr.At[lib.Tsqlite3](c.db)
	return [2]int64{db.FnDeferredCons, db.FnDeferredImmCons}
}

// SetViolations implements [writeset.Database].
func (c *conn) SetViolations(counts [2]int64) {
	db := cptr.At[lib.Tsqlite3](c.db)
	db.FnDeferredCons = counts[0]
	db.FnDeferredImmCons = counts[1]
}

// DeferredKeys implements [writeset.Database].
func (c *conn) DeferredKeys(table string) []int { return sqliteos.DeferredKeys(c.db, table) }

// trackChange describes a statement that is about to run on the writer. Once it has run, done returns
// the description for package writeset.
func (w *workspace) trackChange(in Statement, privilege Privilege) (done func() writeset.Statement, err error) {
	if in.Schema == nil || !w.hasSchemaVersion(in.Schema) || in.redefines() { // or else [workspace.ready] checks it
		if err := w.refreshSchema(); err != nil {
			return nil, err
		}
	}

	st := writeset.Statement{Locking: in.Locking, Replay: func() writeset.Replay { return replayOf(in, privilege) }}
	if in.redefines() {
		rewrites := func(e schema.Edit) bool { return e.SQL != "" || e.NewName != "" }
		appends := in.verb() == "ANALYZE" || in.verb() == "CREATE" && !slices.ContainsFunc(in.Edits, rewrites)
		if st.Before, err = w.rows.Schema(appends); err != nil {
			return nil, err
		}
		w.forget(in.SQL) // so that the authorizer sees it
		w.authorizer.reads = map[string]bool{}
	}

	w.authorizer.volatile = false
	version := w.schemaVersion()
	return func() writeset.Statement {
		for table := range w.authorizer.reads {
			st.Reads = append(st.Reads, table)
		}

		for _, e := range in.Edits {
			st.Reads = append(st.Reads, e.Table)
		}

		w.authorizer.reads = nil
		st.Redefined = w.schemaVersion() != version || in.Edits != nil || in.Rebuild || in.verb() == "PRAGMA"
		return st
	}, nil
}

// redefines reports whether the statement may change the schema or the connection. The first ANALYZE
// creates sqlite_stat1.
func (in Statement) redefines() bool {
	switch in.verb() {
	case "CREATE", "ALTER", "DROP", "PRAGMA", "ANALYZE":
		return true
	}
	return in.Rebuild
}

// replayOf returns a function that runs a statement again, on whichever schema version.
func replayOf(in Statement, privilege Privilege) writeset.Replay {
	in = in.clone()
	in.Schema = nil
	in.MaxChange = 0

	return func(on writeset.Database) error {
		w := on.(*workspace)
		ctx, cancel := w.d.withTimeout(context.Background(), w.d.engine.Limits.TransactionTime)
		defer cancel()
		_, err := w.statement(ctx, in, privilege, rowFunc(nil))
		if err != nil && in.verb() == "ANALYZE" && StateOf(err) == StateUndefined { // it does not lock its table
			return nil
		}
		return err
	}
}
