package pgddl

import (
	"fmt"
	"slices"
	"strings"

	"trivet/internal/pgsql/partition"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// This file keeps the definitions of partitions in step with that of their parent.

// rule is a check or an index, which partitions inherit. A primary key has both fields.
type rule struct {
	constraint *schema.Constraint
	index      *index
}

// signature returns a text that is equal for a rule and its inherited copy.
func (r rule) signature() string {
	if r.index != nil {
		return r.index.signature()
	}
	return r.constraint.Name
}

func (x *index) signature() string {
	info := x.IndexInfo
	info.Options = ""
	return fmt.Sprint(x.unique, " ", info.String())
}

func (t *table) rules() (rules []rule) {
	for _, c := range t.Constraints {
		switch c.Kind {
		case syntax.Check:
			rules = append(rules, rule{constraint: c})
		case syntax.PrimaryKey:
			x := &index{IndexInfo: schema.IndexInfo{Method: "btree"}, name: c.Name, unique: true}
			for _, name := range c.Columns {
				x.Parts = append(x.Parts, schema.IndexKey{Column: name})
			}
			rules = append(rules, rule{c, x})
		}
	}
	for _, x := range t.indexes {
		rules = append(rules, rule{index: x})
	}
	return rules
}

// allIndexes returns the table's indexes, and one that stands for its primary key.
func (t *table) allIndexes() (all []*index) {
	for _, r := range t.rules() {
		if r.index != nil {
			all = append(all, r.index)
		}
	}
	return all
}

func (r rule) matches(other rule) bool { return other.signature() == r.signature() }

func (r rule) isAmong(rules []rule) bool { return slices.ContainsFunc(rules, r.matches) }

// missing returns the rules that are not among others.
func missing(rules, others []rule) []rule {
	return slices.DeleteFunc(slices.Clone(rules), func(r rule) bool { return r.isAmong(others) })
}

// partitionsOf returns the definitions of a table's own partitions.
func (m *migration) partitionsOf(t *schema.Table) (partitions []*table) {
	for _, p := range m.storedPartitions(t) {
		partitions = append(partitions, m.readPartition(p))
	}
	return partitions
}

// storedPartition is a partition whose definition has not been parsed.
type storedPartition struct {
	bound   partition.Bound
	objects []schema.Object // the table, and then its indexes
}

// storedPartitions reads a table's own partitions in one query.
func (m *migration) storedPartitions(t *schema.Table) (partitions []storedPartition) {
	if t.Partitioning == nil {
		return nil
	}

	var names []string
	for _, b := range t.Partitioning.Bounds {
		names = append(names, b.Table)
	}
	objects := map[string][]schema.Object{}
	for _, o := range pgsql.Must(m.schema().Objects(
		"tbl_name IN (SELECT value FROM json_each(?)) ORDER BY type <> 'table'", types.ArrayOf(names))) {
		objects[o.Table] = append(objects[o.Table], o)
	}

	for _, b := range t.Partitioning.Bounds {
		if own := objects[b.Table]; own != nil { // or the statement has dropped it
			partitions = append(partitions, storedPartition{b, own})
		}
	}
	return partitions
}

func (m *migration) readPartition(p storedPartition) *table {
	stored := m.schema().Describe(p.objects[0])
	stored.Dependents = p.objects[1:]
	return m.read(stored)
}

// shape returns a text that is equal for partitions whose definitions differ only in their names.
func (p storedPartition) shape(parent *table) string {
	var shape strings.Builder
	for _, o := range p.objects {
		shape.WriteString(o.SQL)
	}

	name := schema.Visible(p.bound.Table)
	if slices.ContainsFunc(parent.Columns, func(c *schema.Column) bool { return strings.Contains(c.Name, name) }) {
		return shape.String()
	}
	return strings.ReplaceAll(shape.String(), name, "\x00")
}

// passOn makes the unsaved changes of a partitioned table in its partitions too.
func (t *table) passOn() {
	for _, child := range t.m.partitionsOf(t.Table) {
		before := t.m.read(t.old).rules()
		child.disinherit(slices.DeleteFunc(slices.Clone(before), t.keeps))
		child.followColumns(t)
		if !t.m.only {
			child.inherit(t.rules())
		}
		child.store()
	}
}

// keeps reports whether the table still has one of its earlier rules, unchanged.
func (t *table) keeps(r rule) bool {
	return r.isAmong(t.rules()) && (r.index != nil || t.Constraint(r.constraint.Name).Source == r.constraint.Source)
}

// inherit adds copies of the rules that the table lacks.
func (t *table) inherit(rules []rule) {
	for _, r := range missing(rules, t.rules()) {
		if r.constraint == nil {
			x := *r.index
			x.name = ""
			t.addIndex(&x)
			continue
		}
		c := &constraint{Constraint: *r.constraint}
		if c.Kind == syntax.PrimaryKey {
			c.Name = ""
		}
		t.addConstraint(c)
	}
}

// disinherit removes one copy of each rule.
func (t *table) disinherit(rules []rule) {
	for _, r := range rules {
		own := t.rules()
		if i := slices.IndexFunc(own, r.matches); i >= 0 {
			t.remove(func(c *schema.Constraint) bool { return c == own[i].constraint })
			t.indexes = slices.DeleteFunc(t.indexes, func(x *index) bool { return x == own[i].index })
		}
	}
}

// followColumns repeats the unsaved changes of the parent's columns.
func (t *table) followColumns(parent *table) {
	for _, c := range slices.Clone(t.Columns) {
		if parent.has(c.Name) == nil && t.has(c.Name) != nil {
			t.dropColumn(c, false)
		}
	}
	for _, from := range parent.Columns {
		c, old := t.has(from.Name), parent.old.Column(from.Name)
		if c == nil {
			c = t.appendColumn(from.Name)
		} else if c.Type != from.Type && t.m.viewsOf(t.Name, c.Name) != nil {
			fail("0A000", "cannot alter type of a column used by a view or rule")
		}
		c.Type, c.Domain, c.Enum, c.Collation = from.Type, from.Domain, from.Enum, from.Collation
		c.Generated = from.Generated
		t.values[c.Name] = parent.values[c.Name]
		if from.Identity == "" && (old == nil || old.Default != from.Default && !t.m.only) {
			c.Default = from.Default
		}
		if parent.Required(from) {
			t.require(c)
		} else if old != nil && parent.old.Required(old) {
			t.allowNull(c)
		}
	}
}

// requireColumnsOf aborts with a state unless the table has exactly the columns of its parent.
func (t *table) requireColumnsOf(parent *table, state string) {
	for _, c := range slices.Concat(t.Columns, parent.Columns) {
		own, theirs := t.has(c.Name), parent.has(c.Name)
		if own == nil || theirs == nil || own.Type != theirs.Type || own.Enum != theirs.Enum ||
			own.Domain != theirs.Domain || (own.Generated == "") != (theirs.Generated == "") ||
			parent.Required(theirs) && !t.Required(own) || t.values[c.Name] != "" {
			fail(state, "column %q of partition %q must be the same as in table %q", c.Name, t.visible(),
				parent.visible())
		}
	}
}

// requireInherited aborts if a change of a partition affects what it has from its parent.
func (t *table) requireInherited() {
	parent := t.m.read(t.m.stored(t.PartitionOf))
	if len(t.Columns) > len(parent.Columns) {
		fail("42809", "cannot add column to a partition")
	}
	t.requireColumnsOf(parent, "42P16")
	for _, r := range missing(t.m.read(t.old).rules(), t.rules()) {
		if r.isAmong(parent.rules()) {
			fail("42P16", "cannot drop a constraint or index that %q inherits; drop that of %q",
				t.visible(), parent.visible())
		}
	}
}

// renameOwnColumn renames a column unless it is inherited.
func (t *table) renameOwnColumn(from, to string) {
	if t.PartitionOf != "" {
		fail("42P16", "cannot rename inherited column %q", from)
	}
	t.renameColumn(from, to)
}
