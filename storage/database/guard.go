package database

import (
	"cmp"
	"context"
	"slices"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"

	"trivet/internal/storage/cptr"
	"trivet/internal/storage/sqlhook"
)

// guardState is a connection's state for guarded tables.
type guardState struct {
	tables  []sqlhook.Guard
	before  []guardedShape // at the transaction's first change of the schema; nil until then
	refused bool           // a guard has failed a statement whose rows are written
}

// guardedShape is a guarded table with only the columns that it has.
type guardedShape struct {
	sqlhook.Guard
	keyed bool
}

// loadGuards prepares the guards for a client's statement.
// Before the transaction's first change of the schema, it records their shapes for [conn.checkShapes].
func (w *workspace) loadGuards(kind StatementKind) (err error) {
	if kind.ReadOnly {
		return nil
	}
	if w.guards.tables, err = w.d.host.Guards(); err != nil {
		return err
	}

	w.installHook()
	if kind.Needs < PrivilegeOwn || w.guards.before != nil || len(w.guards.tables) == 0 {
		return nil
	}
	if err := w.refreshSchema(); err != nil {
		return err
	}

	for _, t := range w.guards.tables {
		w.guards.before = append(w.guards.before, w.shapeOf(t))
	}
	return nil
}

// shapeOf returns a guard with those of its columns that exist now, and whether its first column is in the
// primary key.
func (c *conn) shapeOf(t sqlhook.Guard) guardedShape {
	_, keyed := c.Column(t.Name, t.Columns[0])
	t.Columns = slices.DeleteFunc(slices.Clone(t.Columns), func(name string) bool {
		exists, _ := c.Column(t.Name, name)
		return !exists
	})
	return guardedShape{t, keyed}
}

// checkShapes fails if the transaction has removed a guarded table or column. A table without its
// primary key may go: "pg_dump --clean" drops the key, then the table, and creates both again.
func (c *conn) checkShapes() error {
	for _, t := range c.guards.before {
		if !c.hasTable(t.Name) {
			if t.keyed {
				return fail(StateDependent, t.Hint, "cannot drop or rename table %s", t.Name)
			}
			continue
		}

		for _, name := range t.Columns {
			if exists, _ := c.Column(t.Name, name); !exists {
				return fail(StateDependent, t.Hint, "cannot drop or rename column %s of table %s", name, t.Name)
			}
		}
	}
	return nil
}

// Column implements [sqlhook.Database].
// It reports whether a column exists, and whether it is part of the primary key.
func (c *conn) Column(table, name string) (exists, key bool) {
	const flagSize = 4
	texts := table + "\x00" + name + "\x00"
	flag := c.tls.Alloc(flagSize + len(texts))
	defer c.tls.Free(flagSize + len(texts))

	tableText := flag + flagSize
	copy(libc.GoBytes(tableText, len(texts)), texts)
	nameText := tableText + uintptr(len(table)+1)
	rc := lib.Xsqlite3_table_column_metadata(c.tls, c.db, 0, tableText, nameText, 0, 0, 0, flag, 0)
	return rc == lib.SQLITE_OK, *cptr.At[int32](flag) != 0
}

// noteGuarded records a row that the running statement writes, unless [conn.Query] runs it.
func (c *conn) noteGuarded(op int32, rowid int64) {
	st := c.nesting.current
	if st == nil || op == lib.SQLITE_DELETE || cptr.At[lib.Tsqlite3](c.db).Fflags&lib.SQLITE_IgnoreChecks != 0 {
		return
	}

	for _, t := range c.guards.tables {
		if t.Written == nil || t.Name != c.table {
			continue
		}
		if st.written == nil {
			st.written = map[string][]int64{}
		}
		st.written[t.Name] = append(st.written[t.Name], rowid)
	}
}

// checkWritten shows the guards the rows that the statement's last step has written.
func (s *stmt) checkWritten() error {
	if s.written == nil {
		return nil
	}

	db := cptr.At[lib.Tsqlite3](s.c.db)
	changes := db.FnTotalChange
	defer func() { db.FnTotalChange = changes }() // a guard's changes are not the client's

	for _, t := range s.c.guards.tables {
		if rows := s.written[t.Name]; rows != nil {
			if err := t.Written(s.c, rows); err != nil {
				s.c.guards.refused = true
				return err
			}
		}
	}
	return nil
}

// runGuarded runs a statement, and undoes it if a guard refuses its rows. The writer undoes every
// failed statement by itself.
func (w *workspace) runGuarded(ctx context.Context, st *stmt, sink Sink, most int64) (Outcome, error) {
	if len(w.guards.tables) == 0 || w.writer != nil || st.info.Needs != PrivilegeWrite {
		return st.run(ctx, sink, most)
	}
	if err := w.execInternal("SAVEPOINT guarded"); err != nil {
		return Outcome{}, err
	}

	w.guards.refused = false
	out, err := st.run(ctx, sink, most)
	st.reset()

	if !w.inTransaction() {
		return out, err
	}

	if err != nil && w.guards.refused {
		err = cmp.Or(w.execInternal("ROLLBACK TO guarded"), err)
	}
	return out, cmp.Or(err, w.execInternal("RELEASE guarded"))
}
