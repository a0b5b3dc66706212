package ddl

import (
	"regexp"
	"slices"
	"strings"

	"trivet/pgsql/bind"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

var serials = map[string]string{
	"smallserial": "int2", "serial": "int4", "bigserial": "int8",
	"serial2": "int2", "serial4": "int4", "serial8": "int8",
}

var bitString = regexp.MustCompile(`(?i)^(bit|varbit|bit varying)(\(\d+\))?$`)

// translate rewrites the statement's new columns and constraints in SQLite's dialect.
func (a alteration) translate(columns []*schema.Column, constraints []*schema.Constraint) {
	constraints = slices.Clone(constraints)
	for _, c := range columns {
		a.declare(c, c.Declared)
	}
	for _, c := range constraints {
		switch {
		case c.Kind == syntax.Identity:
			a.remove(c)
			a.count(c.Owner, schema.IdentityMark)
		case drawsNumbers(c):
			a.remove(c)
			a.adoptSequence(c)
		case c.Kind == syntax.Check:
			a.parts.Expr(c.X, a.t, types.Type{})
		case c.X != nil:
			a.value(c)
		}
		c.SQL = a.parts.Text(c.Span)
	}
}

// value binds the expression of a default or a generated column. SQLite requires parentheses around
// anything but a literal.
func (a alteration) value(c *schema.Constraint) {
	scope := a.t
	if c.Kind == syntax.Default {
		scope = &schema.Table{Strict: a.t.Strict}
	}
	a.parts.Expr(c.X, scope, c.Owner.Type)
	namesZone := func(t syntax.Token) bool { return t.Is("AT") || t.Is("timezone") }
	if c.Kind == syntax.Default && slices.ContainsFunc(syntax.Tokens(c.Expr), namesZone) {
		a.parts.Replace(c.X, bind.Universal(a.parts.Text(c.X)))
	}
	_, enclosed := c.X.(*syntax.Row)
	long := c.Kind == syntax.Generated || len(syntax.Tokens(a.parts.Text(c.X))) > 2
	if long && (!enclosed || a.parts.Changed(c.X)) {
		a.parts.Wrap("(", c.X, ")")
	}
}

// declare gives a column a type, which may be a serial or an enum.
func (a alteration) declare(c *schema.Column, name string) {
	a.remove(a.t.Marked(c, schema.EnumMark))
	element, array := strings.CutSuffix(name, "[]")
	switch serial := serials[strings.ToLower(name)]; {
	case serial != "":
		a.t.Declare(c, serial)
		a.count(c, schema.SerialMark)
	case a.t.Strict && bitString.MatchString(name): // SQLite would store 0011 as 11
		a.t.Declare(c, "text")
	case types.Named(element).Known() || a.enum(element) == nil:
		a.t.Declare(c, name)
		if a.t.Counter(c) != nil {
			mark, _, _ := strings.Cut(a.t.Counter(c).Name, ":")
			a.count(c, mark+":")
		}
	case array:
		a.t.Declare(c, "text[]")
	default:
		enum := a.enum(name)
		a.t.Declare(c, "text")
		a.clause(c, syntax.Check, schema.EnumMark+enum.Name, enumCheck(c, enum))
	}
}

func (a alteration) clause(c *schema.Column, kind syntax.ConstraintKind, name, sql string) {
	d := syntax.Constraint{Kind: kind, Name: name}
	a.t.Constraints = append(a.t.Constraints,
		&schema.Constraint{Constraint: d, Owner: c, Named: name != "", SQL: sql})
}

func (a alteration) remove(c *schema.Constraint) {
	a.removeAll(func(other *schema.Constraint) bool { return other == c })
}

// removeAll removes the matching constraints, and reports whether there were any.
func (a alteration) removeAll(is func(*schema.Constraint) bool) bool {
	before := len(a.t.Constraints)
	a.t.Constraints = slices.DeleteFunc(a.t.Constraints, is)
	return len(a.t.Constraints) < before
}

// count makes a column a serial or an identity.
func (a alteration) count(c *schema.Column, mark string) {
	if !c.Type.IsInteger() {
		fail("42804", "column %q counts by itself, so it must be of an integer type", c.Name)
	}
	a.remove(a.t.Clause(c, syntax.NotNull))
	a.clause(c, syntax.NotNull, mark+c.Type.Info().Name, "NOT NULL")
}

// settleKey makes a serial primary key AUTOINCREMENT, and makes the other key columns of a strict
// table NOT NULL.
func (a alteration) settleKey() {
	key := a.t.PrimaryKey()
	for _, c := range a.t.Columns {
		switch counts := a.t.Counter(c) != nil; {
		case counts && c == a.t.Key():
			c.Declared, key.Owner, key.Autoincrement = "INTEGER", c, true
			key.SQL = "PRIMARY KEY AUTOINCREMENT"
		case counts:
			a.db.Warn("column " + syntax.QuoteName(c.Name) + " counts by itself only as the " +
				"primary key; until it is that, give it values")
		case a.t.Strict && key.Covers(c.Name) && a.t.Clause(c, syntax.NotNull) == nil:
			a.clause(c, syntax.NotNull, "", "NOT NULL")
		}
	}
}

// uncount turns a serial or identity column into a plain one, and reports whether it had the mark.
func (a alteration) uncount(c *schema.Column, mark string) bool {
	clause := a.t.Marked(c, mark)
	if clause == nil {
		return false
	}
	clause.Name, clause.Named, c.Declared = "", false, c.Type.Info().Name
	if key := a.t.Clause(c, syntax.PrimaryKey); key != nil {
		key.SQL, key.Autoincrement = "PRIMARY KEY", false
	}
	return true
}
