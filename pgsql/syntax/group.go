package syntax

import (
	"slices"

	"trivet/pgsql"
)

// Limits of grouping sets.
const (
	maxSets    = 4096
	maxSetKeys = 63
)

var errTooManySets = pgsql.Errorf("54001", "a query has at most %d grouping sets, of %d keys", maxSets, maxSetKeys)

// groupBy reads GROUP BY, if it comes next.
func (p queryParser) groupBy(s *Select) {
	from := p.At
	sets := []int64{0}
	plain := true
	for more := p.Accept("GROUP", "BY"); more; more = p.Accept(",") {
		plain = plain && !p.seesGroupingSets()
		sets = product(sets, p.groupingSets(s))
	}

	s.Groups = s.GroupBy
	s.Grouping = p.spanFrom(from)
	if plain {
		return
	}

	s.Sets = sets
	if len(s.GroupBy) > maxSetKeys {
		pgsql.Abort(errTooManySets)
	}
	if i := slices.Index(sets, 0); i >= 0 && slices.Contains(sets[i+1:], 0) {
		refuse("repeating the empty grouping set", "list it once")
	}
}

// product returns the unions of each set of one list with each of another.
func product(left, right []int64) (sets []int64) {
	if len(left)*len(right) > maxSets {
		pgsql.Abort(errTooManySets)
	}

	for _, x := range left {
		for _, y := range right {
			sets = append(sets, x|y)
		}
	}
	return sets
}

func (p queryParser) seesGroupingSets() bool {
	return p.PostgreSQL &&
		(p.Sees("GROUPING", "SETS") || p.Sees("ROLLUP", "(") || p.Sees("CUBE", "(") || p.Sees("(", ")"))
}

// groupingSets reads an item of GROUP BY, and returns the sets that it stands for.
func (p queryParser) groupingSets(s *Select) []int64 {
	defer p.ascend(p.descend())

	sets := []int64{0}
	keys := func() int64 { return p.groupKeys(s) }
	switch {
	case !p.seesGroupingSets():
		sets[0] = keys()
	case p.Accept("ROLLUP"):
		for _, set := range parenList(p.parser, keys) {
			sets = append(sets, sets[len(sets)-1]|set)
		}
	case p.Accept("CUBE"):
		for _, set := range parenList(p.parser, keys) {
			sets = product(sets, []int64{0, set})
		}
	case p.Accept("GROUPING", "SETS", "("):
		sets = p.groupingSets(s)
		for p.Accept(",") && len(sets) <= maxSets {
			sets = append(sets, p.groupingSets(s)...)
		}
		p.Expect(")")
	default:
		p.Expect("(", ")")
	}
	return sets
}

// groupKeys reads a key, or in PostgreSQL several in parentheses, and returns their bits.
func (p queryParser) groupKeys(s *Select) (set int64) {
	keys := []Node{p.expr()}
	if row, ok := keys[0].(*Row); ok && p.PostgreSQL && len(row.Items) > 1 {
		p.Noise = append(p.Noise, Span{row.From, row.Items[0].Extent().From}, Span{row.To - 1, row.To})
		keys = row.Items
	}

	for _, key := range keys {
		set |= 1 << len(s.GroupBy)
		s.GroupBy = append(s.GroupBy, key)
	}
	return set
}
