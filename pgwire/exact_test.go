package pgwire

import (
	"fmt"
	"net/netip"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
)

// Most tests of exact values are in pgsql/testdata/postgresql. These need more than one answer.

func TestNowIsTheStartOfTheTransaction(t *testing.T) {
	t.Parallel()
	c := newFixtureIn(t, "postgresql").open("")
	expectValues(t, c, [][2]string{
		{"CREATE TABLE step (id serial PRIMARY KEY, made timestamptz DEFAULT now())", ""},
		{"CREATE VIEW present AS SELECT CURRENT_TIMESTAMP AS at", ""},
		{"INSERT INTO step DEFAULT VALUES", ""},
		{"BEGIN", ""},
		{"INSERT INTO step DEFAULT VALUES", ""},
		{"INSERT INTO step DEFAULT VALUES", ""},
		{"SELECT string_agg(id::text, ',') FROM step, present WHERE made = now() AND at = made", "2,3"},
		{"SELECT now() < statement_timestamp() AND statement_timestamp() <= clock_timestamp()", "t"},
		{"COMMIT", ""},
		{"INSERT INTO step DEFAULT VALUES", ""},
		{"SELECT string_agg(id::text, ',' ORDER BY made DESC, id) FROM step", "4,2,3,1"},
	})
}

func TestExactValuesUseIndexes(t *testing.T) {
	t.Parallel()
	c := newFixtureIn(t, "postgresql").open("timezone=Europe/Berlin")
	must(c.Exec(t.Context(), `CREATE TABLE t (n numeric, at timestamp, day date, s text, j jsonb,
		code char(3), ip inet)`))

	for key, condition := range map[string]string{
		"n": "n > 1", "at": "at > now() - interval '1 day'", "day": "day BETWEEN now() AND now()",
		"s": "s LIKE 'ab%'", "(lower(s))": "lower(s) = 'ö'", "(j ->> 'k')": "j ->> 'k' = 'v'",
		"(n * 2)": "n * 2 = ANY ('{1,2}')", "code": "code = 'a'", "ip": "ip = '::1'",
	} {
		must(c.Exec(t.Context(), "CREATE INDEX wanted ON t ("+key+")"))
		plan := ""
		for _, row := range ask(c.PgConn(), "EXPLAIN SELECT * FROM t WHERE "+condition, nil,
			formatText).rows {
			plan += row[len(row)-1].(string)
		}

		if !strings.Contains(plan, "SEARCH t USING INDEX wanted") {
			t.Errorf("%s does not use an index on %s: %s", condition, key, plan)
		}
		must(c.Exec(t.Context(), "DROP INDEX wanted"))
	}
}

func TestHstoreInBinary(t *testing.T) {
	t.Parallel()
	c := newFixtureIn(t, "postgresql").open("")
	must(c.Exec(t.Context(), "CREATE EXTENSION hstore"))

	registered := &pgtype.Type{Name: "hstore", Codec: pgtype.HstoreCodec{}}
	if err := c.QueryRow(t.Context(), "SELECT oid FROM pg_type WHERE typname = 'hstore'").Scan(&registered.OID); err != nil {
		t.Fatal(err)
	}

	c.TypeMap().RegisterType(registered)
	var got pgtype.Hstore
	sent := pgtype.Hstore{`"a"`: new("é"), "none": nil}
	err := c.QueryRow(t.Context(), "SELECT $1 || hstore('b', '')", sent).Scan(&got)
	sent["b"] = new("")

	if err != nil || !reflect.DeepEqual(got, sent) {
		t.Errorf("got %v, want %v: %v", got, sent, err)
	}
}

