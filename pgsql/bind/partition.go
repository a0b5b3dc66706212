package bind

import (
	"cmp"
	"slices"

	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/partition"
	"trivet/internal/pgsql/pgrewrite"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// The rows of all partitions are stored in their root. This file translates a partition to the rows
// of its root that are within its bounds.

// rootOf returns the table that stores the rows of t, which is t itself unless it is a partition.
func (b *binder) rootOf(t *schema.Table) *schema.Table {
	root, _ := b.Schema.Root(t)
	return root
}

// withinBounds returns the SQL that tests whether a row of the root belongs to t. alias qualifies
// the columns, unless it is empty.
func (b *binder) withinBounds(t *schema.Table, alias string) string {
	root, condition := b.Schema.Root(t)
	return b.nestedExpr(condition, func(inner *binder, x syntax.Node) {
		inner.stored = true
		inner.inBounds = true
		inner.Variable = nil
		inner.scope.relations = []*relation{{name: alias, columns: inner.columnsOf(root)}}
		inner.scope.qualifies = alias != ""
		inner.condition(x)
	})
}

// partitionFilter returns the condition on the root's rows for the table that n names, or "" if n
// means all of them.
func (b *binder) partitionFilter(n *syntax.Name, t *schema.Table, alias string) string {
	switch {
	case t.Partitioning != nil && b.tree.Tokens[n.From-1].Is("ONLY"):
		return "0"
	case t.PartitionOf != "":
		return b.withinBounds(t, alias)
	}
	return ""
}

// readPartition replaces a partition in FROM by a query of its root, and reports whether it did.
func (b *binder) readPartition(n, alias *syntax.Name, t *schema.Table) bool {
	filter := b.partitionFilter(n, t, "")
	if filter == "" {
		return false
	}

	b.Replace(n, "(SELECT *, "+pgrewrite.RowID+" AS "+pgrewrite.RowID+" FROM "+
		syntax.QuoteName(b.rootOf(t).Name)+" WHERE "+filter+")")
	if alias == nil {
		b.Wrap("", n, " AS "+syntax.QuoteName(n.Name))
	}
	return true
}

// asWritten returns the root of t, with the order of columns and the defaults that t has.
func (b *binder) asWritten(t *schema.Table) *schema.Table {
	root := b.rootOf(t)
	if root == t {
		return t
	}

	written := *root
	written.Columns = nil
	for _, own := range t.Columns {
		c := root.Column(own.Name)
		if c == nil {
			continue // the schema has changed, so the statement will be bound again
		}

		if c.Default != own.Default && c.Identity == "" {
			c = new(*c)
			c.Default = cmp.Or(own.Default, "NULL")
		}
		written.Columns = append(written.Columns, c)
	}
	return &written
}

// mayLeaveBounds reports whether a statement writes rows into a partition that may not belong there.
//
// Such a statement runs as a step, which tests each row that it has written.
func (b *binder) mayLeaveBounds(statement syntax.Node) bool {
	n, ok := statement.(*syntax.Change)
	if !ok {
		return false
	}

	t := pgsql.Must(b.findTable(n.Table))
	if t == nil || t.PartitionOf == "" {
		return false
	}

	_, condition := b.Schema.Root(t)
	return n.Verb == "INSERT" ||
		slices.ContainsFunc(t.Mentioned(condition), func(key string) bool { return pgrewrite.Assigns(n, key) })
}

// writtenRowID returns the SQL for the id of a row that was written to t. It fails if the row is
// outside of t's bounds.
func (b *binder) writtenRowID(t *schema.Table) string {
	if t.PartitionOf == "" {
		return pgrewrite.RowID
	}
	failure := schema.Failure("23514",
		"new row for relation "+syntax.QuoteName(schema.Visible(t.Name))+" violates partition constraint")
	return "iif(" + b.withinBounds(t, "") + ", " + pgrewrite.RowID + ", " + failure + ")"
}

// conflictInPartition adds the bounds of t to the target of ON CONFLICT, if that is a unique index
// which only t has. predicate is the target's own condition, or nil.
func (b *binder) conflictInPartition(n *syntax.Change, t *schema.Table, predicate syntax.Node) {
	isTarget := func(x schema.Index) bool {
		enforces := func(o schema.Object) bool { return o.Name == partition.Name(o.Table, namespace.Beside(t.Name, x.Name)) }
		return namesIndex(n, x) && (x.Where == "" || predicate != nil) &&
			slices.ContainsFunc(b.rootOf(t).Dependents, enforces)
	}

	switch {
	case t.PartitionOf == "" || !slices.ContainsFunc(t.Indexes(), isTarget):
	case predicate != nil:
		b.Wrap(b.withinBounds(t, "")+" AND (", predicate, ")")
	case n.Constraint != nil:
		b.Wrap("", syntax.Span{From: n.Constraint.From - 2, To: n.Constraint.To}, " WHERE "+b.withinBounds(t, ""))
	default:
		end := n.Keys[len(n.Keys)-1].To
		b.Wrap("", syntax.Span{From: end, To: end + 1}, " WHERE "+b.withinBounds(t, ""))
	}
}

// namesIndex reports whether the target of ON CONFLICT may be an index. SQLite compares the keys that
// are expressions.
func namesIndex(n *syntax.Change, x schema.Index) bool {
	if n.Constraint != nil {
		return n.Constraint.Name == schema.Visible(x.Name)
	}

	return len(n.Keys) == len(x.Keys) && !slices.ContainsFunc(n.Keys, func(key *syntax.Ordering) bool {
		if name, ok := key.X.(*syntax.Name); ok {
			return !slices.Contains(x.Keys, name.Name)
		}
		return !slices.ContainsFunc(x.Parts, func(k schema.IndexKey) bool { return k.Expr != "" })
	})
}

// partitionAncestors returns the SQL of an array with the result of pg_partition_ancestors.
func (b *binder) partitionAncestors(c invocation) string {
	if !b.databaseIsPostgreSQL() || b.nesting > 0 {
		return "'[]'" // the other dialects have no partitions, and a view of an earlier release keeps its result
	}
	if b.System == nil {
		b.check(c, pgsql.Unsupported(c.name+"() in this place", "call it in a statement of its own"))
	}

	b.useCatalog()
	b.apply(c, b.System.Signature(c.name), types.Strict)
	return call(c.name, b.sqls(c.args)...)
}
