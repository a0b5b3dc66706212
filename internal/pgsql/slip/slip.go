// Package slip refuses and repairs the slips of a statement: those parts that PostgreSQL refuses, but that have a
// meaning in the definitions that earlier releases have stored.
package slip

import (
	"cmp"
	"errors"
	"slices"

	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// Detail is the detail of each error for a slip.
const Detail = "PostgreSQL refuses this too."

// Error returns the error for a slip, without a position.
func Error(state, problem, cure string) *pgsql.Error {
	return &pgsql.Error{State: state, Message: problem, Hint: cure, Detail: Detail}
}

// Is reports whether an error is that for a slip.
func Is(err error) bool {
	e, ok := errors.AsType[*pgsql.Error](err)
	return ok && e.Detail == Detail
}

// Refuse returns the error for the first slip of a tree, or nil if it has none.
func Refuse(tree *syntax.Tree) error {
	if len(tree.Slips) == 0 {
		return nil
	}

	s := tree.Slips[0]
	err := Error(s.State, s.Problem, s.Cure)
	err.Offset = tree.Tokens[cmp.Or(s.Join, s.Span).From].Pos + 1
	return err
}

// A Repair replaces the text Old, which begins at a byte of a tree's source.
type Repair struct {
	At       int
	Old, New string
}

// Repairs returns the repairs of those slips of a tree that have one, the last one first.
func Repairs(tree *syntax.Tree) (repairs []Repair) {
	slips := slices.SortedStableFunc(slices.Values(tree.Slips), func(a, b syntax.Slip) int {
		return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To))
	})

	repaired := 0
	for _, s := range slips {
		from, to := place(tree, s.Span)
		if s.Repair != "" && from >= repaired {
			repairs = append(repairs, Repair{from, tree.Source[from:to], s.Repair})
			repaired = to
		}
	}

	slices.Reverse(repairs)
	return repairs
}

// Repaired returns the source of a tree with those slips repaired that can be. Its meaning stays the same.
func Repaired(tree *syntax.Tree) string {
	source := tree.Source
	for _, r := range Repairs(tree) {
		source = source[:r.At] + r.New + source[r.At+len(r.Old):]
	}
	return source
}

// place returns the bytes of a span. An empty one follows the token before it.
func place(tree *syntax.Tree, s syntax.Span) (from, to int) {
	to = tree.Tokens[s.To-1].End()
	if s.Empty() {
		return to, to
	}
	return tree.Tokens[s.From].Pos, to
}

// parse returns the tree of a query or an expression, and the length of what it has put before that. The tree is nil
// if the source cannot be parsed.
func parse(source string) (tree *syntax.Tree, added int) {
	for _, prefix := range []string{"", "SELECT "} {
		if tree, err := syntax.ParsePostgreSQL(prefix + source); err == nil {
			if _, isQuery := tree.Root.(*syntax.Query); isQuery {
				return tree, len(prefix)
			}
		}
	}
	return nil, 0
}

// RepairedSource returns a query or an expression of a definition with the slips of its grammar repaired.
func RepairedSource(source string) string {
	if source == "" {
		return ""
	}
	if tree, added := parse(source); tree != nil && tree.Slips != nil {
		return Repaired(tree)[added:]
	}
	return source
}

// RefuseSource is like [Refuse] for the grammar of a query or an expression. The error has no position.
func RefuseSource(source string) error {
	if tree, _ := parse(source); tree != nil && len(tree.Slips) > 0 {
		s := tree.Slips[0]
		return Error(s.State, s.Problem, s.Cure)
	}
	return nil
}
