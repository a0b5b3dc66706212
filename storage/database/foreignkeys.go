package database

import (
	"context"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"

	lib "modernc.org/sqlite/lib"
)

// SQLite ignores PRAGMA foreign_keys within a transaction, and never checks what was written while
// it was off. Here the pragma takes effect at once, lasts until the transaction ends, and the keys
// are checked before the commit.

// keyMode says when the transaction of a workspace enforces foreign keys.
type keyMode uint8

const (
	_ keyMode = iota // the zero value enforces them at each statement
	// keysRestricted follows [RestrictDrops].
	keysRestricted
	// keysOff follows PRAGMA foreign_keys=OFF.
	keysOff
	// keysResumed follows PRAGMA foreign_keys=ON after that. DROP TABLE still cascades nowhere:
	// drizzle-kit turns the keys on again after the first of several tables that it rebuilds.
	keysResumed
)

// foreignKeys is the state of one transaction.
type foreignKeys struct {
	mode      keyMode
	suspended bool // the connection does not enforce them now
	deferred  bool // PRAGMA defer_foreign_keys is on
	unchecked bool // something was written that SQLite has not checked
}

var (
	errPragmaAlone = fail(StateDenied,
		"send it in one request, batch or transaction with the statements that need it",
		"this PRAGMA lasts for one transaction, so it would have no effect here")
	turnsKeysOff = regexp.MustCompile(`(?i)\bforeign_keys\s*[=(]\s*['"]?(off|no|false|0)\b`)
)

// PrepareRebuild reports whether statements turn foreign keys off, so that they must run as one
// transaction. If so, it blanks their BEGIN and COMMIT, which that transaction replaces.
func PrepareRebuild(statements []Statement) bool {
	if !slices.ContainsFunc(statements, func(in Statement) bool {
		return verb(in.SQL) == "PRAGMA" && turnsKeysOff.MatchString(in.SQL)
	}) {
		return false
	}
	for i, in := range statements {
		_, rest, _ := strings.Cut(in.SQL, ";")
		if slices.Contains([]string{"BEGIN", "COMMIT", "END"}, verb(in.SQL)) && verb(rest) == "" {
			statements[i].SQL = ""
		}
	}
	return true
}

// suspendKeys stops or resumes the enforcement of foreign keys.
func (w *workspace) suspendKeys(suspend bool) {
	if w.keys.suspended != suspend {
		w.keys.suspended = suspend
		w.configure(lib.SQLITE_DBCONFIG_ENABLE_FKEY, map[bool]int32{false: 1}[suspend])
	}
}

// resetKeys undoes the pragmas of the last job or transaction.
func (w *workspace) resetKeys() error {
	w.suspendKeys(false)
	deferred := w.keys.deferred
	w.keys, w.rule.untouched = foreignKeys{}, nil
	if deferred {
		return w.deferKeys("OFF")
	}
	return nil
}

// suspendsFor reports whether a statement runs without foreign keys.
func (k foreignKeys) suspendsFor(sql string) bool {
	return k.mode == keysOff || k.mode == keysResumed && verb(sql) == "DROP"
}

// execute runs a client's statement.
func (w *workspace) execute(ctx context.Context, st *stmt, sink Sink, most int64) (Outcome, error) {
	if err := w.applyPragma(st.info); err != nil {
		return Outcome{}, err
	}
	w.keys.unchecked = w.keys.unchecked || w.keys.mode >= keysOff && w.keys.suspended &&
		!st.info.ReadOnly
	if st.info.drops != "" && !w.keys.suspended {
		return w.dropTable(ctx, st, sink)
	}
	out, err := st.run(ctx, sink, most)
	if err != nil && w.keys.mode >= keysOff && st.awaitedBy(err) {
		return w.renameInPlace(ctx, st, sink)
	}
	return out, err
}

// applyPragma carries out the pragmas that the authorizer has kept from SQLite.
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
		if w.keys.deferred = kind.deferKeys == "ON"; !w.keys.deferred && w.unresolved() {
			// SQLite is about to forget the violations that it has counted.
			w.keys.unchecked, w.rule.untouched = true, map[string]bool{}
		}
		return w.deferKeys(kind.deferKeys)
	}
	return nil
}

// deferKeys sets PRAGMA defer_foreign_keys, which takes effect when it is prepared.
func (w *workspace) deferKeys(value string) error {
	w.rule.internal = true
	defer func() { w.rule.internal = false }()
	st, _, err := w.prepare("PRAGMA defer_foreign_keys="+value, 0)
	if err == nil {
		st.finalize()
	}
	return err
}

// watchTables has the authorizer note from now on which tables stay as they are.
func (w *workspace) watchTables() error {
	if w.rule.untouched != nil {
		return nil
	}
	var list string
	_, err := w.ourRow("SELECT json_group_object(name, json('true')) FROM sqlite_schema "+
		"WHERE type = 'table'", func(st *stmt) { list = st.text(0) })
	if err != nil {
		return err
	}
	w.suspendKeys(true) // statements that are kept get prepared again, so the authorizer sees them
	return json.Unmarshal([]byte(list), &w.rule.untouched)
}

// firstViolation looks at the tables that have changed, or that refer to one that has.
const firstViolation = `WITH same(name) AS (SELECT value FROM json_each(?))
	SELECT c."table", c.parent FROM sqlite_schema t CROSS JOIN pragma_foreign_key_check(t.name) c
	WHERE t.type = 'table' AND EXISTS (SELECT 1 FROM pragma_foreign_key_list(t.name) k
		WHERE t.name NOT IN same OR k."table" COLLATE NOCASE NOT IN same) LIMIT 1`

// checkKeys fails if what was written without foreign keys violates one.
func (w *workspace) checkKeys(ctx context.Context) error {
	if !w.keys.unchecked {
		return nil
	}
	same, err := json.Marshal(slices.AppendSeq([]string{}, maps.Keys(w.rule.untouched)))
	if err != nil {
		return err
	}
	w.running = ctx
	defer func() { w.running = nil }()
	defer w.slicer.stop()
	var violation error
	_, err = w.ourRow(firstViolation, func(st *stmt) {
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

// awaitedBy reports whether the statement gives a table the name whose absence it failed for: the
// last step of a rebuild, which SQLite refuses while a view or a trigger uses the dropped table.
func (s *stmt) awaitedBy(err error) bool {
	missing := missingTable.FindStringSubmatch(err.Error())
	if missing == nil {
		return false
	}
	renames, err := regexp.Compile(`(?i)\bRENAME\s+TO\s+["'\x60\[]?` + regexp.QuoteMeta(missing[1]) +
		`["'\x60\]]?\s*(;|$)`)
	return err == nil && renames.MatchString(s.source())
}

// renameInPlace runs ALTER TABLE … RENAME TO again, without a look at views and triggers.
func (w *workspace) renameInPlace(ctx context.Context, st *stmt, sink Sink) (Outcome, error) {
	st.reset()
	w.suspendKeys(false) // so that a key of the table to itself follows
	w.configure(lib.SQLITE_DBCONFIG_LEGACY_ALTER_TABLE, 1)
	defer w.configure(lib.SQLITE_DBCONFIG_LEGACY_ALTER_TABLE, 0)
	return st.run(ctx, sink, 0)
}
