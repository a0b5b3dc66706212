package database

import (
	"context"
	"encoding/json"
	"maps"
	"regexp"
	"slices"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"

	"trivet/internal/pgsql/dialect"
)

// SQLite ignores PRAGMA foreign_keys within a transaction, and never checks rows written while it
// was off. Here the pragma takes effect at once and lasts until the transaction ends, and the keys
// are checked before the commit.
//
// The pragma never reaches SQLite, which would apply it during prepare to a pooled connection. Package
// pgwire repeats it for each transaction of its session.

// keyMode selects when a transaction enforces foreign keys.
type keyMode uint8

const (
	_ keyMode = iota // the zero value enforces them at each statement
	// keysRestricted is the mode after [RestrictDrops].
	keysRestricted
	// keysOff is the mode after PRAGMA foreign_keys=OFF.
	keysOff
	// keysResumed is the mode after turning them on again. DROP TABLE still does not cascade,
	// because drizzle-kit turns the keys on after the first of several tables that it rebuilds.
	keysResumed
)

// foreignKeys is the foreign key state of one transaction.
type foreignKeys struct {
	mode      keyMode
	suspended bool // the connection does not enforce them now
	deferred  bool // PRAGMA defer_foreign_keys is on
	unchecked bool // something was written that SQLite has not checked
}

var errPragmaAlone = fail(StateDenied,
	"send it in one request, batch or transaction with the statements that need it",
	"this PRAGMA lasts for one transaction, so it would have no effect here")

// PrepareRebuild reports whether statements turn foreign keys off, so that they must run as one
// transaction. If so, it blanks their BEGIN and COMMIT, which that transaction replaces.
func PrepareRebuild(statements []Statement) bool {
	turnsKeysOff := func(in Statement) bool { return in.verb() == "PRAGMA" && dialect.TurnsForeignKeysOff(in.SQL) }
	if !slices.ContainsFunc(statements, turnsKeysOff) {
		return false
	}

	for i, in := range statements {
		if slices.Contains([]string{"BEGIN", "COMMIT", "END"}, in.verb()) && verbOf(in.following()) == "" {
			statements[i].SQL = ""
		}
	}
	return true
}

// suspendKeys stops or resumes the enforcement of foreign keys.
func (w *workspace) suspendKeys(suspend bool) {
	if w.keys.suspended != suspend {
		w.keys.suspended = suspend
		w.configure(lib.SQLITE_DBCONFIG_ENABLE_FKEY, libc.Bool32(!suspend))
	}
}

// resetKeys undoes the pragmas of the last job or transaction, and forgets its guarded shapes.
func (w *workspace) resetKeys() error {
	w.suspendKeys(false)
	w.guards.before = nil
	deferred := w.keys.deferred
	w.keys = foreignKeys{}
	w.authorizer.untouched = nil

	if deferred {
		return w.deferKeys("OFF")
	}
	return nil
}

// suspendsFor reports whether a statement runs without foreign keys.
func (k foreignKeys) suspendsFor(in Statement) bool {
	return k.mode == keysOff || k.mode == keysResumed && in.verb() == "DROP"
}

// execute runs a client's statement.
func (w *workspace) execute(ctx context.Context, st *stmt, sink Sink, most int64) (Outcome, error) {
	if err := w.guardDialect(st); err != nil {
		return Outcome{}, err
	}
	if err := w.loadGuards(st.info); err != nil {
		return Outcome{}, err
	}
	if st.edits != nil {
		return w.redefine(ctx, st)
	}
	if err := w.applyPragma(st.info); err != nil {
		return Outcome{}, err
	}

	w.keys.unchecked = w.keys.unchecked || w.keys.mode >= keysOff && w.keys.suspended &&
		!st.info.ReadOnly
	if st.info.drops != "" && !w.keys.suspended {
		return w.dropTable(ctx, st, sink)
	}

	if err := w.watchUnvalidated(st.info); err != nil {
		return Outcome{}, err
	}

	out, err := w.runGuarded(ctx, st, sink, most)
	err = w.checkUnvalidated(err)
	if err != nil && w.keys.mode >= keysOff && st.isFinalRename(err) {
		return w.renameInPlace(ctx, st, sink)
	}
	if err == nil && st.info.Needs == PrivilegeOwn && w.inTransaction() {
		err = w.flush()
	} else if err == nil {
		err = w.checkUnique(afterStatement)
	}
	return out, err
}

