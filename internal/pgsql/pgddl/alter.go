package pgddl

import (
	"slices"

	"trivet/internal/pgsql/namespace"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// action is one change of ALTER TABLE.
type action func(*table)

// readAlterRelation reads ALTER of a table, view or sequence. ALTER TABLE accepts any of them.
func readAlterRelation(r *reader, kind, name string, optional bool) statement {
	has := func(word string) bool {
		return slices.ContainsFunc(r.Tokens[r.At:], func(t syntax.Token) bool { return t.Is(word) })
	}
	if !has("ALTER") || !has("ADD") { // what is added sees a column's new type
		r.seeTable(name)
	}

	kinds, change := kindCodes[kind], readRelationChange(r, kind)
	if kind == "TABLE" {
		kinds = "rvmS"
	}
	return func(m *migration) {
		switch {
		case m.find(name) != nil:
			change(m, m.relation(name, kinds))
		case kind == "TABLE" && r.Tokens[len(r.Tokens)-3].Is("RENAME") && m.tableOfIndex(name) != nil:
			m.edit(m.tableOfIndex(name)).renameIndex(namespace.Bare(name), r.Tokens[len(r.Tokens)-1].Folded())
		default:
			m.skipRelation(optional, "relation", name)
		}
	}
}

func readRelationChange(r *reader, kind string) func(*migration, *schema.Table) {
	switch {
	case r.Accept("RENAME", "TO"):
		to := r.newName()
		return func(m *migration, t *schema.Table) { m.renameRelation(t, m.beside(t.Name, to)) }
	case r.Accept("RENAME"):
		rename := (*table).renameOwnColumn
		if !r.Accept("COLUMN") && r.Accept("CONSTRAINT") {
			rename = (*table).renameConstraint
		}
		from := r.identifier()
		r.Expect("TO")
		to := r.newName()
		return func(m *migration, t *schema.Table) { rename(m.edit(requireTable(t)), from, to) }
	case r.Accept("ATTACH", "PARTITION"):
		return readAttach(r)
	case r.Accept("DETACH", "PARTITION"):
		return readDetach(r)
	case r.Accept("SET", "SCHEMA"):
		space := r.identifier()
		return func(m *migration, t *schema.Table) { m.moveRelation(t, space) }
	case r.Sees("OWNER", "TO") && r.Peek(3).Kind == syntax.End:
		r.At += 2
		owner := r.identifier()
		return func(m *migration, _ *schema.Table) { m.setOwner(owner) }
	case kind == "SEQUENCE" && !r.Sees("SET"):
		if r.Done() {
			r.Unexpected()
		}
		options := readSequenceOptions(r)
		return func(m *migration, t *schema.Table) { m.alterSequence(t, options) }
	}
	return readActions(r)
}

// readActions reads a list of actions. As in PostgreSQL, those that drop something run first.
func readActions(r *reader) func(*migration, *schema.Table) {
	var drops, others []action
	for more := true; more; more = r.Accept(",") {
		if first, a := r.Sees("DROP"), readTableAction(r); a != nil && first {
			drops = append(drops, a)
		} else if a != nil {
			others = append(others, a)
		}
	}
	if len(drops)+len(others) > maxParts {
		fail("54011", "a statement can have at most %d changes", maxParts)
	}
	return func(m *migration, stored *schema.Table) {
		if drops == nil && others == nil {
			return
		}
		t := m.edit(requireTable(stored))
		for _, a := range append(drops, others...) {
			a(t)
		}
		t.save()
	}
}

func requireTable(t *schema.Table) *schema.Table {
	if t.Kind == "view" {
		refuse("this change of the "+describe(t), "drop it and create it anew")
	}
	return t
}

// readTableAction returns nil for an action that affects only how PostgreSQL stores the table.
func readTableAction(r *reader) action {
	switch {
	case r.Accept("ADD"):
		return readAddition(r)
	case r.Accept("DROP", "CONSTRAINT"):
		optional, name, cascade := r.Accept("IF", "EXISTS"), r.partName(), r.cascade()
		return func(t *table) { t.dropConstraint(name, optional, cascade) }
	case r.Accept("DROP"):
		r.Accept("COLUMN")
		optional, name, cascade := r.Accept("IF", "EXISTS"), r.identifier(), r.cascade()
		return func(t *table) {
			if c := t.has(name); c != nil {
				t.dropColumn(c, cascade)
			} else {
				t.m.skip(optional, "42703", "column %q of relation %q does not exist", name, t.visible())
			}
		}
	case r.Accept("VALIDATE", "CONSTRAINT"):
		name := r.partName()
		return func(t *table) { t.validate(name) }
	case r.Accept("ALTER", "CONSTRAINT"):
		name, changed := r.partName(), &constraint{}
		changed.readAttributes(r)
		return func(t *table) {
			c := t.constraintOf(name, syntax.ForeignKey)
			c.Deferrable, c.Deferred = changed.Deferrable, changed.Deferred
		}
	case r.Accept("ALTER"):
		r.Accept("COLUMN")
		name, change := r.identifier(), readColumnChange(r)
		return func(t *table) { change(t, t.column(name)) }
	case r.Accept("OWNER", "TO"):
		owner := r.identifier()
		return func(t *table) { t.m.setOwner(owner) }
	}
	readStorageAction(r)
	return nil
}

func readStorageAction(r *reader) {
	switch {
	case r.Sees("SET", "TABLESPACE"):
		r.Next()
		r.storage()
	case r.Accept("SET", "LOGGED"), r.Accept("SET", "UNLOGGED"):
	case r.Peek(1).Is("(") && r.AcceptAny("SET", "RESET"):
		r.storageParameters()
	case r.Accept("SET", "WITHOUT"), r.Accept("SET", "ACCESS", "METHOD"),
		r.Accept("CLUSTER", "ON"), r.Accept("REPLICA", "IDENTITY", "USING", "INDEX"), r.Accept("REPLICA", "IDENTITY"):
		r.skipOption()
	case r.Accept("DISABLE", "ROW"), r.Accept("NO", "FORCE", "ROW"):
		r.Expect("LEVEL", "SECURITY")
	case r.Sees("ENABLE", "ROW"), r.Sees("FORCE", "ROW"):
		refuse("row-level security", rowSecurityHint)
	case r.SeesAny("ENABLE", "DISABLE", "INHERIT", "OF"):
		refuse("ALTER TABLE … "+r.Keyword()+" "+r.Keyword(),
			"there are no rules or inheritance; triggers need a statement of their own")
	default:
		r.Unexpected()
	}
}

func readAddition(r *reader) action {
	if seesConstraint(r) {
		c := readConstraint(r, nil)
		return func(t *table) { t.addConstraint(c) }
	}
	r.Accept("COLUMN")
	optional, d := r.Accept("IF", "NOT", "EXISTS"), readColumn(r)
	return func(t *table) {
		if t.has(d.name) == nil {
			t.extend(d)
		} else {
			t.m.skip(optional, "42701", "column %q of relation %q already exists", d.name, t.visible())
		}
	}
}

func (t *table) renameConstraint(from, to string) {
	from, to = truncated(from), truncated(to)
	c := t.Constraint(from)
	switch {
	case !t.hasConstraint(from):
		fail("42704", "constraint %q for table %q does not exist", from, t.visible())
	case t.hasConstraint(to):
		fail("42710", "constraint %q for relation %q already exists", to, t.visible())
	case c == nil || c.Kind == syntax.PrimaryKey:
		t.renameIndex(from, to)
	default:
		for _, child := range t.m.partitionsOf(t.Table) {
			if child.Constraint(from) != nil {
				child.renameConstraint(from, to)
			}
		}
		c.Name = to
		t.relabel()
	}
	t.m.notes().MovePartComment(t.Name, constraintPart+from,
		constraintPart+to)
}

// renameColumn has SQLite rename the column in triggers and in other tables' keys, and renames it
// in the sources itself.
func (t *table) renameColumn(from, to string) {
	c := t.column(from)
	if t.has(to) != nil || namespace.IsReserved(to) {
		fail("42701", "column %q of relation %q already exists", to, t.visible())
	}
	t.resolveViews(to)
	views := t.m.renamedIn(t.Name, from, to)
	if t.PartitionOf != "" && len(t.m.readers(t.Name, "")) > 0 {
		refuse("renaming a column while a view reads the partition "+syntax.QuoteName(t.visible()), "drop that view first")
	}
	for _, child := range t.m.partitionsOf(t.Table) {
		child.renameColumn(from, to)
	}
	for _, source := range t.sources() {
		if t.mentions(*source, from) {
			b := t.m.bindStored(*source, t.Table, types.Type{})
			*source = b.renamed(local(t.Name), from, to)[len(selectWord):]
		}
	}
	rename := func(names []string) {
		if i := slices.Index(names, from); i >= 0 {
			names[i] = to
		}
	}
	for _, k := range t.Constraints {
		rename(k.Columns)
		if k.Parent == t.Name {
			rename(k.ParentColumns)
		}
	}
	for _, x := range t.indexes {
		rename(x.Include)
		for i, k := range x.Parts {
			if k.Column == from {
				x.Parts[i].Column = to
			}
		}
	}
	c.Name = to
	t.m.suspend(views)
	t.m.exec("ALTER TABLE " + syntax.QuoteName(t.Name) + " RENAME COLUMN " + syntax.QuoteName(from) +
		" TO " + syntax.QuoteName(to))
	t.relabel()
	t.m.notes().MovePartComment(t.Name, from, to)
	t.m.replaceSources(views)
	t.checkViews()
}
