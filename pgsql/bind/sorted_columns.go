package bind

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"trivet/internal/pgsql/pgrewrite"
	"trivet/pgsql/syntax"
)

// This file exposes the sort keys of a subquery, a view or a CTE as its columns.

// exposeOrder marks the columns by which a bound query is sorted, and adds hidden ones for its other keys.
// ok is false if the query has an order that only [binder.numberRows] can expose.
func (b *binder) exposeOrder(q *syntax.Query, terms []term, columns []column) (_ []column, ok bool) {
	s := terms[0].scope
	switch {
	case q.Order != nil && (len(terms) > 1 || s.selection == nil):
		return columns, b.exposeResults(q, columns)
	case len(terms) > 1:
		return b.exposeTerms(terms, columns)
	case b.sortsByVolatile(q, columns), slices.ContainsFunc(s.output, func(k orderKey) bool { return !terms[0].canList(k) }):
		return columns, false
	}

	for _, key := range s.output {
		b.spend(len(columns))
		i := resultOf(key, columns)
		if i < 0 {
			i = len(columns)
			columns = append(columns, hiddenKey(key.value, i))
			terms[0].hide(key.sql, columns[i])
		}
		markKey(columns, i, key.direction)
	}
	return columns, true
}

// exposeResults exposes an ORDER BY that may only name results, and reports whether it does only that.
func (b *binder) exposeResults(q *syntax.Query, columns []column) bool {
	unmarkKeys(columns)
	for _, key := range q.Order {
		position, direction := pgrewrite.CutDirection(b.Text(key))
		number, err := strconv.Atoi(position)
		if err != nil {
			return false
		}
		markKey(columns, number-1, direction)
	}
	return true
}

// exposeTerms sorts a UNION ALL of sorted terms by the number of the term, and then by the keys of each.
func (b *binder) exposeTerms(terms []term, columns []column) (_ []column, ok bool) {
	for i, t := range terms {
		operator := syntax.Cursor{Tokens: b.tree.Tokens, At: t.node.Extent().From - 2}
		if !t.isSorted() || i > 0 && !operator.Sees("UNION", "ALL") {
			return columns, true
		}
	}
	if slices.ContainsFunc(terms, func(t term) bool { return t.scope.selection == nil || t.scope.expandsLast }) {
		return columns, false
	}

	add := func(key orderKey, sqlOf func(term int) string) {
		b.spend(copyWork * len(terms))
		last := len(columns)
		columns = append(columns, hiddenKey(key.value, last))
		markKey(columns, last, key.direction)
		for i := range terms {
			terms[i].hide(cmp.Or(sqlOf(i), "NULL"), columns[last])
		}
	}

	add(orderKey{value: value{Type: integer}}, strconv.Itoa)
	for owner, t := range terms {
		for _, key := range t.scope.output {
			add(key, func(i int) string { return map[int]string{owner: key.sql}[i] })
		}
	}
	return columns, true
}

func (t term) isSorted() bool {
	sub, isEnclosed := t.node.(*syntax.Subquery)
	return t.scope.output != nil || isEnclosed && sub.Query.Order != nil
}

// canList reports whether a key of a SELECT is or can become one of its columns.
func (t term) canList(key orderKey) bool {
	n := t.scope.selection
	return key.Known() && key.fields == nil && (resultOf(key, t.rows[0]) >= 0 || n.Sets == nil && !t.scope.expandsLast)
}

// hide adds a hidden column to a SELECT.
func (t *term) hide(sql string, c column) {
	t.hidden = append(t.hidden, sql+" AS "+c.name)
	t.rows[0] = append(slices.Clip(t.rows[0]), c)
}

func hiddenKey(like value, index int) column {
	return column{hidden: true,
		value: value{Type: like.Type, name: fmt.Sprint("pg_order", index), enum: like.enum, elementEnum: like.elementEnum}}
}

func isHiddenColumn(c column) bool { return c.hidden }

// visible returns the columns of a query without its hidden keys.
func visible(columns []column) []column {
	return slices.DeleteFunc(slices.Clone(columns), isHiddenColumn)
}

// markKey makes column i the next sort key, unless it is one already.
func markKey(columns []column, i int, direction string) {
	if columns[i].sortPlace == 0 {
		last := slices.MaxFunc(columns, func(x, y column) int { return x.sortPlace - y.sortPlace })
		columns[i].sortPlace = last.sortPlace + 1
		columns[i].direction = direction
	}
}

func unmarkKeys(columns []column) {
	for i := range columns {
		columns[i].sortPlace = 0
	}
}

// sortsByVolatile reports whether a second copy of a sort key could be seen to differ from the first.
func (b *binder) sortsByVolatile(q *syntax.Query, columns []column) bool {
	return b.effects.calls != nil && slices.ContainsFunc(q.Order, func(key *syntax.Ordering) bool {
		c := b.keyResult(key.X, columns)
		return c != nil && b.isVolatile(c) || b.isRandom(key) || b.hasEffect(key)
	})
}

// keyResult returns the expression of the result that a key refers to, or nil.
func (b *binder) keyResult(key syntax.Node, columns []column) syntax.Node {
	for i, c := range columns {
		if c.node != nil && b.isResult(key, columns, i) {
			return c.node
		}
	}
	return nil
}

// numberRows exposes the order of a finished query as the numbers of its rows. No condition passes that.
func (b *binder) numberRows(q *syntax.Query, columns []column) []column {
	unmarkKeys(columns)
	if b.hasEffect(q) { // SQLite would read ahead, and drop the unread columns
		return columns
	}

	number := hiddenKey(value{Type: bigint}, len(columns))
	number.sortPlace = 1
	b.Wrap("SELECT *, row_number() OVER () AS "+number.name+" FROM (", q, ")")
	return append(columns, number)
}
