package database

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"

	"trivet/internal/pgsql/sqlfunc"
	"trivet/pgsql/builtin"
	"trivet/pgsql/schema"
)

// Redefinition returns the statement that makes edits to sqlite_schema. No SQL text can do that, so
// clients cannot. The statement's SQL is never executed: it classifies the statement as a change of
// the schema, and makes a release that ignores the edits fail.
func Redefinition(edits []schema.Edit) Statement {
	name := "trivet_redefined"
	if !slices.ContainsFunc(edits, func(e schema.Edit) bool {
		return !isTemporary(e.Name) || !isTemporary(e.Table)
	}) {
		name = schema.TemporaryPrefix + "redefined"
	}

	return Statement{Edits: edits,
		SQL: "CREATE TABLE " + name + " AS SELECT " + builtin.Prefix + "fail('XX000', 'no edits')"}
}

// redefine makes edits to sqlite_schema, all or none. It checks that SQLite can load the result,
// and that each index of the edited tables has its pages.
func (w *workspace) redefine(ctx context.Context, st *stmt) (Outcome, error) {
	w.authorizer.internal = true
	defer func() { w.authorizer.internal = false }()

	rows, changes, err := w.findEdited(st.edits)
	if err != nil || !changes {
		return Outcome{Kind: st.info}, clientError(ctx, err)
	}

	w.endCapture()
	if err := w.script("SAVEPOINT redefine"); err != nil {
		return Outcome{}, clientError(ctx, err)
	}

	if err = w.writeEdits(rows, st.edits); err == nil {
		// Real DDL loads the schema, gives it a new version, and makes a rollback discard it.
		err = w.script("CREATE VIEW trivet_redefined AS SELECT 1; DROP VIEW trivet_redefined")
	}

	for _, e := range st.edits {
		delete(w.authorizer.untouched, e.Table)
		err = cmp.Or(err, w.checkIndexes(e.Table))
	}

	if err == nil {
		return Outcome{Kind: st.info}, clientError(ctx, w.script("RELEASE redefine"))
	}

	if s, ok := err.(*sqliteError); ok && s.primary() == lib.SQLITE_CORRUPT {
		err = fail(StateUnsupported, "", "SQLite cannot use the new definition: %s", s.message)
	}
	if w.inTransaction() &&
		w.script("ROLLBACK TO redefine; RELEASE redefine; PRAGMA writable_schema = RESET") != nil {
		w.tainted = true
	}
	return Outcome{}, clientError(ctx, err)
}

// findEdited returns the rowid in sqlite_schema for each edit, and whether any is a change.
func (w *workspace) findEdited(edits []schema.Edit) (rows []int64, changes bool, err error) {
	for _, e := range edits {
		found, err := w.row("SELECT rowid, sql FROM sqlite_schema WHERE name = ? AND type <> 'trigger'",
			func(st *stmt) {
				rows, changes = append(rows, st.int(0)), changes || e.NewName != "" || e.SQL != "" && e.SQL != st.text(1)
			}, e.Name)
		if err != nil {
			return nil, false, err
		}
		if !found {
			return nil, false, fail(StateUndefined, "", "relation %q does not exist", e.Name)
		}
	}
	return rows, changes, nil
}

// writeEdits applies each edit to its row of sqlite_schema. It lifts SQLite's protection of that table
// meanwhile, and then discards the loaded schema.
func (w *workspace) writeEdits(rows []int64, edits []schema.Edit) (err error) {
	w.configure(lib.SQLITE_DBCONFIG_DEFENSIVE, 0)
	w.configure(lib.SQLITE_DBCONFIG_WRITABLE_SCHEMA, 1)
	defer func() {
		w.configure(lib.SQLITE_DBCONFIG_WRITABLE_SCHEMA, 0)
		err = cmp.Or(err, w.script("PRAGMA writable_schema = RESET"))
		w.configure(lib.SQLITE_DBCONFIG_DEFENSIVE, 1)
	}()

	for i, e := range edits {
		err = w.exec("UPDATE sqlite_schema SET name = ?, tbl_name = ?, sql = nullif(?, '') "+
			"WHERE rowid = ?", cmp.Or(e.NewName, e.Name), e.Table, e.SQL, rows[i])
		if err != nil {
			return err
		}

		if e.NewName == e.Table { // the indexes of its keys are named after a table
			err = w.exec("UPDATE sqlite_schema SET tbl_name = ?2, name = 'sqlite_autoindex_' || ?2 || "+
				"substr(name, length('sqlite_autoindex_' || ?1) + 1) WHERE tbl_name = ?1 AND sql IS NULL",
				e.Name, e.NewName)
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// checkIndexes fails if a table's definition needs an index that does not exist. SQLite would
// notice only when it used that index.
func (w *workspace) checkIndexes(table string) error {
	missing, err := w.row("SELECT 1 FROM pragma_index_list(?1) WHERE name NOT IN (SELECT name FROM "+
		"sqlite_schema) AND NOT (origin = 'pk' AND (SELECT wr FROM pragma_table_list(?1)))", nil, table)
	if missing {
		return fail(StateInternal, "", "the new definition of table %q lacks an index", table)
	}
	return err
}

// flush writes SQLite's changed pages to the overlay, so that a change of the schema that exceeds
// the limit fails itself, and not its COMMIT. That ends the transaction, as it does for any write.
func (w *workspace) flush() error {
	rc := lib.Xsqlite3_db_cacheflush(w.tls, w.db)
	if rc == lib.SQLITE_OK {
		return nil
	}

	if w.execInternal("ROLLBACK") != nil {
		w.tainted = true
	}
	return &sqliteError{code: rc, offset: -1, message: "the changed pages cannot be written"}
}

// script executes Trivet's own statements without caching them, as pragmas require.
func (c *conn) script(sql string) error {
	text, err := libc.CString(sql)
	if err != nil {
		return err
	}
	defer libc.Xfree(c.tls, text)

	if rc := lib.Xsqlite3_exec(c.tls, c.db, text, 0, 0, 0); rc != lib.SQLITE_OK {
		return c.failure(rc)
	}
	return nil
}

func isTemporary(name string) bool { return strings.HasPrefix(name, schema.TemporaryPrefix) }

// definesTemporary reports whether an action of the authorizer defines only temporary objects.
func definesTemporary(action int32, first, second string) bool {
	switch action {
	case lib.SQLITE_CREATE_TABLE, lib.SQLITE_DROP_TABLE, lib.SQLITE_CREATE_VIEW, lib.SQLITE_DROP_VIEW,
		lib.SQLITE_REINDEX, lib.SQLITE_ANALYZE, lib.SQLITE_DROP_TRIGGER:
		return isTemporary(first)
	case lib.SQLITE_CREATE_INDEX, lib.SQLITE_DROP_INDEX, lib.SQLITE_ALTER_TABLE:
		return isTemporary(second)
	}
	return false
}

// privilege returns the privilege that a client needs for the statement. Writers may have
// temporary tables in a postgresql database, which is one that has a table of counters.
func (s *stmt) privilege() Privilege {
	if s.info.temporary && !s.info.permanent && s.c.hasTable(sqlfunc.CounterTable) {
		return PrivilegeWrite
	}
	return s.info.Needs
}

func (c *conn) hasTable(name string) bool {
	text, err := libc.CString(name)
	if err != nil {
		return false
	}
	defer libc.Xfree(c.tls, text)
	return lib.Xsqlite3_table_column_metadata(c.tls, c.db, 0, text, 0, 0, 0, 0, 0, 0) == lib.SQLITE_OK
}
