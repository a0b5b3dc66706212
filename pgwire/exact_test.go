package pgwire

import (
	"net/netip"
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
