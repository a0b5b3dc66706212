package mailquery

import (
	"slices"
	"strconv"
	"strings"

	"trivet/pgsql/syntax"
)

// with returns a scope with the entries of a WITH clause.
func (r *rewriter) with(entries []*syntax.CommonTable, outer *scope) *scope {
	s := &scope{outer: outer, tables: map[string][]column{}}
	for _, e := range entries {
		name := strings.ToLower(e.Name)
		if e.Recursive {
			s.tables[name] = []column{{name: unknown}}
		}

		if e.Query != nil {
			s.tables[name] = renamed(r.query(e.Query, s), e.Columns)
		} else {
			s.tables[name] = renamed(r.change(e.Change, s), e.Columns)
		}
	}
	return s
}

// query examines a query, and returns its columns.
func (r *rewriter) query(q *syntax.Query, outer *scope) (columns []column) {
	s := r.with(q.With, outer)
	for i, term := range q.Terms {
		var next []column
		switch term := term.(type) {
		case *syntax.Select:
			next = r.selection(term, q, &scope{outer: s})
		case *syntax.Subquery:
			next = r.query(term.Query, s)
		case *syntax.Values:
			for _, row := range term.Rows {
				r.expr(row, s)
			}
			next = []column{{name: unknown}}
		}

		if i == 0 {
			columns = next
			continue
		}

		if operator := r.tree.Tokens[q.Terms[i-1].Extent().To:]; !operator[0].Is("UNION") || !operator[1].Is("ALL") {
			r.checkKeys(term, valuesOf(columns))
			r.checkKeys(term, valuesOf(next))
		}
		columns = combined(columns, next)
	}
	return columns
}

// combined returns the columns of a set operation.
func combined(left, right []column) []column {
	columns := slices.Clone(left)
	for i, other := range right[:min(len(left), len(right))] {
		c := &columns[i]
		if other.kind == oneMailbox || other.kind == address && c.kind == plain {
			c.kind = other.kind
		}
		c.view = nil
	}
	return columns
}

func valuesOf(columns []column) (values []value) {
	for _, c := range columns {
		values = append(values, c.value)
	}
	return values
}

// selection examines a SELECT of the query q, and returns its columns.
func (r *rewriter) selection(n *syntax.Select, q *syntax.Query, s *scope) []column {
	s.hasStar = slices.ContainsFunc(n.Items, func(item *syntax.Item) bool { return r.tree.Text(item) == "*" })
	conditions := r.sources(n.Sources, s)
	columns := r.items(n.Items, s)
	s.aliases = columns

	for _, condition := range append(conditions, n.Conditions...) {
		r.condition(condition, s, condition != n.Having && !s.outerJoin)
	}

	r.groups(n.GroupBy, columns, s)
	r.groups(n.Groups[len(n.GroupBy):], columns, s)
	r.groups(n.DistinctOn, columns, s)
	if n.Distinct {
		r.checkKeys(n, valuesOf(columns))
	}

	if len(q.Terms) == 1 {
		for _, key := range q.Order {
			if _, isResult := find(columns, r.tree.Text(key.X)); !isResult {
				r.expr(key.X, s)
			}
		}
	}
	return columns
}

// groups examines the keys by which a SELECT with some columns forms groups.
func (r *rewriter) groups(keys []syntax.Node, columns []column, s *scope) {
	var values []value
	for _, key := range keys {
		if position, _ := strconv.Atoi(r.tree.Text(key)); 0 < position && position <= len(columns) {
			values = append(values, columns[position-1].value)
		} else {
			values = append(values, r.expr(key, s))
		}
	}

	if values != nil {
		r.checkKeys(keys[0], values)
	}
}

// items returns the columns of a result. SQLite names a column after its text, which must not show the rewriting.
func (r *rewriter) items(items []*syntax.Item, s *scope) (columns []column) {
	for _, item := range items {
		if star, ok := item.X.(*syntax.Star); ok {
			columns = append(columns, r.star(star, s)...)
			continue
		}

		c := column{r.tree.Text(item), r.expr(item.X, s)}
		if name, ok := item.X.(*syntax.Name); ok {
			c.name = name.Name
		}

		if item.Alias != nil {
			c.name = item.Alias.Name
		} else if !r.tree.PostgreSQL && r.Changed(item) {
			r.Wrap("", item, " AS "+syntax.QuoteName(c.name))
		}
		columns = append(columns, c)
	}
	return columns
}

func (r *rewriter) star(n *syntax.Star, s *scope) (columns []column) {
	for _, t := range s.relations {
		if n.Table != "" && !strings.EqualFold(n.Table, t.name) {
			continue
		}

		r.spend(100 * len(t.columns))
		columns = append(columns, t.columns...)
		if t.open {
			columns = append(columns, column{name: unknown})
		}
	}
	return columns
}

// sources brings the items of FROM into scope, and returns the conditions of their joins.
func (r *rewriter) sources(all []*syntax.Source, s *scope) (conditions []syntax.Node) {
	for _, n := range all {
		before := len(s.relations)
		if n.Table == nil {
			conditions = append(conditions, r.sources(n.Nested, s)...)
		} else {
			s.relations = append(s.relations, r.source(n, s))
		}

		if n.Table == nil && n.Alias != nil {
			joined := &scope{relations: s.relations[before:]}
			s.relations = append(s.relations, derived(n.Alias.Name, r.star(&syntax.Star{}, joined)))
		}

		r.using(n, s, before)
		if n.On != nil {
			conditions = append(conditions, n.On)
		}
		s.outerJoin = s.outerJoin || n.Left || n.Right
	}
	return conditions
}

// source returns the relation for a table, a function or a subquery in FROM.
func (r *rewriter) source(n *syntax.Source, s *scope) *relation {
	t := &relation{open: true}
	switch table := n.Table.(type) {
	case *syntax.Name:
		if t = r.table(table, s); t.isOwn && n.Columns == nil {
			t.from = r.tree.Text(table)
			if n.Alias != nil {
				t.from += " AS " + r.tree.Text(n.Alias)
			}
		}
	case *syntax.Call:
		r.call(table, s)
		t = r.table(table.Name, s)
	case *syntax.Subquery:
		if !n.Lateral {
			s = s.outer
		}
		t = derived("", r.query(table.Query, s))
	}

	if n.Alias != nil {
		t.name = n.Alias.Name
	}
	t.columns, t.optional = renamed(t.columns, n.Columns), n.Left
	return t
}

// change examines an INSERT, UPDATE, DELETE or MERGE, and returns the columns of RETURNING.
func (r *rewriter) change(n *syntax.Change, outer *scope) []column {
	with := r.with(n.With, outer)
	if n.Rows != nil {
		r.query(n.Rows, with)
	}

	target := r.table(n.Table, nil)
	if n.Alias != nil {
		target.name = n.Alias.Name
	}

	s := &scope{outer: with, relations: []*relation{target}}
	for _, condition := range append(r.sources(n.Sources, s), n.Conditions...) {
		r.condition(condition, s, false)
	}
	for _, when := range n.Whens {
		r.use(when.And, s)
	}
	for _, assignment := range n.Set {
		r.expr(assignment.X, s)
	}
	return r.items(n.Returning, s)
}
