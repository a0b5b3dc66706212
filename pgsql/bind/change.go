package bind

import (
	"fmt"
	"slices"
	"strings"

	"trivet/internal/pgsql/arbiter"
	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/pgrewrite"
	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// change binds INSERT, UPDATE or DELETE, and returns the columns of RETURNING.
func (b *binder) change(n *syntax.Change) []column {
	if n.Verb == "MERGE" {
		b.check(n, pgsql.Unsupported("MERGE in this place", "send it as a statement of its own"))
	}
	defer b.leave(b.enter())

	b.with(n.With)
	named := b.userTable(n.Table)
	b.checkTable(n.Table, named)

	if named == nil {
		named = &schema.Table{}
	}

	t := routine.Typed(b.Schema, b.asWritten(named))
	b.target(n, t)
	b.plan.Written = map[string]syntax.Node{}

	target := &relation{name: n.Table.Name, columns: b.columnsOf(named), table: b.rootOf(named), named: named}
	if b.parsedAsPostgreSQL() {
		b.checkTargets(n, target)
	}
	if t.Kind == "view" && n.Alias == nil && t.Name != namespace.Bare(t.Name) { // SQLite loses the alias of a view
		target.name = t.Name
		b.Replace(n.Table, syntax.QuoteName(t.Name))
	}
	if n.Verb == "INSERT" {
		b.insert(n, t)
	}

	c := &change{Change: n, table: target.table, scope: b.scope, insertsMany: !pgrewrite.IsOneRow(n.Rows) && b.oneRow != n.Rows}
	b.accesses.changes = append(b.accesses.changes, c)
	b.protectRows(c)

	if n.Alias != nil {
		target.name = n.Alias.Name
		if n.Alias.From == n.Table.To {
			b.Wrap("AS ", n.Alias, "")
		}
	}

	b.scope.relations = []*relation{target}
	conditions := n.Conditions
	if n.Upsert {
		conditions = b.conflict(n, target)
	}

	b.scope.qualifies = true
	f := &filter{target: target}
	if b.parsedAsPostgreSQL() && n.Verb != "INSERT" {
		f = b.filter(c, target)
		conditions = nil
	} else {
		b.sources(n.Sources)
	}

	b.inClause("UPDATE", func() { b.assignments(c, t) })
	if n.Upsert && b.hasExactTypes() && c.triggersRepeat(b.varies) {
		b.check(c.assignments(), pgsql.Unsupported("a volatile subquery for several columns in an upsert with a BEFORE UPDATE trigger",
			"compute the values in the inserted rows and use excluded, or declare the subquery's functions STABLE"))
	}
	for _, condition := range conditions {
		b.predicate(condition, "WHERE")
	}

	if n.Verb == "UPDATE" && n.Sources == nil && n.With == nil {
		b.plan.Keys = func(keys []string) string { return b.updatedKeys(n, target, keys) }
	}

	if b.parsedAsPostgreSQL() {
		if n.Verb != "INSERT" && n.With == nil && target.hasRowIDs() {
			b.plan.OldKeys = func(keys []string) string { return f.OldKeys(n, keys) }
		}

		b.lockConflicting(n, target, conditions)
		b.materializeAll(b.scope)
		b.writeFilter(n, f)
		c.returnsMore = f.returnsJoined || b.returnsSystemColumn(n)
		columns := b.postgreSQLReturning(n, target, f)
		partial := b.partialArbiters(n, target.table)
		b.addTriggers(n, target.table)
		b.testAllChecks(n, target)
		b.checkCopies(n)
		if partial != nil { // only one of its clauses runs for a row, so their calls are no copies
			b.Replace(n, partial.Name(b.Text(n)))
		}
		return columns
	}

	if !n.Using.Empty() {
		rest := b.Text(syntax.Span{From: n.Using.From + 1, To: n.Using.To})
		b.Replace(n.Using, "WHERE EXISTS (SELECT 1 FROM "+rest+")")
	}
	return b.returning(n, target)
}

// assignments binds the SET list.
func (b *binder) assignments(c *change, t *schema.Table) {
	n := c.Change
	named := len(b.plan.Tables)
	b.overriding = ""
	for i, a := range n.Set {
		b.assignment(a, t, n.Set[:i])
	}

	reads := mayRead(b.plan.Tables[named:], t) || b.parsedAsPostgreSQL() && b.renames > 0 && b.readsAnywhere(t) // a CTE may, too
	if n.Verb != "UPDATE" || b.accesses.of(n).streams {
		return
	}

	// SQLite computes all rows before the first write only if there is a FROM.
	c.computesFirst = n.Sources != nil || t.Strict && (reads || b.accesses.writesLast)
	if c.computesFirst && n.Sources == nil {
		b.Wrap("", through(n.Table, n.Set[len(n.Set)-1].X), " FROM (SELECT 1)")
	}
}

// conflict binds the target of ON CONFLICT, and brings the excluded row into scope. It returns the
// conditions that remain to be bound.
func (b *binder) conflict(n *syntax.Change, target *relation) []syntax.Node {
	b.namesIndex = true
	defer func() { b.namesIndex = false }()

	b.conflictTarget(n, target.named)
	var predicate syntax.Node // that of a partial index
	conditions := n.Conditions
	if b.parsedAsPostgreSQL() && hasIndexPredicate(n) {
		predicate = conditions[0]
		conditions = conditions[1:]
		b.predicate(predicate, "WHERE")
	}

	b.conflictInPartition(n, target.named, predicate)
	b.scope.relations = []*relation{target, excluded(n, target)}
	return conditions
}

// hasIndexPredicate reports whether the first condition of a change belongs to the target of ON CONFLICT.
func hasIndexPredicate(n *syntax.Change) bool {
	return n.Upsert && n.Conditions != nil && (n.Set == nil || n.Conditions[0].Extent().From < n.Set[0].Columns[0].From)
}

// partialArbiters returns the partial indexes that ON CONFLICT may mean, and lets the change fail if it means none.
func (b *binder) partialArbiters(n *syntax.Change, t *schema.Table) arbiter.Indexes {
	if !hasIndexPredicate(n) {
		return nil
	}

	found := arbiter.Infer(t, b.Text(n))
	if found != nil {
		b.Replace(n, found.Require(b.Text(n)))
	}
	return found
}

// readsAnywhere reports whether the statement so far may read the table that it changes.
func (b *binder) readsAnywhere(t *schema.Table) bool {
	others := slices.Clone(b.plan.Tables)
	target := slices.IndexFunc(others, func(other *schema.Table) bool { return other.Name == t.Name })
	return target < 0 || mayRead(slices.Delete(others, target, target+1), t)
}

// mayRead reports whether tables include t, or a view that could read it.
func mayRead(tables []*schema.Table, t *schema.Table) bool {
	return slices.ContainsFunc(tables, func(read *schema.Table) bool {
		return read.Name == t.Name || read.Kind == "view"
	})
}

// into returns the named columns of t as the destination of a query.
// It also quotes the names that SQLite reserves.
func (b *binder) into(t *schema.Table, names []*syntax.Name) destination {
	to := destination{table: t}
	for _, name := range names {
		b.quoteReserved(name)
		b.spend(len(t.Columns))
		to.columns = append(to.columns, t.Column(name.Name))
	}
	return to
}

// store binds the values that are assigned to a column, one for each row. c is nil for an unknown
// column.
func (b *binder) store(values []value, t *schema.Table, c *schema.Column) {
	for _, v := range values {
		switch word, _ := v.node.(*syntax.Literal); {
		case v.node == nil:
		case word != nil && word.Is("DEFAULT"):
			b.Replace(word, b.defaultOf(t, c))
		case c == nil, t.Kind == "view" && t.Source == "" && c.Type.Is(types.Bytea): // SQLite reports BLOB for a view column without a type
			b.coerce(v, types.Type{})
		default:
			b.assign(v, c.Type)
			if len(values) == 1 {
				b.plan.Written[strings.ToLower(c.Name)] = v.node
			}
		}

		b.applyColumnRules(v, t, c)
	}
}

// assignment binds one item of SET: a column, a part of one, or a list of columns. earlier has the items
// before it, which may have assigned other parts of the same column.
func (b *binder) assignment(a syntax.Assignment, t *schema.Table, earlier []syntax.Assignment) {
	if sub, ok := a.X.(*syntax.Subquery); ok && len(a.Columns) > 1 {
		to := b.into(t, a.Columns)
		b.convertRows(sub.Query, b.query(sub.Query, to), to.columns)
		b.requireOneRow(sub)
		return
	}

	values := []value{b.expr(a.X)}
	if a.Index != nil {
		values[0] = b.withElement(a, t.Column(a.Columns[0].Name), b.valueSoFar(a.Columns[0].Name, earlier), values[0])
	}
	if len(a.Columns) > 1 {
		values = values[0].fields
	}

	for i, name := range a.Columns {
		b.quoteReserved(name)
		if i < len(values) {
			b.spend(len(t.Columns))
			b.store(values[i:i+1], t, t.Column(name.Name))
		}
	}
}

// valueSoFar returns the SQL of a column after the earlier assignments to its parts. It removes the
// last of those from the SET list, because SQLite applies only one for each column.
func (b *binder) valueSoFar(name string, earlier []syntax.Assignment) string {
	b.spend(len(earlier))
	for _, a := range slices.Backward(earlier) {
		if a.Index != nil && a.Columns[0].Name == name {
			sql := b.Text(a.X)
			b.Replace(syntax.Span{From: a.Columns[0].From, To: a.X.Extent().To + 1}, "")
			return sql
		}
	}

	return b.scope.relations[0].reference(column{value: value{name: name}})
}

// withElement returns the new value of a column of which an assignment changes one element or field.
// old is the SQL of the column before that. The assignment is rewritten to one of the whole column.
func (b *binder) withElement(a syntax.Assignment, c *schema.Column, old string, element value) value {
	if field, ok := a.Index.(*syntax.Field); ok && field.X == nil {
		b.Replace(a.X, exactTyping{b}.withField(old, c.Type, field, element))
		b.Replace(a.Subscript, "")
		return value{Type: c.Type, node: a.X}
	}

	index := b.expr(a.Index)
	switch {
	case c.Type.IsArray():
		exactTyping{b}.assignValue(index, integer)
		b.assign(element, c.Type.Element())
		b.Replace(a.X, call("with_element_any_int4_any", old, b.sql(index), b.sql(element)))
	case c.Type.Is(types.JSONB) && b.coerce(index, text).IsText():
		exactTyping{b}.assignValue(element, jsonb)
		b.Replace(a.X, call("with_member_jsonb_text_jsonb", old, b.sql(index), b.sql(element)))
	default:
		b.check(a.Index, pgsql.Unsupported("assigning to this subscript", "use jsonb_set"))
	}

	b.Replace(a.Subscript, "")
	return value{Type: c.Type.Unsized(), node: a.X}
}

// updatedKeys implements [Plan.Keys]: it returns a query for the new values of the columns keys, in
// the rows where an UPDATE changes them. pgwire uses it to find which foreign key was violated.
func (b *binder) updatedKeys(n *syntax.Change, target *relation, keys []string) string {
	values := make([]string, len(keys))
	for i, key := range keys {
		values[i] = syntax.QuoteName(key)
		for _, a := range n.Set {
			if len(a.Columns) != 1 {
				return ""
			}
			if strings.EqualFold(a.Columns[0].Name, key) {
				values[i] = b.Text(a.X)
			}
		}
	}

	sql := fmt.Sprintf("SELECT %s FROM %s AS %s WHERE (%[1]s) IS NOT (%[4]s)",
		strings.Join(values, ", "), syntax.QuoteName(target.table.Name), syntax.QuoteName(target.name),
		syntax.Identifiers(keys))
	for _, condition := range n.Conditions {
		sql += " AND (" + b.Text(condition) + ")"
	}
	return sql
}

// conflictTarget binds the keys of ON CONFLICT. SQLite has no ON CONSTRAINT, so that becomes the keys of
// the named index.
func (b *binder) conflictTarget(n *syntax.Change, t *schema.Table) {
	for _, key := range n.Keys {
		b.expr(key.X)
	}

	if b.conflictOnNulls(n, t) || n.Constraint == nil {
		return
	}

	for _, x := range t.Indexes() {
		if strings.EqualFold(schema.Visible(x.Name), n.Constraint.Name) {
			words := syntax.Span{From: n.Constraint.From - 2, To: n.Constraint.To}
			b.Replace(words, "("+syntax.Identifiers(x.Keys)+")")
			return
		}
	}

	b.check(n.Constraint, pgsql.Errorf("42704", "constraint %q for table %q does not exist",
		n.Constraint.Name, n.Table.Name))
}

// returning binds RETURNING, where SQLite accepts neither the table's alias nor table.*.
func (b *binder) returning(n *syntax.Change, target *relation) []column {
	if n.Alias != nil {
		target.columns = slices.Clone(target.columns)
		for i, c := range target.columns {
			target.columns[i].sql = (&relation{name: n.Table.Name}).reference(c)
		}
	}

	b.scope.relations = []*relation{target}
	columns, byItem := b.items(n.Returning)
	columns = b.results([][]column{columns}, destination{client: true})
	b.label(n.Returning, byItem)

	for _, item := range n.Returning {
		if star, ok := item.X.(*syntax.Star); ok && strings.EqualFold(star.Table, target.name) {
			b.Replace(star, "*")
		}
	}
	return columns
}
