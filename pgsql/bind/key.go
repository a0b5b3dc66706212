package bind

import "trivet/pgsql/syntax"

// SQLite takes a key of ORDER BY or GROUP BY for the position of a result column if its parser reduces
// the key to an integer. This file keeps that from happening to keys that were not written as positions.

// keyExpression binds a key that is not known to be a result column. It also returns the SQL that the
// same expression has in other clauses. In the default dialect, a key that needs no translation keeps
// SQLite's meaning.
func (b *binder) keyExpression(key syntax.Node) (value, string) {
	b.ignoreYear(key)
	v := b.expr(key)
	sql := b.sql(v)

	if !b.isPosition(key) && (b.parsedAsPostgreSQL() || b.Changed(key)) {
		b.avoidPosition(key, v)
	}
	return v, sql
}

// isPosition reports whether a key is written like a position in its dialect.
func (b *binder) isPosition(key syntax.Node) bool {
	switch key := key.(type) {
	case *syntax.Literal:
		return true
	case *syntax.Row:
		return len(key.Items) == 1 && !b.tree.Tokens[key.From].Is("ROW") && b.isPosition(key.Items[0])
	case *syntax.Unary: // SQLite reads a position through signs and COLLATE
		return !b.parsedAsPostgreSQL() && key.Op != "ISNULL" && b.isPosition(key.X)
	}
	return false
}

// avoidPosition wraps key, whose SQL is that of v, in a call if SQLite might reduce it to an integer.
func (b *binder) avoidPosition(key syntax.Node, v value) {
	if _, isName := v.node.(*syntax.Name); isName && v.column {
		return
	}

	tree, err := syntax.Parse("SELECT " + b.sql(v))
	if err == nil && isReduced(tree.Root.(*syntax.Query).Terms[0].(*syntax.Select).Items[0].X) {
		b.Wrap("coalesce(", key, ", NULL)")
	}
}

// isReduced reports whether an expression is a literal, a test of one for NULL, IN with an empty list,
// or an AND with one of these.
func isReduced(n syntax.Node) bool {
	switch n := unparenthesized(n).(type) {
	case *syntax.Literal:
		return true
	case *syntax.Unary:
		return isReduced(n.X)
	case *syntax.Among:
		return len(n.List) == 0
	case *syntax.Binary:
		return n.Op == "IS" && isReduced(n.X) || n.Op == "AND" && (isReduced(n.X) || isReduced(n.Y))
	}
	return false
}
