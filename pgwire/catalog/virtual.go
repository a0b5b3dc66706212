package catalog

import (
	"slices"
	"strconv"
	"strings"
	"sync"

	"zombiezen.com/go/sqlite"

	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// rowSet holds the rows of a relation. It is safe for concurrent use once it is filled.
type rowSet struct {
	rows [][]any

	mu      sync.Mutex
	indexes map[int]map[any][]int32 // positions of the rows, by column and value
}

// index returns the index of a column, and builds it if necessary.
func (s *rowSet) index(column int) map[any][]int32 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.indexes[column] == nil {
		index := map[any][]int32{}
		for i, row := range s.rows {
			if _, blob := row[column].([]byte); !blob {
				index[row[column]] = append(index[row[column]], int32(i))
			}
		}
		if s.indexes == nil {
			s.indexes = map[int]map[any][]int32{}
		}
		s.indexes[column] = index
	}
	return s.indexes[column]
}

// sizeOf returns the approximate memory of a row, in bytes.
func sizeOf(row []any) int64 {
	size := 24 + 16*len(row)
	for _, v := range row {
		switch v := v.(type) {
		case string:
			size += len(v)
		case []byte:
			size += len(v)
		}
	}
	return int64(size)
}

// createTables provides a virtual table for each relation of a plan. Unless fill is set, they are
// empty.
func (c *query) createTables(plan *bind.Plan, fill bool) {
	provided := map[*schema.Table]bool{}
	// SQLite finds a module's own table under any qualifier, and needs no DDL for it. A table of the
	// database is created instead, so that it can hide a relation of information_schema.
	provide := func(t *schema.Table, own bool, rows func() *rowSet) {
		if provided[t] {
			return
		}
		provided[t] = true
		v, module := &virtualTable{query: c, table: t, set: &rowSet{}}, t.Name
		if fill {
			v.set = rows()
		}
		if !own {
			module = "table_" + strconv.Itoa(len(provided))
		}
		pgsql.Abort(c.conn.SetModule(module, &sqlite.Module{Connect: v.connect, UseConnectAsCreate: true}))
		if !own {
			c.exec("CREATE VIRTUAL TABLE IF NOT EXISTS " + syntax.QuoteName(t.Name) + " USING " + module)
		}
	}
	for _, name := range plan.Relations {
		if r := relations()[name]; r != nil {
			provide(&r.Table, true, func() *rowSet { return c.rowsOf(r) })
		} else {
			provide(counterTable(name), true, func() *rowSet { return c.counterOf(name) })
		}
	}
	for _, t := range plan.Tables {
		provide(t, false, func() *rowSet { return nil })
	}
}

// withoutNamespaces removes the first part from names of columns such as pg_catalog.pg_class.oid,
// since the connection has no such database.
func withoutNamespaces(sql string) string {
	var out strings.Builder
	tokens, end := syntax.Tokens(sql), 0
	for i, t := range tokens {
		if i+3 < len(tokens) && tokens[i+1].Is(".") && tokens[i+3].Is(".") && t.Pos >= end {
			out.WriteString(sql[end:t.Pos])
			end = tokens[i+1].End()
		}
	}
	return out.String() + sql[end:]
}

// rowsOf returns the rows of a catalogue relation.
func (c *query) rowsOf(r *relation) *rowSet {
	if c.Rows[r.Name] == nil {
		switch set := c.catalog().rows[r.Name]; {
		case set == nil:
		case r.Name == "pg_sequences":
			return c.withLastValues(r, set)
		case r.Name == "pg_proc":
			return c.withBuiltInFunctions(set)
		default:
			return set
		}
	}
	set := &rowSet{}
	for _, row := range append(c.derivedRows(r.Name), c.serverRows(r.Name)...) {
		values := r.values(row, c.Database, "public")
		pgsql.Abort(c.memory.Take(sizeOf(values)))
		set.rows = append(set.rows, values)
	}
	return set
}

// serverRows returns the rows that the session supplies for a relation.
func (c *query) serverRows(name string) []Row {
	if c.server[name] == nil && c.Rows[name] != nil {
		c.server[name] = pgsql.Must(c.Rows[name]())
		if name == "pg_roles" && c.dumping() {
			c.server[name] = append(c.server[name],
				Row{"oid": databaseOwnerOID, "rolname": databaseOwner})
		}
	}
	return c.server[name]
}

func (v *virtualTable) connect(*sqlite.Conn, *sqlite.VTableConnectOptions) (
	sqlite.VTable, *sqlite.VTableConfig, error,
) {
	columns := make([]string, len(v.table.Columns))
	for i, column := range v.table.Columns {
		columns[i] = syntax.QuoteName(column.Name)
		switch {
		case isNumeric(column.Type), column.Type.IsReference():
			columns[i] += " NUMERIC"
		case column.Type.Known() && !column.Type.Is(types.Bytea):
			columns[i] += " TEXT"
		}
		if column.Hidden {
			columns[i] += " HIDDEN"
		}
	}
	return v, &sqlite.VTableConfig{
		Declaration: "CREATE TABLE x (" + strings.Join(columns, ", ") + ")"}, nil
}

