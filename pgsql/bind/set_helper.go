package bind

import (
	"slices"
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// Under SQLite's rules, a name that the binder does not know is left to SQLite. That would also find the
// columns of a json_each which the translation has added, so such names are decided here.

// isEmulated reports whether a json_each stands for the relation.
func (r *relation) isEmulated() bool {
	return slices.ContainsFunc(r.columns, func(c column) bool { return c.sql != "" })
}

// hasHelper reports whether the translation of the query has a json_each of its own.
func (s *scope) hasHelper() bool {
	return s.listsSets || slices.ContainsFunc(s.relations, (*relation).isEmulated)
}

// besideHelper returns the column for a name that is none of a table, if a helper has it: value is the number of
// generate_series, as in SQLite. It refuses other such names, and returns nil if no helper is in sight.
func (b *binder) besideHelper(n *syntax.Name) (*relation, *column) {
	isRowID := strings.EqualFold(n.Name, "rowid")
	if b.sets == 0 || !eachColumns.Has(n.Name) && !isRowID {
		return nil, nil
	}

	sawHelper := false
	for s := b.scope; s != nil; s = s.outer {
		if r := b.seriesIn(s, n); r != nil {
			b.correlate(s)
			return r, &column{value: value{Type: r.columns[0].Type, name: n.Name}, sql: r.columns[0].sql}
		}

		sawHelper = sawHelper || s.hasHelper() && n.Qualifier == ""
		mayHave := func(r *relation) bool { return r.columns == nil || isRowID && r.table != nil }
		if !sawHelper && n.Qualifier == "" && slices.ContainsFunc(s.relations, mayHave) {
			return nil, nil
		}
	}

	if sawHelper {
		b.check(n, &pgsql.Error{State: "42703", Message: "no such column: " + n.Name,
			Hint: "write it with its table; a function in FROM has a column with the name of its alias"})
	}
	return nil, nil
}

// seriesIn returns the generate_series of a query whose value a name means, or nil.
func (b *binder) seriesIn(s *scope, n *syntax.Name) (found *relation) {
	for _, r := range s.relations {
		if !r.isSeries || !strings.EqualFold(n.Name, "value") || n.Qualifier != "" && !strings.EqualFold(r.name, n.Qualifier) {
			continue
		}
		if found != nil {
			b.check(n, pgsql.Errorf("42702", "ambiguous column name: %s", n.Name))
		}
		found = r
	}
	return found
}

// checkHiddenByHelper refuses a column of a subquery without a name, if an inner query's helper would hide it.
func (b *binder) checkHiddenByHelper(n *syntax.Name, r *relation) {
	if b.sets == 0 || r.name != "" || r.columns == nil || !eachColumns.Has(n.Name) {
		return
	}

	for s := b.scope; s != nil && !slices.Contains(s.relations, r); s = s.outer {
		if s.hasHelper() {
			b.check(n, pgsql.Unsupported("the column "+n.Name+" of a subquery without a name in this place", "give the subquery an alias"))
		}
	}
}

// checkJoinedByName refuses USING or NATURAL where SQLite would compare a column of a helper. right is the
// relation that s adds.
func (b *binder) checkJoinedByName(s *syntax.Source, right *relation) {
	names := s.Using
	if s.Natural {
		names = strings.Fields(eachColumnNames)
	}

	for _, name := range names {
		has := func(r *relation) bool { return r.isEmulated() || b.find(r.columns, name) != nil }
		left := slices.IndexFunc(b.scope.relations, has)
		if eachColumns.Has(name) && left >= 0 && has(right) && (right.isEmulated() || b.scope.relations[left].isEmulated()) {
			b.check(s, pgsql.Unsupported("USING or NATURAL with a function or LATERAL", "join with ON"))
		}
	}
}
