package pgsql_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/internal/pgsql/unchecked"
	"trivet/internal/testkit/need"
	"trivet/pgsql"
)

// earlierDatabase connects to a database with the stored definitions of a file in testdata/earlier.
func earlierDatabase(t *testing.T, name string) *pgconn.PgConn {
	conn := connect(t, startTrivetIn(t, "postgresql"))
	ask(t, conn, "SET trivet.untranslated = on")
	ask(t, conn, string(pgsql.Must(os.ReadFile("testdata/earlier/"+name+".sql"))))
	ask(t, conn, "SET trivet.untranslated = off")
	return conn
}

// TestDefinitionsKeepTheirResults stores rows that are valid only by the results of earlier releases.
func TestDefinitionsKeepTheirResults(t *testing.T) {
	t.Parallel()
	conn := earlierDatabase(t, "patterns")

	keys := []string{`regexp_replace(a, '\mber', '')`, "(doc ->> 0)", "(doc -> 0)", "regexp_replace(a, pattern, '')"}
	const insert = `INSERT INTO t VALUES ('über', '[10]', 'x')`
	ask(t, conn, `INSERT INTO t VALUES ('bert', '10', 'x'); `+insert)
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

// These definitions have had the first corrections, and must not get the second with them.
func TestMarkedDefinitionsKeepTheirResults(t *testing.T) {
	t.Parallel()
	conn := earlierDatabase(t, "marked")

	const upsert = "INSERT INTO a VALUES ('a', 'a*') ON CONFLICT (regexp_replace(s, p, 'y', 'g')) DO NOTHING"
	ask(t, conn, upsert+`; INSERT INTO b VALUES ('a', '{"1": 7}')`)
	ask(t, conn, "ALTER TABLE a ADD n int CHECK (n > 0); ALTER TABLE b ADD n int CHECK (n > 0); CREATE INDEX ON a ((doc[1]))")

	if got := ask(t, conn, upsert+"; INSERT INTO a VALUES ('aa', 'a*|b') ON CONFLICT DO NOTHING; SELECT string_agg(g, ' ') FROM a"); got != "x" {
		t.Errorf("got the generated values %q, want x", got)
	}
	if got := ask(t, conn, "INSERT INTO a VALUES ('ba', 'a*') RETURNING g"); got != "xbx" {
		t.Errorf("got the generated value %q, want xbx", got)
	}

	const check = "ALTER TABLE b ADD CHECK (doc[1] IS NULL AND s !~ '\\yzz\\y')"
	if got := refusalOf(t, conn, check).Code; got != "23514" {
		t.Errorf("a new check gives %q, want 23514", got)
	}
}

// The check and the bounds accept a day of 2024, as in 0.3.0 and unlike in PostgreSQL.
func TestCastOfADateToTextKeepsIndexesAndDefinitions(t *testing.T) {
	t.Parallel()
	conn := earlierDatabase(t, "dates")

	const insert = "INSERT INTO t VALUES (1, '2024-02-29')"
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

	ask(t, conn, `INSERT INTO whole VALUES ('2024-02-29')`)
	if got := ask(t, conn, "SELECT count(*) FROM part"); got != "1" {
		t.Errorf("got %s rows in the partition, want 1", got)
	}
}

func TestLocalSettingEndsWithinAPipeline(t *testing.T) {
	t.Parallel()
	conn := connect(t, startTrivetIn(t, "postgresql"))
	ask(t, conn, "CREATE TABLE t (at timestamptz); CREATE SCHEMA other; CREATE TABLE other.t (at date)")

	batch := &pgconn.Batch{}
	for _, sql := range []string{"BEGIN", "SET LOCAL timezone = 'Asia/Tokyo'", "SET LOCAL search_path = other", "COMMIT"} {
		batch.ExecParams(sql, nil, nil, nil, nil)
	}
	batch.ExecParams("INSERT INTO t VALUES ($1)", [][]byte{[]byte("2025-01-01 12:00")}, nil, nil, nil)
	pgsql.Must(conn.ExecBatch(t.Context(), batch).ReadAll())

	if got, want := ask(t, conn, "SELECT at FROM t"), "2025-01-01 12:00:00+00"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestUpsertReadsLargeOldValues(t *testing.T) {
	need.FullRun(t)
	t.Parallel()
	conn := connect(t, startTrivetIn(t, "postgresql"))

	ask(t, conn, `CREATE TABLE big (id int PRIMARY KEY, body text, n int);
		INSERT INTO big SELECT g, repeat('x', 10000), 0 FROM generate_series(1, 4000) g`)
	ask(t, conn, `INSERT INTO big SELECT id, 'z', 0 FROM big
		ON CONFLICT (id) DO UPDATE SET body = 'short', n = (SELECT length(body) FROM big o WHERE o.id = excluded.id - 1)`)
	if got := ask(t, conn, "SELECT count(*) FROM big WHERE n = 10000 AND body = 'short'"); got != "3999" {
		t.Errorf("%s rows have the old length of their predecessor, want 3999", got)
	}
}

func TestRefusalsNameTheirCause(t *testing.T) {
	need.FullRun(t)
	t.Parallel()
	conn := connect(t, startTrivetIn(t, "postgresql"))
	ask(t, conn, `CREATE TABLE t (n int);
		CREATE FUNCTION known() RETURNS name LANGUAGE sql AS 'SELECT proname FROM pg_proc';
		CREATE FUNCTION asks() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM known(); RETURN NEW; END';
		CREATE TRIGGER asks AFTER INSERT ON t FOR EACH ROW EXECUTE FUNCTION asks()`)

	const endless = "WITH RECURSIVE r (x) AS (SELECT random() UNION ALL SELECT random() FROM r) "
	forged := func(clause string) string {
		return fmt.Sprintf("SET trivet.untranslated = on; CREATE TABLE f (a, CHECK (1 %s%x*/));%s", unchecked.Mark, clause, unchecked.ResumeSQL)
	}
	for sql, want := range map[string]string{
		"INSERT INTO t VALUES (1)":                                 "0A000 using pg_proc of the system catalogues",
		"SELECT regexp_count(repeat('a', 100000), 'a*b|a|c{200}')": "54000",
		endless + "SELECT count(*) FROM r a, r b":                  "54000 the query reads more than 10000 rows",
		"COPY (SELECT '€') TO STDOUT (ENCODING 'latin1')":          "22P05",
		forged("PRIMARY KEY (a)"):                                  "42P16",
	} {
		if got := rowsOf(t, conn, sql); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %q, want %s", sql, got, want)
		}
	}
}
