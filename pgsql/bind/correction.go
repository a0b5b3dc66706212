package bind

import (
	"slices"
	"strings"

	"trivet/internal/pgsql/pgfunc"
	"trivet/pgsql/schema"
)

// corrects reports whether a call gets the mark of [pgfunc.Match.Correction]. argument is the value that
// would follow the mark, if that is a constant.
func (b *binder) corrects(m pgfunc.Match, mark string, argument any) bool {
	pattern, isConstant := argument.(string)
	isPattern := mark == pgfunc.ExactWords

	switch {
	case !b.hasExactTypes(), isPattern && isConstant && !pgfunc.HasBoundary(pattern):
		return false
	case b.perRow:
		return b.Corrected
	case isPattern && isConstant:
		return !b.hasUncorrectedIndex(literal(pattern), mark)
	case isPattern:
		return !b.namesIndex || !b.hasUncorrectedIndex("pg_regexp_", mark)
	}

	function, _, _ := strings.Cut(m.SQL, "(")
	return !b.hasUncorrectedIndex(function, mark)
}

// hasUncorrectedIndex reports whether a table of the statement has an index with some SQL, and without a
// mark. A search or an ON CONFLICT finds that index only by the same expression.
func (b *binder) hasUncorrectedIndex(sql, mark string) bool {
	isUncorrected := func(o schema.Object) bool {
		b.spend(1 + len(o.SQL)/64)
		return o.Kind == "index" && strings.Contains(o.SQL, sql) && !strings.Contains(o.SQL, literal(mark))
	}
	return slices.ContainsFunc(b.plan.Tables, func(t *schema.Table) bool { return slices.ContainsFunc(t.Dependents, isUncorrected) })
}
