package catalog

import (
	"fmt"
	"hash/maphash"

	"zombiezen.com/go/sqlite"

	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// read is the state of a cursor on a table of the database.
type read struct {
	size     int64   // of the rows, in bytes
	complete bool    // the rows are those of the whole table
	ids      []int64 // of the rows; nil until they are needed
}

// checkColumns refuses the columns of a database's table that only the database can compare. Bit i
// of used stands for column i, and the last bit for all later ones.
func (v *virtualTable) checkColumns(used uint64) error {
	for i, c := range v.table.Columns {
		collated := c.Type.Collation() != "" || v.table.Clause(c, syntax.Collate) != nil
		if v.set == nil && collated && used>>min(i, 63)&1 != 0 {
			return pgsql.Unsupported(fmt.Sprintf("using column %q of type %s together with the "+
				"system catalogues or their functions", c.Name, c.Type), "use a separate statement")
		}
	}
	return nil
}

// keyOrder returns a clause that sorts a database's table as wanted, if that is by a numeric primary
// key, and otherwise "". As with PostgreSQL's index, a LIMIT then ends the calls in a condition.
func (v *virtualTable) keyOrder(wanted []sqlite.IndexOrderBy) string {
	if v.set != nil || len(wanted) != 1 || wanted[0].Column < 0 {
		return ""
	}
	c, key := v.table.Columns[wanted[0].Column], v.table.PrimaryKey()
	switch {
	case key == nil || !key.Covers(c.Name) || !isNumeric(c.Type):
		return ""
	case wanted[0].Desc:
		return " ORDER BY " + syntax.QuoteName(c.Name) + " DESC"
	}
	return " ORDER BY " + syntax.QuoteName(c.Name)
}

// readTable returns the rows of a database's table in which a column has the value args[0], or more
// of them.
func (c *cursor) readTable(column int, order string, args []sqlite.Value) (rows [][]any, err error) {
	defer pgsql.Recover(&err)
	if c.read.complete {
		return c.rows, nil
	}
	names := make([]string, len(c.table.Columns))
	for i, column := range c.table.Columns {
		names[i] = column.Name
	}
	sql := "SELECT " + syntax.Identifiers(names) + " FROM " + syntax.QuoteName(c.table.Name)
	var key []any
	switch {
	case column == fullScan:
	case args[0].Type() == sqlite.TypeInteger && isNumeric(c.table.Columns[column].Type):
		key = []any{args[0].Int64()}
	case args[0].Type() == sqlite.TypeText:
		key = []any{args[0].Text()}
	}
	if key != nil {
		sql += " WHERE " + syntax.QuoteName(names[column]) + " = ?"
	}
	c.query.memory.Give(c.read.size)
	c.read = read{complete: key == nil}
	err = c.query.Read(sql+order, key, func(row []any) error {
		if err := c.query.memory.Take(sizeOf(row)); err != nil {
			return err
		}
		rows, c.read.size = append(rows, kept(row)), c.read.size+sizeOf(row)
		return nil
	})
	return rows, err
}

var rowSeed = maphash.MakeSeed()

// identify returns a number for rows[at] that is the same in every lookup that finds the row. Equal
// rows are always found together, so they are numbered consecutively.
func (r *read) identify(rows [][]any, at int) int64 {
	if r.ids == nil {
		count := map[uint64]uint64{}
		for _, row := range rows {
			hash := maphash.String(rowSeed, fmt.Sprintf("%#v", row))
			r.ids = append(r.ids, int64(hash+count[hash]))
			count[hash]++
		}
	}
	return r.ids[at]
}
