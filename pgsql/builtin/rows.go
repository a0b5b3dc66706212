package builtin

import (
	"trivet/pgsql"
	"trivet/pgsql/types"
)

// rowChecks are the functions that check numbers of rows.
var rowChecks = map[string]Function{
	"only_row": {"int8 -> bool", func(a Args) any {
		if a.Int(0) > 1 {
			pgsql.Abort(pgsql.Errorf("21000",
				"more than one row returned by a subquery used as an expression"))
		}
		return true
	}},
	"row_count": {"int8 text => int8", rowCount},
}

// rowCount converts the operand of the named clause, LIMIT or OFFSET, for SQLite.
func rowCount(a Args) any {
	if a[0] == nil {
		return -1 // no limit, and no offset
	}
	n := types.Int(a[0])
	if state := map[string]string{"LIMIT": "2201W", "OFFSET": "2201X"}[a.Text(1)]; n < 0 && state != "" {
		pgsql.Abort(pgsql.Errorf(state, "%s must not be negative", a.Text(1)))
	}
	return n
}
