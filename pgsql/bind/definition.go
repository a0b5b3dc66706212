package bind

import (
	"cmp"
	"slices"

	"trivet/internal/pgsql/namespace"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// Parts binds the expressions and queries within a DDL statement, each at most once. Its methods
// report errors through [pgsql.Abort].
type Parts struct {
	*syntax.Writer
	b *binder
}

// NewParts returns a binder for a DDL statement. The SQL that it writes is independent of the
// session, because it is stored in the schema.
func NewParts(tree *syntax.Tree, env Env) Parts {
	env.onlyLastingEffects = true // a part cannot be bound again, as in [Statement]
	b := newBinder(tree, env)
	b.stored = true
	b.defining = tree.PostgreSQL
	return Parts{b.Writer, b}
}

// within puts the columns of t in scope under each of the names.
func (p Parts) within(t *schema.Table, names ...string) {
	p.b.scope = &scope{}
	for _, name := range names {
		r := &relation{name: name, columns: p.b.columnsOf(t), table: t}
		p.b.scope.relations = append(p.b.scope.relations, r)
	}
}

// Expr binds an expression over the columns of t, converts it to the type to if that is known, and
// returns the expression's own type.
func (p Parts) Expr(x syntax.Node, t *schema.Table, to types.Type) types.Type {
	p.within(t, namespace.Bare(t.Name))
	p.b.perRow = len(t.Mentioned(p.b.tree.Text(x))) > 0
	v := p.b.expr(x)
	p.b.assign(v, to)
	return v.Type
}

// Using is like Expr for an expression that is evaluated once and not stored in the schema.
func (p Parts) Using(x syntax.Node, t *schema.Table) types.Type {
	p.b.stored = false
	defer func() { p.b.stored = true }()
	return p.Expr(x, t, types.Type{})
}

// Value is like Expr for an expression that is assigned now, not stored in the schema.
func (p Parts) Value(x syntax.Node, t *schema.Table, to types.Type) {
	p.b.stored = false
	p.Expr(x, t, to)
}

// Result binds a query of a postgresql database and returns its columns. stored says whether it is
// that of a view.
func (p Parts) Result(q *syntax.Query, stored bool) (columns []*schema.Column) {
	p.b.stored = stored
	p.b.onlyLastingEffects = stored || isUnsupported(p.tryAllEffects(q))

	for _, c := range p.b.query(q, destination{}) {
		if !c.Known() {
			c.Type = text
		} else if c.Modifier() < 0 {
			c.Type = c.Unsized()
		}
		columns = append(columns, &schema.Column{Name: cmp.Or(c.name, unnamedColumn), Type: c.Exact(),
			ColumnInfo: schema.ColumnInfo{Enum: c.enum}})
	}
	p.b.defineSnapshots(q)
	return columns
}

// tryAllEffects returns the error of binding a query so that it also sends each notice as often as in
// PostgreSQL. It also chooses the snapshots that the query needs.
func (p Parts) tryAllEffects(q *syntax.Query) (err error) {
	defer pgsql.Recover(&err)
	trial := newBinder(p.b.tree, p.b.Env)
	trial.onlyLastingEffects = false
	trial.query(q, destination{})
	p.b.accesses.copied = trial.choosePrecautions().copied
	return nil
}

// References returns the references in what has been bound, inner ones first.
func (p Parts) References() []Reference {
	if p.b.plan.System {
		pgsql.Abort(pgsql.Unsupported("using the system catalogues in a definition",
			"query them in a statement of its own"))
	}
	return p.b.references
}

// Rows binds the query of CREATE TABLE … AS. It returns the columns if the new table is strict,
// otherwise nil.
func (p Parts) Rows(q *syntax.Query) []Column {
	p.b.stored = false
	columns := p.b.query(q, destination{})
	if p.b.sessionIsPostgreSQL() || slices.ContainsFunc(p.b.plan.Tables, isStrict) {
		return resultColumns(columns, p.b.sessionIsPostgreSQL())
	}

	if i := slices.IndexFunc(columns, needsItsType); i >= 0 {
		p.b.plan.Warning = "as in SQLite, the new table loses types such as that of " + syntax.QuoteName(columns[i].name) +
			", so it computes and compares differently; to keep them, create it after SET trivet.dialect = postgresql"
	}
	return nil
}

// needsItsType reports whether a column would behave differently with only SQLite's affinity.
func needsItsType(c column) bool {
	return c.temporal() || c.Is(types.Bool) || c.Is(types.Numeric) && c.Sized || c.fractional || c.wholeField
}

// Warning returns a warning about what has been bound, or "".
func (p Parts) Warning() string { return p.b.plan.Warning }

// Query binds the query of a view.
func (p Parts) Query(q *syntax.Query) { p.b.query(q, destination{}) }

// Trigger binds the condition and the body of a trigger on t.
func (p Parts) Trigger(trigger *syntax.Trigger, t *schema.Table) {
	p.within(t, "new", "old")
	if trigger.When != nil {
		p.b.condition(trigger.When)
	}

	for _, statement := range trigger.Body {
		p.b.statement(statement)
	}
}

// Columns returns the columns of a table or view, as SELECT * would. A view that cannot be bound has the
// types that SQLite declares, so that it does not keep its caller from listing other tables.
func Columns(s *schema.Schema, t *schema.Table) []Column {
	columns, err := boundColumns(s, t)
	if _, refused := err.(*pgsql.Error); !refused {
		return pgsql.Must(columns, err)
	}

	for _, c := range t.Columns {
		columns = append(columns, Column{Name: c.Name, Type: c.Type})
	}
	return columns
}

// boundColumns is [Columns] without the fallback: it returns the error of a view that cannot be bound.
func boundColumns(s *schema.Schema, t *schema.Table) (_ []Column, err error) {
	defer pgsql.Recover(&err)
	return resultColumns(newInspector(Env{Schema: s}).columnsOf(t), false), nil
}

// Reads reports whether a view refers to the named table or view, as far as it can be bound.
func Reads(s *schema.Schema, view *schema.Table, name string) bool {
	_, tables, _ := newBinder(&syntax.Tree{}, Env{Schema: s}).viewResults(view)
	return slices.ContainsFunc(tables, func(t *schema.Table) bool { return t.Name == name })
}
