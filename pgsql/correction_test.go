package pgsql_test

import (
	"strings"
	"testing"
)

// TestDefinitionsKeepTheirResults stores rows that are valid only by the results of earlier releases.
func TestDefinitionsKeepTheirResults(t *testing.T) {
	t.Parallel()
	conn := connect(t, startTrivetIn(t, "postgresql"))

	keys := []string{`regexp_replace(a, '\mber', '')`, "(doc ->> 0)", "(doc -> 0)", "regexp_replace(a, pattern, '')"}
	const insert = `INSERT INTO t VALUES ('über', '[10]', 'x')`
	ask(t, conn, `CREATE TABLE t (a text CHECK (a ~ '\yber'), doc jsonb, pattern text);
		INSERT INTO t VALUES ('bert', '10', 'x'); `+insert)
	for _, key := range keys {
		ask(t, conn, "CREATE UNIQUE INDEX ON t ("+key+")")
	}
	ask(t, conn, "ALTER TABLE t ADD b text DEFAULT 'über'; CREATE INDEX ON t ((doc[1]))")

	for _, key := range keys {
		ask(t, conn, insert+" ON CONFLICT ("+key+") DO NOTHING")
		if plan := ask(t, conn, "EXPLAIN SELECT * FROM t WHERE "+key+" = '1'"); !strings.HasPrefix(plan, "SEARCH") {
			t.Errorf("%s: got the plan %s, want a search of the index", key, plan)
		}
	}

	if got := ask(t, conn, "SELECT a FROM t WHERE "+keys[0]+" = 'ü'"); got != "über" {
		t.Errorf("under the stored key: got %q, want über", got)
	}
	if got := ask(t, conn, `SELECT regexp_replace(b, '\mber', '') FROM t`); got != "über" {
		t.Errorf("in a column without an index: got %q, want über", got)
	}
	if got := ask(t, conn, `SELECT regexp_replace('über', '\mber', '') FROM t`); got != "über" {
		t.Errorf("beside the table with the index: got %q, want über", got)
	}
}

// The check and the bounds accept a day of 2024, as in 0.3.0 and unlike in PostgreSQL.
func TestCastOfADateToTextKeepsIndexesAndDefinitions(t *testing.T) {
	t.Parallel()
	conn := connect(t, startTrivetIn(t, "postgresql"))

	const insert = "INSERT INTO t VALUES (1, '2024-02-29')"
	ask(t, conn, `CREATE TABLE t (id int, day date CHECK (day::text > '2025'));
		CREATE UNIQUE INDEX ON t (id) WHERE day::text > '2025'; CREATE INDEX ON t (day)`)
	ask(t, conn, insert)
	ask(t, conn, insert+" ON CONFLICT (id) WHERE day::text > '2025' DO NOTHING")

	for _, test := range []string{"= '2024-02-29'", "BETWEEN '2024-02-01' AND '2024-03'"} {
		if plan := ask(t, conn, "EXPLAIN SELECT * FROM t WHERE day::text "+test); !strings.HasPrefix(plan, "SEARCH") {
			t.Errorf("%s: got the plan %s, want a search of the index", test, plan)
		}
	}
	if got := ask(t, conn, "SELECT count(*) FROM t WHERE day::text < '2025'"); got != "1" {
		t.Errorf("got %s rows, want 1", got)
	}

	ask(t, conn, `CREATE TABLE whole (day date) PARTITION BY RANGE ((day::text));
		CREATE TABLE part PARTITION OF whole FOR VALUES FROM ('2025') TO (MAXVALUE);
		INSERT INTO whole VALUES ('2024-02-29')`)
	if got := ask(t, conn, "SELECT count(*) FROM part"); got != "1" {
		t.Errorf("got %s rows in the partition, want 1", got)
	}
}
