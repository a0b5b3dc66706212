package pgddl

import (
	"slices"

	"trivet/internal/pgsql/altertable"
	"trivet/internal/pgsql/partition"
	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// This file attaches and detaches partitions. A partition is an empty table with its own definition.
// Its rows are stored in the root, the topmost partitioned table.

// readPartitionOf reads what follows CREATE TABLE name PARTITION OF.
func readPartitionOf(r *reader, c creation) statement {
	parentName := r.name()
	var parts []action
	if r.Sees("(") {
		parts = enclosed(r, func() action { return readPartitionPart(r) })
	}
	bound := readBound(r)
	scheme := readScheme(r)
	r.storage()
	return func(m *migration) {
		name := m.claim(c)
		if name == "" {
			return
		}
		parent := m.editPartitioned(m.relation(parentName, "r"))
		t := m.newTable(name)
		t.Partitioning = scheme
		t.copyColumns(parent.Table, map[string]bool{"DEFAULTS": true, "GENERATED": true})
		t.inherit(parent.rules())
		for _, part := range parts {
			part(t)
		}
		t.save()
		parent.attach(m.read(m.stored(name)), bound)
	}
}

// readPartitionPart reads a constraint of a new partition, or the clauses that it adds to a column.
func readPartitionPart(r *reader) action {
	if seesConstraint(r) {
		return readAddition(r)
	}
	d := &columnDefinition{name: r.identifier()}
	r.Accept("WITH", "OPTIONS")
	readColumnClauses(r, d)
	if d.Generated+d.Identity != "" {
		refuse("a column that is generated only in a partition", "declare it in the partitioned table")
	}
	return func(t *table) {
		c := t.column(d.name)
		if d.Default != "" {
			t.setDefault(c, nonNull(d.Default))
		}
		if d.notNull {
			t.require(c)
		}
		t.addConstraints(d.constraints)
	}
}

func readAttach(r *reader) func(*migration, *schema.Table) {
	name := r.name()
	bound := readBound(r)
	return func(m *migration, parent *schema.Table) {
		m.editPartitioned(parent).attach(m.edit(m.relation(name, "r")), bound)
	}
}

func readDetach(r *reader) func(*migration, *schema.Table) {
	name := r.name()
	r.Accept("CONCURRENTLY")
	return func(m *migration, parent *schema.Table) {
		m.editPartitioned(parent).detach(m.edit(m.relation(name, "r")))
	}
}

func (m *migration) editPartitioned(t *schema.Table) *table {
	if t.Partitioning == nil {
		fail("42P17", "table %q is not partitioned", schema.Visible(t.Name))
	}
	return m.edit(t)
}

// root returns the table that stores the rows of the named one.
func (m *migration) root(name string) *schema.Table {
	root, _ := m.schema().Root(m.stored(name))
	return root
}

// rowsOf returns the FROM and WHERE clauses for the rows of a table that may be a partition.
func (m *migration) rowsOf(name string) string {
	root, condition := m.schema().Root(m.stored(name))
	return " FROM " + syntax.QuoteName(root.Name) + " WHERE (" + m.bindStored(condition, root, boolean).sql + ")"
}

func (m *migration) hasRows(from string) bool { return m.exec("SELECT 1"+from+" LIMIT 1") != nil }

// attach makes a table a partition of t, and moves its rows to the root.
func (t *table) attach(child *table, bound partition.Bound) {
	m := t.m
	t.checkAttachable(child)
	bound.Table = child.Name
	t.addBound(bound)
	if m.hasRows(m.rowsOf(t.Name) + " AND " + m.bindStored(t.Partitioning.Condition(bound), t.Table, boolean).sql) {
		fail("23514", "the default partition of %q has rows that belong to %q; move them first",
			t.visible(), child.visible())
	}
	t.write()
	m.refreshRoot(t)
	child.PartitionOf = t.Name
	root, condition := m.schema().Root(child.Table)
	rows := " FROM " + syntax.QuoteName(child.Name)
	if m.hasRows(rows + " WHERE (" + m.bindStored(condition, child.Table, boolean).sql + ") IS NOT 1") {
		fail("23514", "partition constraint of relation %q is violated by some row", child.visible())
	}
	filled := m.hasRows(rows)
	if filled {
		m.copyRows(root, rows)
	}
	child.inherit(t.rules())
	child.store()
	for _, key := range m.foreignKeysFrom(t.Name) {
		if filled {
			m.validateKey(child.Name, key)
		}
	}
	m.translateViews(root.Name, child.Name)
}

func (t *table) checkAttachable(child *table) {
	switch {
	case child.PartitionOf != "":
		fail("42809", "%q is already a partition", child.visible())
	case child.Name == t.m.root(t.Name).Name:
		fail("42P07", "circular inheritance not allowed")
	case altertable.IsTemporary(child.Name):
		fail("42809", "cannot attach a temporary relation as a partition of %q", t.visible())
	case child.deferredKeys() != nil:
		refuse("a deferrable unique constraint on a partition", "add the constraint without DEFERRABLE")
	case routine.Triggers(child.old) != nil:
		refuse("a trigger on a partition", "create it on the partitioned table")
	case child.foreignKeysTo(func(*schema.Constraint) bool { return true }) != nil:
		refuseKeyToPartition()
	}
	child.requireColumnsOf(t, "42804")
	for _, r := range missing(t.rules(), child.rules()) {
		if r.index == nil {
			fail("42804", "child table is missing constraint %q", r.constraint.Name)
		}
	}
}

func refuseKeyToPartition() {
	refuse("a foreign key that refers to a partition", "refer to the partitioned table")
}

// detach makes a partition of t a table of its own, and moves its rows there.
func (t *table) detach(child *table) {
	m := t.m
	if child.PartitionOf != t.Name {
		fail("42P01", "relation %q is not a partition of relation %q", child.visible(), t.visible())
	}
	rows := m.rowsOf(child.Name)
	for _, key := range m.foreignKeysFrom(t.Name) {
		if !child.hasConstraint(key.Name) {
			child.Constraints = append(child.Constraints, key)
		}
	}
	child.PartitionOf = ""
	altertable.Empty(m, child.render())
	m.copyRows(m.stored(child.Name), rows)
	m.read(m.stored(child.Name)).write() // builds its inverted indexes
	t.removePartition(child.Name, rows)
}

// removePartition deletes the bound and the rows of one of t's partitions.
func (t *table) removePartition(name, rows string) {
	root := t.m.root(t.Name)
	t.m.deleteRows(root, rows)
	s := t.Partitioning
	s.Bounds = slices.DeleteFunc(s.Bounds, func(b partition.Bound) bool { return b.Table == name })
	t.write()
	t.m.refreshRoot(t)
	t.m.translateViews(root.Name)
}

// releasePartitions precedes the dropping of a table. It drops the table's partitions, and removes
// the table from its parent.
func (m *migration) releasePartitions(t *schema.Table, cascade bool) {
	for _, child := range m.partitionsOf(t) {
		m.dropRelation(child.old, cascade)
	}
	if t.PartitionOf != "" && !m.dropping[m.root(t.Name).Name] {
		m.edit(m.stored(t.PartitionOf)).removePartition(t.Name, m.rowsOf(t.Name))
	}
}

// foreignKeysFrom returns the foreign keys of a table and of those that it is a partition of.
func (m *migration) foreignKeysFrom(name string) (keys []*schema.Constraint) {
	for name != "" {
		t := m.read(m.stored(name))
		keys = append(keys, t.foreignKeys()...)
		name = t.PartitionOf
	}
	return keys
}

func (t *table) foreignKeys() []*schema.Constraint {
	return slices.DeleteFunc(slices.Clone(t.Constraints), func(c *schema.Constraint) bool {
		return c.Kind != syntax.ForeignKey
	})
}

func (m *migration) copyRows(to *schema.Table, rows string) {
	var names []string
	for _, c := range to.Stored() {
		names = append(names, c.Name)
	}
	list := syntax.Identifiers(names)
	m.execQuietly(to.Name, "INSERT INTO "+syntax.QuoteName(to.Name)+" ("+list+") SELECT "+list+rows)
}

// deleteRows deletes the rows of a partition from its root. It fails if other rows refer to them.
func (m *migration) deleteRows(root *schema.Table, rows string) {
	m.execQuietly(root.Name, "DELETE"+rows)
	for _, other := range m.mayReferTo(root.Name) {
		for _, key := range other.Constraints {
			if key.Parent == root.Name && !key.Internal() && !m.dropping[other.Name] {
				m.validateKey(other.Name, key)
			}
		}
	}
}

// execQuietly changes the rows of a table without its triggers, and without the actions of foreign keys.
func (m *migration) execQuietly(table, sql string) {
	install := func(triggers []*routine.Trigger) {
		for _, statement := range routine.Install(m.stored(table), triggers) {
			m.exec(statement)
		}
	}
	triggers := routine.Triggers(m.stored(table))
	install(nil)
	pgsql.Must(m.Run(altertable.Step{SQL: sql, Unchecked: true}))
	install(triggers)
}

// translateViews translates the views of some tables again, since they contain the bounds of partitions.
func (m *migration) translateViews(tables ...string) {
	for _, name := range tables {
		const mayRead = `type = 'view' AND instr(sql, '"Source"') AND instr(lower(sql), lower(?))`
		for _, o := range pgsql.Must(m.schema().Objects(mayRead, needle(name))) {
			if view := m.stored(o.Name); view.Source != "" && !m.dropping[o.Name] {
				m.retranslate(view)
			}
		}
	}
}

// followRename gives the parent and the partitions of a table its new name.
func (m *migration) followRename(old *schema.Table, name string) {
	for _, child := range m.partitionsOf(old) {
		child.PartitionOf = name
		child.relabel()
	}
	if old.PartitionOf != "" {
		parent := m.edit(m.stored(old.PartitionOf))
		parent.Partitioning.Bound(old.Name).Table = name
		parent.relabel()
	}
	if old.PartitionOf != "" || old.Partitioning != nil {
		m.edit(m.root(name)).write()
	}
}

// readAttachIndex reads ALTER INDEX … ATTACH PARTITION. Indexes belong together by their definitions,
// so the statement only compares those.
func readAttachIndex(r *reader, name string) statement {
	childName := r.name()
	return func(m *migration) {
		parent, x := m.findIndex(name)
		child, y := m.findIndex(childName)
		if child.PartitionOf != parent.Name || x.signature() != y.signature() {
			fail("42P17", "cannot attach index %q as a partition of index %q: their tables or "+
				"definitions do not match", y.name, x.name)
		}
	}
}

// findIndex returns an index or a primary key with its table.
func (m *migration) findIndex(name string) (*table, *index) {
	t := m.editIndex(name, false, "42P01")
	all := t.allIndexes()
	return t, all[slices.IndexFunc(all, func(x *index) bool { return x.name == schema.Visible(name) })]
}
