package bind

import (
	"cmp"
	"slices"
	"strings"

	"trivet/internal/pgsql/hint"
	"trivet/internal/pgsql/mailview"
	"trivet/internal/pgsql/namespace"
	"trivet/pgsql"
	"trivet/pgsql/builtin"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// sources brings the tables of FROM into scope, and then binds the join conditions.
func (b *binder) sources(sources []*syntax.Source) {
	b.scope.joins = b.scope.joins || len(sources) > 1 || len(sources) == 1 && sources[0].Table == nil
	if b.parsedAsPostgreSQL() {
		b.scope.star = b.joins(sources)
		return
	}

	for _, s := range sources {
		before := len(b.scope.relations)
		b.spend(before)
		if s.Table == nil {
			b.sources(s.Nested)
			if s.Natural || s.Using != nil {
				b.scope.relations = append(b.scope.relations, &relation{})
			}
		} else {
			r := b.relation(s)
			b.checkJoinedByName(s, r)
			b.spend(copyWork * len(r.columns))
			for i, c := range r.columns {
				r.columns[i].merged = b.merges(s, c.name)
			}
			b.scope.relations = append(b.scope.relations, r)
		}

		for i, r := range b.scope.relations {
			r.optional = r.optional || s.Left && i >= before || s.Right && i < before
		}
	}

	for _, s := range sources {
		if s.On != nil {
			b.condition(s.On)
		}
	}
}

// merges reports whether a NATURAL or USING join merges the named column.
func (b *binder) merges(s *syntax.Source, name string) bool {
	b.spend(len(s.Using) + 1)
	if s.Natural {
		return slices.ContainsFunc(b.scope.relations, func(r *relation) bool {
			return b.find(r.columns, name) != nil
		})
	}
	return slices.ContainsFunc(s.Using, func(u string) bool { return strings.EqualFold(u, name) })
}

// relation binds one table, subquery or function in FROM.
func (b *binder) relation(s *syntax.Source) *relation {
	r := &relation{}
	b.quoteReserved(s.Alias)
	if s.Alias != nil {
		r.name = s.Alias.Name
	}
	if s.Lateral {
		b.sets++
	}

	table := s.Table
	isCommon, isVolatile := false, false
	switch n := s.Table.(type) {
	case nil:
		r.columns = b.namedJoin(s, r)
		table = syntax.Span{From: s.From, To: s.Nested[len(s.Nested)-1].Condition.To + 1}
	case *syntax.Name:
		r.name = cmp.Or(r.name, n.Name)
		if c := b.commonTable(n); c != nil {
			r.columns = b.refer(s, c)
			b.noteCommonScan(s)
			isCommon = true
			r.oneRow = c.oneRow || c.Query != nil && b.hasOneRow(c.Query)
		} else {
			r.columns, r.table = b.lookupTable(n)
			b.readTable(n, s.Alias, r.table)
			b.nameApart(s, r)
			b.readView(s, r)
			isVolatile = b.views[r.table].needsFence && b.hasExactTypes()
		}
	case *syntax.Subquery:
		r.columns = b.query(n.Query, destination{source: !s.Lateral})
		r.oneRow = b.hasOneRow(n.Query)
		isVolatile = b.unfenced == n.Query
		r.hasFixedRows = b.hasFixedRows(n.Query)
		if s.Lateral && r.columns != nil {
			r.columns = b.lateral(s, n.Query, renamed(r.columns, s.Columns))
			return r
		}
	case *syntax.Call:
		r.name = cmp.Or(r.name, n.Name.Name)
		if !b.isMail(n.Name) && b.routines(n) != nil {
			b.routineInFrom(s, n, r)
			return r
		}
		if !b.isMail(n.Name) && b.isFunction(n.Name.Name) {
			r.columns = b.setInFrom(s, n, r.name)
			r.rows = b.recordRows(b.populatedRow(n), len(s.Columns))
			r.isSeries = strings.EqualFold(n.Name.Name, "generate_series")
			r.oneRow = !b.returnsRows(n.Name.Name) && !recordFunctions.Has(n.Name.Name)
			return r
		}

		for _, arg := range b.exprs(n.Args) {
			b.coerce(arg, types.Type{})
		}

		r.columns = b.tableFunction(s, n)
	}

	if b.parsedAsPostgreSQL() {
		read := r.table
		b.nameColumns(s, r, table)
		b.noteScan(s, r, read)
	} else {
		r.columns = renamed(r.columns, s.Columns)
		if s.Columns != nil {
			var names []string
			for _, c := range r.columns {
				names = append(names, c.name)
			}
			b.Replace(s, "(WITH pg_rows("+syntax.Identifiers(names)+") AS (SELECT * FROM "+
				b.Text(s.Table)+") SELECT * FROM pg_rows) AS "+syntax.QuoteName(r.name))
		}
	}

	if isVolatile || !isCommon && b.hasEffect(s) {
		b.fenceSource(s, r)
	}
	return r
}

// tableFunction returns the columns of a virtual table with arguments, or of a function of the catalogue.
func (b *binder) tableFunction(s *syntax.Source, n *syntax.Call) []column {
	b.checkSchema(n.Name.Span, 2)
	name := *n.Name
	if b.System != nil && b.System.Relation(name.Qualifier, name.Name+"()") != nil { // a view has its name
		name.Name += "()"
		b.Replace(n.Name, syntax.QuoteName(name.Name))
	}

	columns, _ := b.lookupTable(&name)
	if b.plan.System && len(n.Args) == 0 {
		b.Replace(n, b.Text(n.Name))
	}
	if b.plan.System && s.Columns != nil { // the translation names those of *
		return visible(columns)
	}
	if name.Name != n.Name.Name && s.Alias == nil {
		b.Wrap("", n, " AS "+syntax.QuoteName(n.Name.Name))
	}
	return columns
}

// isFunction distinguishes a PostgreSQL function from a virtual table with arguments.
func (b *binder) isFunction(name string) bool {
	name = strings.ToLower(name)
	if name == "jsonb_each" && !b.untypedIsPostgreSQL() { // SQLite has one too
		return false
	}
	if b.System != nil && b.System.Relation("", name) != nil { // a table with arguments
		return false
	}

	known := b.returnsRows(name) || recordFunctions.Has(name) || b.parsedAsPostgreSQL() ||
		builtin.All[name].Body != nil || b.isSessionValue(name) ||
		b.System != nil && b.System.Signature(name) != ""
	return known && pgsql.Must(b.Schema.Table(name)) == nil
}

// renamed returns a copy of columns whose first ones have the given names.
func renamed(columns []column, names []string) []column {
	columns = slices.Clone(columns)
	for i, name := range names {
		if i == len(columns) {
			columns = append(columns, column{})
		}
		columns[i].name = name
		columns[i].source = ""
	}
	return columns
}

// lookupTable returns a table or view with its columns, or nil if it is unknown.
// It tries the mail views, the user's tables and the catalogue; a table of the catalogue makes the
// statement run there. Under PostgreSQL's rules an unknown table aborts.
func (b *binder) lookupTable(n *syntax.Name) ([]column, *schema.Table) {
	if t := b.mailView(n); t != nil {
		return b.columnsOf(t), t
	}
	if t := b.userTable(n); t != nil {
		b.checkTable(n, t)
		return b.columnsOf(t), t
	}

	if b.System != nil {
		if t := b.System.Relation(n.Qualifier, n.Name); t != nil {
			b.useCatalog()
			b.plan.Relations = append(b.plan.Relations, t.Name)
			return b.columnsOf(t), t
		}
	}

	b.checkTable(n, nil)
	return nil, nil
}

// mailView returns the mail view that n names, or nil. Only a client's own text may name one.
// It aborts in stored SQL. In the mail database it adds the schema to a bare name.
func (b *binder) mailView(n *syntax.Name) *schema.Table {
	if b.inMail() && b.parsedAsPostgreSQL() && n.Qualifier == "" && b.Mail != nil && b.Mail(n.Name) != nil {
		b.Replace(n, mailview.Schema+"."+syntax.QuoteName(n.Name))
		return b.Mail(n.Name)
	}

	if !b.isMail(n) || b.Mail == nil && !b.parsedAsPostgreSQL() {
		return nil
	}
	if b.Mail == nil || b.stored || b.nesting > 0 {
		b.check(n, mailview.ErrStored)
	}
	return b.Mail(n.Name)
}

// useLowerColumn replaces a call in a condition with a [mailview.LowerColumn] that has the same value.
func (b *binder) useLowerColumn(n *syntax.Call) {
	if n.Name.Name != "lower" || !b.parsedAsPostgreSQL() || !strings.HasPrefix(strings.TrimLeft(b.Text(n), "("), "pg_lower(") {
		return
	}
	if name, ok := n.Args[0].(*syntax.Name); ok && mailview.LowerColumn(name.Name) != "" {
		m, _ := b.lookup(name)
		if r := m.relation; r != nil && r.table != nil && r.table.Kind == mailview.Schema &&
			(m.scope.clause == "WHERE" || strings.HasPrefix(m.scope.clause, "JOIN")) {
			b.Replace(n, r.reference(column{stored: mailview.LowerColumn(name.Name)}))
		}
	}
}

// isMail reports whether a name is in the schema of the mail views. A user's schema hides that.
func (b *binder) isMail(n *syntax.Name) bool {
	return strings.EqualFold(n.Qualifier, mailview.Schema) && !b.hasSchema(n.Qualifier)
}

// checkTable refuses a table that PostgreSQL would not find. t is the one that SQLite finds.
func (b *binder) checkTable(n *syntax.Name, t *schema.Table) {
	if b.parsedAsPostgreSQL() && namespace.IsReserved(n.Name) { // a function may have built the statement
		b.check(n, pgsql.Errorf("42939", "names that begin with trivet_ are reserved: %.70q", n.Name))
	}

	missing := t == nil || schema.Visible(t.Name) != namespace.Bare(n.Name)
	isCall := n.To < len(b.tree.Tokens) && b.tree.Tokens[n.To].Is("(") &&
		!b.tree.Tokens[n.From-1].Is("INTO")
	if b.parsedAsPostgreSQL() && missing && !isCall {
		if b.System == nil && (namespace.IsSystem(n.Qualifier) || strings.HasPrefix(n.Name, "pg_")) {
			b.check(n, errNoCatalog(n.Name))
		}
		b.check(n, hint.MissingRelation(b.Schema, "relation", namespace.Of(b.tree, n)))
	}
}

// errNoCatalog returns the error for a name of the catalogue in a function that runs without a session.
func errNoCatalog(name string) error {
	return pgsql.Unsupported("using "+name+" of the system catalogues in a function that a statement or a trigger calls",
		"use DO or CALL, or SELECT the function by itself")
}

// lookupWork is the cost of a schema lookup.
const lookupWork = maxWork / 20_000

// userTable returns the user's table or view that n names, or nil. Each call adds it, or the root of a
// partition, to [Plan.Tables].
func (b *binder) userTable(n *syntax.Name) *schema.Table {
	if namespace.IsSystem(n.Qualifier) || b.isMail(n) {
		return nil
	}

	b.spend(lookupWork)
	t := pgsql.Must(b.findTable(n))
	if t != nil {
		b.plan.Tables = append(b.plan.Tables, b.rootOf(t))
	}
	return t
}

// originOf identifies column i of a table, if the catalogue of a postgresql database lists that.
func originOf(t *schema.Table, i int) baseColumn {
	if !t.Exact || t.Kind == mailview.Schema || strings.HasPrefix(t.Name, schema.TemporaryPrefix) {
		return baseColumn{}
	}
	return baseColumn{Table: t.Name, Number: i + 1}
}

// columnsOf returns the columns of a table or a view, and binds a view once to learn their types. It also
// records whether the table is strict, for [binder.untypedIsPostgreSQL].
func (b *binder) columnsOf(t *schema.Table) (columns []column) {
	if known, ok := b.views[t]; ok {
		return known.columns
	}
	if t.RelKind() == "v" && t.Source != "" {
		return b.viewColumns(t)
	}

	b.strictTables = b.strictTables || t.Strict
	b.lenientTables = b.lenientTables || !t.Strict && t.Kind != "view"

	columns = slices.Grow(columns, len(t.Columns))
	for _, c := range t.Columns {
		b.spend(len(t.Constraints) + 1)
		v := value{Type: c.Type, name: c.Name, notNull: t.Strict && t.Required(c), width: c.Width}
		v.base = originOf(t, len(columns))

		if mark := t.Marked(c, schema.EnumMark); mark != nil && !c.Type.IsArray() {
			v.enum = strings.TrimPrefix(mark.Name, schema.EnumMark)
		} else if c.Type.IsArray() {
			v.elementEnum = c.Enum
		} else {
			v.enum = c.Enum // a table has no marks while it is being defined
		}

		columns = append(columns, column{value: v, hidden: c.Hidden})
	}
	b.markMailColumns(t, columns)

	if t.RelKind() == "v" && columns != nil {
		b.views[t] = view{} // ends the recursion for a circular view, which SQLite rejects

		// A view that cannot be bound has no column types, and runs as stored.
		results, tables, _ := b.viewResults(t)
		b.warnOfZone(t, tables)
		for i := range columns {
			columns[i].Type = types.Type{}
			if len(results) == len(columns) {
				columns[i].Type = results[i].Type
				columns[i].width = results[i].width
				columns[i].enum = results[i].enum
			}
		}

		b.views[t] = view{columns: columns}
	}
	return columns
}

// viewResults binds the stored SQL of a view, and returns its columns and the tables that it names. Both
// are nil if the definition cannot be parsed or is nested too deeply.
func (b *binder) viewResults(
	t *schema.Table,
) (columns []column, tables []*schema.Table, err error) {
	defer pgsql.Recover(&err)

	b.spend(len(t.SQL))
	tree, d := t.Definition()
	if d == nil || b.nesting == maxNesting {
		return nil, nil, nil
	}

	inner := newBinder(tree, Env{Schema: b.Schema, Zone: b.Zone})
	inner.views = b.views
	inner.stored = true
	inner.work = b.work
	inner.nesting = b.nesting + 1
	defer func() { b.work = inner.work }()

	columns = inner.query(d.Query, destination{})
	b.plan.Warning = cmp.Or(b.plan.Warning, inner.plan.Warning)
	b.strictTables = b.strictTables || inner.strictTables
	b.lenientTables = b.lenientTables || inner.lenientTables
	return columns, inner.plan.Tables, nil
}
