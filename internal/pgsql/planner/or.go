package planner

import (
	"slices"

	"trivet/internal/pgsql/sqltree"
	"trivet/pgsql/syntax"
)

// maxBranches limits the ORs that are examined, so that the result stays within SQLite's depth of expressions.
const maxBranches = 200

// impliedByBranches returns what follows from an OR: the conditions that all its branches share, an OR
// for each single relation, and one that has only conditions on indexes.
func (s *statement) impliedByBranches(or syntax.Node, b *block) (implied []string) {
	branches := split(or, "OR")
	if len(branches) < 2 || len(branches) > maxBranches || s.dependencies(or, b).fixed {
		return nil
	}
	conjuncts := make([][]syntax.Node, len(branches))
	for i, branch := range branches {
		conjuncts[i] = slices.DeleteFunc(split(branch, "AND"), func(n syntax.Node) bool { return s.has(n, "SELECT") })
	}
	shared := s.cutShared(conjuncts)
	implied = s.impliedBy(shared, b)
	for _, n := range shared {
		implied = append(implied, s.Text(n))
	}
	if s.only(or, b) == nil {
		for _, r := range b.relations {
			implied = append(implied, project(conjuncts, func(n syntax.Node) []string {
				if s.only(n, b) != r {
					return nil
				}
				return []string{s.Text(n)}
			})...)
		}
	}
	return append(implied, s.indexableOr(or, conjuncts, b)...)
}

// cutShared removes the conjuncts that all branches have, and returns them.
func (s *statement) cutShared(branches [][]syntax.Node) (shared []syntax.Node) {
	for _, n := range slices.Clone(branches[0]) {
		same := func(other syntax.Node) bool { return s.sameTest(n, other) }
		if slices.ContainsFunc(branches, func(branch []syntax.Node) bool { return !slices.ContainsFunc(branch, same) }) {
			continue
		}
		shared = append(shared, n)
		for i, branch := range branches {
			branches[i] = slices.DeleteFunc(branch, same)
		}
	}
	return shared
}

func (s *statement) sameTest(m, n syntax.Node) bool {
	same := func(m, n syntax.Node) bool {
		return slices.EqualFunc(sqltree.Tokens(s.tree, m), sqltree.Tokens(s.tree, n), func(a, b syntax.Token) bool {
			s.spend(1)
			return a.Text == b.Text
		})
	}
	s.spend(1)
	x, _ := m.(*syntax.Binary)
	y, _ := n.(*syntax.Binary)
	return same(m, n) || s.exact && x != nil && y != nil && x.Op == "=" && y.Op == "=" && same(x.X, y.Y) && same(x.Y, y.X)
}

// project returns the OR of what follows from the conjuncts of each branch, or nil if nothing
// follows from one of them.
func project(branches [][]syntax.Node, follows func(syntax.Node) []string) []string {
	var alternatives []string
	for _, branch := range branches {
		var tests []string
		for _, n := range branch {
			tests = append(tests, follows(n)...)
		}
		if tests == nil {
			return nil
		}
		alternatives = append(alternatives, chain(tests, "AND"))
	}
	return []string{chain(alternatives, "OR")}
}

// indexableOr returns an OR that SQLite can answer from indexes, if it cannot do so for the given one.
// It does not try if any operand has a COLLATE clause.
func (s *statement) indexableOr(or syntax.Node, branches [][]syntax.Node, b *block) []string {
	helps := s.has(or, "COLLATE")
	projected := project(branches, func(n syntax.Node) []string {
		implied := s.impliedBy([]syntax.Node{n}, b)
		helps = helps || implied != nil
		return append(implied, s.indexedComparison(n, b, nil)...)
	})
	if !helps {
		return nil
	}
	return projected
}

var comparisons = syntax.NewKeywords("= < <= > >= IS")

// indexedComparison returns a comparison of an indexed key with plain values, without COLLATE clauses.
// known is for [statement.accessBy].
func (s *statement) indexedComparison(n syntax.Node, b *block, known []string) []string {
	var sides []syntax.Node
	switch n := n.(type) {
	case *syntax.Among:
		sides = sqltree.Operands(n)
	case *syntax.Binary:
		if comparisons.Has(n.Op) {
			sides = []syntax.Node{n.X, n.Y}
		}
	}
	at := slices.IndexFunc(sides, func(x syntax.Node) bool {
		r := s.only(x, b)
		return r != nil && s.accessBy(x, r, known) == indexed
	})
	if at < 0 {
		return nil
	}
	collating := sides[0] // the first column supplies the collation
	if _, isBinary := n.(*syntax.Binary); isBinary && s.dependencies(collating, b) == (dependencies{}) {
		collating = sides[1]
	}
	own := ""
	if _, r := s.columnOf(collating); r != nil && r.isStored() {
		own = " COLLATE " + s.storedType(collating).Collation()
	}
	w := syntax.NewWriter(s.tree)
	for i, x := range sides {
		isComputed := i != at && sqltree.Operands(sqltree.Bare(x)) != nil && s.dependencies(x, b).relations != 0 // it may fail
		if c := s.collation(x); isComputed || c != "" && c != own || s.has(sqltree.Bare(x), "COLLATE") {
			return nil
		}
		w.Replace(x, "("+s.tree.Text(sqltree.Bare(x))+")")
	}
	return []string{w.Text(n)}
}
