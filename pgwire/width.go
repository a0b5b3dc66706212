package pgwire

import (
	"fmt"
	"slices"

	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/builtin"
	"trivet/pgsql/types"
	"trivet/storage"
)

// An INT column of a SQLite-style table is stored and computed as int8. Results report it as int4,
// which JavaScript drivers return as a number, until it is known to hold a larger value.

// narrowColumns returns the positions of the columns that may be reported as int4. It may read the
// database.
func narrowColumns(columns []bind.Column, afresh bool) (narrow []int) {
	for i, c := range columns {
		if c.Width != nil && c.Type.Is(types.Int8) && !c.Width.Wide(afresh) {
			narrow = append(narrow, i)
		}
	}
	return narrow
}

// narrowed changes the columns listed in narrow to int4, unless the first row's value is too large.
func narrowed(columns []bind.Column, narrow []int, first builtin.Args) []bind.Column {
	for i, c := range columns {
		if c.Width != nil && slices.Contains(narrow, i) && !exceeds(first.At(i), 32) {
			columns[i].Type.OID = types.Int4
		}
	}
	return columns
}

// narrow decides which columns of a prepared statement are int4. A named statement is long-lived
// and often read in binary, so its columns are checked afresh. If it writes, none is narrowed,
// because it must not fail after the write.
func (stmt *statement) narrow(named bool) {
	if !named || stmt.reads {
		stmt.columns = narrowed(stmt.columns, narrowColumns(stmt.columns, named), nil)
	}
}

// exceeds reports whether v is an integer that does not fit in the given number of bits.
func exceeds(v storage.SQLValue, bits int) bool {
	n, _ := v.(int64)
	return n < -1<<(bits-1) || n >= 1<<(bits-1)
}

// floatBits is the width of the signed integers that JavaScript numbers hold exactly.
const floatBits = 54

// checkWidth handles a value that is too large for a column reported as int4. The text format can
// carry it; the binary format fails.
// Either way the column is marked as wide, so later statements report int8.
func (s *session) checkWidth(c bind.Column, v storage.SQLValue, format int16) error {
	if c.Width == nil || !exceeds(v, 32) {
		return nil
	}

	c.Width.Widen()
	if !c.Type.Is(types.Int4) || format == formatText && !exceeds(v, floatBits) {
		return nil
	}

	message := fmt.Sprintf("column %q is declared INT and holds %d", c.Name, v)
	if format == formatText {
		s.notice("01000", message+"; declare it BIGINT")
		return nil
	}

	return &pgsql.Error{State: "22003", Message: message,
		Hint: "prepare the statement again to get a bigint, or declare the column BIGINT"}
}
