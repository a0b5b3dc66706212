package bind

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// env has a table t of PostgreSQL's and a table l of SQLite's, both without rows.
func env() Env {
	const columns = `id INTEGER PRIMARY KEY, i int, n numeric(10,2), s text, ok boolean, d date,
		ts timestamp, tz timestamptz, iv interval, raw bytea, j jsonb, a "int[]")`
	marks := map[any]string{"t": " " + schema.StrictMark, "l": " "}
	return Env{Schema: pgsql.Must(schema.Open(func(sql string, args ...any) ([][]any, error) {
		if strings.HasPrefix(sql, "PRAGMA") {
			return [][]any{{int64(1)}}, nil
		} else if len(args) == 0 || marks[args[0]] == "" {
			return nil, nil
		}
		return [][]any{{"table", args[0], args[0], "CREATE TABLE x (" + marks[args[0]] + columns}},
			nil
	}))}
}

func translate(sql string, env Env) (*Plan, error) {
	tree, err := syntax.Parse(sql)
	if err != nil {
		return nil, err
	}
	return Statement(tree, env, nil)
}

// SQL that needs no conversion stays as written, and a column that may have an index is not wrapped in a
// function.
func TestTranslationKeepsPlainSQL(t *testing.T) {
	for sql, want := range map[string]string{
		"select /* so */ [s], i/0 FROM l WHERE s LIKE 'a' ORDER BY i ;": "",
		"SELECT * FROM t WHERE tz BETWEEN $1 AND $2 ORDER BY id":        "",
		"INSERT OR REPLACE INTO t (i, n, s) VALUES ($1, $2, 'a')":       "",

		"DELETE FROM l WHERE tz='2026-03-01T11:00+01'": "DELETE FROM l WHERE " +
			"tz='2026-03-01 10:00:00'",
		"UPDATE public.l SET ok='t',n=1.005,raw='\\x00'": "UPDATE l SET ok=1,n=1.01,raw=x'00'",
		"DELETE FROM t WHERE id = ANY (ARRAY[1, 2])":     "DELETE FROM t WHERE id IN (1, 2)",
		"DELETE FROM t WHERE i=1-'-1'::int AND's'::text": "DELETE FROM t WHERE i=1- -1 AND 's'",
		`DELETE FROM t WHERE s=$a$';--$a$ OR s=E'\''`:    "DELETE FROM t WHERE s=''';--' OR s=''''",
	} {
		plan, err := translate(sql, env())
		if err != nil || plan.SQL != want && (want != "" || plan.SQL != sql) {
			t.Errorf("%s: got %v, %v, want %q (empty: unchanged)", sql, plan, err, want)
		}
	}
}

// A statement that would grow or recurse without end is refused.
func TestUnboundedStatementsAreRefused(t *testing.T) {
	wide := "WITH w AS (SELECT 1" + strings.Repeat(",1", 1999) + ") SELECT "
	for _, sql := range []string{
		"SELECT " + strings.Repeat("(", 400) + "1" +
			strings.Repeat(strings.Repeat("+1", 500)+")", 400),
		"SELECT 1 = ANY (ARRAY[1" + strings.Repeat(",1", 2000) + "]" +
			strings.Repeat("::int[]", 300) + ")",
		wide + "1 FROM w" + strings.Repeat(",w", 300),
		wide + "* FROM w " + strings.Repeat("w", 60_000),
		"SELECT " + strings.Repeat("(", 100_000),
		"SELECT 1" + strings.Repeat("+1", 100_000),
		"SELECT " + strings.Repeat("(", 60) + "j" + strings.Repeat("->>'a')::jsonb", 60) +
			" FROM t",
		"SELECT " + strings.Repeat("*, * FROM (SELECT ", 60) + "* FROM t" + strings.Repeat(")", 60),
	} {
		if _, err := translate(sql, env()); err == nil {
			t.Errorf("%.40s was accepted, want an error", sql)
		}
	}
}

// FuzzStatement: nothing panics, and one statement never becomes two. Each input is tried without
// each of its tokens too.
func FuzzStatement(f *testing.F) {
	for _, name := range []string{"postgresql/queries.sql", "postgresql/migrations.sql",
		"postgresql/zones.sql", "postgresql/sequences.sql", "released.sql"} {
		text := string(pgsql.Must(os.ReadFile("../../pgwire/testdata/" + name)))
		for line := range strings.Lines(strings.ReplaceAll(text, "\n ", " ")) {
			f.Add(line)
		}
	}

	env := env()
	env.Zone = time.FixedZone("-02", 2*3600)
	f.Fuzz(func(t *testing.T, text string) {
		statement, rest := syntax.Next(pgsql.Mixed, text)
		first := statement.Source
		if first+rest != text {
			t.Fatalf("cut into %q and %q", first, rest)
		}

		tokens := slices.Collect(syntax.Scan(first))
		for _, gone := range append(tokens[:min(len(tokens), 80)], syntax.Token{}) {
			shortened, _ := syntax.Next(pgsql.Mixed, first[:gone.Pos]+first[gone.End():])
			sql := shortened.Source
			template, keys := shortened.Template()
			if keys != nil && len(syntax.Tokens(template)) != len(syntax.Tokens(sql)) {
				t.Fatalf("%q has the template %q", sql, template)
			}
			if plan, err := translate(sql, env); err == nil {
				if _, rest := syntax.Next(pgsql.Mixed, plan.SQL); syntax.Verb(rest) != "" {
					t.Fatalf("%q became %q, want one statement", sql, plan.SQL)
				}
			}
		}
	})
}

func BenchmarkPointRead(b *testing.B) {
	env := env()
	for b.Loop() {
		pgsql.Must(translate("SELECT id, s, n FROM t WHERE id = $1", env))
	}
}
