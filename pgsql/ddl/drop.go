package ddl

import (
	"strings"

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
			m.forget(schema.Note{Kind: schema.ExtensionNote, Name: n.Name})
		case "SEQUENCE":
			m.dropSequence(n.Name)
		case "SCHEMA":
			m.dropSchema(n.Name)
		default:
			m.dropObject(n.Name)
		}
	}
}

// dropSchema empties public, which is the database itself and so stays.
func (m *migration) dropSchema(name string) {
	if !strings.EqualFold(name, "public") {
		refuseSchema(name)
	}
	// Virtual tables have no pages. They go first, and take those with their contents along.
	all := pgsql.Must(m.schema().Objects(
		"type IN ('table', 'view') AND name NOT GLOB 'sqlite_*' ORDER BY rootpage"))
	if len(all) > 0 && !m.Cascade {
		fail("2BP01", "the schema public is not empty; use CASCADE")
	}
	for _, o := range all {
		m.unchecked("DROP " + o.Kind + " IF EXISTS " + syntax.QuoteName(o.Name))
	}
}

func (m *migration) dropObject(name string) {
	sql := "DROP " + m.Object + " "
	if m.Optional {
		sql += "IF EXISTS "
	}
	sql += syntax.QuoteName(name)
	t := m.lookup(name)
	if t != nil && m.Cascade && m.Object != "TRIGGER" {
		m.dropViews(t, map[string]bool{})
	}
	// SQLite would delete the rows first, and with them those that refer to them.
	apart := t != nil && m.Object == "TABLE" && (t.Strict || m.Cascade || len(m.Names) > 1)
	if apart {
		m.release(t, "", m.Cascade)
	}
	if m.Object == "TABLE" {
		m.forgetSequence("part", name)
	}
	m.comments("DELETE FROM %s WHERE %s", name)
	m.steps = append(m.steps, Step{SQL: sql, Rebuild: apart})
}

// dropViews drops those that read a table or a view. They may name each other in a circle.
func (m *migration) dropViews(of *schema.Table, seen map[string]bool) {
	seen[of.Name] = true
	for _, o := range m.mentioning("view", of.Name) {
		view := m.lookup(o.Name)
		if view != nil && !seen[o.Name] && !m.lists(o.Name) &&
			bind.Reads(m.schema(), view, of.Name) {
			m.dropViews(view, seen)
			m.exec("DROP VIEW " + syntax.QuoteName(o.Name))
		}
	}
}

func (m *migration) truncate() {
	seen := map[string]bool{}
	for _, n := range m.Names {
		m.empty(m.table(n.Name).t, seen)
	}
}

// empty deletes the rows of a table, after those of the tables that refer to it.
func (m *migration) empty(t *schema.Table, seen map[string]bool) {
	if seen[t.Name] {
		return
	}
	seen[t.Name] = true
	for _, child := range m.referrers(t.Name) {
		if m.Cascade || m.lists(child.Name) {
			m.empty(child, seen)
		} else if t.Strict {
			refuse("truncating a table that a foreign key refers to",
				"truncate "+syntax.QuoteName(child.Name)+" with it, or use CASCADE")
		}
	}
	m.exec("DELETE FROM " + syntax.QuoteName(t.Name))
	if key := t.PrimaryKey(); m.Restart && key != nil && key.Autoincrement {
		m.exec("DELETE FROM sqlite_sequence WHERE name = ?", t.Name)
	}
}
