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

// callsSet reports whether an item calls a set-returning function outside its subqueries.
func (b *binder) callsSet(item *syntax.Item) bool {
	b.spend(item.To - item.From)
	tokens := b.tree.Tokens
	for i := item.From; i+1 < item.To; i++ {
		t, next := tokens[i], tokens[i+1]
		if t.Is("(") && (next.Is("SELECT") || next.Is("WITH")) {
			i = closing(tokens, i+1)
		} else if t.Kind == syntax.Word && next.Is("(") && b.returnsRows(t.Text) {
			return true
		}
	}
	return false
}

// besideHelper returns the column for a name that is none of a table, if a helper has it: value is the number of
// generate_series, as in SQLite. It refuses other such names, and returns nil if no helper is in sight.
func (b *binder) besideHelper(n *syntax.Name) (*relation, *column) {
	isRowID := strings.EqualFold(n.Name, "rowid")
	if b.sets == 0 || !eachColumns.Has(n.Name) && !isRowID {
		return nil, nil
	}

	mayHave := func(r *relation) bool {
		return (n.Qualifier == "" || strings.EqualFold(r.name, n.Qualifier)) && (r.columns == nil || isRowID && r.table != nil)
	}

	sawHelper, sawOther := false, false
	for s := b.scope; s != nil; s = s.outer {
		sawOther = sawOther || slices.ContainsFunc(s.relations, mayHave)
		if r := b.seriesIn(s, n, sawOther); r != nil {
			b.correlate(s)
			s.listsValue = s.listsValue || s.inSelectList
			return r, &column{value: value{Type: r.columns[0].Type, name: n.Name}, sql: r.columns[0].sql}
		}

		sawHelper = sawHelper || s.hasHelper() && n.Qualifier == ""
		if sawOther && !sawHelper {
			return nil, nil
		}
	}

	if sawHelper {
		b.check(n, &pgsql.Error{State: "42703", Message: "no such column: " + n.Name,
			Hint: "write it with its table; a function in FROM has a column with the name of its alias"})
	}
	return nil, nil
}

// seriesIn returns the generate_series of a query whose value a name means, or nil. hasRival says that a table
// with unknown columns, such as SQLite's json_each, may have the name too.
func (b *binder) seriesIn(s *scope, n *syntax.Name, hasRival bool) (found *relation) {
	for _, r := range s.relations {
		if !r.isSeries || !strings.EqualFold(n.Name, "value") || n.Qualifier != "" && !strings.EqualFold(r.name, n.Qualifier) {
			continue
		}
		if found != nil || hasRival {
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
