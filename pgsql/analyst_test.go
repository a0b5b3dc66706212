package pgsql_test

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/pgsql"
)

func TestNamesWithTheDatabase(t *testing.T) {
	t.Parallel()
	playIn(t, "postgresql", [][2]string{
		{`CREATE SCHEMA report`, ""},
		{`CREATE TABLE test.public.bill (id int PRIMARY KEY, total numeric)`, ""},
		{`INSERT INTO "test"."public"."bill" VALUES (1, 10.50), (2, 20)`, ""},
		{`CREATE TABLE "test"."report"."next" AS (SELECT sum(test.public.bill.total) AS total FROM Test . public . bill)`, ""},
		{`ALTER TABLE "test"."report"."next" RENAME TO "sales"`, ""},
		{`CREATE VIEW test.report.v AS SELECT total, 'test.public.bill' AS name FROM test.report.sales`, ""},
		{`COMMENT ON COLUMN test.report.sales.total IS 'all'`, ""},
		{`CREATE INDEX ON test.public.bill (total)`, ""},
		{`TABLE report.v`, "30.50 | test.public.bill"},
		{`DROP TABLE IF EXISTS test.report.sales CASCADE`, ""},
		{`TABLE report.v`, "42P01"},
		{`SET test.a.b = 'kept'`, ""},
		{`SELECT current_setting('test.a.b')`, "kept"},

		// A schema may have the database's name.
		{`CREATE SCHEMA test`, ""},
		{`CREATE TABLE test.test.bill AS SELECT 7 AS id`, ""},
		{`SELECT test.bill.id, public.bill.id FROM test.test.bill, test.public.bill ORDER BY 2`, "7 | 1; 7 | 2"},
	})

	play(t, [][2]string{
		{`CREATE TABLE test.public.bill (id int)`, ""},
		{`INSERT INTO test.public.bill VALUES (3)`, ""},
		{`SELECT id FROM "test"."public"."bill"`, "3"},
	})
}

func TestHelpersOfATranslationAreInvisible(t *testing.T) {
	t.Parallel()
	play(t, [][2]string{
		{"CREATE TABLE t (id int, value text, a int[])", ""},
		{"INSERT INTO t VALUES (2, 'own', '{5,6}')", ""},
		{"SELECT sum(value) FROM generate_series(1, 4)", "10"},
		{"SELECT g.value, generate_series.value FROM generate_series(3, 3) g, generate_series(4, 4)", "3 | 4"},
		{"SELECT value % 2, count(*) FROM generate_series(1, 5) WHERE value > 1 GROUP BY value % 2 ORDER BY 1", "0 | 2; 1 | 2"},
		{"SELECT (SELECT value + 1) FROM generate_series(8, 9) ORDER BY value DESC", "10; 9"},
		{"SELECT * FROM generate_series(1, 2)", "1; 2"},
		{"CREATE VIEW v AS SELECT value FROM generate_series(1, 2)", ""},
		{"SELECT sum(value) FROM v", "3"},

		// The names of tables and results come first.
		{"SELECT value FROM generate_series(1, 1), t", "own"},
		{"SELECT (SELECT value || id FROM generate_series(1, 1)) FROM t", "own2"},
		{"SELECT -g AS value FROM generate_series(1, 2) g ORDER BY value", "-2; -1"},
		{"SELECT j.key, j.value FROM generate_series(1, 1) g, json_each('{\"k\": 7}') j", "k | 7"},

		{"SELECT value FROM generate_series(1, 2) a, generate_series(1, 2) b", "42702"},
		{"SELECT key FROM generate_series(1, 2)", "42703"},
		{"SELECT rowid FROM generate_series(1, 2)", "42703"},
		{"SELECT value FROM unnest(ARRAY[1, 2])", "42703"},
		{"SELECT type, unnest(a) FROM t", "42703"},
		{"SELECT path FROM t, LATERAL (SELECT id + 1 AS n) l", "42703"},
		{"SELECT count(*) FROM t JOIN generate_series(1, 3) USING (id)", "0A000"},
		{"SELECT count(*) FROM t NATURAL JOIN unnest(ARRAY[1])", "0A000"},
		{"SELECT (SELECT sum(id) FROM generate_series(1, 2)) FROM (SELECT 5 AS id)", "0A000"},
	})
}

