package pgddl

import (
	"slices"
	"strings"

	"trivet/internal/pgsql/composite"
	"trivet/internal/pgsql/hint"
	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/note"
	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// declare gives a column a type, which may be an enum, a domain or composite.
func (m *migration) declare(c *schema.Column, name string) {
	c.Domain, c.Enum = "", ""
	c.Type = routine.Builtin(m.schema(), name)
	if c.Type.Known() && !m.lacksExtension(c.Type) {
		return
	}
	if lineage := pgsql.Must(m.schema().Lineage(name)); lineage != nil {
		m.declare(c, lineage[len(lineage)-1].Base)
		c.Domain = name
		return
	}
	c.Type = m.composite(name)
	if c.Type.Known() {
		return
	}
	element := strings.TrimRight(name, "[]")
	switch {
	case m.domain(element) != nil:
		refuse("an array of a domain", "use an array of its base type")
	case m.enum(element) == nil:
		pgsql.Abort(hint.MissingType(name))
	}
	c.Type, c.Enum = types.NamedExactly("text"+name[len(element):]), element
}

// orFail returns a condition for CHECK that fails with its own error.
func orFail(condition, state, message string) string {
	return "CASE WHEN NOT (" + condition + ") THEN " + schema.Failure(state, message) + " END"
}

// typeChecks returns the checks that a column needs for its enum and its domain.
func (m *migration) typeChecks(t *schema.Table, c *schema.Column) (checks []schema.Constraint) {
	name := syntax.Identifier(c.Name)
	add := func(name, sql string, notValid bool) {
		check := schema.Constraint{Expr: sql}
		check.Name, check.NotValid = name, notValid
		checks = append(checks, check)
	}
	if enum := m.enum(c.Enum); enum != nil && c.Type.IsArray() {
		add(schema.EnumMark+c.Enum, m.bindStored(name+"::text[] <@ ARRAY["+note.LabelList(enum)+"]::text[]",
			t, boolean).sql, false)
	} else if enum != nil {
		add(schema.EnumMark+c.Enum, name+" IN ("+note.LabelList(enum)+")", false)
	}
	if c.Domain == "" {
		return checks
	}
	for _, d := range slices.Backward(pgsql.Must(m.schema().Lineage(c.Domain))) {
		if d.NotNull {
			add(schema.DomainMark+d.Name, orFail(name+" IS NOT NULL", "23502",
				"domain "+d.Name+" does not allow null values"), false)
		}
		for _, check := range d.Checks {
			add(schema.DomainMark+d.Name+":"+check.Name, orFail(m.bindStored(check.On(name), t, boolean).sql,
				"23514", check.Violation(d)), check.NotValid)
		}
	}
	return checks
}

func (m *migration) enum(name string) *schema.Note {
	if name == "" {
		return nil
	}
	if enum := pgsql.Must(m.schema().Enum(name)); enum != nil && enum.Name == name {
		return enum
	}
	return nil
}

func (m *migration) domain(name string) *schema.Domain { return pgsql.Must(m.schema().Domain(name)) }

func (m *migration) domains() []*schema.Domain { return pgsql.Must(m.schema().Domains()) }

// claimType returns the stored name for a new type. It aborts if a type or a table has that name.
func (m *migration) claimType(written string) string {
	name := Place(m, routine.Permanent(written))
	taken := func(other string) bool { return strings.EqualFold(other, name) }
	if slices.ContainsFunc(routine.UserTypes(m.schema()), taken) || m.find(m.schema().Path.Full(name)) != nil {
		fail("42710", "type %q already exists", name)
	} else if types.NamedExactly(namespace.Bare(name)).Known() && !m.mayHide(name) {
		refuse("a type with the name of the built-in type "+name, "choose another name")
	}
	return name
}

// mayHide reports whether a new type may take the name of a built-in one.
func (m *migration) mayHide(name string) bool {
	t := types.NamedExactly(name)
	return routine.Yields(t) && !t.IsArray() && !t.Sized && !(isHstore(t) && m.hasExtension("hstore")) &&
		!slices.ContainsFunc(m.domains(), func(d *schema.Domain) bool { return hides(name, d.Base) })
}

// hides reports whether a user's type of that name could be taken for a built-in base type.
func hides(name, base string) bool {
	t := types.NamedExactly(name)
	return t.Known() && types.NamedExactly(strings.TrimRight(base, "[]")).Is(t.OID)
}

func readLabel(r *reader) string {
	label := r.Text()
	if len(label) > maxName {
		fail("42602", "invalid enum label %.80q: labels must be %d bytes or less", label, maxName)
	}
	return label
}

func readEnum(r *reader, name string) statement {
	if !r.Accept("AS", "ENUM") {
		refuse("a type that is neither an enum nor composite", "use a domain, columns or jsonb")
	}
	labels := []string{}
	if !r.Accept("(", ")") {
		labels = enclosed(r, func() string { return readLabel(r) })
	}
	if len(slices.Compact(slices.Sorted(slices.Values(labels)))) < len(labels) {
		fail("23505", "an enum label is given more than once")
	}
	return func(m *migration) {
		name := m.claimType(name)
		m.notes().Put(schema.Note{Kind: schema.EnumNote, Name: name, Value: types.ArrayOf(labels)})
		m.touch()
	}
}

// readTypeChange reads the changes that enums and domains share, or returns nil.
func readTypeChange(r *reader, name string) statement {
	switch {
	case r.Accept("RENAME", "TO"):
		to := r.identifier()
		return func(m *migration) { m.renameType(m.typeNote(name), m.beside(name, to)) }
	case r.Accept("OWNER", "TO"):
		owner := r.identifier()
		return func(m *migration) { m.typeNote(name); m.setOwner(owner) }
	case r.Accept("SET", "SCHEMA"):
		space := r.identifier()
		return func(m *migration) { m.moveType(m.typeNote(name), space) }
	}
	return nil
}

// typeNote returns the note of an enum, a domain or a composite type.
func (m *migration) typeNote(name string) schema.Note {
	if enum := m.enum(name); enum != nil {
		return *enum
	}
	if t := m.composite(name); t.Known() {
		return composite.Note(t)
	}
	d := m.domain(name)
	if d == nil {
		fail("42704", "type %q does not exist", name)
	}
	return d.Note()
}

func readAlterType(r *reader, name string) statement {
	if s := readTypeChange(r, name); s != nil {
		return s
	}
	if r.Peek(1).Is("ATTRIBUTE") {
		return readAttributeChanges(r, name)
	}
	renames, optional, beside, offset := r.Accept("RENAME", "VALUE"), false, (*string)(nil), 0
	if renames {
		beside = new(r.Text())
		r.Expect("TO")
	} else {
		r.Expect("ADD", "VALUE")
		optional = r.Accept("IF", "NOT", "EXISTS")
	}
	label := readLabel(r)
	if !renames && r.SeesAny("BEFORE", "AFTER") {
		if r.Next().Is("AFTER") {
			offset = 1
		}
		beside = new(r.Text())
	}
	return func(m *migration) {
		enum := m.typeNote(name)
		if enum.Kind != schema.EnumNote {
			fail("42809", "%s is not an enum", name)
		}
		labels := note.Labels(&enum)
		at := len(labels)
		if beside != nil && !slices.Contains(labels, label) {
			at = note.LabelIndex(labels, *beside)
		}
		switch {
		case slices.Contains(labels, label):
			m.skip(optional, "42710", "enum label %q already exists", label)
		case renames:
			m.renameLabel(enum, *beside, label)
		default:
			enum.Value = types.ArrayOf(slices.Insert(labels, at+offset, label))
			m.notes().Put(enum)
			m.retype(name, func(*table) {})
		}
	}
}

// hasType reports whether a column has the named type, or a domain based on it.
func (m *migration) hasType(c *schema.Column, name string) bool {
	return c.Enum == name || c.Type.CompositeName() == name ||
		c.Domain != "" && slices.ContainsFunc(pgsql.Must(m.schema().Lineage(c.Domain)),
			func(d *schema.Domain) bool { return d.Name == name })
}

// usersOfType returns the relations that may use a type, directly or through domains.
func (m *migration) usersOfType(name string) []*schema.Table {
	users := m.mentioning(name)
	for _, d := range m.domains() {
		if d.Base == name {
			users = appendNew(users, m.usersOfType(d.Name)...)
		}
	}
	return users
}

// retype translates everything again that may use a type whose definition has changed.
func (m *migration) retype(name string, change func(*table)) {
	m.renewContainers(name, name)
	m.touch()
	for _, stored := range m.usersOfType(name) {
		if stored.Slots > 0 && stored.PartitionOf == "" { // partitions follow their root
			t := m.edit(m.stored(stored.Name))
			change(t)
			t.save()
		}
	}
	for _, view := range m.mentioning("Source") { // a view may have the type without naming it
		if view.RelKind() == "v" && view.Source != "" {
			m.retranslate(view)
		}
	}
}

// renameLabel renames a label of an enum. Rows store labels, so the tables that have it are rebuilt.
func (m *migration) renameLabel(enum schema.Note, from, to string) {
	if len(m.containers(enum.Name)) > 0 {
		refuse("renaming a label of an enum in a composite type", "add the new label, and update the rows")
	}
	labels := note.Labels(&enum)
	labels[slices.Index(labels, from)] = to
	enum.Value = types.ArrayOf(labels)
	m.notes().Put(enum)
	old, now := syntax.QuoteText(from), syntax.QuoteText(to)
	m.retype(enum.Name, func(t *table) {
		for _, c := range t.Columns {
			if c.Enum != enum.Name {
				continue
			}
			name := syntax.QuoteName(c.Name)
			t.values[c.Name] = "iif(" + name + " = " + old + ", " + now + ", " + name + ")"
			if c.Type.IsArray() {
				t.values[c.Name] = "iif(" + name + " IS NULL, NULL, (SELECT json_group_array(iif(value = " + old +
					", " + now + ", value)) FROM json_each(" + syntax.QuoteName(t.Name) + "." + name + ")))"
			}
			c.Default, c.Fallback = strings.ReplaceAll(c.Default, old, now), ""
		}
	})
}

func (m *migration) renameType(n schema.Note, to string) {
	from := n.Name
	to = m.claimType(to)
	m.resolveViews(from)
	m.notes().Forget(n)
	n.Name = to
	if n.Kind == composite.NoteKind {
		n = composite.Note(pgsql.Must(types.CompositeOf(to, types.Described(n.Value).Fields())))
	}
	m.notes().Put(n)
	m.renewContainers(from, to)
	m.notes().MoveComments(typePrefix+from, typePrefix+to)
	for _, d := range m.domains() {
		if element := strings.TrimRight(d.Base, "[]"); element == from {
			d.Base = to + d.Base[len(element):]
			m.notes().Put(d.Note())
		}
	}
	m.touch()
	m.follow(namespace.Type, from, to, map[string]string{})
}

func (m *migration) dropType(name string, domain, optional, cascade bool) {
	if m.enum(name) == nil && m.domain(name) == nil && !m.composite(name).Known() {
		m.skip(optional, "42704", "type %q does not exist", name)
		return
	}
	n := m.typeNote(name)
	if domain && n.Kind != schema.DomainNote {
		fail("42809", "%q is not a domain", name)
	}
	dependents := m.attributesOfType(name)
	for _, d := range m.domains() {
		if strings.TrimRight(d.Base, "[]") == name {
			dependents = append(dependents, dependent{"type " + d.Name, func() { m.dropType(d.Name, true, true, true) }})
		}
	}
	m.release("type "+name, append(dependents, m.columnsOfType(name)...), cascade)
	m.notes().Forget(n)
	m.notes().DropComments(typePrefix + name)
	m.touch()
}

// columnsOfType returns the columns of a type, and the views that cast to it.
func (m *migration) columnsOfType(name string) (dependents []dependent) {
	for _, user := range m.mentioning(name) {
		if affects(m.renaming(namespace.Type, name, name+"_"), user.Source) {
			dependents = append(dependents, m.dependentRelation(user))
			continue
		}
		for _, c := range user.Columns {
			if !m.hasType(c, name) {
				continue
			}
			dependents = append(dependents, dependent{"column " + c.Name + " of " + describe(user), func() {
				if now := m.stored(user.Name); now != nil && now.Column(c.Name) != nil {
					t := m.edit(now)
					t.dropColumn(t.column(c.Name), true)
					t.save()
				}
			}})
		}
	}
	return dependents
}
