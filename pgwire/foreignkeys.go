package pgwire

import (
	"fmt"
	"strings"

	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
	"trivet/storage"
	"trivet/storage/database"
)

// foreignKeys makes PRAGMA foreign_keys last for the session, as in SQLite. The database keeps it
// for only one transaction, so it is set again in each, and single statements are wrapped in one.
type foreignKeys struct {
	off     bool
	rebuilt bool // they were off at some point, so DROP TABLE does not cascade
	applied bool // off and rebuilt have been applied to the open transaction
	// orphans names a table whose rows refer to a table that an autocommit statement dropped. That
	// statement's transaction stays open until the rebuild replaces the table.
	orphans string
}

// note records what a statement has done.
func (k *foreignKeys) note(kind database.StatementKind, err error) {
	if kind.Transaction != "" {
		k.applied = false
		k.orphans = ""
	} else if err == nil && kind.ForeignKeys != "" && !kind.Explain {
		k.off = kind.ForeignKeys == "OFF"
		k.rebuilt = k.rebuilt || k.off
	}
}

var (
	keylessVerbs = syntax.NewKeywords("SELECT VALUES EXPLAIN VACUUM")
	rebuildVerbs = syntax.NewKeywords("DROP ALTER")
)

// concern reports whether a statement sets the pragma or depends on it.
func (k *foreignKeys) concern(stmt *statement) bool {
	if stmt.Verb == "PRAGMA" {
		return strings.Contains(strings.ToLower(stmt.Text), "foreign_keys")
	}
	return k.rebuilt && !transactionVerbs.Has(stmt.Verb) &&
		(k.off && !keylessVerbs.Has(stmt.Verb) || k.orphans != "" || rebuildVerbs.Has(stmt.Verb))
}

// ForeignKeysOff tells package ddl that a table may be dropped to be replaced.
func (m *migration) ForeignKeysOff() bool { return m.keys.rebuilt }

// withKeys runs a statement in a transaction that has the session's setting.
// It ends a transaction that it has begun, unless that must stay open for [foreignKeys.orphans].
func (e *executor) withKeys(stmt *statement, run func() error) error {
	own := e.keys.orphans != ""
	if e.session.sql.Status() == database.TxIdle {
		if err := e.do("BEGIN"); err != nil {
			return err
		}
		own = true
	}

	err := e.applyForeignKeys()
	if err == nil {
		err = run()
	}

	if !own {
		return err
	}

	if err == nil && stmt.Verb != "ALTER" && stmt.Verb != "PRAGMA" {
		if err = e.findOrphans(stmt); err == nil && e.keys.orphans != "" {
			return nil
		}
	}

	waited := e.keys.orphans != ""
	if err = e.end(err); err != nil && waited {
		e.session.notice("01000", "DROP TABLE and the statements since are rolled back")
	}
	return err
}

// applyForeignKeys repeats the session's PRAGMA foreign_keys, once in each transaction. Keys that are on
// again are first turned off, because that keeps DROP TABLE from cascading.
func (e *executor) applyForeignKeys() error {
	if e.keys.applied || !e.keys.rebuilt {
		return nil
	}

	off := e.keys.off
	err := e.do("PRAGMA foreign_keys=OFF")
	if err == nil && !off {
		err = e.do("PRAGMA foreign_keys=ON")
	}

	e.keys.off = off
	e.keys.applied = err == nil
	return err
}

// selectOrphans finds a table with violations that is either named, or refers to a missing table.
const selectOrphans = `SELECT t.name, k."table" FROM sqlite_schema t, pragma_foreign_key_list(t.name) k
	WHERE t.type = 'table' AND CASE
		WHEN t.name = ? OR k."table" COLLATE NOCASE NOT IN (SELECT name FROM sqlite_schema)
		THEN EXISTS (SELECT 1 FROM pragma_foreign_key_check(t.name)) END LIMIT 1`

// findOrphans updates [foreignKeys.orphans], and tells the client when a transaction stays open.
func (e *executor) findOrphans(stmt *statement) error {
	before := e.keys.orphans
	if stmt.Verb != "DROP" && before == "" {
		return nil
	}

	var name storage.SQLValue
	if before != "" {
		name = before
	}

	rows, err := e.session.sql.Inspect(e.ctx,
		storage.SQLStatement{SQL: selectOrphans, Args: []storage.SQLValue{name}})
	if err != nil {
		return err
	}

	e.keys.orphans = ""
	if len(rows) > 0 {
		e.keys.orphans = types.String(rows[0][0])
	}
	if before == "" && e.keys.orphans != "" {
		e.session.notice("01000", fmt.Sprintf("rows of table %q refer to %q, so DROP TABLE is not "+
			"committed until another table takes that name", rows[0][0], rows[0][1]))
	}
	return nil
}
