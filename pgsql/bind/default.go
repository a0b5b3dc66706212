package bind

import (
	"cmp"
	"slices"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// This file binds what the tables of a postgresql database add to a change: defaults, identities and
// the key that is SQLite's rowid. Defaults are bound from their sources for each statement, so they
// follow the session's time zone and the current options of sequences.

// nested binds a source from the schema, and returns what f makes of its tree.
func nested[T any](b *binder, source string, f func(inner *binder) T) T {
	b.spend(copyWork + len(source))
	if b.nesting == maxNesting {
		pgsql.Abort(pgsql.Errorf("54001", "views, defaults or domains are nested too deeply"))
	}

	env := b.Env
	env.Dialect = pgsql.PostgreSQL
	env.System = nil
	env.caller = cmp.Or(env.caller, env.Schema)
	env.Schema = env.Schema.Home()
	inner := newBinder(pgsql.Must(syntax.ParseInSchema(source, env.Schema.Namespace)), env)
	inner.views = b.views
	inner.work = b.work
	inner.nesting = b.nesting + 1
	inner.defining = b.defining
	defer func() { b.work = inner.work }()
	return f(inner)
}

// nestedExpr is like [nested] for an expression. It returns the translation.
func (b *binder) nestedExpr(source string, f func(inner *binder, x syntax.Node)) string {
	return nested(b, "SELECT "+source, func(inner *binder) string {
		x := inner.tree.Root.(*syntax.Query).Terms[0].(*syntax.Select).Items[0].X
		f(inner, x)
		return "(" + inner.Text(x) + ")"
	})
}

// suppliedDefault returns the SQL for the default of a column.
func (b *binder) suppliedDefault(t *schema.Table, c *schema.Column) string {
	source := pgsql.Must(b.Schema.DefaultOf(c))
	switch {
	case source == "":
		return requireKey("NULL", t, c)
	case c.Sequences != nil && source == schema.Nextval(c.Sequences[0]):
		sequence := pgsql.Must(b.Schema.Table(c.Sequences[0]))
		if sequence != nil && sequence.Sequence.Type == c.Type.Info().Name {
			return sequenceCall("nextval", sequence) // the usual case, which needs no conversion
		}
	}

	return requireKey(b.nestedExpr(source, func(inner *binder, x syntax.Node) {
		inner.assign(inner.expr(x), c.Type)
	}), t, c)
}

// suppliedDefaults returns the unlisted columns whose defaults SQLite does not know, and the SQL list of
// their values.
func (b *binder) suppliedDefaults(t *schema.Table, given []*schema.Column) ([]*schema.Column, string) {
	var columns []*schema.Column
	var values []string
	for _, c := range t.Columns {
		known := c.Fallback == "" && (c.Default == "" && c.Domain == "" || t.Clause(c, syntax.Default) != nil)
		if c.Generated == "" && !slices.Contains(given, c) && (!known || isRowID(c)) {
			columns = append(columns, c)
			values = append(values, b.suppliedDefault(t, c))
		}
	}
	return columns, strings.Join(values, ", ")
}

// isRowID reports whether a column of a postgresql database is the key that SQLite stores as the rowid.
// SQLite would replace a NULL in it by a new number. c may be nil.
func isRowID(c *schema.Column) bool { return c != nil && c.Position > 0 && c.Declared == "INTEGER" }

// requireKey is [schema.Table.RequireKey], unless a trigger may still supply the key.
func requireKey(sql string, t *schema.Table, c *schema.Column) string {
	if !isRowID(c) || routine.ChangesNewRows(t) {
		return sql
	}
	return t.RequireKey(c, sql)
}

// applyColumnRules applies the rules of a column to a value that the statement gives it, once that is bound.
// A column that is generated always refuses the value, OVERRIDING USER VALUE replaces it by the default,
// and a rowid gets a check for NULL.
func (b *binder) applyColumnRules(v value, t *schema.Table, c *schema.Column) {
	word, _ := v.node.(*syntax.Literal)
	switch {
	case c == nil || c.Position == 0 || word != nil && word.Is("DEFAULT"):
	case c.Generated != "", c.Identity == schema.Always && b.overriding == "":
		err := pgsql.Errorf("428C9", "column %q is generated always, so it accepts only DEFAULT", c.Name)
		if c.Identity != "" {
			err.Hint = "an INSERT can use OVERRIDING SYSTEM VALUE"
		}
		pgsql.Abort(err)
	case c.Identity != "" && b.overriding == "USER" && v.node == nil:
		pgsql.Abort(pgsql.Unsupported("OVERRIDING USER VALUE with *", "list the columns"))
	case c.Identity != "" && b.overriding == "USER":
		b.Replace(v.node, b.suppliedDefault(t, c))
	case v.node != nil && v.constant == nil:
		b.Replace(v.node, requireKey(b.sql(v), t, c))
	}
}

// target records the table of a change and translates its name. It refuses materialized views, sequences
// and, under PostgreSQL's rules, views without triggers.
func (b *binder) target(n *syntax.Change, t *schema.Table) {
	b.overriding = n.Overriding
	b.changing = t
	if t.RelKind() == "m" || t.RelKind() == "S" {
		b.check(n.Table, pgsql.Errorf("42809", "cannot change %q, which is not a table", n.Table.Name))
	} else if b.parsedAsPostgreSQL() && t.Kind == "view" && routine.Triggers(t) == nil {
		b.check(n.Table, pgsql.Unsupported("changing a view", "change its table, or give it an INSTEAD OF trigger"))
	}

	b.translateName(n.Table, n.Alias, t)
}

// translateName writes the stored name of a table if it has a prefix, and quotes a name that only
// SQLite reserves.
func (b *binder) translateName(n, alias *syntax.Name, t *schema.Table) {
	if !b.parsedAsPostgreSQL() {
		return
	}
	if t.Name == n.Name || t.Kind != "table" && t.Name == schema.Visible(t.Name) {
		b.quoteReserved(n)
		return
	}

	b.Replace(n, syntax.QuoteName(t.Name))
	if alias == nil {
		b.Wrap("", n, " AS "+syntax.QuoteName(n.Name))
	}
}

// domainCast binds a cast to a domain, and reports whether the type is one. It casts to the base type, and
// adds SQL that checks the constraints of the domain and of those beneath it.
func (b *binder) domainCast(n *syntax.Cast) (v value, ok bool) {
	if !b.databaseIsPostgreSQL() || routine.Builtin(b.Schema, n.Type.Name).Known() {
		return v, false
	}

	lineage := pgsql.Must(b.Schema.Lineage(n.Type.Name))
	if lineage == nil {
		return v, false
	}

	base := *n
	base.Type.Name = lineage[len(lineage)-1].Base

	v = b.cast(&base)
	x := "(" + b.Text(n) + ")"
	cases := ""
	for _, d := range slices.Backward(lineage) {
		if d.NotNull {
			cases += " WHEN " + x + " IS NULL THEN " + schema.Failure("23502", "domain "+d.Name+" does not allow null values")
		}

		for _, check := range d.Checks {
			cases += " WHEN NOT " + b.nestedExpr(check.Source, func(inner *binder, condition syntax.Node) {
				checked := column{value: value{Type: v.Type, name: "value", enum: v.enum}, sql: x}
				inner.scope.relations = []*relation{{columns: []column{checked}}}
				inner.condition(condition)
			}) + " THEN " + schema.Failure("23514", check.Violation(d))
		}
	}

	if cases != "" {
		b.Replace(n, "CASE"+cases+" ELSE "+x+" END")
		v.constant = nil
	}
	if _, named := n.X.(*syntax.Name); !named {
		v.name = namespace.Bare(n.Type.Name)
	}
	return v, true
}

// conflictOnNulls writes the target of ON CONFLICT if that is an index with NULLS NOT DISTINCT,
// which has other keys in SQLite.
func (b *binder) conflictOnNulls(n *syntax.Change, t *schema.Table) bool {
	if !slices.ContainsFunc(t.Dependents, func(o schema.Object) bool { return strings.Contains(o.SQL, "ifnull(") }) {
		return false
	}

	var named []string
	for _, key := range n.Keys {
		if name, ok := key.X.(*syntax.Name); ok {
			named = append(named, name.Name)
		}
	}

	for _, x := range t.Indexes() {
		var keys []string
		for _, key := range x.Parts {
			if c := t.Column(key.Column); c != nil && (n.Constraint != nil || slices.Contains(named, c.Name)) {
				keys = append(keys, schema.EqualNulls(syntax.Identifier(c.Name), c.Type))
			}
		}

		list := strings.Join(keys, ", ")
		switch {
		case !x.Unique || !x.NullsNotDistinct || len(keys) < len(x.Parts):
		case n.Constraint != nil && n.Constraint.Name == schema.Visible(x.Name):
			b.Replace(syntax.Span{From: n.Constraint.From - 2, To: n.Constraint.To}, "("+list+")")
			return true
		case len(n.Keys) == len(keys):
			b.Replace(through(n.Keys[0], n.Keys[len(keys)-1]), list)
			return true
		}
	}
	return false
}
