package ddl

import (
	"slices"
	"strings"

	"trivet/internal/pgsql/altertable"
	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

func (m *migration) alter() {
	for _, action := range m.Actions {
		switch {
		case action.Kind == syntax.NoAction:
		case m.Object == "TYPE":
			m.alterEnum(action)
		case m.Object == "SEQUENCE":
			m.renameSequence(action.NewName)
		case m.Object == "INDEX":
			m.renameIndex(m.name(), action.NewName)
		case m.Object != "TABLE":
			refuse("renaming a "+strings.ToLower(m.Object), "drop it and create it anew")
		case !m.Optional || m.lookup(m.name()) != nil:
			m.table(m.name()).apply(action)
		}
	}
}

// natively runs action as SQLite's own ALTER TABLE.
func (a alteration) natively(action string) {
	a.exec("ALTER TABLE " + syntax.QuoteName(a.t.Name) + " " + action)
}

// constrain adds a constraint natively, and reports a violation by existing rows with the given
// SQLSTATE.
func (a alteration) constrain(action, state string) {
	a.natively(action)
	a.steps[len(a.steps)-1].Violation = pgsql.Errorf(state, "a row of table %q is against %s",
		a.t.Name, action)
}

func (a alteration) column(name string) *schema.Column {
	c := a.t.Column(name)
	if c == nil {
		fail("42703", "column %q of relation %q does not exist", name, a.t.Name)
	}
	return c
}

func (a alteration) apply(action *syntax.Action) {
	if a.t.Opaque {
		a.natively(a.tree.Text(action))
		return
	}
	switch action.Kind {
	case syntax.Rename:
		a.notes().MoveSequenceOf(a.t.Name, action.NewName)
		a.notes().MoveComments(a.t.Name, action.NewName)
		a.natively(a.tree.Text(action))
	case syntax.RenameColumn:
		a.notes().MovePartComment(a.t.Name, action.Name,
			action.NewName)
		a.natively(a.tree.Text(action))
	case syntax.AddColumn:
		a.addColumn(action)
	case syntax.DropColumn:
		if !action.Optional || a.t.Column(action.Name) != nil {
			a.dropColumn(a.column(action.Name), action.Cascade)
		}
	case syntax.SetType:
		a.setType(a.column(action.Name), action)
	case syntax.SetClause, syntax.DropClause:
		a.changeClause(a.column(action.Name), action)
	case syntax.AddConstraint:
		a.addConstraint(action.Constraint)
	case syntax.DropConstraint, syntax.RenameConstraint:
		a.changeConstraint(action)
	}
}

func (a alteration) addColumn(action *syntax.Action) {
	if name := action.Column.Name.Name; a.t.Column(name) != nil {
		if !action.Optional {
			fail("42701", "column %q of relation %q already exists", name, a.t.Name)
		}
		return
	}
	known := len(a.t.Constraints)
	c := a.t.AddColumn(action.Column, a.tree)
	written := a.t.ColumnSQL(c)
	a.translate([]*schema.Column{c}, a.t.Constraints[known:])
	switch sql := a.t.ColumnSQL(c); {
	case sql == written && !a.t.Strict && !foreignType(action.Column):
		a.natively("ADD COLUMN " + a.tree.Text(action.Column))
	case a.addable(c):
		a.natively("ADD COLUMN " + sql)
	default:
		a.save(nil)
	}
}

// addable reports whether SQLite can add the column to a table that has rows.
func (a alteration) addable(c *schema.Column) bool {
	has := func(kind syntax.ConstraintKind) bool { return a.t.Clause(c, kind) != nil }
	if has(syntax.PrimaryKey) || has(syntax.Unique) || has(syntax.Generated) {
		return false
	}
	if !has(syntax.Default) {
		return !has(syntax.NotNull)
	}
	value := strings.ToUpper(a.parts.Text(a.t.Clause(c, syntax.Default).X))
	return !has(syntax.ForeignKey) && value[0] != '(' && !strings.HasPrefix(value, "CURRENT_")
}

// dropColumn drops a column with its indexes and constraints, as PostgreSQL does.
func (a alteration) dropColumn(c *schema.Column, cascade bool) {
	if a.t.Strict || cascade {
		for _, x := range a.t.Indexes() {
			uses := slices.ContainsFunc(append(slices.Clone(x.Keys), x.Where),
				func(key string) bool {
					return a.t.Column(key) == c ||
						a.t.Column(key) == nil && slices.Contains(a.t.Mentioned(key), c.Name)
				})
			if uses && a.t.Constraint(x.Name) == nil {
				a.exec("DROP INDEX " + syntax.QuoteName(x.Name))
			}
		}
		if a.removeAll(func(k *schema.Constraint) bool {
			key := k.Kind == syntax.PrimaryKey || k.Kind == syntax.Unique
			return k.Covers(c.Name) && (key || k.Owner != c)
		}) {
			a.uncount(c, schema.SerialMark)
			a.release(a.t, c.Name, cascade)
			a.save(nil)
		}
	}
	a.notes().SetComment(a.t.Name, c.Name, "")
	if !a.db.Large() {
		a.natively("DROP COLUMN " + syntax.QuoteName(c.Name))
		return
	}
	a.removeAll(func(k *schema.Constraint) bool { return k.Owner == c })
	a.t.Columns = slices.DeleteFunc(a.t.Columns, func(other *schema.Column) bool { return other == c })
	a.save(nil)
}

func (a alteration) setType(c *schema.Column, action *syntax.Action) {
	value, from := syntax.QuoteName(c.Name), c.Type
	if action.Using != nil {
		from = a.parts.Using(action.Using, a.t)
		value = a.parts.Text(action.Using)
	}
	old := c.Type
	a.declare(c, action.Type.Name)
	if d := a.t.Clause(c, syntax.Default); d != nil && !storedAlike(old, c.Type) {
		d.SQL = "DEFAULT (" + bind.Assignment(d.Expr, old, c.Type, nil) + ")"
	}
	if collation := action.Constraint; collation != nil {
		a.remove(a.t.Clause(c, syntax.Collate))
		a.translate(nil, []*schema.Constraint{a.t.AddConstraint(collation, c, a.tree)})
	}
	zone := a.db.Zone()
	if !a.t.Strict { // its times are in UTC
		zone = nil
	}
	if action.Using == nil && action.Constraint == nil && a.t.Strict && altertable.Widens(old, c.Type) {
		a.save(nil)
		return
	}
	a.save(map[string]string{c.Name: bind.Assignment(value, from, c.Type, zone)})
	for _, child := range a.referrers(a.t.Name) {
		a.checkReferences(child.Name)
	}
}

func storedAlike(a, b types.Type) bool {
	return a.Info().Category == b.Info().Category && a.Is(types.Date) == b.Is(types.Date)
}

// changeClause sets or drops NOT NULL, a default or an identity.
func (a alteration) changeClause(c *schema.Column, action *syntax.Action) {
	kind, sets := action.Constraint.Kind, action.Kind == syntax.SetClause
	old := a.t.Clause(c, kind)
	switch {
	case kind == syntax.NotNull && !sets && a.t.Strict && a.t.PrimaryKey().Covers(c.Name):
		fail("42P16", "column %q is in a primary key", c.Name)
	case kind == syntax.NotNull:
		if a.t.Counter(c) == nil {
			a.constrain(a.tree.Text(action), "23502")
		}
	case sets:
		a.remove(old)
		a.translate(nil, []*schema.Constraint{a.t.AddConstraint(action.Constraint, c, a.tree)})
		a.save(nil)
	case old != nil, kind == syntax.Default && a.uncount(c, schema.SerialMark),
		kind == syntax.Identity && a.uncount(c, schema.IdentityMark):
		a.remove(old)
		a.save(nil)
	}
}

func (a alteration) hasIndex(name string) bool {
	return slices.ContainsFunc(a.t.Indexes(), func(x schema.Index) bool {
		return x.Unique && strings.EqualFold(x.Name, name)
	})
}

func (a alteration) addConstraint(d *syntax.Constraint) {
	if d.Name != "" && (a.t.Constraint(d.Name) != nil || a.hasIndex(d.Name)) {
		fail("42710", "constraint %q for relation %q already exists", d.Name, a.t.Name)
	}
	c := a.t.AddConstraint(d, nil, a.tree)
	a.translate(nil, []*schema.Constraint{c})
	switch c.Kind {
	case syntax.Check:
		a.constrain("ADD CONSTRAINT "+syntax.Identifier(c.Name)+" "+c.SQL, "23514")
	case syntax.Unique:
		a.createIndex("CREATE UNIQUE INDEX " + syntax.Identifier(a.freeName(c.Name)) + " " +
			schema.ConstraintMark + " ON " + syntax.Identifier(a.t.Name) +
			c.SQL[len(syntax.Unique):])
	case syntax.ForeignKey:
		a.table(c.Parent)
		fallthrough
	default:
		a.save(nil)
	}
}

// changeConstraint drops or renames a constraint.
func (a alteration) changeConstraint(action *syntax.Action) {
	c, drops := a.t.Constraint(action.Name), action.Kind == syntax.DropConstraint
	switch {
	case c == nil && !a.hasIndex(action.Name):
		if !action.Optional {
			fail("42704", "constraint %q of relation %q does not exist", action.Name, a.t.Name)
		}
	case c == nil && drops:
		a.exec("DROP INDEX " + syntax.QuoteName(action.Name))
	case c == nil:
		a.renameIndex(action.Name, action.NewName)
	case !drops:
		c.Name, c.Named = action.NewName, true
		a.save(nil)
	case c.Named && (c.Kind == syntax.Check || c.Kind == syntax.NotNull):
		a.natively("DROP CONSTRAINT " + syntax.QuoteName(c.Name))
	default:
		a.remove(c)
		if c.Kind == syntax.PrimaryKey {
			a.release(a.t, c.Columns[0], action.Cascade)
		}
		a.save(nil)
	}
}

// renameIndex renames an index, or the constraint that owns it.
func (m *migration) renameIndex(from, to string) {
	if o := m.object(from); o != nil {
		if tree, d := o.Definition(); d != nil && d.Index != nil {
			w := syntax.NewWriter(tree)
			w.Replace(d.Names[0], syntax.Identifier(to))
			m.exec("DROP INDEX " + syntax.QuoteName(from))
			m.exec(w.String())
			return
		}
	}
	for _, o := range m.mentioning("table", from) {
		if a := m.table(o.Name); a.t.Constraint(from) != nil {
			a.changeConstraint(&syntax.Action{Kind: syntax.RenameConstraint, Name: from,
				NewName: to})
			return
		}
	}
	if !m.Optional {
		fail("42P01", "no such index: %s", from)
	}
}
