package planner

import (
	"slices"

	"trivet/pgsql/syntax"
)

// SQLite assumes that a condition without an index keeps nearly all rows. It therefore sees little reason to
// begin a join with the tables that are filtered.

// The shares of a table's rows that its filters are assumed to keep.
const (
	narrowFilter = "0.08"
	wideFilter   = "0.4"
)

// estimateFilters gives SQLite those shares. It does so only for joins along stored indexes, since too low an
// estimate could otherwise talk it out of a temporary one, and not if a LIMIT may end the join early.
func (s *statement) estimateFilters() {
	for _, b := range s.blocks {
		if len(b.relations) < 2 || b.query == nil || b.query.Limit != nil && !b.grouped || !s.joinsByIndexes(b) {
			continue
		}
		for _, r := range b.relations {
			filters := slices.DeleteFunc(r.conditions(), func(n syntax.Node) bool { return s.only(n, b) != r })
			usesIndex := func(n syntax.Node) bool { return s.indexedComparison(n, b, []string{}) != nil || s.has(n, "SELECT") }
			isPartial := func(x index) bool { return x.where != nil }
			if len(filters) == 0 || slices.ContainsFunc(filters, usesIndex) || slices.ContainsFunc(s.indexesOf(r.table), isPartial) {
				continue
			}
			s.Wrap("likelihood(", filters[0], ", "+s.shareOf(filters)+")")
		}
	}
}

// joinsByIndexes reports whether all relations of a block are tables that indexes reach from one of them, in a
// client's statement that has needed no temporary index.
func (s *statement) joinsByIndexes(b *block) bool {
	isOther := func(r *relation) bool { return !r.isStored() || r.isOptional() }
	if s.names > 0 || s.depth > 0 || slices.ContainsFunc(b.relations, isOther) {
		return false
	}
	g := s.newGraph(b)
	g.guessed = ^set(0) // so that no temporary index counts
	return g.nextToScan(g.closure(1<<g.nextToScan(0))) < 0
}

func (s *statement) shareOf(filters []syntax.Node) string {
	first := filters[0]
	isWide := func(word string) bool { return s.has(first, word) }
	if len(filters) == 1 && slices.ContainsFunc([]string{"<", "<=", ">", ">=", "<>", "!=", "NOT", "IS", "BETWEEN"}, isWide) {
		return wideFilter
	}
	return narrowFilter
}
