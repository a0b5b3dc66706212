package bind

import (
	"cmp"
	"fmt"
	"slices"

	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/pgrewrite"
	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// This file binds the FROM, USING and WHERE of UPDATE and DELETE by PostgreSQL's rules.

// filter selects the rows that an UPDATE or DELETE changes.
type filter struct {
	pgrewrite.Filter
	target        *relation
	star          []match
	returnsJoined bool     // see [binder.returnsJoined]
	lateTests     []string // see [pgrewrite.Stream.Tests]
}

// filter binds the clauses that select the rows.
//
// SQLite's RETURNING sees only the changed table. If it needs others, the join is computed first,
// as the CTE pg_joined, in which RETURNING looks up each row.
// In that case, or if the change streams, the joined tables' columns are made to refer to pg_joined.
func (b *binder) filter(c *change, target *relation) *filter {
	n := c.Change
	f := &filter{target: target, Filter: pgrewrite.Filter{Alias: target.name, Where: "true"}}
	if target.hasRowIDs() {
		f.Table = target.table.Name
	}
	if b.accesses.guarded[f.Table] {
		b.accesses.addSnapshot(target, "main."+syntax.QuoteName(f.Table)+" AS "+syntax.QuoteName(f.Alias))
		f.Access = " NOT INDEXED" // in an index, a row that a function moves would be found again
		b.Wrap("", cmp.Or(n.Alias, n.Table), f.Access)
	}

	b.scope.first = len(b.scope.relations)
	b.scope.joins = true
	f.star = b.joins(n.Sources)
	b.scope.first = 0

	for _, condition := range n.Conditions {
		b.where(c, f, condition)
	}
	if rows := b.partitionFilter(n.Table, target.named, target.name); rows != "" {
		f.Where = rows + " AND " + f.Where
	}
	if n.Sources != nil {
		f.Tables = b.Text(through(n.Sources[0], n.Sources[len(n.Sources)-1].Condition))
	}

	b.protectFilter(f)
	if b.script != nil && target.hasRowIDs() {
		f.Where += " AND " + target.rowID() + " NOT IN pg_written"
	}

	f.returnsJoined = b.returnsJoined(n)
	if !f.returnsJoined && !b.accesses.of(n).streams {
		return f
	}
	if f.returnsJoined && (!target.hasRowIDs() || assignsKey(n, target)) {
		b.check(n.Returning[0], pgsql.Unsupported("RETURNING of other tables' columns in this statement",
			"change a table, and leave its primary key as it is"))
	}

	for _, r := range b.scope.relations[1:] {
		for i, c := range r.columns {
			r.columns[i].sql = fmt.Sprint("pg_joined.c", len(f.Carried))
			f.Carried = append(f.Carried, fmt.Sprint(r.reference(c), " AS c", len(f.Carried)))
		}
	}
	return f
}

// where binds the condition of a filter. A streamed change tests some conjuncts only when a row's turn has come.
func (b *binder) where(c *change, f *filter, condition syntax.Node) {
	if !b.accesses.of(c.Change).streams || c.Sources != nil {
		b.predicate(condition, "WHERE")
		f.Where = "(" + b.Text(condition) + ")"
		return
	}

	for _, n := range conjuncts(condition) {
		b.predicate(n, "WHERE")
		sql := "(" + b.Text(n) + ")"
		if b.isLateTest(c, n) || f.lateTests != nil && b.hasOwnEffect(n) {
			f.lateTests = append(f.lateTests, sql)
		} else {
			f.Where += " AND " + sql
		}
	}
}

func (r *relation) hasRowIDs() bool { return r.table != nil && r.table.Kind == "table" }
func (r *relation) rowID() string   { return syntax.QuoteName(r.name) + "." + pgrewrite.RowID }

// assignsKey reports whether SET assigns an integer primary key, which may change the rowid of a row.
func assignsKey(n *syntax.Change, target *relation) bool {
	key := target.table.Key()
	return key != nil && key.Type.IsInteger() && pgrewrite.Assigns(n, key.Name)
}

// returnsJoined reports whether RETURNING may refer to a table of FROM or USING.
func (b *binder) returnsJoined(n *syntax.Change) bool {
	if n.Returning == nil || n.Sources == nil {
		return false
	}

	isStar := func(item *syntax.Item) bool {
		star, ok := item.X.(*syntax.Star)
		return ok && star.Table == ""
	}
	if slices.ContainsFunc(n.Returning, isStar) {
		return true
	}

	names := map[string]bool{}
	for _, r := range b.scope.relations[1:] {
		names[namespace.Bare(r.name)] = true
		if r.table != nil && b.Schema.Path.SchemaOf(r.table.Name) != b.Schema.Path.SchemaOf(b.changing.Name) {
			names[b.Schema.Path.SchemaOf(r.table.Name)] = true
		}
		for _, c := range r.columns {
			names[c.name] = true
		}
	}

	for i := n.Returning[0].From; i < n.To; i++ {
		if names[b.tree.Tokens[i].Folded()] && !b.tree.Tokens[i-1].Is(".") {
			return true
		}
	}
	return false
}

// writeFilter replaces the clauses that select the rows, after all else is bound.
func (b *binder) writeFilter(n *syntax.Change, f *filter) {
	if b.script != nil {
		b.script.filters[n] = f
	}
	if n.Verb == "INSERT" || n.Filter.Empty() && f.Where == "true" {
		return
	}

	head := b.Text(syntax.Span{From: n.From, To: n.Filter.From})
	whole := syntax.Span{From: n.From, To: n.Filter.To}
	if b.accesses.of(n).streams {
		b.Replace(whole, b.streamed(n, f, head))
	} else {
		b.Replace(whole, f.Apply(n.Verb, head))
	}
}

// streamed returns an UPDATE or a DELETE that a step runs for one row at a time.
func (b *binder) streamed(n *syntax.Change, f *filter, head string) string {
	s := pgrewrite.Stream{Rows: "main." + syntax.QuoteName(f.Table), Tests: f.lateTests, ReturnsJoined: f.returnsJoined}
	if f.target.snapshot != nil {
		s.Rows = f.target.snapshot.name
	}

	statement, source := f.ApplyStream(n.Verb, head, s)
	b.script.sources[n] = source
	return statement + " AND " + b.afterSnapshots("true")
}

// postgreSQLReturning binds RETURNING.
func (b *binder) postgreSQLReturning(n *syntax.Change, target *relation, f *filter) (columns []column) {
	own := &relation{name: n.Table.Name} // SQLite does not accept the alias here
	if target.table != nil {
		own.name = cmp.Or(target.table.Name, own.name)
	}

	target.columns = slices.Clone(target.columns)
	for i, c := range target.columns {
		target.columns[i].sql = own.reference(c)
		if n.Verb == "UPDATE" && target.table.Kind == "view" { // SQLite would return NEW as it was before the trigger
			target.columns[i].sql = routine.Returned(i, own.reference(c))
		}
	}

	if b.returnsXmax(n, target) {
		target.columns = append(target.columns, column{value: value{Type: bigint, name: "xmax"}, hidden: true,
			sql: call("was_updated", own.rowID())})
	}

	s := b.scope
	s.star = target.members()
	if !f.returnsJoined {
		s.relations = []*relation{target}
	} else {
		s.star = append(s.star, f.star...)
	}

	for _, r := range s.relations[1:] {
		for i, c := range r.columns {
			r.columns[i].sql = "(SELECT " + c.sql + " FROM pg_joined WHERE pg_row = " + own.rowID() + ")"
		}
	}

	var byItem []column
	b.inClause("RETURNING", func() { columns, byItem = b.items(n.Returning) })
	columns = b.results([][]column{columns}, destination{client: true})
	b.label(n.Returning, byItem)
	return columns
}

// returnsSystemColumn reports whether RETURNING may have a column that * omits.
func (b *binder) returnsSystemColumn(n *syntax.Change) bool {
	return n.Returning != nil && slices.ContainsFunc(b.tree.Tokens[n.Returning[0].From:n.To], func(t syntax.Token) bool {
		return systemColumns.Has(t.Value())
	})
}

var systemColumns = syntax.NewKeywords("ctid tableoid xmin xmax")

// returnsXmax reports whether an INSERT returns the system column xmax. It is 0 for a new row, so
// programs learn from it what an upsert has done.
func (b *binder) returnsXmax(n *syntax.Change, target *relation) bool {
	return n.Verb == "INSERT" && n.Returning != nil && target.hasRowIDs() && !assignsKey(n, target) &&
		slices.ContainsFunc(b.tree.Tokens[n.Returning[0].From:n.To], func(t syntax.Token) bool {
			return t.Folded() == "xmax"
		})
}

// checkTargets refuses the columns of an INSERT or UPDATE that are unknown or repeated.
func (b *binder) checkTargets(n *syntax.Change, target *relation) {
	var assigned []*syntax.Name
	inParts := map[string]bool{} // several elements or fields of a column count once
	for _, a := range n.Set {
		if a.Index == nil || !inParts[a.Columns[0].Name] {
			assigned = append(assigned, a.Columns...)
		}
		inParts[a.Columns[0].Name] = a.Index != nil
	}

	b.checkColumnList(n, target, n.Columns, "42701")
	b.checkColumnList(n, target, assigned, "42601")

	if n.Upsert && n.Set != nil && n.Keys == nil && n.Constraint == nil {
		b.check(n.Set[0].Columns[0], pgsql.Errorf("42601",
			"ON CONFLICT DO UPDATE requires inference specification or constraint name"))
	}
}

// checkColumnList refuses an unknown column, and a repeated one with the SQLSTATE repeatedState.
func (b *binder) checkColumnList(n *syntax.Change, target *relation, names []*syntax.Name, repeatedState string) {
	seen := map[string]bool{}
	for _, name := range names {
		if name.Qualifier != "" || b.find(target.columns, name.Name) == nil {
			b.check(name, pgsql.Errorf("42703", "column %q of relation %q does not exist",
				cmp.Or(name.Qualifier, name.Name), n.Table.Name))
		} else if seen[name.Name] {
			b.check(name, pgsql.Errorf(repeatedState, "column %q specified more than once", name.Name))
		}
		seen[name.Name] = true
	}
}
