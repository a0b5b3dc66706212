package pgwire

import (
	"context"
	"fmt"
	"slices"

	"trivet/internal/pgsql/deferrable"
	"trivet/internal/pgsql/sqlfunc"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
	"trivet/storage"
	"trivet/storage/database"
)

// setConstraints runs SET CONSTRAINTS. IMMEDIATE checks all deferred foreign keys now; their later
// violations are still reported by COMMIT.
func (s *session) setConstraints(ctx context.Context, tokens []syntax.Token) (err error) {
	defer pgsql.Recover(&err)

	e := s.executorFor(ctx)
	mode := tokens[len(tokens)-1]
	switch {
	case len(tokens) < 3 || !mode.Is("IMMEDIATE") && !mode.Is("DEFERRED"):
		return pgsql.Errorf("42601", "write SET CONSTRAINTS ALL DEFERRED, or IMMEDIATE")
	case s.sql.Status() == database.TxIdle:
		s.notice("25P01", "SET CONSTRAINTS can only be used in transaction blocks")
		return nil
	}

	names := constraintNames(tokens[1:])
	if mode.Is("DEFERRED") {
		e.refuseDeferring(names)
	} else {
		if names == nil {
			pgsql.Must(e.exec(storage.SQLStatement{SQL: "SELECT 1", Locking: sqlfunc.ChecksDeferred}, &storage.SQLRows{}))
		}
		e.checkUniqueKeys(names)
		e.checkForeignKeys()
	}

	return s.configure(deferrable.Setting, deferrable.Choose(s.settings[deferrable.Setting], names, mode.Is("DEFERRED")), true)
}

// constraintNames returns the names that precede the mode, without their schemas, or nil for ALL.
func constraintNames(tokens []syntax.Token) (names []string) {
	for i, t := range tokens[:len(tokens)-1] {
		if t.Kind != syntax.Symbol && !t.Is("ALL") && !tokens[i+1].Is(".") {
			names = append(names, t.Folded())
		}
	}
	return names
}

// checkUniqueKeys aborts if one of the named unique constraints, or without names any, has a duplicate.
func (e *executor) checkUniqueKeys(names []string) {
	if pgsql.Must(pgsql.Must(e.Schema()).Table(deferrable.Table)) == nil {
		return
	}

	var rows storage.SQLRows
	pgsql.Must(e.exec(storage.SQLStatement{Args: []storage.SQLValue{types.ArrayOf(names)},
		SQL: fmt.Sprintf(deferrable.First, "?1 = '[]' OR name IN (SELECT value FROM json_each(?1))")}, &rows))

	for _, row := range rows.Data {
		pgsql.Abort(deferrable.Violation(types.String(row[0]), types.String(row[1])))
	}
}

// deferredViolation finds a table that violates a deferrable foreign key.
const deferredViolation = `SELECT name FROM sqlite_schema t WHERE type = 'table' AND CASE
	WHEN sql LIKE '%DEFERRABLE%' AND name <> '` + deferrable.Table + `'
	THEN EXISTS (SELECT 1 FROM pragma_foreign_key_check(t.name)) END LIMIT 1`

func (e *executor) checkForeignKeys() {
	row := lastRow{nil}
	pgsql.Must(e.exec(storage.SQLStatement{SQL: deferredViolation}, &row))
	if row[0] != nil {
		pgsql.Abort(pgsql.Errorf("23503", "a row of table %q violates a foreign key constraint", row[0]))
	}
}

// refuseDeferring aborts if one of the named foreign keys, or without names any, is deferrable but
// not deferred. The time at which a foreign key is checked cannot change.
func (e *executor) refuseDeferring(names []string) {
	current := pgsql.Must(e.Schema())
	for _, o := range pgsql.Must(current.Objects("type = 'table' AND sql LIKE '%DEFERRABLE%'")) {
		for _, k := range current.Describe(o).Constraints {
			if k.Kind == syntax.ForeignKey && k.Deferrable && !k.Deferred && (names == nil || slices.Contains(names, k.Name)) {
				pgsql.Abort(pgsql.Unsupported("deferring the constraint "+syntax.QuoteName(k.Name),
					"declare it DEFERRABLE INITIALLY DEFERRED"))
			}
		}
	}
}
