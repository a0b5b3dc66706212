package ddl

import (
	"slices"
	"strings"

	"trivet/internal/pgsql/note"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

func (m *migration) notes() note.Store { return note.Store{Schema: m.schema, Exec: m.exec} }

func (m *migration) comment() {
	object, part := m.name(), ""
	switch m.Object {
	case "COLUMN":
		object = m.Names[0].Qualifier
		part = m.table(object).column(m.name()).Name
	case "TABLE", "VIEW", "INDEX":
		if m.object(object) == nil {
			fail("42P01", "relation %q does not exist", object)
		}
	default:
		m.db.Warn("comments are kept only for tables, views, columns and indexes")
		return
	}
	m.notes().SetComment(object, part, strings.Join(m.Texts, ""))
}

// extensions lists the accepted extensions. Applications create them for random UUIDs and index
// methods, which work here without them.
var extensions = syntax.NewKeywords("plpgsql uuid-ossp pgcrypto btree_gin btree_gist pg_trgm")

func (m *migration) createExtension() {
	if !extensions.Has(m.name()) {
		refuse("the extension "+syntax.QuoteName(m.name()),
			"see docs/howto/sql.md for what there is")
	}
	m.notes().Put(schema.Note{Kind: schema.ExtensionNote, Name: m.name()})
}

func (m *migration) enum(name string) *schema.Note { return pgsql.Must(m.schema().Enum(name)) }

func enumCheck(c *schema.Column, enum *schema.Note) string {
	return "CHECK (" + syntax.Identifier(c.Name) + " IN (" + note.LabelList(enum) + "))"
}

func (m *migration) createEnum() {
	m.newEnum(schema.Note{Kind: schema.EnumNote, Name: m.name(), Value: types.ArrayOf(m.Texts)})
}

func (m *migration) newEnum(enum schema.Note) {
	if m.enum(enum.Name) != nil {
		fail("42710", "type %q already exists", enum.Name)
	}
	m.notes().Put(enum)
}

// enumUsers returns the tables that have a column of the named enum.
func (m *migration) enumUsers(name string) (users []alteration) {
	for _, o := range m.mentioning("table", schema.EnumMark+name) {
		if a := m.table(o.Name); a.t.Constraint(schema.EnumMark+name) != nil {
			users = append(users, a)
		}
	}
	return users
}

func (m *migration) alterEnum(action *syntax.Action) {
	enum := m.enum(m.name())
	switch {
	case enum == nil:
		fail("42704", "type %q does not exist", m.name())
	case action.Kind == syntax.Rename:
		old := *enum
		enum.Name = action.NewName
		m.newEnum(*enum)
		m.notes().Forget(old)
	default:
		enum.Value = types.ArrayOf(withLabel(note.Labels(enum), action))
		m.notes().Put(*enum)
	}
	for _, a := range m.enumUsers(m.name()) {
		for _, c := range a.t.Constraints {
			if c.Owner != nil && strings.EqualFold(c.Name, schema.EnumMark+m.name()) {
				c.Name, c.SQL = schema.EnumMark+enum.Name, enumCheck(c.Owner, enum)
			}
		}
		a.save(nil)
	}
}

func withLabel(labels []string, action *syntax.Action) []string {
	if slices.Contains(labels, action.Name) {
		if !action.Optional {
			fail("42710", "enum label %q already exists", action.Name)
		}
		return labels
	}
	at := len(labels)
	if beside := action.Before + action.After; beside != "" {
		at = note.LabelIndex(labels, beside)
		if action.After != "" {
			at++
		}
	}
	return slices.Insert(labels, at, action.Name)
}

func (m *migration) dropEnum(name string) {
	if m.enum(name) == nil && !m.Optional {
		fail("42704", "type %q does not exist", name)
	}
	for _, a := range m.enumUsers(name) {
		fail("2BP01", "a column of table %q has the type %q; drop it first", a.t.Name, name)
	}
	m.notes().Forget(schema.Note{Kind: schema.EnumNote, Name: name})
}
