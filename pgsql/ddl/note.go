package ddl

import (
	"fmt"
	"slices"
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

func (m *migration) note(n schema.Note) {
	m.exec(schema.CreateNotes)
	m.exec("REPLACE INTO "+schema.NotesTable+" VALUES (?, ?, ?, ?)", n.Kind, n.Name, n.Part,
		n.Value)
}

func (m *migration) forget(n schema.Note) {
	if m.lookup(schema.NotesTable) != nil {
		m.exec("DELETE FROM "+schema.NotesTable+" WHERE (kind, name, part) = (?, ?, ?)",
			n.Kind, n.Name, n.Part)
	}
}

// comments runs a statement on the comments of the object that the first argument names. format
// receives the notes table and the condition that selects those comments.
func (m *migration) comments(format string, args ...any) {
	if m.lookup(schema.NotesTable) != nil {
		condition := "kind = '" + schema.CommentNote + "' AND name = ?1"
		m.exec(fmt.Sprintf(format, schema.NotesTable, condition), args...)
	}
}

func (m *migration) comment() {
	n := schema.Note{Kind: schema.CommentNote, Name: m.name()}
	switch m.Object {
	case "COLUMN":
		n.Name = m.Names[0].Qualifier
		n.Part = m.table(n.Name).column(m.name()).Name
	case "TABLE", "VIEW", "INDEX":
		if m.object(n.Name) == nil {
			fail("42P01", "relation %q does not exist", n.Name)
		}
	default:
		m.db.Warn("comments are kept only for tables, views, columns and indexes")
		return
	}
	if n.Value = strings.Join(m.Texts, ""); n.Value == "" {
		m.forget(n)
	} else {
		m.note(n)
	}
}

// extensions lists the accepted extensions. Applications create them for random UUIDs and index
// methods, which work here without them.
var extensions = syntax.NewKeywords("plpgsql uuid-ossp pgcrypto btree_gin btree_gist pg_trgm")

func (m *migration) createExtension() {
	if !extensions.Has(m.name()) {
		refuse("the extension "+syntax.QuoteName(m.name()),
			"see docs/howto/sql.md for what there is")
	}
	m.note(schema.Note{Kind: schema.ExtensionNote, Name: m.name()})
}

func (m *migration) enum(name string) *schema.Note { return pgsql.Must(m.schema().Enum(name)) }

func enumCheck(c *schema.Column, enum *schema.Note) string {
	var labels []string
	for _, label := range pgsql.Must(types.Elements(enum.Value)) {
		labels = append(labels, syntax.QuoteText(types.String(label)))
	}
	return "CHECK (" + syntax.Identifier(c.Name) + " IN (" + strings.Join(labels, ", ") + "))"
}

func (m *migration) createEnum() {
	m.newEnum(schema.Note{Kind: schema.EnumNote, Name: m.name(), Value: types.ArrayOf(m.Texts)})
}

func (m *migration) newEnum(enum schema.Note) {
	if m.enum(enum.Name) != nil {
		fail("42710", "type %q already exists", enum.Name)
	}
	m.note(enum)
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
		m.forget(old)
	default:
		enum.Value = types.ArrayOf(withLabel(pgsql.Must(types.Elements(enum.Value)), action))
		m.note(*enum)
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

func withLabel(labels []any, action *syntax.Action) []any {
	if slices.Contains(labels, any(action.Name)) {
		if !action.Optional {
			fail("42710", "enum label %q already exists", action.Name)
		}
		return labels
	}
	at := len(labels)
	if beside := action.Before + action.After; beside != "" {
		if at = slices.Index(labels, any(beside)); at < 0 {
			fail("22023", "%q is not an existing enum label", beside)
		} else if action.After != "" {
			at++
		}
	}
	return slices.Insert(labels, at, any(action.Name))
}

func (m *migration) dropEnum(name string) {
	if m.enum(name) == nil && !m.Optional {
		fail("42704", "type %q does not exist", name)
	}
	for _, a := range m.enumUsers(name) {
		fail("2BP01", "a column of table %q has the type %q; drop it first", a.t.Name, name)
	}
	m.forget(schema.Note{Kind: schema.EnumNote, Name: name})
}
