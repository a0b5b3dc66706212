package pgrewrite

import (
	"slices"

	"trivet/pgsql/syntax"
)

// Lockable calls f for each source of a SELECT that a locking clause applies to.
func Lockable(sources []*syntax.Source, l syntax.Locking, f func(s *syntax.Source, name string)) {
	for _, s := range sources {
		Lockable(s.Nested, l, f)
		name, _ := s.Table.(*syntax.Name)
		if s.Alias != nil {
			name = s.Alias
		}
		named := func(n *syntax.Name) bool { return n.Name == name.Name }
		if name != nil && (l.Of == nil || slices.ContainsFunc(l.Of, named)) {
			f(s, name.Name)
		}
	}
}

// PassLocks passes a query's locking clauses on to its subqueries in FROM.
func PassLocks(q *syntax.Query) {
	for _, l := range q.Locking {
		all := syntax.Locking{Strength: l.Strength, SkipLocked: l.SkipLocked}
		switch n := q.Terms[0].(type) {
		case *syntax.Subquery:
			n.Query.Locking = append(n.Query.Locking, l)
		case *syntax.Select:
			Lockable(n.Sources, l, func(s *syntax.Source, _ string) {
				if inner, ok := s.Table.(*syntax.Subquery); ok {
					inner.Query.Locking = append(inner.Query.Locking, all)
				}
			})
		}
	}
}
