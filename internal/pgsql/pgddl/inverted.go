package pgddl

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"trivet/internal/pgsql/altertable"
	"trivet/internal/pgsql/gin"
	"trivet/internal/pgsql/zoned"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// invertedFor returns the inverted index that serves a key of an index with one of [searchMethods], or
// the reason why there is none. GiST has the operators of GIN for these types.
func (t *table) invertedFor(x *index, k schema.IndexKey) (_ gin.Index, obstacle string) {
	sql, of := t.keyValue(k)
	switch {
	case x.Method != "gin" && x.Method != "gist":
		obstacle = "the method " + x.Method + " is not supported; use btree"
	case gin.KindOf(of) == "":
		obstacle = "the method " + x.Method + " is not supported for the type " + of.Unsized().String()
	case t.PartitionOf != "":
		obstacle = "its table is a partition; index and query the partitioned table"
	case altertable.IsTemporary(t.Name):
		obstacle = "its table is temporary"
	case x.Predicate != "" && k.Column == "": // all rows get entries, and the expression may fail for the others
		obstacle = "it has both an expression and WHERE; omit WHERE"
	case t.Column("_rowid_") != nil:
		obstacle = "its table has a column _rowid_"
	}
	return gin.Index{Table: t.Name, Kind: gin.KindOf(of), Value: sql}, obstacle
}

// warnUnlessBuilt tells the client of each key of a new index that will not speed up searches.
func (t *table) warnUnlessBuilt(x *index) {
	for _, k := range x.searchKeys() {
		if _, obstacle := t.invertedFor(x, k); obstacle != "" {
			t.m.Notice("01000", fmt.Sprintf("index %q is recorded but not built for %s, so searches scan the table: %s",
				x.name, k, obstacle))
		}
	}
}

// searchKeys returns the keys of an index unless it is a B-tree.
func (x *index) searchKeys() []schema.IndexKey {
	if slices.Contains(searchMethods, x.Method) {
		return x.Parts
	}
	return nil
}

func hasInverted(list []gin.Index, x gin.Index) bool {
	return slices.ContainsFunc(list, func(other gin.Index) bool { return other.Kind == x.Kind && other.Covers(x.Value) })
}

// withInverted makes a change of the stored table, and gives it the inverted indexes that its definition
// needs. A change that writes the rows anew loses the triggers, so those indexes are built again.
func (t *table) withInverted(change func()) {
	var wanted, before []gin.Index
	for _, x := range t.indexes {
		for _, k := range x.searchKeys() {
			if one, obstacle := t.invertedFor(x, k); obstacle == "" && !hasInverted(wanted, one) {
				wanted = append(wanted, one)
			}
		}
	}
	if t.old != nil {
		before = gin.Of(t.old.Dependents)
	}
	change()
	if wanted == nil && before == nil {
		return
	}
	intact := gin.Of(t.m.stored(t.Name).Dependents)
	for _, x := range before {
		if !hasInverted(intact, x) || !hasInverted(wanted, x) {
			t.m.runUnchecked(x.Drop())
		}
	}
	for _, x := range wanted {
		if !hasInverted(intact, x) {
			x.Name = gin.NameOf(t.m.newID())
			t.m.runUnchecked(x.Create())
		}
	}
}

// newID returns a positive random number, which is the same if the statement is run again.
func (m *migration) newID() int64 {
	id := 1 + rand.New(rand.NewPCG(m.Seed(), m.counters)).Int64N(1<<53)
	m.counters++
	return id
}

// runUnchecked runs statements that a transaction must repeat to restore itself, as it does DDL.
func (m *migration) runUnchecked(statements []string) {
	for _, sql := range statements {
		pgsql.Must(m.Run(altertable.Step{SQL: sql, Unchecked: true}))
	}
}

func (m *migration) dropInverted(t *schema.Table) {
	for _, x := range gin.Of(t.Dependents) {
		m.runUnchecked(x.Drop())
	}
}

// empty deletes all rows of a table.
func (m *migration) empty(t *schema.Table) {
	altertable.Empty(m, t)
	for _, x := range gin.Of(t.Dependents) {
		m.runUnchecked(append(x.Drop(), x.Create()...))
	}
}

// reindex builds those indexes of tables anew that can be outdated: the ones that use a time zone, and the inverted
// ones, also if they were only recorded. nil stands for all tables.
func (m *migration) reindex(tables []*schema.Table) {
	if tables == nil {
		tables = m.mentioning("")
	}
	for _, stored := range tables {
		m.reindexZoned(stored)
		if m.schema().IsPostgreSQL() && slices.ContainsFunc(stored.Indexes(), func(x schema.Index) bool { return slices.Contains(searchMethods, x.Method) }) {
			t := m.edit(stored)
			for _, x := range t.indexes {
				t.warnUnlessBuilt(x)
			}
			t.withInverted(func() { m.dropInverted(t.old) })
		}
	}
}

// reindexZoned includes the partitions of a table.
func (m *migration) reindexZoned(t *schema.Table) {
	if t.PartitionOf != "" {
		t = m.root(t.Name) // it has the rows and the indexes
	}

	for _, use := range zoned.In(m.schema(), t) {
		if use.Kind == zoned.Index {
			m.exec("REINDEX main." + syntax.QuoteName(use.Name))
		}
	}
}

// readReindex reads what follows REINDEX INDEX.
func readReindex(r *reader) statement {
	r.Accept("CONCURRENTLY")
	name := r.name()
	return func(m *migration) {
		m.Complete("REINDEX")
		if !m.schema().IsPostgreSQL() {
			m.reindex(nil)
		} else if t := m.tableOfIndex(name); t != nil {
			m.reindex([]*schema.Table{t})
		}
	}
}
