package schema

import "trivet/pgsql"

// Root returns the table that stores the rows of t, which is t unless that is a partition. The
// condition selects those rows, in PostgreSQL's dialect. Root fails through [pgsql.Abort].
func (s *Schema) Root(t *Table) (root *Table, condition string) {
	if t.PartitionOf == "" {
		return t, "true"
	}
	parent := pgsql.Must(s.Table(t.PartitionOf))
	if parent == nil || parent.Partitioning.Bound(t.Name) == nil { // it is from another version
		pgsql.Abort(pgsql.Errorf("40001", "partition %q was changed meanwhile; try again", Visible(t.Name)))
	}
	root, condition = s.Root(parent)
	return root, condition + " AND " + parent.Partitioning.Condition(*parent.Partitioning.Bound(t.Name))
}
