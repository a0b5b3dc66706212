package pgddl

import (
	"slices"

	"trivet/internal/pgsql/composite"
	"trivet/internal/pgsql/note"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/types"
)

// A composite type is a note with its whole definition. Columns and other composite types have copies
// of that definition, which are renewed when it changes.

// attribute is a field of a composite type as a statement declares it.
type attribute struct{ name, typeName string }

func readAttribute(r *reader) attribute {
	a := attribute{name: r.partName(), typeName: r.typeName("COLLATE", "CASCADE", "RESTRICT")}
	r.collation()
	return a
}

func readComposite(r *reader, name string) statement {
	r.Expect("AS")
	attributes := enclosed(r, func() attribute { return readAttribute(r) })
	return func(m *migration) {
		name := m.claimType(name)
		if m.taken(name) {
			fail("42P07", "relation %q already exists", name)
		}
		m.saveComposite(name, m.withAttributes(nil, attributes))
		m.touch()
	}
}

// readAttributeChanges reads the rest of ALTER TYPE for a composite type.
func readAttributeChanges(r *reader, name string) statement {
	var added []attribute
	for more := true; more; more = r.Accept(",") {
		if !r.Accept("ADD", "ATTRIBUTE") {
			refuse("changing or dropping an attribute", "create a new type, and convert the columns with USING")
		}
		added = append(added, readAttribute(r))
		r.cascade()
	}
	return func(m *migration) {
		n := m.typeNote(name)
		if n.Kind != composite.NoteKind {
			fail("42809", "%q is not a composite type", name)
		}
		m.resolveViews(n.Name)
		m.saveComposite(n.Name, m.withAttributes(m.composite(n.Name).Fields(), added))
		m.retype(n.Name, func(*table) {})
	}
}

// withAttributes returns a copy of fields with further ones.
func (m *migration) withAttributes(fields []types.Field, added []attribute) []types.Field {
	fields = slices.Clone(fields)
	for _, a := range added {
		if slices.ContainsFunc(fields, func(f types.Field) bool { return f.Name == a.name }) {
			fail("42701", "column %q specified more than once", a.name)
		} else if len(fields) == maxAttributes {
			fail("54011", "a composite type has at most %d attributes", maxAttributes)
		}
		var c schema.Column
		m.declare(&c, a.typeName)
		if c.Domain != "" {
			refuse("a domain in a composite type", "use its base type")
		}
		fields = append(fields, types.Field{Name: a.name, Type: c.Type, Enum: c.Enum})
	}
	return fields
}

// maxAttributes keeps the fields of a value within SQLite's limit for the arguments of a call.
const maxAttributes = 120

// saveComposite stores a composite type with the current labels of its enums.
func (m *migration) saveComposite(name string, fields []types.Field) {
	for i, f := range fields {
		if f.Type.CompositeName() == name || containsType(f.Type, name) {
			fail("42P16", "composite type %s cannot be made a member of itself", name)
		}
		if f.Enum != "" {
			fields[i].Labels = note.Labels(m.enum(f.Enum))
		}
	}
	m.notes().Put(composite.Note(pgsql.Must(types.CompositeOf(name, fields))))
}

func (m *migration) composite(name string) types.Type { return composite.Named(m.schema(), name) }

// compositeLike returns the named composite type, or an array of it if like is an array.
func (m *migration) compositeLike(like types.Type, name string) types.Type {
	if like.IsArray() {
		name += "[]"
	}
	return m.composite(name)
}

// containsType reports whether a composite type has a field of the named type, at any depth.
func containsType(t types.Type, name string) bool {
	return slices.ContainsFunc(t.Fields(), func(f types.Field) bool {
		return f.Enum == name || f.Type.CompositeName() == name || containsType(f.Type, name)
	})
}

// containers returns the composite types that contain a type, inner ones first.
func (m *migration) containers(name string) []types.Type {
	all := slices.DeleteFunc(composite.All(m.schema()), func(t types.Type) bool { return !containsType(t, name) })
	slices.SortFunc(all, func(a, b types.Type) int { return len(a.Descriptor()) - len(b.Descriptor()) })
	return all
}

// renewContainers updates the composite types that contain a changed type, whose name is now to.
func (m *migration) renewContainers(from, to string) {
	renamed := func(name string) string {
		if name == from {
			return to
		}
		return name
	}
	for _, t := range m.containers(from) {
		fields := slices.Clone(t.Fields())
		for i, f := range fields {
			fields[i].Enum = renamed(f.Enum)
			if name := f.Type.CompositeName(); name != "" {
				fields[i].Type = m.compositeLike(f.Type, renamed(name))
			}
		}
		m.saveComposite(t.CompositeName(), fields)
	}
}

// renewComposite gives a column the current definition of its composite type, if it has one.
func (m *migration) renewComposite(c *schema.Column) {
	if name := c.Type.CompositeName(); name != "" {
		c.Type = m.compositeLike(c.Type, name)
	} else if c.Type.Is(types.Composite) || c.Type.Element().Is(types.Composite) {
		fail("42P16", "column %q has pseudo-type record", c.Name)
	}
	c.Composite = c.Type.Descriptor()
}

// attributesOfType returns the composite types that keep a type from being dropped.
func (m *migration) attributesOfType(name string) (dependents []dependent) {
	for _, t := range m.containers(name) {
		if !m.dropping[t.CompositeName()] {
			dependents = append(dependents, dependent{"composite type " + t.String(), func() {
				refuse("dropping an attribute of the type "+t.String(), "drop that type first")
			}})
		}
	}
	return dependents
}
