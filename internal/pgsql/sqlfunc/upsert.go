package sqlfunc

import "trivet/pgsql/builtin"

// upserts tell RETURNING whether its row is new. SQLite computes it right after each row is written.
var upserts = map[string]Function{
	"updating": {"int8 -> bool", Volatile, func(c Connection, a builtin.Args) any {
		c.Report().updating = a[0]
		return true
	}},
	"was_updated": {"int8 -> bool", Volatile, func(c Connection, a builtin.Args) any {
		return c.Report().updating == a[0]
	}},
}
