package pgddl

import (
	"fmt"
	"slices"

	"trivet/internal/pgsql/partition"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// This file adds to a root the indexes and constraints that enforce those of its partitions.

// refreshRoot stores the root again after a change of t, if t is a partition.
func (m *migration) refreshRoot(t *table) {
	if t.PartitionOf != "" {
		m.edit(m.root(t.Name)).write()
	}
}

// additions collects what a table needs in SQLite because of partitions.
type additions struct {
	root        *table
	constraints []*schema.Constraint
	indexes     []schema.Object
	rules       int                  // counts the checks and indexes that were asked for
	keys        []*schema.Constraint // the distinct foreign keys of partitions
	leaves      [][]string           // the signatures of the foreign keys that apply to each leaf
}

func (t *table) partitionAdditions() *additions {
	a := &additions{root: t}
	name := syntax.QuoteName(t.visible())
	switch {
	case t.PartitionOf != "":
		a.addCheck("false", true, "0A000", "only SQL can write to the partition "+name+"; use its partitioned table")
	case t.Partitioning != nil:
		// Attaching and detaching test the rows, so the check need not be validated.
		a.addCheck(a.addPartitions(t, "true", keySignatures(t)), true, "23514",
			"no partition of relation "+name+" found for row")
		a.addForeignKeys()
	}
	return a
}

// addPartitions adds the rules of a table's partitions. within selects the table's rows, and keys are
// its foreign keys. It returns the condition that one of the leaves accepts a row.
func (a *additions) addPartitions(parent *table, within string, keys []string) string {
	if parent.Partitioning == nil {
		a.leaves = append(a.leaves, keys)
		return "true"
	}
	var accepting []string
	var leaves []partition.Bound
	plain := map[string]bool{} // the shapes of partitions that add nothing; only the first of each is parsed
	for _, p := range parent.m.storedPartitions(parent.Table) {
		shape := p.shape(parent)
		if plain[shape] {
			leaves = append(leaves, p.bound)
			continue
		}

		t := parent.m.readPartition(p)
		bound := parent.Partitioning.Condition(p.bound)
		rows := within + " AND " + bound
		before := a.rules
		a.addRules(t, parent, rows)
		plain[shape] = a.rules == before && t.Partitioning == nil && keySignatures(t) == nil
		for _, key := range t.foreignKeys() {
			same := func(other *schema.Constraint) bool { return keySignature(other) == keySignature(key) }
			if !slices.Contains(keys, keySignature(key)) && !slices.ContainsFunc(a.keys, same) {
				a.keys = append(a.keys, key)
			}
		}

		accepted := a.addPartitions(t, rows, slices.Concat(keys, keySignatures(t)))
		if t.Partitioning == nil {
			leaves = append(leaves, p.bound)
		} else {
			accepting = append(accepting, bound+" AND "+accepted)
		}
	}

	for _, b := range partition.Merged(leaves) {
		accepting = append(accepting, parent.Partitioning.Condition(b))
	}
	return partition.Any(accepting)
}

// addRules adds the rules that a partition has beyond those of its parent, for the rows within it.
func (a *additions) addRules(t, parent *table, within string) {
	name := syntax.QuoteName(t.visible())
	check := func(condition string) string { return "CASE WHEN " + within + " THEN (" + condition + ") END" }
	for _, c := range t.Columns {
		if t.Required(c) && !parent.Required(parent.column(c.Name)) {
			a.addCheck(check(syntax.QuoteName(c.Name)+" IS NOT NULL"), false, "23502",
				"null value in column "+syntax.QuoteName(c.Name)+" of relation "+name+" violates not-null constraint")
		}
	}
	for _, r := range t.rules() {
		c := r.constraint
		switch {
		case parent.keeps(r):
		case r.index != nil:
			a.addIndex(*r.index, prefixOf(t.Name), within)
		default:
			a.addCheck(check(c.Source), c.NotValid, "23514",
				"new row for relation "+name+" violates check constraint "+syntax.QuoteName(c.Name))
		}
	}
}

func (a *additions) translate(condition string) string {
	return a.root.m.bindStored(condition, a.root.Table, boolean).sql
}

func (a *additions) addCheck(condition string, notValid bool, state, message string) {
	a.rules++
	c := &schema.Constraint{Named: true, SQL: "CHECK (" + orFail(a.translate(condition), state, message) + ")"}
	c.Kind = syntax.Check
	c.Name = fmt.Sprint(partition.Mark, len(a.constraints))
	c.NotValid = notValid
	a.constraints = append(a.constraints, c)
}

// addIndex adds the index of a partition. A unique one covers only the rows within the partition.
// Any other covers all rows, so that partitions share it, and queries of the root can use it.
func (a *additions) addIndex(x index, prefix, within string) {
	a.rules++
	name := prefix + x.name
	switch {
	case !x.unique:
		name = partition.Digest(x.signature())
	case x.Predicate == "":
		x.Predicate = within
	default:
		x.Predicate = "(" + within + ") AND (" + x.Predicate + ")"
	}
	name = partition.Name(a.root.Name, name)
	if !slices.ContainsFunc(a.indexes, func(o schema.Object) bool { return o.Name == name }) {
		a.indexes = append(a.indexes, a.root.renderIndex(&x, name))
	}
}

func keySignature(key *schema.Constraint) string {
	return fmt.Sprintf("%q %q %q %t %s", key.Columns, key.Parent, key.ParentColumns, key.MatchFull, renderActions(key))
}

func keySignatures(t *table) (all []string) {
	for _, key := range t.foreignKeys() {
		all = append(all, keySignature(key))
	}
	return all
}

// addForeignKeys adds the foreign keys of partitions, which SQLite can only apply to all rows. A key
// that some partitions lack gets no actions, so that it never changes their rows.
func (a *additions) addForeignKeys() {
	for _, own := range a.keys {
		key := *own
		lacks := func(keys []string) bool { return !slices.Contains(keys, keySignature(own)) }
		if slices.ContainsFunc(a.leaves, lacks) {
			key.OnUpdate, key.OnDelete = "", ""
			a.root.m.Notice("01000", fmt.Sprintf("foreign key %q is checked in all partitions of %q, and "+
				"has no actions until they all have it", key.Name, a.root.visible()))
		}
		if key.OnUpdate == "SET DEFAULT" || key.OnDelete == "SET DEFAULT" {
			refuse("SET DEFAULT in a foreign key of a partition", "add the key to the partitioned table")
		}
		key.Name = partition.Name(a.root.Name, key.Name)
		a.constraints = append(a.constraints, a.root.renderConstraint(key)...)
	}
}
