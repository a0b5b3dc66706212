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
