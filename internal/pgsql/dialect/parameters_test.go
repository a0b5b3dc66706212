package dialect

import (
	"fmt"
	"strings"
	"testing"

	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

func TestNumber(t *testing.T) {
	for sql, want := range map[string]string{
		"SELECT ?, ? LIMIT ? OFFSET ?":       "SELECT $1, $2 LIMIT $3 OFFSET $4 4 []",
		"SELECT :b, :a, :b, $1, ?2":          "SELECT $3, $4, $3, $1, $2 2 [b a]",
		"SELECT doc ? 'a', doc ? ?":          "SELECT doc ? 'a', doc ? $1 1 []",
		"SELECT a[1:n], ARRAY[:x], b::text":  "SELECT a[1:n], ARRAY[ $1], b::text 0 [x]",
		"SELECT '?:a', $$ ? $$ -- :b":        "SELECT '?:a', $$ ? $$ 0 []",
		"SELECT 1 WHERE a LIKE ? AND b = :c": "SELECT 1 WHERE a LIKE $1 AND b = $2 1 [c]",
	} {
		n := Number(new(syntax.Read(pgsql.PostgreSQL, sql)))
		if got := fmt.Sprint(strings.Join(strings.Fields(n.SQL), " "), " ", n.Positional, " ", n.Names); got != want {
			t.Errorf("%s: want %s, got %s", sql, want, got)
		}
	}
}

func FuzzStatement(f *testing.F) {
	f.Add("INSERT OR REPLACE INTO `t` VALUES (?, :a, $3, b[1:n]) LIMIT 1, 2")
	f.Fuzz(func(t *testing.T, sql string) {
		if n := Number(new(syntax.Read(pgsql.PostgreSQL, sql))); n.Origin(len(n.SQL)) != len(sql) {
			t.Errorf("the end of %q is at %d", sql, n.Origin(len(n.SQL)))
		}
		if tree, err := syntax.ParsePostgreSQL(sql); err == nil {
			_ = RefuseSQLite(tree) // it must not panic
		}
	})
}
