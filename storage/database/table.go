package database

import (
	"context"
	"errors"
	"runtime"
	"strconv"
	"strings"

	lib "modernc.org/sqlite/lib"

	"trivet/internal/pgsql/mailview"
	"trivet/internal/storage/cptr"
	"trivet/internal/storage/pages"
)

// Table is a read-only virtual table implemented in Go. SQL can reach only the rows that it
// returns.
type Table struct {
	Name    string
	Columns []TableColumn
	// Rows returns at least the rows that satisfy the query's constraints. It may return more,
	// because SQLite checks each again.
	Rows func(ctx context.Context, q TableQuery) (TableRows, error)
	// Large makes the table the outer loop of a join in which no key decides.
	Large bool
	// Hashes promises that Rows answers repeated equalities from a hash index.
	Hashes bool
	// Done, if not nil, is called at the end of each statement.
	Done func()
}

// TableColumn is a column of a [Table].
type TableColumn struct {
	Name string
	Type string // as declared
	// Key estimates the fraction of rows that have any one value in this column. 0 means that
	// it has no index: the table is told only of equalities.
	Key float64
	// Searchable has the table also told of [OpLike], [OpGlob] and [OpIn] on a column without Key.
	Searchable bool
	// Sortable promises that Rows heeds [TableQuery].Sorted for this column.
	Sortable bool
	// Argument marks a hidden column that is a required argument of a table-valued function.
	Argument bool
	// Caseless gives the column the collation of addresses. The table is told of values in lower case.
	Caseless bool
	// Lowered gives the column its text in lower case.
	Lowered bool
	// Several says that a row has several values in the column, of which it shows one. The table is told of every
	// equality with constants, by [OpHas] or [OpIn], and must show a value that satisfies it.
	Several bool
	// LowerOf, if set, gives this column the text of that one in lower case.
	LowerOf *int
}

// Op is the comparison operator of a constraint.
type Op byte

// The comparisons.
const (
	OpEqual Op = iota
	OpLess
	OpAtMost
	OpGreater
	OpAtLeast
	OpLike
	OpGlob
	OpIn        // the value is a []Value
	OpEqualFold // ignores case; only on a column without Key
	OpHas       // see [TableColumn.Several]
)

// Constraint is a condition on rows: Column Op Value.
type Constraint struct {
	Column int
	Op     Op
	Value  Value
}

// TableQuery describes a scan of a table.
type TableQuery struct {
	Constraints []Constraint
	// Sorted asks for all rows in ascending order of the one column that is needed, NULL first.
	Sorted bool
	used   uint64
}

// Needs reports whether the values of a column are needed.
func (q TableQuery) Needs(column int) bool { return q.used&(1<<min(column, 63)) != 0 }

// Equal returns the value of an equality constraint on a column, if there is one.
func (q TableQuery) Equal(column int) (Value, bool) {
	for _, c := range q.Constraints {
		if c.Column == column && c.Op == OpEqual {
			return c.Value, true
		}
	}
	return nil, false
}

// TableRows iterates over rows. It is used by one goroutine.
//
// It should also have a method RowID() int64, which identifies the current row among all scans of
// a statement. SQLite relies on that to merge the scans of an OR, and for a RIGHT or FULL JOIN.
type TableRows interface {
	// Next advances to the next row, initially the first. It returns false at the end.
	Next() (bool, error)
	// Value returns a column of the current row.
	Value(column int) (Value, error)
}

// Views returns a read-only in-memory database with the given virtual tables and CREATE VIEW
// statements.
func (e *Engine) Views(tables []Table, views []string) *Database {
	d := &Database{engine: e, tables: tables, views: views}
	d.writer.d = d
	return d
}

// tableModule is the name of the virtual table module.
const tableModule = "trivet"

