package pgddl

import (
	"cmp"
	"slices"

	"trivet/internal/pgsql/altertable"
	"trivet/internal/pgsql/hint"
	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/note"
	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

func (m *migration) notes() note.Store {
	return note.Store{Schema: m.schema, Exec: func(sql string, args ...any) { m.exec(sql, args...) }}
}

// The comment of a constraint is a part of its table's. Other objects that are not relations have
// their kind in the name.
const (
	constraintPart = "constraint "
	typePrefix     = "type "
	schemaPrefix   = "schema "
)

func readComment(r *reader) statement {
	r.Expect("ON")
	target, text := readCommented(r), ""
	r.Expect("IS")
	if !r.Accept("NULL") {
		text = r.Text()
	}
	return func(m *migration) {
		m.Complete("COMMENT")
		object, part := target(m)
		if altertable.IsTemporary(object) {
			refuse("a comment on a temporary object", "omit it")
		}
		m.notes().SetComment(object, part, text)
		m.touch()
	}
}

// readCommented reads the object of COMMENT ON. The result finds the name and the part of its note.
func readCommented(r *reader) func(*migration) (name, part string) {
	switch {
	case r.Accept("COLUMN"):
		table, column := readColumnName(r)
		return func(m *migration) (string, string) {
			owner := r.storedType(table)
			if slices.ContainsFunc(m.composite(owner).Fields(), func(f types.Field) bool { return f.Name == column }) {
				return typePrefix + owner, column
			}
			t := m.relation(table, "rvm")
			if c := t.Column(column); c == nil || c.Name != column {
				fail("42703", "column %q of relation %q does not exist", column, table)
			}
			return t.Name, column
		}
	case r.Accept("CONSTRAINT"):
		name := r.partName()
		r.Expect("ON")
		table := r.name()
		return func(m *migration) (string, string) {
			t := m.read(m.relation(table, "r"))
			if !t.hasConstraint(name) {
				fail("42704", "constraint %q for table %q does not exist", name, table)
			}
			return t.Name, constraintPart + name
		}
	}
	kind := objectKind(r, "COMMENT ON")
	name := r.name()
	return func(m *migration) (string, string) {
		switch kind {
		case "INDEX":
			return prefixOf(m.editIndex(name, false, "42P01").Name) + namespace.Bare(name), ""
		case "TYPE", "DOMAIN":
			return typePrefix + m.typeNote(r.storedType(name)).Name, ""
		case "SCHEMA":
			m.requireSchema(name)
			return schemaPrefix + name, ""
		case "EXTENSION":
			if !m.hasExtension(name) {
				fail("42704", "extension %q does not exist", name)
			}
			return "extension " + name, ""
		}
		return m.relation(name, kindCodes[kind]).Name, ""
	}
}

// Extensions lists the extensions whose common types, functions and index methods are built in.
// pg_stat_statements collects nothing, as in a PostgreSQL that has not preloaded it.
var Extensions = syntax.NewKeywords(
	"plpgsql uuid-ossp pgcrypto btree_gin btree_gist pg_trgm citext unaccent fuzzystrmatch hstore intarray pg_stat_statements")

func (m *migration) hasExtension(name string) bool {
	return name == "plpgsql" || slices.ContainsFunc(pgsql.Must(m.schema().Notes(schema.ExtensionNote)),
		func(n schema.Note) bool { return n.Name == name })
}

// lacksExtension reports whether a built-in type needs an extension that has not been created.
func (m *migration) lacksExtension(t types.Type) bool {
	return isHstore(t) && !m.hasExtension("hstore")
}

func isHstore(t types.Type) bool { return t.Is(types.Hstore) || t.Element().Is(types.Hstore) }

// requireHstore fails unless a column may have that type.
func (m *migration) requireHstore() {
	if !m.hasExtension("hstore") {
		pgsql.Abort(hint.MissingType("hstore"))
	}
}

// requireNoHstore fails while a column has that type, since a dump would not load without the extension.
func (m *migration) requireNoHstore() {
	for _, t := range m.mentioning("hstore") {
		for _, c := range t.Columns {
			if isHstore(c.Type) {
				fail("2BP01", "column %q of %s needs the extension hstore; drop that column first", c.Name, describe(t))
			}
		}
	}
}

var uuidFunctions = syntax.NewKeywords(
	"uuid_generate_v1 uuid_generate_v1mc uuid_generate_v3 uuid_generate_v4 uuid_generate_v5")

// requireExtension refuses a definition that calls a function of uuid-ossp before that is created.
// The function is built in, but PostgreSQL could not restore a dump of the database.
func (m *migration) requireExtension(tokens []syntax.Token) {
	for i, t := range tokens[:len(tokens)-1] {
		if uuidFunctions.Has(t.Text) && tokens[i+1].Is("(") && !m.hasExtension("uuid-ossp") &&
			routine.OnPath(m.searched(), namespace.At(tokens, i)) == nil {
			pgsql.Abort(&pgsql.Error{State: "42883", Message: "function " + t.Folded() + "() does not exist",
				Hint: `run CREATE EXTENSION "uuid-ossp" first, or use gen_random_uuid()`})
		}
	}
}

func readExtension(r *reader, c creation) statement {
	space := ""
	for r.Accept("WITH"); !r.Done(); {
		switch {
		case r.Accept("SCHEMA"):
			space = r.identifier()
		case r.Accept("VERSION"):
			r.Next()
		default:
			r.Expect("CASCADE")
		}
	}
	if !Extensions.Has(c.name) {
		refuse("the extension "+syntax.QuoteName(c.name), hint.Extension(c.name))
	}
	return func(m *migration) {
		if m.hasExtension(c.name) {
			m.skip(c.ifMissing, "42710", "extension %q already exists", c.name)
			return
		}
		switch c.name {
		case "hstore":
			if !routine.Builtin(m.schema(), c.name).Known() {
				fail("42710", "type %q already exists; rename it first", c.name)
			}
		case "intarray":
			m.Notice("01000", "of intarray, only @>, <@, && and their indexes work; "+
				"its other operators and its functions fail, so use array_remove() and unnest()")
		case "pg_stat_statements":
			m.Notice("01000", "pg_stat_statements collects no statistics, and queries of its view fail; "+
				"pg_stat_activity shows the running statements")
		}
		m.noteExtension(c.name, cmp.Or(space, m.searched().Path.Current()))
	}
}

// noteExtension records an extension. The note's value is its schema, unless that is the main one.
func (m *migration) noteExtension(name, space string) {
	if !namespace.IsSystem(space) {
		space, _ = namespace.Split(pgsql.Must(m.searched().Path.Place(namespace.Join(space, name))))
	}
	m.notes().Put(schema.Note{Kind: schema.ExtensionNote, Name: name, Value: space})
	m.touch()
}

func readAlterExtension(r *reader, name string) statement {
	if !r.Accept("SET", "SCHEMA") {
		r.Expect("UPDATE")
		if r.Accept("TO") {
			r.Next()
		}
		return func(*migration) {}
	}
	space := r.identifier()
	return func(m *migration) {
		if !m.hasExtension(name) {
			fail("42704", "extension %q does not exist", name)
		}
		m.noteExtension(name, space)
	}
}

func (m *migration) dropExtension(name string, optional bool) {
	if !m.hasExtension(name) {
		m.skip(optional, "42704", "extension %q does not exist", name)
		return
	}
	if name == "hstore" {
		m.requireNoHstore()
	}
	m.notes().Forget(schema.Note{Kind: schema.ExtensionNote, Name: name})
	m.touch()
}
