package bind

import (
	"fmt"
	"slices"
	"strings"

	"trivet/internal/pgsql/pgrewrite"
	"trivet/internal/pgsql/routine"
	"trivet/internal/pgsql/sqlfunc"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// SQLite has no writes within WITH. Such a statement is split into steps, which one call of a
// function runs (see [sqlfunc.Step]). So is an upsert of several rows, because SQLite does not
// notice if it changes a row twice.

// script is a statement that is being split into steps.
type script struct {
	scope   *scope
	parts   []*part // the CTEs, then the main statement
	order   []*part // those that are steps
	filters map[*syntax.Change]*filter
	sources map[*syntax.Change]string // see [sqlfunc.Step.Source]
}

// part is a CTE or the main statement.
type part struct {
	cte     *cte           // nil for the main statement
	change  *syntax.Change // nil for a query
	target  *schema.Table  // of change; nil if it does not exist
	sql     string         // of a CTE that is a query: its whole definition
	columns []column
	reads   []*schema.Table
	needs   []*part
	readers int // how often other parts refer to it
	visited bool
}

// inSteps binds a statement that [pgrewrite.NeedsSteps].
func (b *binder) inSteps(n syntax.Node) []column {
	defer b.leave(b.enter())

	s := &script{scope: b.scope, filters: map[*syntax.Change]*filter{}, sources: map[*syntax.Change]string{}}
	b.script = s
	body, with := withoutWith(n)
	b.declare(with)

	for _, c := range b.scope.ctes {
		b.define(c)
	}

	main := b.part(nil, body)
	s.parts = append(s.parts, main)
	b.link(s.parts)
	b.materializeAll(s.scope)

	// Like PostgreSQL, run the writes that nothing reads after the main statement, the last first.
	s.visit(main)
	for _, p := range slices.Backward(s.parts) {
		if p.change != nil {
			s.visit(p)
		}
	}

	if b.merging {
		main.columns = nil
	}

	b.Replace(n, b.runner(b.steps(s), main.columns))
	b.script = nil
	b.plan.Keys = nil
	b.plan.OldKeys = nil
	return main.columns
}

// part binds a CTE of the script, or its main statement if c is nil.
func (b *binder) part(c *cte, n syntax.Node) *part {
	p := &part{cte: c}
	from := len(b.plan.Tables)
	switch n := n.(type) {
	case *syntax.Query:
		p.columns = b.query(n, destination{client: c == nil, cte: c})
		if p.columns == nil {
			b.check(n, b.errUnknownColumns(n))
		}
	case *syntax.Change:
		p.change = n
		p.columns = b.change(n)
		p.target = b.script.filters[n].target.table
		if p.columns == nil && n.Returning != nil {
			b.check(n, b.errUnknownColumns(n))
		}
	}

	p.sql = b.Text(n)
	p.reads = slices.Clone(b.plan.Tables[from:])
	// Binding a change lists its target once. Only a further mention counts as a read.
	if i := slices.Index(p.reads, p.target); i >= 0 {
		p.reads = slices.Delete(p.reads, i, i+1)
	}
	return p
}

// errUnknownColumns returns the error for a part whose columns are unknown.
func (b *binder) errUnknownColumns(n syntax.Node) error {
	return pgsql.Errorf("42601", "the queries of a UNION differ in their numbers of columns, or "+
		"a table's columns are unknown: %.60s", b.tree.Text(n))
}

// definePart binds a CTE of the script.
func (b *binder) definePart(c *cte) {
	var body syntax.Node = c.Query
	if c.Change != nil {
		body = c.Change
	}

	p := b.part(c, body)
	c.columns = b.nameCTEColumns(c, p.columns)
	if c.Change == nil {
		p.sql = b.Text(c)
	}
	b.script.parts = append(b.script.parts, p)
}

// link finds the parts that each part refers to. Their names in SQLite are unique.
func (b *binder) link(parts []*part) {
	for _, p := range parts {
		for _, other := range parts {
			b.spend(len(p.sql)/8 + 1)
			if other != p && other.cte != nil {
				if n := strings.Count(p.sql, other.cte.alias); n > 0 {
					p.needs = append(p.needs, other)
					other.readers += n
				}
			}
		}
	}
}

// isInlined reports whether a part is a query that runs within its only reader.
func (p *part) isInlined() bool { return p.change == nil && p.readers == 1 && !p.cte.materialized }

// visit puts a part in order, after those that it reads.
func (s *script) visit(p *part) {
	if p.visited {
		return
	}

	p.visited = true
	for _, other := range p.needs {
		s.visit(other)
	}

	if !p.isInlined() {
		s.order = append(s.order, p)
	}
}

// inlined returns the definitions of the CTEs that run within a part, and the tables that they and
// the part read.
func (p *part) inlined() (with []string, reads []*schema.Table) {
	reads = slices.Clone(p.reads)
	for _, other := range p.needs {
		if other.isInlined() {
			more, tables := other.inlined()
			with = append(append(with, more...), other.sql)
			reads = append(reads, tables...)
		}
	}
	return with, reads
}

// steps returns the steps of a bound script.
func (b *binder) steps(s *script) (steps []sqlfunc.Step) {
	var last []sqlfunc.Step
	for i, p := range s.order {
		with, reads := p.inlined()
		step := sqlfunc.Step{SQL: p.sql, Result: p.cte == nil && p.columns != nil && !b.merging}
		if p.readers > 0 {
			step.Name = p.cte.alias
			step.Columns, _ = disambiguateColumns(slices.Clone(p.cte.columns))
		}
		if p.change == nil && p.cte != nil {
			with = append(with, p.sql)
			step.SQL = "SELECT * FROM " + p.cte.alias
		}

		if i > 0 || p.change != nil && b.accesses.of(p.change) != (changePrecautions{}) {
			step.Reads, with = b.throughViews(reads, with)
		}

		step.With = strings.Join(with, ", ")
		step = b.improveStep(b.protectStep(step, p), steps)
		step.Counts = p.change != nil && (p.cte == nil || strings.HasPrefix(p.cte.Name, pgrewrite.Counted))

		switch {
		case p.change == nil || p.target == nil || p.target.Kind != "table":
			steps = append(steps, step)
		case s.postpones(p, s.order[i+1:]):
			now, later := b.splitDelete(p, step, s.filters[p.change])
			steps = append(steps, now...)
			last = append(last, later)
		default:
			steps = append(steps, withWrittenRows(p, step, b.writtenRowID(s.filters[p.change].target.named)))
		}
	}
	return append(steps, last...)
}

// withWrittenRows makes the step of a write report the rows that it leaves in its table.
func withWrittenRows(p *part, step sqlfunc.Step, rowID string) sqlfunc.Step {
	step.Table = p.target.Name
	step.Once = p.change.Upsert && p.change.Set != nil
	step.Marks = p.change.Verb != "DELETE"

	switch {
	case !step.Marks:
	case p.change.Returning == nil:
		step.SQL += " RETURNING " + rowID
	default:
		step.SQL += ", " + rowID
	}
	return step
}

// postpones reports whether a DELETE is to take effect after all other steps. PostgreSQL runs the
// actions of foreign keys at the end of the statement, and SQLite with each deleted row.
func (s *script) postpones(p *part, later []*part) bool {
	if p.change.Verb != "DELETE" || p.change.With != nil || s.filters[p.change].Carried != nil ||
		s.sources[p.change] != "" || routine.Triggers(p.target) != nil {
		return false
	}

	refills := func(other *part) bool {
		return other.target == p.target && other.change.Verb != "DELETE"
	}

	mayRefer := func(other *part) bool {
		return other.target != nil && slices.ContainsFunc(other.target.Constraints,
			func(c *schema.Constraint) bool { return c.Kind == syntax.ForeignKey })
	}
	return slices.ContainsFunc(later, mayRefer) && !slices.ContainsFunc(later, refills)
}

// splitDelete splits the step of a DELETE into those that select and return its rows, and the one
// that deletes them.
func (b *binder) splitDelete(
	p *part, step sqlfunc.Step, f *filter,
) (now []sqlfunc.Step, later sqlfunc.Step) {
	ids := syntax.QuoteName(b.newSet())
	rows := " FROM main." + syntax.QuoteName(p.target.Name) + " WHERE " + pgrewrite.RowID + " IN " + ids
	now = []sqlfunc.Step{{With: step.With, Reads: step.Reads, Keeps: step.Keeps, Views: step.Views,
		Name: ids, Columns: []string{"id"},
		SQL:   "SELECT DISTINCT pg_row, pg_row FROM (" + f.Matching() + ")",
		Table: p.target.Name, Marks: true}}
	later = sqlfunc.Step{SQL: "DELETE" + rows, Counts: step.Counts}

	if items := p.change.Returning; items != nil {
		step.SQL = "SELECT " + b.Text(through(items[0], items[len(items)-1])) + rows
		step.Counts = false
		now = append(now, step)
	}
	return now, later
}

// throughViews returns the names of the tables that a step reads, also through views. It adds the
// views' definitions to with, so that they too see the tables as they were before the statement.
func (b *binder) throughViews(reads []*schema.Table, with []string) (tables, _ []string) {
	seen := map[string]bool{}
	var names map[string]bool
	for ; len(reads) > 0; reads = reads[1:] {
		t := reads[0]
		if seen[t.Name] {
			continue
		}

		seen[t.Name] = true
		if t.Kind != "view" {
			tables = append(tables, t.Name)
			continue
		}

		if names == nil {
			names = b.relationNames()
		}

		b.spend(len(t.SQL))
		tokens := syntax.Tokens(t.SQL)

		query := tokens[slices.IndexFunc(tokens, func(t syntax.Token) bool { return t.Is("AS") })+1:]
		for _, token := range query {
			if names[strings.ToLower(token.Value())] && token.Kind != syntax.String {
				reads = append(reads, pgsql.Must(b.Schema.Table(token.Value())))
			}
		}

		reads = slices.DeleteFunc(reads, func(t *schema.Table) bool { return t == nil })
		with = append(with, fmt.Sprintf("%s(%s) AS NOT MATERIALIZED (%s)", syntax.QuoteName(t.Name),
			columnList(t.Columns), t.SQL[query[0].Pos:query[len(query)-1].End()]))
	}
	return tables, with
}

// relationNames returns the names of all tables and views, in lower case.
func (b *binder) relationNames() map[string]bool {
	names := map[string]bool{}
	for _, o := range pgsql.Must(b.Schema.Objects("type IN ('table', 'view')")) {
		names[strings.ToLower(o.Name)] = true
	}
	return names
}

// runner returns the statement that runs steps and returns the given columns.
func (b *binder) runner(steps []sqlfunc.Step, columns []column) string {
	run := sqlfunc.StepsSQL(steps)
	if columns == nil {
		return "SELECT NULL AS " + sqlfunc.NoColumn + " WHERE " + run + " IS NULL"
	}

	list := make([]string, len(columns))
	for i, c := range columns {
		list[i] = sqlfunc.Cell(i, c.Is(types.Bytea)) + " AS " + syntax.QuoteName(c.name)
	}
	return "SELECT " + strings.Join(list, ", ") + " FROM json_each(" + run + ")"
}

// withoutWith separates a statement from its WITH clause.
func withoutWith(n syntax.Node) (syntax.Node, []*syntax.CommonTable) {
	if q, ok := n.(*syntax.Query); ok {
		rest := *q
		if q.With != nil {
			rest.With = nil
			rest.From = q.With[len(q.With)-1].To
		}
		return &rest, q.With
	}

	rest := *n.(*syntax.Change)
	with := rest.With
	rest.With = nil

	if with != nil {
		rest.From = with[len(with)-1].To
	}
	return &rest, with
}
