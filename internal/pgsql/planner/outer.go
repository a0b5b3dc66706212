package planner

import (
	"fmt"
	"slices"
	"strings"

	"trivet/internal/pgsql/sqltree"
	"trivet/pgsql/syntax"
)

// splitOuterJoin replaces one RIGHT or FULL JOIN without an index by a union of the joined rows and
// of the right side's other rows. [statement.indexJoins] can then improve both parts.
func (s *statement) splitOuterJoin() {
	for _, b := range s.blocks {
		if !s.exact && syntax.Node(b.query) != s.tree.Root { // see [statement.keepNames]
			continue
		}
		lists := [][]*syntax.Source{b.sources}
		for _, source := range flattened(b.sources) {
			lists = append(lists, source.Nested)
		}
		for _, list := range lists {
			for i, source := range list {
				if source.Right && s.needsSplit(b) && s.trySplit(b, list[0], list[i]) {
					return
				}
			}
		}
	}
}

// needsSplit reports whether a block with a RIGHT or FULL JOIN has a relation with equalities, but no
// index for them.
func (s *statement) needsSplit(b *block) bool {
	return slices.ContainsFunc(b.relations[1:], func(r *relation) bool {
		edges := s.equalities(r)
		isTable := r.table != nil && r.table.Kind != "view" && slices.Contains(b.sources, r.source)
		return slices.ContainsFunc(edges, equality.joins) && !(isTable && slices.ContainsFunc(edges, isIndexed))
	})
}

func (b *block) relationsIn(span syntax.Span) (all []*relation) {
	for _, r := range b.relations {
		if r.source != nil && within(r.source, span) {
			all = append(all, r)
		}
	}
	return all
}

// trySplit rewrites the join from first to right, unless its relations cannot be read twice and renamed.
func (s *statement) trySplit(b *block, first, right *syntax.Source) bool {
	whole := syntax.Span{From: first.From, To: right.Condition.To}
	relations := b.relationsIn(whole)
	if needs := s.dependencies(whole, b); needs.fixed || needs.relations != 0 || right.On == nil ||
		s.dependencies(right, b).relations != 0 || slices.ContainsFunc(relations, (*relation).keepsName) {
		return false
	}
	alias := s.newName()
	joined, unmatched := []string{"1"}, []string{"1"}
	for _, r := range relations {
		uses := slices.DeleteFunc(slices.Clone(r.uses), func(n *syntax.Name) bool { return within(n, whole) })
		names := usedColumns(uses)
		for _, n := range uses {
			i, _ := slices.BinarySearch(names, sqltree.NameForm(n.Name))
			s.Replace(n, fmt.Sprint(alias, ".pg_c", len(joined)+i))
		}
		for _, name := range names {
			value := syntax.QuoteName(r.name) + "." + name
			joined = append(joined, fmt.Sprint(value, " AS pg_c", len(joined)))
			if !within(r.source, right.Span) {
				value = "NULL"
			}
			unmatched = append(unmatched, value)
		}
	}
	operator := "JOIN"
	if right.Left {
		operator = "LEFT JOIN"
	}
	left := s.Text(syntax.Span{From: first.From, To: right.Join.From})
	s.Replace(b.withParentheses(whole), fmt.Sprintf("(SELECT %s FROM %s %s %s ON %s UNION ALL "+
		"SELECT %s FROM %[4]s WHERE NOT EXISTS (SELECT 1 FROM %[2]s WHERE %[5]s)) AS %[7]s",
		strings.Join(joined, ", "), left, operator, s.Text(right), s.Text(right.On), strings.Join(unmatched, ", "), alias))
	return true
}

// withParentheses extends a join by the parentheses that hold nothing else. SQLite forgets the alias of a
// subquery that is alone in them.
func (b *block) withParentheses(join syntax.Span) syntax.Span {
	for _, source := range flattened(b.sources) { // inner ones first
		if source.Nested != nil && source.From == join.From-1 && source.To == join.To+1 {
			join = source.Span
		}
	}
	return join
}

// keepsName reports whether the references to a relation cannot all be replaced.
func (r *relation) keepsName() bool {
	return r.pinned || slices.ContainsFunc(r.uses, func(n *syntax.Name) bool { return n.Qualifier == "" })
}
