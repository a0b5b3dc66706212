package removal

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// Row maps column names to values: nil, int64, float64, string or []byte.
type Row map[string]any

// Int returns the value of an integer column.
func (r Row) Int(column string) int64 {
	n, _ := r[column].(int64)
	return n
}

// Text returns the value of a text column.
func (r Row) Text(column string) string {
	s, _ := r[column].(string)
	return s
}

func (r Row) values(columns []string) (values []any) {
	for _, column := range columns {
		values = append(values, r[column])
	}
	return values
}

// texts returns the row's text values in lower case, one on each line.
func (r Row) texts() string {
	var all strings.Builder
	for _, column := range slices.Sorted(maps.Keys(r)) {
		all.WriteString(strings.ToLower(r.Text(column)) + "\n")
	}
	return all.String()
}

// without returns the columns whose values differ from those in other.
func (r Row) without(other Row) Row {
	r = maps.Clone(r)
	maps.DeleteFunc(r, func(column string, v any) bool { return reflect.DeepEqual(v, other[column]) })
	return r
}

// over returns the row with its missing columns taken from base. A nil row stays nil.
func (r Row) over(base Row) Row {
	if r == nil {
		return nil
	}
	all := maps.Clone(base)
	maps.Copy(all, r)
	return all
}

// table reads and writes the rows of any table.
type table struct {
	engine.Table
	columns, key []string
	defaults     Row
}

func describe(c *engine.Conn, declared engine.Table) (*table, error) {
	tb := &table{Table: declared}
	var defaults []string
	err := c.Rows("SELECT name, pk, dflt_value FROM pragma_table_info(?) ORDER BY cid",
		func(st *sqlite.Stmt) bool {
			tb.columns = append(tb.columns, st.ColumnText(0))
			if st.ColumnBool(1) {
				tb.key = append(tb.key, st.ColumnText(0))
			}
			defaults = append(defaults, cmp.Or(st.ColumnText(2), "NULL"))
			return true
		}, tb.Name)
	if err == nil {
		tb.defaults, err = tb.query(c, "SELECT "+strings.Join(defaults, ", "))
	}
	return tb, err
}

// query returns the first row of a query for all columns, or nil.
func (tb *table) query(c *engine.Conn, sql string, args ...any) (row Row, err error) {
	_, err = c.Row(sql, func(st *sqlite.Stmt) {
		row = Row{}
		for i, column := range tb.columns {
			row[column] = columnValue(st, i)
		}
	}, args...)
	return row, err
}

func columnValue(st *sqlite.Stmt, i int) any {
	switch st.ColumnType(i) {
	case sqlite.TypeInteger:
		return st.ColumnInt64(i)
	case sqlite.TypeFloat:
		return st.ColumnFloat(i)
	case sqlite.TypeText:
		return st.ColumnText(i)
	case sqlite.TypeBlob:
		return append([]byte{}, engine.ColumnBytes(st, i)...)
	}
	return nil
}

func (tb *table) byKey() string {
	return " FROM " + tb.Name + ` WHERE "` + strings.Join(tb.key, `" = ? AND "`) + `" = ?`
}

// find returns the stored row with the primary key of like, or nil.
func (tb *table) find(c *engine.Conn, like Row) (Row, error) {
	return tb.query(c, "SELECT *"+tb.byKey(), like.values(tb.key)...)
}

func (tb *table) delete(c *engine.Conn, row Row) error {
	_, err := c.Exec("DELETE"+tb.byKey(), row.values(tb.key)...)
	return err
}

// insert adds a row, and reports false if that would violate a constraint.
func (tb *table) insert(c *engine.Conn, row Row) (bool, error) {
	n, err := c.Exec("INSERT OR IGNORE INTO "+tb.Name+" VALUES (?"+
		strings.Repeat(", ?", len(tb.columns)-1)+")", row.values(tb.columns)...)
	return n > 0, err
}
