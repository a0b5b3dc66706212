package pgddl

import (
	"slices"
	"strings"

	"trivet/internal/pgsql/reshape"
	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// This file has the statements on schemas. All objects of a database are in one schema.
// That is public, unless another was created while the database was empty.

// requireNamespace refuses every schema but the one that has the objects.
func (r *reader) requireNamespace(name string) {
	if name != r.namespace {
		refuse("the schema "+syntax.QuoteName(name),
			"a database keeps all objects in one schema; use "+syntax.Identifier(r.namespace)+", or another database")
	}
}

// requireSchema fails unless a schema exists.
func (m *migration) requireSchema(name string) {
	if name != "public" && name != m.schema().Namespace {
		fail("3F000", "schema %q does not exist", name)
	}
}

// contents returns the tables and views that store the permanent objects.
func contents(s *schema.Schema) []schema.Object {
	return slices.DeleteFunc(pgsql.Must(s.Objects("type IN ('table', 'view') AND name NOT GLOB 'sqlite_*'")),
		func(o schema.Object) bool {
			return schema.Internal(o.Name) && !strings.HasPrefix(o.Name, routine.ViewPrefix)
		})
}

func isEmpty(s *schema.Schema) bool {
	return len(contents(s))+len(pgsql.Must(s.Notes(schema.EnumNote)))+len(pgsql.Must(s.Domains())) == 0
}

func (m *migration) createSchema(c creation) {
	switch s := m.schema(); {
	case c.name == "public" && (s.Namespace != "public" || isEmpty(s)):
		// It remains after DROP SCHEMA, and scripts then create it again.
	case c.name == s.Namespace, c.name == "information_schema":
		m.skip(c.ifMissing, "42P06", "schema %q already exists", c.name)
	case strings.HasPrefix(c.name, "pg_"):
		fail("42939", "the name %q is reserved; choose another beginning", c.name)
	case s.Namespace != "public" || !isEmpty(s):
		refuse("a second schema", "a database keeps all objects in one schema; use "+
			syntax.Identifier(s.Namespace)+", or create "+syntax.Identifier(c.name)+" in an empty database")
	default:
		m.exec("CREATE VIEW " + schema.NamespaceView + " AS SELECT " + syntax.QuoteText(c.name) + " AS name")
	}
}

// dropSchema drops all objects of a schema. The schema public itself remains.
func (m *migration) dropSchema(name string, optional, cascade bool) {
	s := m.schema()
	if name != s.Namespace {
		if name != "public" {
			m.skip(optional, "3F000", "schema %q does not exist", name)
		}
		return
	}
	if !cascade && !isEmpty(s) {
		m.release("schema "+name, []dependent{{name: "another object"}}, false)
	}
	notes := pgsql.Must(s.Objects("name IN (?, ?)", schema.NotesTable, schema.NamespaceView))
	for _, o := range append(contents(s), notes...) {
		if q := o.Counting(); q != nil {
			m.exec(deleteCounter, q.ID)
		}
		pgsql.Must(m.Run(reshape.Step{SQL: "DROP " + o.Kind + " " + syntax.QuoteName(o.Name), Unchecked: true}))
	}
}
