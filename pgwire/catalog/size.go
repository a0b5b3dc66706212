package catalog

import (
	"trivet/pgsql"
	"trivet/pgsql/builtin"
	"trivet/pgsql/types"
)

// Conditions on sqlite_schema for the B-trees of the relation ?1.
const (
	ownPages   = "name = ?1"
	indexPages = "type = 'index' AND tbl_name = ?1"
)

// sizeOf returns a function that adds up the bytes of some B-trees of a relation.
func (c *query) sizeOf(condition string) func(builtin.Args) any {
	return func(a builtin.Args) (size any) {
		relation := c.catalog().stored[types.Int(a[0])]
		if relation.kind != "class" || c.Read == nil || c.catalog().allViews {
			return nil
		}
		if len(a) > 1 && a.Text(1) != "main" { // PostgreSQL's maps of free space and visibility
			return 0
		}

		sql := "SELECT coalesce(sum(pg_btree_size(name)), 0) FROM sqlite_schema WHERE rootpage > 0 AND (" + condition + ")"
		pgsql.Abort(c.Read(sql, []any{relation.name}, func(row []any) error {
			size = row[0]
			return nil
		}))
		return size
	}
}
