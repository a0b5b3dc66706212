package pgddl

import (
	"cmp"
	"slices"
	"strings"

	"trivet/internal/pgsql/altertable"
	"trivet/internal/pgsql/correction"
	"trivet/internal/pgsql/viewdef"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// columnDefinition is a column as a statement declares it.
type columnDefinition struct {
	name, typeName string
	schema.ColumnInfo
	notNull, null bool
	sequence      sequenceOptions // of an identity
	constraints   []*constraint
}

// clauseWords begin the clauses that follow the type of a column or a domain.
var clauseWords = strings.Fields(
	"CONSTRAINT NOT NULL CHECK DEFAULT UNIQUE PRIMARY REFERENCES GENERATED COLLATE COMPRESSION")

func readColumn(r *reader) *columnDefinition {
	d := &columnDefinition{name: r.newName()}
	readColumnType(r, d)
	return d
}

func readColumnType(r *reader, d *columnDefinition) {
	d.typeName = r.typeName(clauseWords...)
	r.seeColumn(d.name, d.typeName)
	readColumnClauses(r, d)
}

func readColumnClauses(r *reader, d *columnDefinition) {
	for !r.Done() && !r.SeesAny(",", ")") {
		from := r.At
		if r.Accept("CONSTRAINT") {
			r.identifier()
		}
		switch {
		case r.Accept("NOT", "NULL"):
			d.notNull = true
		case r.Accept("NULL"):
			d.null = true
		case r.Accept("COMPRESSION"):
			r.Next()
		case r.Sees("COLLATE"):
			d.Collation = r.collation()
		case r.SeesAny("DEFAULT", "GENERATED") && d.Default+d.Generated+d.Identity != "":
			fail("42601", "multiple default values specified for column %q", d.name)
		case r.Accept("DEFAULT"):
			d.Default = r.resolved(r.until(clauseWords...))
		case r.Accept("GENERATED", "ALWAYS", "AS", "("):
			r.At--
			d.Generated = correction.Mark(r.immutable(r.parenthesised()))
			r.Expect("STORED")
		case r.Sees("GENERATED"):
			d.Identity, d.sequence = readIdentity(r)
		default:
			r.At = from
			d.constraints = append(d.constraints, readConstraint(r, []string{d.name}))
		}
	}
	if d.null && (d.notNull || d.Identity != "") {
		fail("42601", "conflicting NULL/NOT NULL declarations for column %q", d.name)
	}
}

func readIdentityKind(r *reader) string {
	r.Expect("GENERATED")
	if r.Accept("ALWAYS") {
		return schema.Always
	}
	r.Expect("BY", "DEFAULT")
	return schema.ByDefault
}

func readIdentity(r *reader) (kind string, options sequenceOptions) {
	kind = readIdentityKind(r)
	r.Expect("AS", "IDENTITY")
	if r.Accept("(") {
		options = readSequenceOptions(r)
		r.Expect(")")
	}
	return kind, options
}

var serials = map[string]string{
	"smallserial": "int2", "serial": "int4", "bigserial": "int8",
	"serial2": "int2", "serial4": "int4", "serial8": "int8",
}

// addColumn adds a column without its constraints.
func (t *table) addColumn(d *columnDefinition) *schema.Column {
	c := t.appendColumn(d.name)
	t.m.declare(c, cmp.Or(serials[d.typeName], d.typeName))
	c.Default, c.Generated, c.Collation = nonNull(d.Default), d.Generated, d.Collation
	if d.notNull {
		t.require(c)
	}
	switch {
	case serials[d.typeName] != "" && d.Default+d.Generated+d.Identity != "":
		fail("42601", "multiple default values specified for column %q", d.name)
	case serials[d.typeName] != "":
		t.count(c, sequenceOptions{})
	case d.Identity != "":
		t.addIdentity(c, d.Identity, d.sequence)
	}
	return c
}

// nonNull returns a default, or "" if it is NULL.
func nonNull(source string) string {
	if strings.EqualFold(source, "NULL") {
		return ""
	}
	return source
}

func (t *table) require(c *schema.Column) {
	if t.Clause(c, syntax.NotNull) == nil {
		t.Constraints = append(t.Constraints,
			&schema.Constraint{Owner: c, Constraint: syntax.Constraint{Kind: syntax.NotNull}})
	}
}

// extend adds a column to a table that exists, and decides what its rows get.
func (t *table) extend(d *columnDefinition) {
	t.resolveViews(d.name)
	c := t.addColumn(d)
	t.addConstraints(d.constraints)
	if c.Generated != "" || t.isEmpty() {
		return
	}
	value := cmp.Or(t.defaultValue(c), "NULL")
	if calls(value, isVolatile) {
		t.values[c.Name] = value
	} else if c.Fallback = constant(value); c.Fallback == "" {
		c.Fallback = types.String(t.m.exec("SELECT quote(" + value + ")")[0][0])
	}
}

// dropColumn drops a column with the indexes and constraints that use it. Its values stay in the
// rows, as in PostgreSQL.
func (t *table) dropColumn(c *schema.Column, cascade bool) {
	t.resolveViews()
	dependents := slices.Concat(t.m.viewsOf(t.Name, c.Name), t.foreignKeysTo(func(k *schema.Constraint) bool {
		return slices.Contains(k.ParentColumns, c.Name)
	}))
	for _, other := range t.Columns {
		if t.mentions(other.Generated, c.Name) {
			dependents = append(dependents, dependent{"column " + other.Name,
				func() { t.dropColumn(other, true) }})
		}
	}
	t.m.release("column "+c.Name+" of "+describe(t.Table), dependents, cascade)
	t.indexes = slices.DeleteFunc(t.indexes, func(x *index) bool { return t.covers(x, c.Name) })
	t.remove(func(k *schema.Constraint) bool {
		return k.Owner == c || k.Kind != syntax.Check && slices.Contains(k.Columns, c.Name) && k.Owner == nil ||
			t.mentions(k.Source, c.Name)
	})
	t.Columns = slices.DeleteFunc(t.Columns, func(other *schema.Column) bool { return other == c })
	delete(t.values, c.Name)
	t.m.notes().SetComment(t.Name, c.Name, "")
	t.later = append(t.later, func() { t.m.dropOwned(c, cascade) }, t.checkViews, func() { t.dropFromRows(c) })
	if t.isEmpty() {
		for i, other := range t.Columns {
			other.Position, other.Fallback = i+1, ""
		}
		t.Slots = len(t.Columns)
		t.rebuild = true
	}
}

// dropFromRows translates the views again that had a dropped column as a field of the table's row. A function
// returns the fields by position, so that the later ones have moved.
func (t *table) dropFromRows(c *schema.Column) {
	for _, view := range t.m.readers(t.Name, "") {
		stored := viewdef.Read(view)
		if stored != nil && (stored.Reads(t.Table, local(t.Name), c.Name) || t.m.bindView(view).getsRowsOf(t.Name)) {
			t.m.retranslate(view)
		}
	}
}

// checkViews aborts if a view no longer fits the table.
func (t *table) checkViews() {
	for _, view := range t.m.readers(t.Name, "") {
		t.m.bindView(view)
	}
}

func (t *table) setType(c *schema.Column, name, using, collation string) {
	if len(t.m.viewsOf(t.Name, c.Name)) > 0 {
		fail("0A000", "cannot alter type of a column used by a view or rule")
	}
	if slices.ContainsFunc(t.Columns, func(other *schema.Column) bool {
		return t.mentions(other.Generated, c.Name)
	}) {
		fail("0A000", "cannot alter type of a column used by a generated column")
	}
	old := *c
	t.m.declare(c, name)
	c.Collation = collation
	if old.Enum != c.Enum && c.Enum != "" && using == "" {
		fail("42804", "column %q cannot be cast automatically to type %s; add USING", c.Name, name)
	}
	switch {
	case c.Generated != "":
		c.Generated = correction.Mark(c.Generated) // all values are computed again
		t.rebuild = true
	case t.old.Column(c.Name) == nil || t.values[c.Name] != "":
		refuse("changing the type of a column that the statement has added or changed",
			"use a statement for each change")
	case !isCastOf(using, c.Name, name) || !altertable.Widens(old.Type, c.Type):
		t.values[c.Name] = t.m.bindValue(correction.Mark(cmp.Or(using, syntax.QuoteName(c.Name))), t.old, c.Type)
		c.Fallback = ""
	}
	if c.Identity != "" {
		requireInteger(c)
		t.m.alterSequence(t.m.stored(c.Sequences[0]), sequenceOptions{typeName: name})
	}
	t.later = append(t.later, func() { t.checkForeignKeys(c.Name) })
}

// isCastOf reports whether a USING clause is absent, or only casts the column to the named type.
func isCastOf(using, column, typeName string) bool {
	if using == "" {
		return true
	}
	x := expression(pgsql.Must(syntax.ParsePostgreSQL(selectWord + using)))
	if cast, ok := x.(*syntax.Cast); ok && cast.Type.Name == typeName {
		x = cast.X
	}
	name, ok := x.(*syntax.Name)
	return ok && name.Name == column
}

// readColumnChange reads what follows ALTER COLUMN name.
func readColumnChange(r *reader) func(*table, *schema.Column) {
	switch {
	case r.Accept("TYPE"), r.Accept("SET", "DATA", "TYPE"):
		name, collation, using := r.typeName("COLLATE", "USING"), r.collation(), ""
		if r.Accept("USING") {
			using = r.resolved(r.until())
		}
		return func(t *table, c *schema.Column) { t.setType(c, name, using, collation) }
	case r.Accept("SET", "DEFAULT"):
		source := nonNull(r.resolved(r.until()))
		return func(t *table, c *schema.Column) { t.setDefault(c, source) }
	case r.Accept("DROP", "DEFAULT"):
		return func(t *table, c *schema.Column) { t.setDefault(c, "") }
	case r.Accept("SET", "NOT", "NULL"):
		return (*table).require
	case r.Accept("DROP", "NOT", "NULL"):
		return (*table).allowNull
	case r.Accept("DROP", "EXPRESSION"):
		optional := r.Accept("IF", "EXISTS")
		return func(t *table, c *schema.Column) {
			if c.Generated == "" {
				t.m.skip(optional, "55000", "column %q is not a stored generated column", c.Name)
			}
			c.Generated = ""
		}
	case r.Accept("SET", "STATISTICS"), r.Accept("SET", "STORAGE"), r.Accept("SET", "COMPRESSION"),
		r.Peek(1).Is("(") && r.AcceptAny("SET", "RESET"):
		r.skipOption()
		return func(*table, *schema.Column) {}
	}
	return readIdentityChange(r)
}

func (t *table) setDefault(c *schema.Column, source string) {
	if c.Identity != "" || c.Generated != "" {
		fail("42601", "column %q of relation %q is an identity or generated column", c.Name, t.visible())
	}
	c.Default = source
	t.defaultValue(c)
}

func (t *table) allowNull(c *schema.Column) {
	if c.Identity != "" {
		fail("42601", "column %q of relation %q is an identity column", c.Name, t.visible())
	} else if t.PrimaryKey().Covers(c.Name) {
		fail("42P16", "column %q is in a primary key", c.Name)
	}
	t.remove(func(k *schema.Constraint) bool { return k.Owner == c })
}
