package database

import (
	"trivet/internal/pgsql/sqlfunc"
	"trivet/internal/storage/sqlhook"
)

// Value is the value of a column or a parameter: nil, int64, float64, string or []byte. A parameter
// may also be a bool.
type Value = any

// Column is a column of a result.
type Column struct {
	Name     string `cbor:"1,keyasint"`
	Declared string `cbor:"2,keyasint,omitempty"` // the type as written in its table; empty for an expression
	// PostgreSQL means that Declared is the column's type in a database of that dialect.
	PostgreSQL bool `cbor:"-"`
}

// IsJSON reports whether the column's values are certain to be JSON texts.
func (c Column) IsJSON() bool { return c.PostgreSQL && (c.Declared == "json" || c.Declared == "jsonb") }

// Sink receives the rows of a result. An error from it aborts the statement, unless that is committed: see [RowsLost].
type Sink interface {
	// Columns is called once before any row.
	Columns([]Column) error
	// Row is called for each row. The slice is reused, but the values in it are not.
	Row([]Value) error
}

// Outcome is the result of a statement, apart from its rows.
type Outcome struct {
	Kind         StatementKind   `cbor:"1,keyasint"`
	Rows         int64           `cbor:"2,keyasint,omitempty"` // rows returned
	Changed      int64           `cbor:"3,keyasint,omitempty"` // rows inserted, updated or deleted, without those of triggers
	LastInsertID int64           `cbor:"4,keyasint,omitempty"` // rowid of the last row this session inserted
	Version      uint64          `cbor:"5,keyasint,omitempty"`
	Warning      string          `cbor:"6,keyasint,omitempty"` // describes a side effect that the client may not expect
	Report       *sqlfunc.Report `cbor:"7,keyasint,omitempty"` // the effects of functions on the session; may be nil
	Tally        *sqlhook.Tally  `cbor:"8,keyasint,omitempty"` // the changes by table, or nil
	Text         string          `cbor:"-"`                    // of the statement
	// Ahead is how many of [Statement.Following] the leader has executed, and the caller has yet to run.
	Ahead int `cbor:"-"`
}

// Rows is a sink that buffers the rows.
type Rows struct {
	Names    []Column  `cbor:"1,keyasint,omitempty"`
	Data     [][]Value `cbor:"2,keyasint,omitempty"`
	size     int64
	maxBytes int64    // limit in bytes, or 0
	surplus  *surplus // takes the rows beyond the limit; may be nil
}

// Columns implements [Sink].
func (r *Rows) Columns(c []Column) error {
	r.Names = c
	var size int
	for _, column := range c {
		size += len(column.Name) + len(column.Declared)
	}
	return r.grow(int64(size))
}

// Row implements [Sink].
func (r *Rows) Row(row []Value) error {
	err := r.grow(sizeOf(row))
	if err != nil && r.surplus != nil {
		return r.surplus.add(row)
	}
	if err != nil {
		return err
	}

	r.Data = append(r.Data, append([]Value{}, row...))
	return nil
}

func (r *Rows) grow(n int64) error {
	r.size += n
	if r.maxBytes > 0 && r.size > r.maxBytes {
		return fail(StateTooLong, "return fewer rows or columns", "the returned rows exceed %d bytes", r.maxBytes)
	}
	return nil
}

// Size returns the approximate size of the rows in bytes.
func (r *Rows) Size() int64 { return r.size }

// sizeOf returns the approximate size of a row in bytes.
func sizeOf(row []Value) int64 {
	n := int64(24)
	for _, v := range row {
		n += 16
		switch v := v.(type) {
		case string:
			n += int64(len(v))
		case []byte:
			n += int64(len(v))
		}
	}
	return n
}

// copyValues fills row with copies of at most maxCopied bytes. It charges them to the connection's
// heap, and returns the amount for the caller to release.
func (c *conn) copyValues(row []Value, size func(int) int64, value func(int) Value) (int64, error) {
	var bytes int64
	for i := range row {
		bytes += size(i)
	}

	if bytes > maxCopied {
		return 0, errCopied
	}
	if err := c.heap.take(bytes); err != nil {
		return 0, err
	}

	for i := range row {
		row[i] = value(i)
	}
	return bytes, nil
}