func TestHelpersLeaveSQLitesNamesAlone(t *testing.T) {
	t.Parallel()
	play(t, [][2]string{
		{"CREATE TABLE t (tags)", ""},
		{"INSERT INTO t VALUES ('[7]')", ""},

		// The helper of a subquery hides nothing outside it.
		{"SELECT rowid, (SELECT sum(g) FROM generate_series(1, 3) g) FROM t", "1 | 6"},
		{"SELECT value, (SELECT sum(g) FROM generate_series(1, 3) g) FROM t, json_each(tags)", "7 | 6"},

		{"SELECT value FROM t, json_each(tags), generate_series(1, 1)", "42702"},
		{"SELECT j.value, g.value FROM t, json_each(tags) j, generate_series(1, 1) g", "7 | 1"},
		{"SELECT (SELECT g.value FROM json_each(tags) g) FROM t, generate_series(1, 1) g", "7"},

		// A query that lists the number as value means it in all clauses but ORDER BY.
		{"SELECT value * 2 AS value FROM generate_series(5, 7) WHERE value > 5", "12; 14"},
		{"SELECT sum(value) AS value FROM generate_series(5, 7) WHERE value > 5", "13"},
		{"SELECT -value AS value FROM generate_series(1, 2) ORDER BY value", "-2; -1"},
		{"SELECT g % 2 AS value, count(*) FROM generate_series(5, 7) g GROUP BY value", "0 | 1; 1 | 2"},
	})
}

func TestUUIDsOfVersion7(t *testing.T) {
	t.Parallel()
	playIn(t, "postgresql", [][2]string{
		{"CREATE TABLE t (id uuid DEFAULT uuidv7() PRIMARY KEY, n int)", ""},
		{"INSERT INTO t (n) SELECT generate_series(1, 500)", ""},
		{"SELECT count(*) FROM t WHERE id::text ~ '^.{14}7.{4}[89ab]'", "500"},
		{"SELECT count(*) FROM (SELECT n, rank() OVER (ORDER BY id) FROM t) r WHERE n <> rank", "0"},
		{`SELECT bool_and(('x' || left(replace(id::text, '-', ''), 12))::bit(48)::bigint / 1000
			BETWEEN extract(epoch FROM now()) - 600 AND extract(epoch FROM now())) FROM t`, "t"},

		// Databases from before PostgreSQL 18 often have their own.
		{"CREATE FUNCTION uuidv7() RETURNS uuid RETURN uuid_nil()", ""},
		{"SELECT uuidv7() = uuid_nil()", "t"},
	})
}

func TestTooManyParametersNameTheLimit(t *testing.T) {
	t.Parallel()
	if got := rowsOf(t, connect(t, startTrivetIn(t, "postgresql")), "SELECT $32767"); !strings.Contains(got, "at most 32766 parameters") {
		t.Errorf("got %q, want the limit", got)
	}
}

func TestFrameOfDaysWarnsOfSummerTime(t *testing.T) {
	t.Parallel()
	config := pgsql.Must(pgconn.ParseConfig(startTrivetIn(t, "postgresql")))
	warned := false
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) { warned = strings.Contains(n.Message, "frame of days") }
	conn := pgsql.Must(pgconn.ConnectConfig(t.Context(), config))
	defer conn.Close(t.Context())

	const week = "SELECT count(*) OVER (ORDER BY at RANGE '7 days' PRECEDING) FROM t"
	ask(t, conn, "CREATE TABLE t (at timestamptz); CREATE VIEW v AS "+week)
	for sql, want := range map[string]bool{
		"'Europe/Berlin'; " + week: true,
		"'Europe/Berlin'; TABLE v": true,
		"'Asia/Tokyo'; " + week:    false,
		"'Europe/Berlin'; " + strings.Replace(week, "7 days", "168 hours", 1): false,
	} {
		warned = false
		if ask(t, conn, "SET TimeZone = "+sql); warned != want {
			t.Errorf("%s: got a warning %t, want %t", sql, warned, want)
		}
	}
}
