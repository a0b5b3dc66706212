package database

import (
	"fmt"
	"strings"
	"testing"

	"trivet/internal/pgsql/zoned"
)

func TestPlannerAvoidsZonedIndexWithoutItsStamp(t *testing.T) {
	f := newFixture(t, Limits{})
	s := f.session()
	for i := range 40 { // so that SQLite hashes the names
		f.must(s, fmt.Sprintf("CREATE TABLE other%d (x)", i))
	}
	f.must(s, `CREATE TABLE t (a, b, c);
		CREATE INDEX zoned ON t (b || 'Europe/Berlin');
		CREATE INDEX plain ON t (lower(a));
		CREATE UNIQUE INDEX zoned_unique ON t (c || 'Europe/Berlin')`)

	conditions := map[string]string{"plain": "lower(a)", "zoned": "b || 'Europe/Berlin'", "zoned_unique": "c || 'Europe/Berlin'"}
	for i, step := range []struct {
		sql       string
		usesZoned bool
	}{
		{"INSERT INTO t VALUES (1, 2, 3) ON CONFLICT (c || 'Europe/Berlin') DO NOTHING", false},
		{"CREATE VIEW " + zoned.StampPrefix + "1999a AS SELECT 1", false},
		{"CREATE VIEW " + zoned.Stamp() + " AS SELECT 1", true},
		{"DROP VIEW " + zoned.Stamp(), false},
	} {
		f.must(s, step.sql)
		f.must(s, "SELECT * FROM t") // EXPLAIN does not notice a new schema

		frozen, err := Freeze(f.path)
		if err != nil {
			t.Fatal(err)
		}
		if got := frozen.outdatedIndexes(); got["zoned"] == step.usesZoned || got["plain"] {
			t.Errorf("after %s: verify skips %v, want the index zoned: %t", step.sql, got, !step.usesZoned)
		}
		frozen.Close()

		for index, key := range conditions {
			plan := fmt.Sprint(f.must(s, fmt.Sprintf("EXPLAIN QUERY PLAN SELECT * FROM t WHERE %s = '%d'", key, i)))
			if got, want := strings.Contains(plan, "INDEX "+index), step.usesZoned || index == "plain"; got != want {
				t.Errorf("after %s: the plan is %s, want the index %s: %t", step.sql, plan, index, want)
			}
		}
	}
}
