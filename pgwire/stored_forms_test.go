package pgwire

import (
	"strings"
	"testing"
)

func TestNewFormsInDefinitionsWaitForAllNodes(t *testing.T) {
	t.Parallel()
	f := newFixtureIn(t, "postgresql")
	store := &upgrading{Store: f.store}
	f.server.cfg.Databases = store
	c := f.open("")
	f.must(c.Exec(t.Context(), "CREATE TYPE e AS ENUM ('b', 'a'); CREATE TABLE t (n int, doc jsonb, es e[])"))
	for _, sql := range []string{
		"ALTER TABLE t ADD CHECK (doc @? '$.a')",
		"CREATE INDEX ON t (n) WHERE es < '{a}'",
		"CREATE VIEW v AS SELECT n::bit(32)::text FROM t",
		"CREATE VIEW v AS SELECT ROW(n, n)::text FROM t",
	} {
		store.level.Store(11)
		expectValues(t, c, [][2]string{{sql, "0A000"}})
		store.level.Store(12)
		expectValues(t, c, [][2]string{{"BEGIN; " + sql + "; ROLLBACK", ""}})
	}
}

func TestViewsKeepTheirResults(t *testing.T) {
	t.Parallel()
	expectValues(t, newFixtureIn(t, "postgresql").open(""), [][2]string{
		{`CREATE TYPE e AS ENUM ('a'); CREATE TYPE pair AS (x int, y int); CREATE TABLE t (es e[], p pair);
			INSERT INTO t VALUES ('{a}', ROW(1, 2))`, ""},
		// Earlier releases accepted these.
		{"CREATE VIEW most AS SELECT max(greatest(es, es)) FROM t; TABLE most", "{a}"},
		{"CREATE VIEW sorted AS SELECT es FROM t UNION SELECT es FROM t ORDER BY 1; TABLE sorted", "{a}"},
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

func TestImportsWaitForAllNodes(t *testing.T) {
	t.Parallel()
	for sql, waits := range map[string]bool{
		"CREATE TYPE e AS ENUM ('a'); CREATE TABLE t (id serial PRIMARY KEY, bit e UNIQUE, hstore jsonb)": false,

		"CREATE TABLE t (d jsonb); CREATE INDEX ON t USING gin (d)": true,
		"CREATE TABLE t (n int UNIQUE DEFERRABLE)":                  true,
		"CREATE TABLE t (n int) PARTITION BY LIST (n)":              true,
		"CREATE TABLE t (b varbit(3))":                              true,
		"CREATE TABLE t (b bit(3)[])":                               true,
		"CREATE TABLE t (d jsonb CHECK (d @? '$.a'))":               true,
		"CREATE EXTENSION hstore; CREATE TABLE t (h hstore)":        true,
		"CREATE TYPE p AS (n int); CREATE TABLE t (p p)":            true,
		"CREATE SCHEMA s; CREATE TABLE s.t (n int)":                 true,
		"CREATE AGGREGATE a(text) (SFUNC = btrim, STYPE = text)":    true,
	} {
		from, to := newFixtureIn(t, "postgresql"), newFixtureIn(t, "postgresql")
		store := &upgrading{Store: to.store}
		store.level.Store(11)
		to.server.cfg.Databases = store
		source, target := from.open(""), to.open("")
		from.must(source.Exec(t.Context(), sql))
		from.must(source.Exec(t.Context(), "SET trivet.untranslated = on"))
		to.must(target.Exec(t.Context(), "SET trivet.untranslated = on"))
		stored := must(source.PgConn().Exec(t.Context(), "SELECT sql FROM sqlite_schema WHERE sql NOT NULL").ReadAll())
		refused := false
		for _, row := range stored[0].Rows {
			_, err := target.Exec(t.Context(), string(row[0]))
			refused = refused || err != nil && strings.Contains(err.Error(), "earlier release")
		}
		if refused != waits {
			t.Errorf("%s: refused is %t for %s", sql, refused, stored[0].Rows)
		}
	}
}
