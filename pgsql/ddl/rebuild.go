package ddl

import (
	"slices"
	"strings"

	"trivet/internal/pgsql/altertable"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// save gives the table its new definition. values holds the expressions for the columns whose
// values change.
func (a alteration) save(values map[string]string) {
	a.settleKey()
	old := a.lookup(a.t.Name)
	a.t.SQL, a.t.Dependents = a.t.Create(), old.Dependents
	altertable.Change{Old: old, New: a.t, Values: values}.Apply(a.session())
	a.checkReferences(a.t.Name)
}

// createIndex runs CREATE INDEX.
func (m *migration) createIndex(sql string) {
	if !m.db.Large() {
		m.exec(sql)
		return
	}
	tree := pgsql.Must(syntax.Parse(sql))
	d := tree.Root.(*syntax.Definition)
	t := m.table(d.Index.Table.Name).t
	t.Dependents = append(slices.Clip(t.Dependents),
		schema.Object{Kind: "index", Name: d.Names[0].Name, Table: t.Name, SQL: tree.Text(d)})
	altertable.Change{Old: m.lookup(t.Name), New: t}.Apply(m.session())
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
				err := pgsql.Errorf("2BP01", "a foreign key of table %q depends on table %q; drop it first, "+
					"or use CASCADE", child.Name, parent.Name)
				err.Hint = "to rebuild the table and keep the rows that refer to it, put PRAGMA foreign_keys=OFF before"
				pgsql.Abort(err)
			}
			a.save(nil)
		}
	}
}

// lists reports whether the statement names table.
func (m *migration) lists(table string) bool {
	return slices.ContainsFunc(m.Names, func(n *syntax.Name) bool {
		return strings.EqualFold(n.Name, table)
	})
}
