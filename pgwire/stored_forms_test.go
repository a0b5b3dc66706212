package pgwire

import "testing"

func TestViewsKeepTheirResults(t *testing.T) {
	t.Parallel()
	const sorted = "SELECT es FROM t UNION SELECT es FROM t ORDER BY 1"
	expectValues(t, newFixtureIn(t, "postgresql").open(""), [][2]string{
		{`CREATE TYPE e AS ENUM ('a'); CREATE TYPE pair AS (x int, y int); CREATE TABLE t (es e[], p pair);
			INSERT INTO t VALUES ('{a}', ROW(1, 2))`, ""},
		// Earlier releases accepted these.
		{"CREATE VIEW most AS SELECT max(greatest(es, es)) FROM t; TABLE most", "{a}"},
		{"SET trivet.untranslated = on", ""},
		{`CREATE VIEW sorted /*pg:{"Source":"` + sorted + `"}*/ (es) AS ` + sorted, ""},
		{"SET trivet.untranslated = off", ""},
		{"ALTER TABLE t RENAME es TO labels; TABLE sorted", "{a}"},
		{"CREATE VIEW v AS SELECT (p).* FROM t; ALTER TYPE pair ADD ATTRIBUTE z int; SELECT y FROM v", "2"},
		{"SELECT z FROM v", "42703"},
	})
}

func TestAutoDatabaseHasNoBitStrings(t *testing.T) {
	t.Parallel()
	expectValues(t, newFixture(t).open(""), [][2]string{
		{`SELECT * FROM json_to_record('{"a": "01"}') AS x(a bit(2))`, "42704"},
	})
}

func TestCopiedHstoreNeedsItsExtension(t *testing.T) {
	t.Parallel()
	expectValues(t, newFixtureIn(t, "postgresql").open(""), [][2]string{
		{"CREATE TABLE t AS SELECT 'a=>1'::hstore", "42704"},
		{"CREATE EXTENSION hstore; CREATE TABLE t AS SELECT 'a=>1'::hstore", ""},
	})
}
