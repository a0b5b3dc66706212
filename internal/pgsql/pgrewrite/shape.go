package pgrewrite

import (
	"slices"

	"trivet/pgsql/syntax"
)

// This file recognises the forms that need another translation than their neighbours.

// Unparenthesized returns an expression without the parentheses around it.
func Unparenthesized(n syntax.Node) syntax.Node {
	if row, ok := n.(*syntax.Row); ok && len(row.Items) == 1 {
		return Unparenthesized(row.Items[0])
	}
	return n
}

// Subtraction returns n as a subtraction, ignoring parentheses, or nil.
func Subtraction(n syntax.Node) *syntax.Binary {
	if binary, ok := Unparenthesized(n).(*syntax.Binary); ok && binary.Op == "-" {
		return binary
	}
	return nil
}

// OnlyCall returns the function call that is the only item of a SELECT, or nil.
func OnlyCall(root syntax.Node) (call *syntax.Call) {
	if q, ok := root.(*syntax.Query); ok {
		if s, ok := q.Terms[0].(*syntax.Select); ok && len(s.Items) == 1 {
			call, _ = s.Items[0].X.(*syntax.Call)
		}
	}
	return call
}

// IsOnlyCall reports whether the statement is SELECT n, or SELECT * FROM n.
func IsOnlyCall(tree *syntax.Tree, n *syntax.Call) bool {
	q, ok := tree.Root.(*syntax.Query)
	if !ok {
		return false
	}
	s, ok := q.Terms[0].(*syntax.Select)
	if !ok || s.Span != q.Span || s.SourcesEnd != s.To || len(s.Items) != 1 || len(s.Sources) > 1 {
		return false
	}
	if _, star := s.Items[0].X.(*syntax.Star); star && s.Sources != nil {
		return s.Sources[0].Table == syntax.Node(n) && !s.Sources[0].Ordinality
	}
	return s.Sources == nil && s.Items[0].X == syntax.Node(n)
}

// IsSet reports whether a subquery is the operand of IN, ANY or ALL.
func IsSet(tree *syntax.Tree, n *syntax.Subquery) bool {
	tokens, from, to := tree.Tokens, n.From-1, n.To
	for from > 0 && to < len(tokens) && tokens[from].Is("(") && tokens[to].Is(")") {
		from, to = from-1, to+1
	}
	return from >= 0 && slices.ContainsFunc([]string{"IN", "ANY", "SOME", "ALL"}, tokens[from].Is)
}

var jsonConverters = syntax.NewKeywords("to_json to_jsonb row_to_json array_to_json json_agg jsonb_agg")

// FeedsJSON reports whether a node is the argument of a conversion to JSON. indirect is set if a
// subquery or array_agg stands between them.
func FeedsJSON(tree *syntax.Tree, n syntax.Node) (feeds, indirect bool) {
	for i := n.Extent().From - 1; i >= 0; i-- {
		switch t := tree.Tokens[i]; {
		case t.Is("SELECT"), t.Is("array_agg"), t.Is("ARRAY"):
			indirect = true
		case !t.Is("("):
			return jsonConverters.Has(t.Text), indirect
		}
	}
	return false, false
}

// EndsWithTable reports whether the translation of a query may end with its FROM clause.
func EndsWithTable(q *syntax.Query) bool {
	switch last := q.Terms[len(q.Terms)-1].(type) {
	case *syntax.Select:
		return last.SourcesEnd == q.To
	case *syntax.Subquery:
		return last.To == q.To
	}
	return false
}

// LeftToDefault reports whether the last row gives no value for the column at a position, which is
// -1 if the column is not listed.
func LeftToDefault(n *syntax.Change, at int) bool {
	if at < 0 {
		return true
	}
	values, ok := n.Rows.Terms[0].(*syntax.Values)
	if !ok || at >= len(values.Rows[len(values.Rows)-1].Items) {
		return false
	}
	word, ok := values.Rows[len(values.Rows)-1].Items[at].(*syntax.Literal)
	return ok && word.Is("DEFAULT")
}

// Assigns reports whether the SET list of a change has a column.
func Assigns(n *syntax.Change, column string) bool {
	return slices.ContainsFunc(n.Set, func(a syntax.Assignment) bool {
		return slices.ContainsFunc(a.Columns, func(c *syntax.Name) bool { return c.Name == column })
	})
}

// WithoutWith separates a statement from its WITH clause.
func WithoutWith(n syntax.Node) (syntax.Node, []*syntax.CommonTable) {
	if q, ok := n.(*syntax.Query); ok {
		rest := *q
		rest.With, rest.From = nil, q.With[len(q.With)-1].To
		return &rest, q.With
	}
	rest := *n.(*syntax.Change)
	with := rest.With
	if rest.With = nil; with != nil {
		rest.From = with[len(with)-1].To
	}
	return &rest, with
}
