package pgddl

import (
	"cmp"
	"slices"
	"strings"

	"trivet/internal/pgsql/altertable"
	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// This file has the statements on schemas.

// maxSchemas limits the schemas of a database, which each session reads after a change of any object.
const maxSchemas = 10_000

// Place returns the stored name for a new object. It fails through [pgsql.Abort].
func Place(s Session, written string) string {
	return pgsql.Must(pgsql.Must(s.Schema()).Path.Place(written))
}

// requireSchema fails unless a schema exists.
func (m *migration) requireSchema(space string) { pgsql.Abort(m.schema().Path.Require(space)) }

// requireSchemaOf fails if a written name has a schema that does not exist.
func (m *migration) requireSchemaOf(written string) {
	if space, _ := namespace.Split(written); space != "" && space != namespace.Temporary && !namespace.IsSystem(space) {
		m.requireSchema(space)
	}
}

// beside returns a written name in the schema of a stored object.
func (m *migration) beside(stored, name string) string {
	if altertable.IsTemporary(stored) {
		return namespace.Join(namespace.Temporary, name)
	}
	return namespace.Join(m.schema().Path.SchemaOf(stored), name)
}

// isNamed reports whether a written name means the table, which may not be stored yet.
func (t *table) isNamed(written string) bool {
	if altertable.IsTemporary(t.Name) {
		return routine.Permanent(written) == t.visible()
	}
	exists := func(stored string) bool { return stored == t.Name || t.m.stored(stored) != nil }
	return t.m.searched().Path.Resolve(written, exists) == t.Name
}

// contents has the stored names of the objects in a schema.
type contents struct{ relations, routines, types, extensions []string }

func (m *migration) contentsOf(space string) (c contents) {
	s := m.schema()
	add := func(names *[]string, name string) {
		if s.Path.SchemaOf(name) == space {
			*names = append(*names, name)
		}
	}
	for _, o := range pgsql.Must(s.Objects("type IN ('table', 'view') AND name NOT GLOB 'sqlite_*'")) {
		if !namespace.IsReserved(o.Name) {
			add(&c.relations, o.Name)
		}
	}
	for _, r := range routine.Of(s).All() {
		add(&c.routines, r.Name)
	}
	c.routines = slices.Compact(c.routines)
	for _, name := range routine.UserTypes(s) {
		add(&c.types, name)
	}
	for _, n := range pgsql.Must(s.Notes(schema.ExtensionNote)) {
		add(&c.extensions, namespace.Join(n.Value, n.Name))
	}
	return c
}

// isEmpty disregards extensions, whose objects are built in.
func (c contents) isEmpty() bool { return len(c.relations)+len(c.routines)+len(c.types) == 0 }

// declareSchemas stores the list of schemas.
func (m *migration) declareSchemas(main string, all []string) {
	if m.taken(schema.NamespaceView) { // with IF EXISTS, a reader would parse the whole schema to see whether this writes
		m.exec("DROP VIEW " + schema.NamespaceView)
	}
	if main != namespace.Public || len(all) > 1 {
		m.exec("CREATE VIEW " + schema.NamespaceView + " AS " + namespace.Path{Main: main, All: all}.Declaration())
	}
}

func readSchema(r *reader, c creation) statement {
	if !r.Sees("AUTHORIZATION") {
		c.name = r.identifier()
	}
	owner := ""
	if r.Accept("AUTHORIZATION") {
		owner = r.identifier()
	}
	if r.SeesAny("CREATE", "GRANT") {
		refuse("a definition within CREATE SCHEMA", "send it as a statement of its own")
	}
	return func(m *migration) {
		if owner == "current_user" || owner == "current_role" || owner == "session_user" {
			owner = m.Env().Constants[owner]
		}
		m.createSchema(cmp.Or(c.name, owner), c.ifMissing)
	}
}

func (m *migration) createSchema(space string, ifMissing bool) {
	switch path := m.schema().Path; {
	case space == namespace.Public && m.contentsOf(space).isEmpty():
		// It remains after DROP SCHEMA, and scripts then create it again.
	case path.Exists(space), space == "information_schema":
		m.skip(ifMissing, "42P06", "schema %q already exists", space)
	case strings.HasPrefix(space, "pg_"):
		fail("42939", "the name %q is reserved; choose another beginning", space)
	case len(path.All) >= maxSchemas:
		fail("54000", "a database can have at most %d schemas; use another database", maxSchemas)
	default:
		m.declareSchemas(path.Main, append(slices.Clip(path.All), space))
	}
}

func readAlterSchema(r *reader, space string) statement {
	if r.Accept("RENAME", "TO") {
		to := r.identifier()
		return func(m *migration) { m.renameSchema(space, to) }
	}
	r.Expect("OWNER", "TO")
	owner := r.identifier()
	return func(m *migration) {
		m.requireSchema(space)
		m.setOwner(owner)
	}
}

// renameSchema moves the objects of a schema to a new one. No rows are copied.
func (m *migration) renameSchema(from, to string) {
	m.requireSchema(from)
	m.createSchema(to, false)
	c := m.contentsOf(from)
	for _, name := range c.relations {
		if t := m.stored(name); t != nil && !m.isOwned(t) {
			full := namespace.SQL(m.schema().Path.Full(name))
			pgsql.Abort(m.Define("ALTER TABLE " + full + " SET SCHEMA " + syntax.Identifier(to))) // with its triggers
		}
	}
	for _, name := range c.types {
		m.moveType(m.typeNote(name), to)
	}
	for _, name := range c.routines {
		RenameRoutines(m, routine.Of(m.schema()).Named(name), Place(m, namespace.Join(to, namespace.Bare(name))))
	}
	for _, name := range c.extensions {
		m.noteExtension(namespace.Bare(name), to)
	}
	m.notes().MoveComments(schemaPrefix+from, schemaPrefix+to)
	m.forgetSchema(from)
}

// dropSchema drops the objects of a schema, and all that depends on them in others.
func (m *migration) dropSchema(space string, optional, cascade bool) {
	if namespace.IsSystem(space) {
		fail("2BP01", "cannot drop schema %s because it is required by the database system", space)
	} else if !m.schema().Path.Exists(space) {
		m.skip(optional, "3F000", "schema %q does not exist", space)
		return
	}
	c := m.contentsOf(space)
	if !cascade && !c.isEmpty() {
		m.release("schema "+space, []dependent{{name: "another object"}}, false)
	}
	m.dropTogether(c.relations, true)
	for _, name := range c.types {
		m.dropping[name] = true
	}
	for _, name := range c.routines {
		m.dropRoutines(name)
	}
	for _, name := range c.types {
		if slices.Contains(routine.UserTypes(m.schema()), name) { // a domain goes with its base type
			m.dropType(name, false, false, true)
		}
	}
	for _, name := range c.extensions {
		m.dropExtension(namespace.Bare(name), false)
	}
	m.forgetSchema(space)
}

// dropRoutines drops the routines of a stored name. Package ddl drops those that have lost a type.
func (m *migration) dropRoutines(name string) {
	for _, r := range routine.Of(m.schema()).Named(name) {
		if s := m.searched(); !r.LacksType(s) {
			pgsql.Abort(m.Define(r.Drop(s)))
		}
	}
}

// forgetSchema removes an empty schema. The schema public remains.
func (m *migration) forgetSchema(space string) {
	m.notes().DropComments(schemaPrefix + space)
	if space == namespace.Public {
		return
	}
	path := m.schema().Path
	if space == path.Main && m.contentsOf(namespace.Public).isEmpty() {
		path.Main = namespace.Public
	}
	m.declareSchemas(path.Main, slices.DeleteFunc(slices.Clone(path.All), func(other string) bool { return other == space }))
}
