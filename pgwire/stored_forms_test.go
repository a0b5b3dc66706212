package pgwire

import "testing"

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
