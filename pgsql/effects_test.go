package pgsql_test

import (
	"fmt"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/pgsql"
)

// These tests need several sessions, or SQLite's syntax. The scripts named effects.txt count calls.

// lastValue runs statements, and returns the first value of the last one's result.
func lastValue(t *testing.T, conn *pgconn.PgConn, sql string) string {
	t.Helper()
	results, err := conn.Exec(t.Context(), sql).ReadAll()
	if err != nil {
		t.Errorf("%s: %v", sql, err)
		return ""
	}
	if rows := results[len(results)-1].Rows; len(rows) > 0 {
		return string(rows[0][0])
	}
	return ""
}

func TestUnreadLockExcludesOthers(t *testing.T) {
	t.Parallel()
	for _, dialect := range []string{"auto", "postgresql"} {
		address := startTrivetIn(t, dialect)
		holder, other := connect(t, address), connect(t, address)
		for key, form := range []string{
			"SELECT 1 FROM (SELECT pg_advisory_xact_lock(%d)) l",
			"SELECT count(*) FROM (SELECT pg_catalog.pg_try_advisory_xact_lock(%d)) l",
			"WITH l AS (SELECT pg_advisory_xact_lock(%d)) SELECT 1 FROM l",
			"SELECT 1 FROM pg_advisory_xact_lock(%d)",
			"SELECT pg_advisory_xact_lock(%d) IS NULL",
			"SELECT pg_advisory_xact_lock(%d) OFFSET 1",
		} {
			lastValue(t, holder, "BEGIN; "+fmt.Sprintf(form, key))
			if lastValue(t, other, fmt.Sprintf("SELECT pg_try_advisory_xact_lock(%d)", key)) != "f" {
				t.Errorf("%s: %s takes no lock", dialect, form)
			}
			lastValue(t, holder, "COMMIT")
		}
	}
}

func TestSortedEffectsInSQLiteSyntax(t *testing.T) {
	t.Parallel()
	conn := connect(t, startTrivetIn(t, "auto"))
	lastValue(t, conn, "CREATE TABLE t (k int, name text); INSERT INTO t VALUES (20, 'a'), (10, 'b'), (10, 'c')")

	for sql, want := range map[string]string{
		`SELECT set_config('my.a', group_concat(name), false) FROM t GROUP BY k ORDER BY k`:        "b,c",
		`SELECT set_config('my.a', json_group_array(name), false) FROM t GROUP BY k ORDER BY k`:    `["b","c"]`,
		`SELECT set_config('my.a', name || typeof(rowid), false), rowid FROM t ORDER BY name DESC`: "cinteger",
		`SELECT "set_config"('my.a', name, false) FROM t ORDER BY k DESC LIMIT 1`:                  "a",
	} {
		if got := lastValue(t, conn, sql); got != want {
			t.Errorf("%s: got %q, want %q", sql, got, want)
		}
	}
}

func TestUnreadLockGuardsCounter(t *testing.T) {
	t.Parallel()
	address := startTrivetIn(t, "postgresql")
	conn := connect(t, address)
	pgsql.Must(conn.Exec(t.Context(), "CREATE TABLE counter (n int); INSERT INTO counter VALUES (0)").ReadAll())

	var clients sync.WaitGroup
	for range 4 {
		client := connect(t, address)
		clients.Go(func() {
			for range 15 {
				lastValue(t, client, "BEGIN; SELECT 1 FROM (SELECT pg_advisory_xact_lock(5)) l")
				n := lastValue(t, client, "SELECT n FROM counter")
				lastValue(t, client, "UPDATE counter SET n = "+n+" + 1; COMMIT")
			}
		})
	}

	clients.Wait()
	if n := lastValue(t, conn, "SELECT n FROM counter"); n != "60" {
		t.Errorf("the counter is %s, want 60", n)
	}
}
