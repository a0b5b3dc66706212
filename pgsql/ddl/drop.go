package ddl

import (
	"slices"
	"strings"

	"trivet/internal/pgsql/sqlfunc"
	"trivet/internal/pgsql/zoned"
	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

func (m *migration) drop() {
	for _, n := range m.Names {
		switch m.Object {
		case "TYPE":
			m.dropEnum(n.Name)
		case "EXTENSION":
			m.notes().Forget(schema.Note{Kind: schema.ExtensionNote, Name: n.Name})
		case "SEQUENCE":
			m.dropSequence(n.Name)
		case "SCHEMA":
			m.dropSchema(n.Name)
		default:
			m.dropObject(n.Name)
		}
	}
}

// dropSchema empties the schema public, which is the database itself and so remains.
func (m *migration) dropSchema(name string) {
	if !strings.EqualFold(name, "public") {
		refuseSchema(name)
	}
	// Virtual tables have no root page, so they sort first and drop their shadow tables themselves.
	all := pgsql.Must(m.schema().Objects(
		"type IN ('table', 'view') AND name NOT GLOB 'sqlite_*' AND name NOT IN (?, ?) AND NOT "+zoned.IsStamp+
			" ORDER BY rootpage", schema.DialectView, sqlfunc.NotificationTable))
	if len(all) > 0 && !m.Cascade {
		fail("2BP01", "the schema public is not empty; use CASCADE")
	}
	for _, o := range all {
		m.unchecked("DROP " + o.Kind + " IF EXISTS " + syntax.QuoteName(o.Name))
	}
}

func (m *migration) dropObject(name string) {
	step := Step{SQL: "DROP " + m.Object + " "}
	if m.Optional {
		step.SQL += "IF EXISTS "
	}
	step.SQL += syntax.QuoteName(name)
	switch o := m.objectOf(m.Object, name); {
	case o == nil: // leave an object of another kind with this name alone
	case m.Object != "TRIGGER":
		step.Rebuild = m.detach(o)
	case m.On != nil && !strings.EqualFold(o.Table, m.On.Name):
		if !m.Optional {
			fail("42704", "trigger %q for table %q does not exist", name, m.On.Name)
		}
		return
	}
	m.steps = append(m.steps, step)
}

// objectOf returns the table, view, index or trigger with that name, or nil.
func (m *migration) objectOf(kind, name string) *schema.Object {
	for _, o := range pgsql.Must(m.schema().Objects("type = lower(?) AND name = ? COLLATE NOCASE",
		kind, name)) {
		return &o
	}
	return nil
}

// detach removes the dependents of a table, view or index. It reports whether it has handled
// foreign keys. It leaves those of a table that is being rebuilt.
func (m *migration) detach(o *schema.Object) (released bool) {
	t := m.lookup(o.Name)
	if t != nil && m.Cascade {
		m.dropViews(t, map[string]bool{})
	}
	if t != nil && m.Object == "TABLE" {
		if released = m.Cascade || !m.db.ForeignKeysOff(); released {
			m.release(t, "", m.Cascade)
		}
		m.notes().ForgetSequenceOf(o.Name)
	}
	m.notes().DropComments(o.Name)
	return released
}

// dropViews drops the views that read a table or a view. Views may refer to each other in a cycle.
func (m *migration) dropViews(of *schema.Table, seen map[string]bool) {
	seen[of.Name] = true
	for _, o := range m.mentioning("view", of.Name) {
		view := m.lookup(o.Name)
		if view != nil && !seen[o.Name] && !m.lists(o.Name) &&
			bind.Reads(m.schema(), view, of.Name) {
			m.dropViews(view, seen)
			m.db.Warn("drop cascades to view " + syntax.QuoteName(o.Name))
			m.exec("DROP VIEW " + syntax.QuoteName(o.Name))
		}
	}
}

func (m *migration) truncate() {
	seen := map[string]bool{}
	for _, n := range m.Names {
		t := m.table(n.Name).t
		if t.Kind != "table" {
			fail("42809", "%q is not a table", t.Name)
		}
		m.empty(t, seen)
	}
}

// empty deletes the rows of a table, after those of the tables that refer to it.
func (m *migration) empty(t *schema.Table, seen map[string]bool) {
	if seen[t.Name] {
		return
	}
	seen[t.Name] = true
	for _, child := range m.referrers(t.Name) {
		switch {
		case m.lists(child.Name), seen[child.Name]:
		case m.Cascade:
			m.db.Warn("truncate cascades to table " + syntax.QuoteName(child.Name))
		default:
			err := pgsql.Errorf("0A000", "cannot truncate a table referenced in a foreign key "+
				"constraint: table %q references %q", child.Name, t.Name)
			err.Hint = "truncate " + syntax.QuoteName(child.Name) + " at the same time, or use CASCADE"
			pgsql.Abort(err)
		}
		m.empty(m.table(child.Name).t, seen)
	}
	if triggers := slices.ContainsFunc(t.Dependents, func(o schema.Object) bool {
		return o.Kind == "trigger"
	}); m.db.Large() && !triggers {
		m.unchecked("DELETE FROM " + syntax.QuoteName(t.Name)) // this frees pages without writing them
	} else {
		m.exec("DELETE FROM " + syntax.QuoteName(t.Name))
	}
	if key := t.PrimaryKey(); m.Restart && key != nil && key.Autoincrement {
		m.exec("DELETE FROM sqlite_sequence WHERE name = ?", t.Name)
	}
}
