package pgsql_test

import (
	"strings"
	"testing"

	"trivet/internal/pgsql/pgfunc"
	"trivet/storage/storagetest"
)

// TestIndexesKeepTheirResults defines indexes while a node might compute their keys as earlier releases do.
func TestIndexesKeepTheirResults(t *testing.T) {
	t.Parallel()
	store := storagetest.NewFixture(t)
	store.SetLevel(pgfunc.CorrectionLevel - 1)
	conn := connect(t, serveDatabase(t, store, "postgresql"))

	keys := []string{`regexp_replace(a, '\mber', '')`, "(doc ->> 0)", "regexp_replace(a, pattern, '')"}
	const insert = `INSERT INTO t VALUES ('über', '["x"]', 'x')`
	ask(t, conn, "CREATE TABLE t (a text, doc jsonb, pattern text); "+insert)
	for _, key := range keys {
		ask(t, conn, "CREATE UNIQUE INDEX ON t ("+key+")")
	}

	check := func(want string) {
		t.Helper()
		for _, key := range keys {
			ask(t, conn, insert+" ON CONFLICT ("+key+") DO NOTHING")
		}
		for _, key := range keys[:2] {
			if plan := ask(t, conn, "EXPLAIN SELECT * FROM t WHERE "+key+" = 'x'"); !strings.HasPrefix(plan, "SEARCH") {
				t.Errorf("%s: got the plan %s, want a search of the index", key, plan)
			}
		}
		if got := ask(t, conn, "SELECT a FROM t WHERE "+keys[0]+" = '"+want+"'"); got != "über" {
			t.Errorf("under the key %s: got %q, want the row", want, got)
		}
	}
	check("ü")

	store.SetLevel(pgfunc.CorrectionLevel)
	check("ü")

	ask(t, conn, "ALTER TABLE t ADD b int")
	check("über")
}
