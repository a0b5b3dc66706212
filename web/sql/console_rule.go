package sql

import (
	"context"
	"errors"
	"slices"
	"strings"

	"trivet/pgsql/syntax"
	"trivet/storage"
)

const (
	checksSQL = `SELECT t.relname, c.conname, pg_get_constraintdef(c.oid) FROM pg_constraint c JOIN pg_class t ON t.oid = c.conrelid
		WHERE c.contype = 'c'`
	definitionsSQL = `SELECT name, sql FROM sqlite_schema WHERE type = 'table'`
)

// brokenRule returns the CHECK constraint that an error names, such as "CHECK (fee >= 0)" for member_fee_check, or "".
func (r *rowChange) brokenRule(ctx context.Context, refusal error) (rule string) {
	failure, ok := errors.AsType[*storage.SQLError](refusal)
	if !ok || r.table == nil {
		return ""
	}
	name, ok := strings.CutPrefix(failure.Message, "CHECK constraint failed: ")
	if !ok {
		return ""
	}

	if r.postgreSQL { // the stored definition is a translation
		_ = forEachRow(ctx, r.session, checksSQL, func(row []storage.SQLValue) { // an error only costs the rule
			if strings.HasSuffix("."+r.table.Label(), "."+text(row[0])) && text(row[1]) == name {
				rule = text(row[2])
			}
		})
		return rule
	}

	_ = inspectEach(ctx, r.session, definitionsSQL, func(row []storage.SQLValue) { // an error only costs the rule
		if text(row[0]) == r.table.Name {
			rule = namedCheck(text(row[1]), name)
		}
	})
	return rule
}

// namedCheck returns the CHECK constraint with a name in a CREATE TABLE statement, or "".
func namedCheck(definition, name string) string {
	tokens := slices.Collect(syntax.Scan(definition))
	for i := 2; i < len(tokens); i++ {
		if !tokens[i].Is("CHECK") || !tokens[i-2].Is("CONSTRAINT") || !strings.EqualFold(tokens[i-1].Value(), name) {
			continue
		}

		depth := 0
		for _, t := range tokens[i+1:] {
			if t.Is("(") {
				depth++
			} else if t.Is(")") {
				depth--
			}
			if depth == 0 {
				return definition[tokens[i].Pos:t.End()]
			}
		}
	}
	return ""
}
