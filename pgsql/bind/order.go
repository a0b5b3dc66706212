package bind

import (
	"slices"
	"strconv"
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// position returns the result column that a key names or numbers, or nil if the key is another
// expression. It replaces the key by the column's number.
// It aborts for an ambiguous name, or a constant that is no valid position.
func (b *binder) position(key syntax.Node, columns []column, clause string) *column {
	at := -1
	written := key
	switch key := unparenthesized(key).(type) {
	case *syntax.Name:
		b.spend(len(columns))
		for i, c := range columns {
			if key.Qualifier != "" || c.name != key.Name {
				continue
			}
			if at < 0 {
				at = i
			} else if b.normalForm(c.origin) != b.normalForm(columns[at].origin) {
				b.check(key, pgsql.Errorf("42702", "%s %q is ambiguous", clause, key.Name))
			}
		}
	case *syntax.Literal:
		if !b.isPosition(written) { // ROW(1)
			at = b.repeatedAt(written, columns)
			break
		}

		n, err := strconv.Atoi(key.Text)
		if err != nil {
			b.check(key, pgsql.Errorf("42601", "non-integer constant in %s", clause))
		} else if columns != nil && (n < 1 || n > len(columns)) {
			b.check(key, pgsql.Errorf("42P10", "%s position %d is not in select list", clause, n))
		}
		at = n - 1
	default:
		at = b.repeatedAt(key, columns)
	}

	if at < 0 || columns == nil {
		return nil
	}

	b.Replace(key, strconv.Itoa(at+1))
	return &columns[at]
}

// repeatedAt is [binder.listedAt] for a key that is then not bound. It gets the references and slips of the result.
func (b *binder) repeatedAt(key syntax.Node, columns []column) int {
	at := b.listedAt(key, columns)
	if at >= 0 {
		b.recordRepeated(key, columns[at].node)
		b.resolveRepeated(key, columns[at].node)
		b.repeatSlips(key, columns[at].node)
	}
	return at
}

// listedAt returns the index of the result column that is spelled like a key, or -1.
func (b *binder) listedAt(key syntax.Node, columns []column) int {
	tokens := func(n syntax.Node) []syntax.Token {
		return b.tree.Tokens[n.Extent().From:n.Extent().To]
	}

	same := func(s, t syntax.Token) bool { return s.Kind == t.Kind && s.Folded() == t.Folded() }
	return slices.IndexFunc(columns, func(c column) bool {
		b.spend(len(tokens(key)))
		return c.node != nil && slices.EqualFunc(tokens(c.node), tokens(key), same)
	})
}

// postgreSQLOrder binds the ORDER BY and DISTINCT ON of a single SELECT by PostgreSQL's rules.
func (b *binder) postgreSQLOrder(q *syntax.Query, s *syntax.Select, columns []column) {
	var sorted, distinct []string
	for _, key := range q.Order {
		v, sql := b.postgreSQLSortKey(key.X, columns, "ORDER BY", s.DistinctOn != nil)
		form := b.normalForm(sql)

		listed := func(c column) bool { return b.normalForm(c.origin) == form }
		if s.Distinct && b.hasExactTypes() && columns != nil && !slices.ContainsFunc(columns, listed) {
			b.check(key, pgsql.Errorf("42P10",
				"for SELECT DISTINCT, ORDER BY expressions must appear in select list"))
		}

		b.ordering(key, v)
		sorted = append(sorted, form)
		b.scope.output = append(b.scope.output, orderKey{v, sql, b.directionOf(key)})
	}

	for _, key := range s.DistinctOn {
		_, sql := b.postgreSQLSortKey(key, columns, "DISTINCT ON", true)
		distinct = append(distinct, b.normalForm(sql))
	}

	b.spend(len(sorted) * len(distinct))
	other := slices.IndexFunc(sorted, func(form string) bool {
		return !slices.Contains(distinct, form)
	})

	late := func(form string) bool { return !slices.Contains(sorted[:other], form) }
	if other >= 0 && slices.ContainsFunc(distinct, late) {
		b.check(s.DistinctOn[0], pgsql.Errorf("42P10",
			"SELECT DISTINCT ON expressions must match initial ORDER BY expressions"))
	}
}

// distinctTerms binds DISTINCT ON in the terms of a compound query.
func (b *binder) distinctTerms(terms []term) {
	defer b.leave(b.scope)

	for _, t := range terms {
		if s, ok := t.node.(*syntax.Select); ok && s.DistinctOn != nil {
			b.scope = t.scope
			b.postgreSQLOrder(&syntax.Query{}, s, t.rows[0])
		}
	}
}

// sortedFields returns the keys of ORDER BY that sort by a row.
func (b *binder) sortedFields(row value, descending bool) string {
	direction := " NULLS LAST"
	if descending {
		direction = " DESC NULLS FIRST"
	}

	keys := make([]string, len(row.fields))
	for i, v := range row.fields {
		b.avoidPosition(v.node, v)

		keys[i] = b.sql(v)
		if v.ranked() {
			keys[i] = b.rank(v)(keys[i])
		}
		keys[i] += direction
	}
	return strings.Join(keys, ", ")
}

// postgreSQLSortKey binds a sort key, and returns it with the SQL of its expression. If expand is set,
// the key must not remain a column's number.
func (b *binder) postgreSQLSortKey(
	key syntax.Node, columns []column, clause string, expand bool,
) (value, string) {
	c := b.position(key, columns, clause)
	if c == nil {
		b.scope.sortKey = unparenthesized(key)
		return b.keyExpression(key)
	}

	if expand || c.ranked() {
		b.Replace(key, c.origin)
	}

	v := c.value
	v.node = key
	return v, c.origin
}

// compoundKey returns the column that a key after UNION, EXCEPT or INTERSECT refers to.
// It replaces the key by the column's number, refuses an unknown name, and returns nil for any other key
// that is no result.
func (b *binder) compoundKey(key syntax.Node, columns []column) *column {
	c := b.position(key, columns, "ORDER BY")
	if name, ok := key.(*syntax.Name); ok && c == nil && columns != nil {
		b.checkUnknown(name)
	}
	return c
}

// rowCount makes LIMIT or OFFSET take NULL as no limit, and refuse a negative number.
func (b *binder) rowCount(v value, clause string) {
	if b.hasExactTypes() {
		b.rules.assignValue(v, bigint)
	}
	if n, whole := v.constant.(int64); !whole || n < 0 {
		b.Replace(v.node, call("row_count", b.sql(v), literal(clause)))
	}
}