// applyPragma executes the pragmas that the authorizer has hidden from SQLite.
func (w *workspace) applyPragma(kind StatementKind) error {
	switch {
	case kind.Explain:
	case kind.restricts:
		w.keys.mode = keysRestricted
	case kind.ForeignKeys == "ON" && w.keys.mode == keysOff:
		w.keys.mode = keysResumed
	case kind.ForeignKeys == "OFF":
		w.keys.mode = keysOff
		return w.watchTables()
	case kind.deferKeys != "":
		if w.keys.deferred = kind.deferKeys == "ON"; !w.keys.deferred && w.hasDeferredViolations() {
			// SQLite is about to forget the violations that it has counted.
			w.keys.unchecked = true
			w.authorizer.untouched = map[string]bool{}
		}
		return w.deferKeys(kind.deferKeys)
	}
	return nil
}

// deferKeys sets PRAGMA defer_foreign_keys, which takes effect when it is prepared.
func (w *workspace) deferKeys(value string) error {
	w.authorizer.internal = true
	defer func() { w.authorizer.internal = false }()

	st, _, err := w.prepare("PRAGMA defer_foreign_keys="+value, 0)
	if err == nil {
		st.finalize()
	}
	return err
}

// watchTables makes the authorizer track which tables remain unchanged.
func (w *workspace) watchTables() error {
	if w.authorizer.untouched != nil {
		return nil
	}

	var list string
	_, err := w.rowInternal("SELECT json_group_object(name, json('true')) FROM sqlite_schema "+
		"WHERE type = 'table'", func(st *stmt) { list = st.text(0) })
	if err != nil {
		return err
	}

	w.suspendKeys(true) // forces cached statements to be prepared again, so the authorizer sees them
	return json.Unmarshal([]byte(list), &w.authorizer.untouched)
}

// firstViolation checks the tables that have changed or that refer to a changed one.
const firstViolation = `WITH same(name) AS (SELECT value FROM json_each(?))
	SELECT c."table", c.parent FROM sqlite_schema t CROSS JOIN pragma_foreign_key_check(t.name) c
	WHERE t.type = 'table' AND EXISTS (SELECT 1 FROM pragma_foreign_key_list(t.name) k
		WHERE t.name NOT IN same OR k."table" COLLATE NOCASE NOT IN same) LIMIT 1`

// checkKeys returns an error if rows written without enforcement violate a foreign key, or if a
// guarded table is incomplete.
func (w *workspace) checkKeys(ctx context.Context) error {
	if err := w.checkShapes(); err != nil || !w.keys.unchecked {
		return err
	}

	same, err := json.Marshal(slices.AppendSeq([]string{}, maps.Keys(w.authorizer.untouched)))
	if err != nil {
		return err
	}

	w.running = ctx
	defer func() { w.running = nil }()
	defer w.slicer.stop()

	var violation error
	_, err = w.rowInternal(firstViolation, func(st *stmt) {
		violation = fail(StateForeignKey,
			"the transaction is rolled back; keep the rows that are referred to, or delete "+
				"those that refer to them",
			"FOREIGN KEY constraint failed: rows of table %q would refer to rows that are "+
				"missing from %q", st.text(0), st.text(1))
	}, string(same))
	if err != nil {
		return clientError(ctx, w.explain(err))
	}
	return violation
}

var missingTable = regexp.MustCompile(`^error in (?:view|trigger) .*: no such table: main\.(.+)$`)

// isFinalRename reports whether the statement renames a table to the name that err reports as
// missing. That is the last step of a rebuild, which SQLite refuses while a view or trigger refers
// to the dropped table.
func (s *stmt) isFinalRename(err error) bool {
	missing := missingTable.FindStringSubmatch(err.Error())
	if missing == nil {
		return false
	}

	renames, err := regexp.Compile(`(?i)\bRENAME\s+TO\s+["'\x60\[]?` + regexp.QuoteMeta(missing[1]) +
		`["'\x60\]]?\s*(;|$)`)
	return err == nil && renames.MatchString(s.source())
}

// renameInPlace retries ALTER TABLE … RENAME TO without checking views and triggers.
func (w *workspace) renameInPlace(ctx context.Context, st *stmt, sink Sink) (Outcome, error) {
	st.reset()
	w.suspendKeys(false) // so that self-referencing keys follow the rename
	w.configure(lib.SQLITE_DBCONFIG_LEGACY_ALTER_TABLE, 1)
	defer w.configure(lib.SQLITE_DBCONFIG_LEGACY_ALTER_TABLE, 0)
	return st.run(ctx, sink, 0)
}
