package pgwire

import (
	"strings"
	"sync"
	"testing"

	"trivet/internal/testkit/need"
	"trivet/storage/database"
)

// spendSharedMemory leaves statements only the memory that each has of its own.
func spendSharedMemory(t *testing.T) {
	var others database.Reservation
	for others.Take(1<<20) == nil {
	}
	t.Cleanup(others.Release)
}

// TestGoMemoryIsCounted runs statements for which SQLite itself allocates little.
func TestGoMemoryIsCounted(t *testing.T) {
	f := newFixture(t)
	c := f.open("")
	f.must(c.Exec(t.Context(), "CREATE TABLE t (id serial PRIMARY KEY, doc jsonb)"))
	f.must(c.Exec(t.Context(), `INSERT INTO t VALUES (1, '[' || repeat('{"a":1},', 50000) || '2]')`))
	spendSharedMemory(t)

	for sql, want := range map[string]string{
		"SELECT 1 WHERE 1 IN (" + strings.Repeat("1,", 60000) + "1)":            "53200",
		"SELECT length((doc || '[]')::text) FROM t":                             "53200",
		"SELECT count(*) FROM generate_series(1, 500000)":                       "53200",
		"SELECT cardinality(string_to_array(repeat('a,', 500000), ','))":        "53200",
		"SELECT x, x, x, x, x FROM (SELECT printf('%.*c', 4000000, 'a') AS x)":  "53200",
		"SELECT length(repeat(nspname, 2000000)) FROM pg_namespace":             "53200",
		"SELECT length(printf('%.*c', 20000000, nspname)) FROM pg_namespace":    "53200",
		"SELECT id FROM t WHERE doc @> '[2]' AND jsonb_typeof(doc) = 'array'":   "<nil>",
		"SELECT sum(n), array_agg(n) FROM generate_series(1, 10000) AS list(n)": "<nil>",
	} {
		if _, err := c.PgConn().Exec(t.Context(), sql).ReadAll(); state(err) != want {
			t.Errorf("%.80s: %v, want %s", sql, err, want)
		}
	}
}

// TestLargeCallsWaitForEachOther runs calls that do not all fit into the shared memory at once.
func TestLargeCallsWaitForEachOther(t *testing.T) {
	need.FullRun(t)
	f := newFixture(t)
	var readers sync.WaitGroup
	for range 6 {
		c := f.open("")
		readers.Go(func() {
			const sql = `SELECT length(pg_jsonb('["' || repeat('{', 300000) || '"]'))`
			if _, err := c.Exec(t.Context(), sql); err != nil {
				t.Error(err)
			}
		})
	}

	readers.Wait()
	_, err := f.open("").Exec(t.Context(), `SELECT pg_jsonb('[' || repeat('{"":0},', 900000) || '1]')`)
	if state(err) != "53200" || !strings.Contains(err.Error(), "256 MiB") {
		t.Errorf("a call beyond the limit of a statement: %v", err)
	}
}

func TestLargeRowArrivesWhole(t *testing.T) {
	c := newFixture(t).open("")
	var text, empty string

	var null *string
	var list []int64
	err := c.QueryRow(t.Context(), `SELECT repeat('a', 2000000), NULL::text, '', array_agg(n)
		FROM generate_series(1, 3) AS list(n)`).Scan(&text, &null, &empty, &list)
	if err != nil || len(text) != 2000000 || null != nil || empty != "" || len(list) != 3 {
		t.Errorf("%d bytes, %v, %q, %v: %v, want 2000000 bytes, NULL, an empty text and 3 elements", len(text), null, empty, list, err)
	}
}