func TestExactValuesInBinaryAndCopy(t *testing.T) {
	t.Parallel()
	c := newFixtureIn(t, "postgresql").open("")
	must(c.Exec(t.Context(), `CREATE TABLE t (n numeric, p numeric(6,2), j jsonb, code char(3),
		r real, ip inet, at timestamp(3))`))

	var long pgtype.Numeric
	if err := long.Scan("-123456789012345678901234567890.0010"); err != nil {
		t.Fatal(err)
	}

	row := []any{long, 1.005, `{"b":1e1,"a":0}`, "x", float32(1.1), netip.MustParsePrefix("::1/64"),
		time.Date(2026, 1, 2, 3, 4, 5, 678900000, time.UTC)}
	must(c.Exec(t.Context(), "INSERT INTO t VALUES ($1, $2, $3, $4, $5, $6, $7)", row...))
	must(c.CopyFrom(t.Context(), pgx.Identifier{"t"}, strings.Fields("n p j code r ip at"),
		pgx.CopyFromRows([][]any{row})))
	const want = "-123456789012345678901234567890.0010\t1.01\t{\"a\": 0, \"b\": 10}\tx  \t1.1\t::1/64\t" +
		"2026-01-02 03:04:05.679\n"
	must(c.PgConn().CopyFrom(t.Context(), strings.NewReader(strings.NewReplacer("1.01", "1.005",
		": ", ":", "x  ", "x").Replace(want)), "COPY t FROM STDIN"))
	var binary, text strings.Builder
	must(c.PgConn().CopyTo(t.Context(), &binary,
		"COPY (SELECT DISTINCT * FROM t) TO STDOUT (FORMAT binary)"))
	must(c.PgConn().CopyFrom(t.Context(), strings.NewReader(binary.String()),
		"COPY t FROM STDIN (FORMAT binary)"))
	must(c.PgConn().CopyTo(t.Context(), &text, "COPY t TO STDOUT"))

	if text.String() != strings.Repeat(want, 4) {
		t.Errorf("want four times\n%sgot\n%s", want, &text)
	}
}

func TestResultsNameTheirTables(t *testing.T) {
	t.Parallel()
	c := newFixtureIn(t, "postgresql").open("")
	must(c.Exec(t.Context(), `CREATE TABLE t (gone int, a int, b int); INSERT INTO t VALUES (1, 2, 3);
		ALTER TABLE t DROP gone; CREATE VIEW v AS SELECT b FROM t`))

	for sql, want := range map[string]string{
		"SELECT b AS x, a + 1, a::text, * FROM t": "t.b,,,t.a,t.b",
		"SELECT * FROM v, (SELECT a FROM t) s":    "v.b,t.a",
		"SELECT a FROM t UNION SELECT b FROM t":   "",
		"UPDATE t SET a = 1 RETURNING b":          "t.b",
	} {
		var names []string
		for _, f := range must(c.PgConn().Prepare(t.Context(), "", sql, nil)).Fields {
			names = append(names, valueOf(t, c, fmt.Sprintf("SELECT attrelid::regclass::text || '.' || attname "+
				"FROM pg_attribute WHERE attrelid = %d AND attnum = %d", f.TableOID, f.TableAttributeNumber)))
		}
		if got := strings.Join(names, ","); got != want {
			t.Errorf("%s: want %s, got %s", sql, want, got)
		}
	}
}

func TestExplainAnalyzeRunsOnlyQueries(t *testing.T) {
	t.Parallel()
	c := newFixtureIn(t, "postgresql").open("")
	expectValues(t, c, [][2]string{
		{"CREATE TABLE t (n int); INSERT INTO t VALUES (0), (1), (2)", ""},
		{"EXPLAIN ANALYZE SELECT 1 / n FROM t", "22012"},
		{"EXPLAIN (ANALYZE false, COSTS off, FORMAT text) SELECT 1 / n FROM t", "SCAN t"},
		{"EXPLAIN (FORMAT json) SELECT 1", "0A000"},
		{"EXPLAIN ANALYZE DELETE FROM t", "0A000"},
		{"EXPLAIN ANALYZE WITH d AS (DELETE FROM t RETURNING n) SELECT * FROM d", "0A000"},
	})

	rows := must(c.Query(t.Context(), "EXPLAIN (ANALYZE) SELECT * FROM t WHERE n > $1", 0))
	plan := strings.Join(must(pgx.CollectRows(rows, pgx.RowTo[string])), "\n")
	if !strings.HasPrefix(plan, "SCAN t\nRows: 2\nExecution Time: ") {
		t.Errorf("got %v, want the prefix %q", plan, "SCAN t\nRows: 2\nExecution Time: ")
	}
}

func TestDefaultUserIsNotFixedByTheDefinition(t *testing.T) {
	t.Parallel()
	f := newFixtureIn(t, "postgresql")
	must(f.open("").Exec(t.Context(), `CREATE TABLE t (a text DEFAULT "current_user"(), b text DEFAULT session_user)`))
	must(f.store.GrantDatabase(t.Context(), "shop", "bob@example.org", "write"))
	bob := must(f.connect("bob", "shop", ""))
	defer bob.Close(t.Context())
	expectValues(t, bob, [][2]string{{"INSERT INTO t DEFAULT VALUES RETURNING a = current_user AND b = a", "t"}})
}
