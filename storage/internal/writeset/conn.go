package writeset

import "strings"

// Database is the SQLite connection under a [Conn].
type Database interface {
	// Query runs a statement without triggers, foreign keys and checks. row may be nil, and may
	// keep its argument.
	Query(sql string, row func([]any), args ...any) error
	// SchemaStamp returns a value that changes whenever the connection's schema does.
	SchemaStamp() int64
	// Violations and SetViolations access SQLite's counts of violated deferred foreign keys.
	Violations() [2]int64
	SetViolations([2]int64)
}

// Conn is a connection whose changes are recorded.
type Conn struct {
	db      Database
	touched []touch // since the last take
	tables  map[string]*table
	stamp   int64 // of the schema that tables describes
}

// NewConn returns a Conn for db. The caller must report each changed row to [Conn.Touch].
func NewConn(db Database) *Conn { return &Conn{db: db} }

// row identifies a row of a table by its rowid.
type row struct {
	table string
	id    int64
}

// touch records that a row was changed or explicitly locked.
type touch struct {
	row
	inserted bool // the row did not exist before
	lock     Mode // 0 for a change
	whole    bool // the lock is on the table
}

// Touch records that a row is about to be inserted, or else updated or deleted.
func (c *Conn) Touch(table string, id int64, inserted bool) {
	if !strings.HasPrefix(table, "sqlite_") {
		c.touched = append(c.touched, touch{row: row{table, id}, inserted: inserted})
	}
}

// LockRow records an explicit lock on a row.
func (c *Conn) LockRow(table string, id int64, mode Mode) {
	c.touched = append(c.touched, touch{row: row{table, id}, lock: mode})
}

// LockTable records an explicit lock that excludes all other writers of a table.
func (c *Conn) LockTable(table string) {
	c.touched = append(c.touched, touch{row: row{table: table}, lock: Update, whole: true})
}

// Forget discards what was recorded since the last statement of a [Set].
func (c *Conn) Forget() { c.take() }

func (c *Conn) take() []touch {
	touched := c.touched
	c.touched = nil
	return touched
}

// all returns the rows of a query.
func (c *Conn) all(sql string, args ...any) (rows [][]any, err error) {
	err = c.db.Query(sql, func(r []any) { rows = append(rows, r) }, args...)
	return rows, err
}

// one returns the last row of a query, or nil.
func (c *Conn) one(sql string, args ...any) (found []any, err error) {
	err = c.db.Query(sql, func(r []any) { found = r }, args...)
	return found, err
}

// Inserted describes the only row that was inserted since the last [Conn.Forget].
type Inserted struct {
	Table string
	// SQL and Args insert the same values again.
	SQL  string
	Args []any
	// Keyed is true if the table's primary key is its rowid.
	Keyed bool
}

// lastInserted returns the row that a statement has inserted, or nil if it has done anything else.
func (c *Conn) lastInserted(touched []touch) (*Inserted, error) {
	if len(touched) != 1 || !touched[0].inserted {
		return nil, nil
	}
	t, err := c.table(touched[0].table)
	if err != nil || t.opaque {
		return nil, err
	}
	values, err := c.one(t.selectRow, touched[0].id)
	return &Inserted{t.name, t.insertValues, values, t.keyed}, err
}
