package schema

import (
	"fmt"
	"strings"

	"trivet/pgsql/syntax"
)

// narrowTypes lists the types that PostgreSQL clients take for 32 bits. INTEGER is absent, because
// it is SQLite's own 64-bit type.
var narrowTypes = syntax.NewKeywords("INT INT4")

// Width tracks whether a column that is declared with 32 bits, but stores 64, holds larger values.
//
// In a lenient table such a column is computed as int8, and described to clients as int4 until it holds a
// larger value. In a strict table it rejects larger values with 22003.
type Width struct {
	read           Reader
	table          *Table
	column         string
	measured, wide bool
}

// measuredRows is the number of rows sampled at each end of a table.
const measuredRows = 1000

// Wide reports whether the column is known to hold a value of more than 32 bits. It samples the
// table once, or again if afresh is true.
func (w *Width) Wide(afresh bool) bool {
	if w.wide || w.measured && !afresh {
		return w.wide
	}
	end := func(order string) string {
		return fmt.Sprintf("SELECT * FROM (SELECT %s AS n FROM %s NOT INDEXED %s LIMIT %d)",
			syntax.QuoteName(w.column), syntax.QuoteName(w.table.Name), order, measuredRows)
	}
	ends := end("")
	if !strings.Contains(strings.ToUpper(w.table.Options), "ROWID") {
		ends += " UNION ALL " + end("ORDER BY _rowid_ DESC")
	}
	rows, err := w.read("SELECT max(n NOT BETWEEN -2147483648 AND 2147483647 IS TRUE) FROM (" +
		ends + ")")
	if err != nil || len(rows) == 0 {
		return true // int8 is always safe
	}
	w.measured, w.wide = rows[0][0] != nil, rows[0][0] == int64(1)
	return w.wide
}

// Widen notes that the column holds more than 32 bits.
func (w *Width) Widen() { w.wide = true }
