package pgddl

import (
	"slices"
	"strings"

	"trivet/internal/pgsql/altertable"
	"trivet/internal/pgsql/deferrable"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// canDefer reports whether a constraint of the table can be checked later than with each row.
func (t *table) canDefer(c *constraint) bool {
	return c.Kind == syntax.ForeignKey || c.Kind == syntax.Unique && !c.index.NullsNotDistinct &&
		t.Partitioning == nil && t.PartitionOf == "" && !altertable.IsTemporary(t.Name)
}

func (t *table) deferredKeys() (keys []deferrable.Key) {
	for _, x := range t.indexes {
		if x.Deferrable {
			keys = append(keys, deferrable.Key{Table: t.Name, Index: prefixOf(t.Name) + x.name,
				Relation: t.visible(), Name: x.name, Columns: x.columns(), Deferred: x.Deferred})
		}
	}
	return keys
}

func isKeyTrigger(o schema.Object) bool { return strings.HasPrefix(o.Name, deferrable.Table+":") }

// keyTriggers returns the triggers that enforce the table's deferrable unique constraints.
func (t *table) keyTriggers() (triggers []schema.Object) {
	for _, key := range t.deferredKeys() {
		for _, event := range deferrable.Events {
			name, sql := key.Trigger(event)
			triggers = append(triggers, schema.Object{Kind: "trigger", Name: name, Table: t.Name, SQL: sql})
		}
	}
	return triggers
}

// renewKeyTriggers replaces those triggers after a change of names.
func (t *table) renewKeyTriggers() {
	for _, o := range t.old.Dependents {
		if isKeyTrigger(o) {
			t.m.exec("DROP TRIGGER " + syntax.QuoteName(o.Name))
		}
	}
	for _, o := range t.keyTriggers() {
		t.m.exec(o.SQL)
	}
}

// prepareDeferredKeys creates what the triggers need, and has the rows checked once the table is saved.
func (t *table) prepareDeferredKeys() {
	for _, x := range t.indexes {
		if x.Deferrable && (t.Partitioning != nil || altertable.IsTemporary(t.Name)) { // LIKE has copied it
			t.undefer(x)
		}
	}

	keys := t.deferredKeys()
	if keys == nil {
		return
	}
	if t.m.stored(deferrable.Table) == nil {
		for _, sql := range deferrable.Create {
			t.m.exec(sql)
		}
	}
	isNew := func(o schema.Object) bool { return !slices.Contains(t.old.Dependents, o) }
	retyped := func(c *schema.Column) bool { return t.old.Column(c.Name) == nil || t.old.Column(c.Name).Type != c.Type }
	if t.old != nil && (len(t.values) > 0 || slices.ContainsFunc(t.keyTriggers(), isNew) ||
		slices.ContainsFunc(t.Columns, retyped)) {
		t.later = append(t.later, func() { t.m.validateUnique(keys) })
	}
}

func (m *migration) validateUnique(keys []deferrable.Key) {
	for _, key := range keys {
		if m.hasRows(" FROM " + syntax.QuoteName(key.Table) + " AS pg_row WHERE " + key.Shared("pg_row")) {
			fail("23505", "could not create unique index %q: table %q has duplicate keys", key.Name, key.Relation)
		}
	}
}

// undeferParent returns the parent with an ordinary key in place of a deferrable one that a foreign
// key of t needs. PostgreSQL refuses such a foreign key, but earlier releases accepted it.
func (t *table) undeferParent(parent *table, columns []string) *table {
	at := slices.IndexFunc(parent.indexes, func(x *index) bool { return x.Deferrable && sameColumns(columns, x.columns()) })
	switch {
	case at < 0 || parent.isKey(columns):
	case parent == t:
		t.undefer(t.indexes[at])
	default:
		name := parent.indexes[at].name
		parent = t.m.edit(parent.old)
		parent.undefer(parent.index(name))
		parent.save()
	}
	return parent
}

// undefer makes a deferrable key an ordinary one.
func (t *table) undefer(x *index) {
	x.Deferrable, x.Deferred = false, false
	t.m.Notice("01000", "the key "+syntax.QuoteName(x.name)+" can no longer be deferred: each row is checked at once")
}
