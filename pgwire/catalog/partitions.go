package catalog

import (
	"cmp"
	"slices"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/pgsql/builtin"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// The part numbers of a table's partition key, and of the condition of its bound, in [catalog.definitions].
const (
	keyPart       = -1
	conditionPart = -2
)

// withPartitioning completes the row of pg_class for a table, and adds the rows that relate the table to
// its parent and its partitions. parent may be nil.
func (c *catalog) withPartitioning(t, parent *schema.Table, class Row) Row {
	oid := c.oid("class", t.Name)
	if t.PartitionOf != "" {
		class["relispartition"] = true
		bound := *parent.Partitioning.Bound(t.Name)
		class["relpartbound"] = bound.String()
		c.definitions[[2]int64{oid, conditionPart}] = parent.Partitioning.Condition(bound)
		c.addInheritance(t.Name, parent.Name)
		c.addInheritedIndexes(t, parent)
		c.depend(object{"pg_class", oid}, object{"pg_class", c.oid("class", parent.Name)})
	}
	s := t.Partitioning
	if s == nil {
		return class
	}
	class["relam"] = 0
	class["relhassubclass"] = s.Bounds != nil
	c.definitions[[2]int64{oid, keyPart}] = s.String()
	c.mention(object{"pg_class", oid}, s.String())
	columns := make([]int64, len(s.Keys))
	for i, key := range s.Keys {
		if tokens := syntax.Tokens(key); len(tokens) == 1 {
			columns[i] = place(t, tokens[0].Folded())
		}
	}
	row := Row{"partrelid": oid, "partstrat": strings.ToLower(s.Strategy[:1]), "partnatts": len(s.Keys),
		"partattrs": types.ArrayOf(columns), "partclass": types.ArrayOf(make([]int64, len(s.Keys)))}
	for _, b := range s.Bounds {
		if b.Default {
			row["partdefid"] = c.oid("class", b.Table)
		}
	}
	c.add("pg_partitioned_table", row)
	return class
}

func (c *catalog) addInheritance(child, parent string) {
	c.add("pg_inherits", Row{"inhrelid": c.oid("class", child), "inhparent": c.oid("class", parent), "inhseqno": 1})
}

// addInheritedIndexes relates each index of a parent to one of its partition that has the same definition.
func (c *catalog) addInheritedIndexes(t, parent *schema.Table) {
	own := t.Indexes()
	for _, x := range parent.Indexes() {
		i := slices.IndexFunc(own, func(y schema.Index) bool {
			return x.Unique == y.Unique && x.Source == y.Source && slices.Equal(x.Keys, y.Keys)
		})
		if i >= 0 {
			c.addInheritance(namespace.Beside(t.Name, own[i].Name), namespace.Beside(parent.Name, x.Name))
			own = slices.Delete(own, i, i+1)
		}
	}
}

// partitionAncestors returns a table or an index of a partition tree and those above it, as an array that
// the binder expands. It is empty for other relations.
func (c *query) partitionAncestors(a builtin.Args) any {
	// lookUp returns a column of the first row of a relation that has an OID as its key, or 0.
	lookUp := func(relation, key string, oid int64, column string) int64 {
		r := relations()[relation]
		set := c.rowsOf(r)
		found := set.index(r.places[key])[oid]
		if found == nil {
			return 0
		}
		return types.Int(set.rows[found[0]][r.places[column]])
	}

	first := types.Int(a[0])
	var oids []int64
	for oid := first; oid != 0; oid = lookUp("pg_inherits", "inhrelid", oid, "inhparent") {
		oids = append(oids, oid)
	}

	table := cmp.Or(lookUp("pg_index", "indexrelid", first, "indrelid"), first)
	if len(oids) < 2 && lookUp("pg_partitioned_table", "partrelid", table, "partrelid") == 0 {
		return "[]"
	}
	return types.ArrayOf(oids)
}