// openTables opens a read-only connection in memory, with the tables and views of [Engine.Views].
func (d *Database) openTables() (*conn, error) {
	c, err := openConn(":memory:", lib.SQLITE_OPEN_READWRITE|lib.SQLITE_OPEN_CREATE, pages.ReaderFS())
	if err != nil {
		return nil, err
	}

	c.tableSet = tableSets.Add(&tableSet{c, d.tables, lib.SQLITE_VTAB_INNOCUOUS})
	err = errors.Join(c.setModule(tableModule, declaredModule, c.tableSet), c.addMayMatch())

	statements := make([]string, 0, len(d.tables)+len(d.views)+4)
	for _, t := range d.tables {
		statements = append(statements, `CREATE VIRTUAL TABLE "`+t.Name+`" USING `+tableModule)
	}

	statements = append(append(statements, d.views...), "PRAGMA temp_store=FILE", "PRAGMA cache_size=-2048", "PRAGMA query_only=ON")
	for _, sql := range statements {
		if err == nil {
			err = c.exec(sql)
		}
	}

	if err != nil {
		return nil, errors.Join(err, c.close())
	}

	for _, sql := range statements { // do not cache them
		c.forget(sql)
	}

	c.restrict()
	return c, nil
}

// declaration returns the table's CREATE TABLE statement.
func (t *Table) declaration() string {
	var b strings.Builder
	b.WriteString("CREATE TABLE x (")
	for i, c := range t.Columns {
		if i > 0 {
			b.WriteString(", ")
		}
		b.WriteString(`"` + c.Name + `" ` + c.Type)
		if c.Argument {
			b.WriteString(" HIDDEN")
		}
		if c.Caseless {
			b.WriteString(" COLLATE " + mailview.AddressCollation)
		}
	}
	return b.String() + ")"
}

// tableSet holds the virtual tables of one connection or statement.
type tableSet struct {
	c      *conn
	tables []Table
	trust  int32 // SQLITE_VTAB_INNOCUOUS if views and triggers may use them
}

// connectedTable is a table within one connection.
type connectedTable struct {
	set   *tableSet
	table *Table
}

// text encodes a query without its values, for SQLite to keep in the prepared statement: the needed
// columns, and the constraints in argument order.
func (q TableQuery) text() string {
	b := strconv.AppendUint(nil, q.used, 36)
	for _, c := range q.Constraints {
		b = strconv.AppendInt(append(b, ' '), int64(c.Column), 36)
		b = strconv.AppendInt(append(b, ' '), int64(c.Op), 36)
	}
	return string(b)
}

// queryOf decodes the result of text.
func queryOf(text string) (q TableQuery) {
	next := func() (n uint64) {
		word, rest, _ := strings.Cut(text, " ")
		text = rest
		n, _ = strconv.ParseUint(word, 36, 64) // text produced it
		return n
	}

	q.used = next()
	for text != "" {
		c := Constraint{Column: int(next())}
		c.Op = Op(next())
		q.Constraints = append(q.Constraints, c)
	}
	return q
}

// scan is a cursor over a table.
type scan struct {
	at   *connectedTable
	rows TableRows
	end  bool
	row  int64

	pinner runtime.Pinner // SQLite's cursor has the scan's address
}

var (
	tableSets       cptr.Handles[*tableSet]
	connectedTables cptr.Handles[*connectedTable]
	scans           cptr.Handles[*scan]
)

// failed records the error of a callback, to be returned for the statement.
func (s *tableSet) failed(err error) int32 {
	if s.c.running != nil && s.c.running.Err() != nil {
		return lib.SQLITE_INTERRUPT
	}
	s.c.cause = err
	return lib.SQLITE_ERROR
}

// context returns the running statement's context.
func (s *tableSet) context() context.Context {
	if s.c.running == nil {
		return context.Background()
	}
	return s.c.running
}

// endStatement tells the connection's virtual tables, if any, that a statement has ended.
func (c *conn) endStatement() {
	c.running = nil
	if c.tableSet == 0 {
		return
	}

	for _, t := range tableSets.Of(c.tableSet).tables {
		if t.Done != nil {
			t.Done()
		}
	}
}
