package ddl

import (
	"cmp"
	"slices"
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// rebuild recreates the table from its new definition, with its rows, indexes, triggers and
// counter. values holds the expressions for columns whose values change.
//
// The old table is renamed without updating foreign keys and views, so they then refer to the new
// one.
func (a alteration) rebuild(values map[*schema.Column]string) {
	a.settleKey()
	old, aside := a.lookup(a.t.Name), a.freeName("trivet_rebuilt")
	var columns, sources []string
	if a.hasOwnRowid() && old.Column("rowid") == nil {
		columns, sources = []string{"rowid"}, []string{"rowid"}
	}
	for _, c := range a.t.Stored() {
		if old.Column(c.Name) != nil {
			columns = append(columns, c.Name)
			sources = append(sources, cmp.Or(values[c], syntax.QuoteName(c.Name)))
		}
	}
	name := syntax.QuoteName(a.t.Name)
	a.unchecked("ALTER TABLE " + name + " RENAME TO " + aside)
	a.exec(a.t.Create())
	if a.lookup("sqlite_sequence") != nil {
		a.exec("UPDATE sqlite_sequence SET name = ? WHERE name = ?", a.t.Name, aside)
	}
	a.unchecked("INSERT OR ABORT INTO " + name + " (" + syntax.Identifiers(columns) + ") SELECT " +
		strings.Join(sources, ", ") + " FROM " + aside + " AS " + name)
	a.unchecked("DROP TABLE " + aside)
	for _, o := range old.Dependents {
		a.exec(o.SQL)
	}
	a.checkReferences(a.t.Name)
}

// hasOwnRowid reports whether the table has a rowid that is not an alias of a column.
func (a alteration) hasOwnRowid() bool {
	key := a.t.Key()
	return (key == nil || !strings.EqualFold(key.Declared, "integer")) &&
		a.t.Column("rowid") == nil &&
		!strings.Contains(strings.ToUpper(a.t.Options), "ROWID")
}

// checkReferences verifies a table's foreign keys. It runs as a step, so that the check is repeated
// if the transaction is replayed.
func (m *migration) checkReferences(table string) {
	m.exec("SELECT 1 FROM pragma_foreign_key_check(?) LIMIT 1", table)
	if m.flush() > 0 {
		fail("23503", "a row of table %q violates a foreign key constraint", table)
	}
}

// referrers returns the other tables that have a foreign key to parent.
func (m *migration) referrers(parent string) (children []*schema.Table) {
	for _, o := range pgsql.Must(m.schema().Objects(`type = 'table' AND name <> ?1 COLLATE NOCASE
		AND EXISTS (SELECT 1 FROM pragma_foreign_key_list(sqlite_schema.name)
			WHERE "table" = ?1 COLLATE NOCASE)`, parent)) {
		children = append(children, m.schema().Describe(o))
	}
	return children
}

// release drops the foreign keys to a column of parent, or to the whole table if column is empty.
// Without cascade it fails if there are any.
func (m *migration) release(parent *schema.Table, column string, cascade bool) {
	key := m.lookup(parent.Name).PrimaryKey()
	refers := func(c *schema.Constraint) bool {
		named := func(name string) bool { return strings.EqualFold(name, column) }
		return strings.EqualFold(c.Parent, parent.Name) && (column == "" ||
			slices.ContainsFunc(c.ParentColumns, named) || c.ParentColumns == nil &&
			key.Covers(column))
	}
	for _, child := range m.referrers(parent.Name) {
		if child.Opaque && !m.lists(child.Name) { // it cannot be rebuilt without its key
			fail("2BP01", "a foreign key of table %q depends on table %q; drop that table first",
				child.Name, parent.Name)
		}
		if a := (alteration{m, child}); !m.lists(child.Name) && a.removeAll(refers) {
			if !cascade {
				fail("2BP01", "a foreign key of table %q depends on table %q; drop it first, "+
					"or use CASCADE", child.Name, parent.Name)
			}
			a.rebuild(nil)
		}
	}
}

// lists reports whether the statement names table.
func (m *migration) lists(table string) bool {
	return slices.ContainsFunc(m.Names, func(n *syntax.Name) bool {
		return strings.EqualFold(n.Name, table)
	})
}
