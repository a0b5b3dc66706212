package dumpcheck

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
)

func TestHintsForSpellings(t *testing.T) {
	long := "CREATE VIEW v AS SELECT " + strings.Repeat("1, ", 100)
	for _, c := range []struct{ statement, message, want string }{
		{"DROP DATABASE shop;", "DROP DATABASE is not supported", "empty database"},
		{long + "f(VARIADIC ARRAY[1]);", `syntax error at or near "ARRAY"`, "f(a, b)"},
		{long + "f(VARIADIC ARRAY[1]);", `relation "v" already exists`, "the server's"},
	} {
		var r Report
		r.Add(1, c.statement, &pgconn.PgError{Message: c.message, Hint: "the server's"})
		if got := r.Refused[0].Hint; !strings.Contains(got, c.want) {
			t.Errorf("%s: the hint is %q, want %q", c.message, got, c.want)
		}
	}
}