// virtualTable shows a query the rows of a catalogue relation, or of a table of the database.
type virtualTable struct {
	query *query
	table *schema.Table
	set   *rowSet // nil for a table of the database
}

// fullScan is the number of the plan that reads all rows. Any other is the column to look up.
const fullScan = -1

// BestIndex chooses the equality that leaves the fewest rows. SQLite tests every condition again.
func (v *virtualTable) BestIndex(in *sqlite.IndexInputs) (*sqlite.IndexOutputs, error) {
	if err := v.checkColumns(in.ColumnsUsed); err != nil {
		v.query.fail(err)
		return nil, err
	}
	out := &sqlite.IndexOutputs{ID: sqlite.IndexID{Num: fullScan},
		EstimatedRows: v.estimate(fullScan)}
	for i, k := range in.Constraints {
		if !k.Usable || k.Op != sqlite.IndexConstraintEq || k.Column < 0 ||
			k.Collation != "BINARY" || v.estimate(k.Column) >= out.EstimatedRows {
			continue
		}
		out.ID.Num, out.EstimatedRows = int32(k.Column), v.estimate(k.Column)
		out.ConstraintUsage = make([]sqlite.IndexConstraintUsage, i+1)
		out.ConstraintUsage[i].ArgvIndex = 1
	}
	out.ID.String = v.keyOrder(in.OrderBy)
	out.OrderByConsumed = out.ID.String != ""
	out.EstimatedCost = float64(out.EstimatedRows)
	return out, nil
}

// estimate returns the expected number of rows of a plan, and at least 1.
func (v *virtualTable) estimate(column int) int64 {
	switch {
	case v.set != nil && column == fullScan:
		return int64(len(v.set.rows)) + 1
	case v.set != nil:
		return int64(len(v.set.rows)/max(len(v.set.index(column)), 1)) + 1
	case column == fullScan:
		return 1_000_000
	case v.table.Columns[column] == v.table.Key():
		return 10
	}
	return 10_000
}

func (v *virtualTable) Open() (sqlite.VTableCursor, error) { return &cursor{virtualTable: v}, nil }
func (*virtualTable) Disconnect() error                    { return nil }
func (*virtualTable) Destroy() error                       { return nil }

// cursor visits rows[at:], or the rows at positions[at:] if indexed is set.
type cursor struct {
	*virtualTable
	rows      [][]any
	positions []int32
	indexed   bool
	at        int
	read      read
}

func (c *cursor) Filter(plan sqlite.IndexID, args []sqlite.Value) (err error) {
	column := int(plan.Num)
	c.at, c.indexed = 0, false
	if c.set == nil {
		c.rows, err = c.readTable(column, plan.String, args)
		c.query.fail(err)
		return err
	}
	c.rows = c.set.rows
	if column == fullScan {
		return nil
	}
	// A value of another storage class may be equal after conversion, so it uses no index.
	t := c.table.Columns[column].Type
	switch kind, numbers := args[0].Type(), isNumeric(t) || t.IsReference(); {
	case kind == sqlite.TypeNull:
		c.rows = nil
	case kind == sqlite.TypeInteger && numbers && !t.Is(types.Float4, types.Float8):
		c.positions, c.indexed = c.set.index(column)[args[0].Int64()], true
	case kind == sqlite.TypeText && !numbers:
		c.positions, c.indexed = c.set.index(column)[args[0].Text()], true
	}
	return nil
}

func (c *cursor) position() int {
	if c.indexed {
		return int(c.positions[c.at])
	}
	return c.at
}

func (c *cursor) EOF() bool {
	if c.indexed {
		return c.at >= len(c.positions)
	}
	return c.at >= len(c.rows)
}

func (c *cursor) Next() error {
	c.at++
	return nil
}

func (c *cursor) Column(i int, _ bool) (sqlite.Value, error) {
	switch v := c.rows[c.position()][i].(type) {
	case int64:
		return sqlite.IntegerValue(v), nil
	case float64:
		return sqlite.FloatValue(v), nil
	case string:
		return sqlite.TextValue(v), nil
	case []byte:
		return sqlite.BlobValue(v), nil
	}
	return sqlite.Value{}, nil
}

// RowID identifies a row across the lookups that SQLite makes for OR and for RIGHT JOIN.
func (c *cursor) RowID() (int64, error) {
	if c.set == nil {
		return c.read.identify(c.rows, c.at), nil
	}
	return int64(c.position()), nil
}

func (c *cursor) Close() error {
	c.query.memory.Give(c.read.size)
	return nil
}

// kept returns a copy of a row that the database may reuse.
func kept(row []any) []any {
	row = slices.Clone(row)
	for i, v := range row {
		if blob, ok := v.([]byte); ok {
			row[i] = slices.Clone(blob)
		}
	}
	return row
}
