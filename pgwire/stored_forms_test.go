package pgwire

import (
	"context"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/pgsql/schema"
)

func TestNewFormsInDefinitionsWaitForAllNodes(t *testing.T) {
	t.Parallel()
	f := newFixtureIn(t, "postgresql")
	store := &storeAtLevel{Store: f.store}
	f.server.levels = store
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

func TestImportsWaitForAllNodes(t *testing.T) {
	t.Parallel()
	from := newFixtureIn(t, "postgresql")
	to := newFixtureIn(t, "postgresql")
	store := &storeAtLevel{Store: to.store}
	store.level.Store(11)
	to.server.levels = store

	source, target := from.open(""), to.open("")
	for sql, waits := range map[string]bool{
		`CREATE TYPE e AS ENUM ('a'); CREATE TABLE t (id serial PRIMARY KEY, bit e UNIQUE, hstore jsonb);
			CREATE EXTENSION citext; CREATE DOMAIN d AS text DEFAULT md5('a') CHECK (length(VALUE) > 0);
			COMMENT ON TABLE t IS 'COMPOSITE'`: false,

		"CREATE TABLE t (d jsonb); CREATE INDEX ON t USING gin (d)":  true,
		"CREATE TABLE t (n int UNIQUE DEFERRABLE)":                   true,
		"CREATE TABLE t (n int) PARTITION BY LIST (n)":               true,
		"CREATE TABLE t (b varbit(3))":                               true,
		"CREATE TABLE t (b bit(3)[])":                                true,
		"CREATE TABLE t (d jsonb CHECK (d @? '$.a'))":                true,
		"CREATE TABLE t (u uuid DEFAULT uuid_in(md5('a')::cstring))": true,
		"CREATE TABLE t (n int DEFAULT random()::int::bit(4)::int)":  true,
		"CREATE SCHEMA s; CREATE TABLE s.t (n int)":                  true,
		"CREATE AGGREGATE a(text) (SFUNC = btrim, STYPE = text)":     true,
		"CREATE SCHEMA s":         true,
		"CREATE EXTENSION hstore": true,
		"CREATE TYPE e AS ENUM ('a'); CREATE TYPE p AS (n int)":      true,
		"CREATE DOMAIN d AS bit(3)":                                  true,
		"CREATE DOMAIN d AS jsonb CHECK (VALUE @? '$.a')":            true,
		"CREATE DOMAIN d AS uuid DEFAULT uuid_in(md5('a')::cstring)": true,
	} {
		from.must(source.Exec(t.Context(), "BEGIN; "+sql))
		to.must(target.Exec(t.Context(), "BEGIN"))
		err := copyDefinitions(t.Context(), source.PgConn(), target.PgConn())
		if (err != nil) != waits || waits && !strings.Contains(err.Error(), "earlier release") {
			t.Errorf("%s: the import gives %v", sql, err)
		}
		from.must(source.Exec(t.Context(), "ROLLBACK"))
		to.must(target.Exec(t.Context(), "ROLLBACK"))
	}
}

// copyDefinitions sends the stored definitions and the notes of a database to another, as an import does.
func copyDefinitions(ctx context.Context, from, to *pgconn.PgConn) error {
	const untranslated = "SET trivet.untranslated = on;"
	must(to.Exec(ctx, untranslated).ReadAll())

	stored := must(from.Exec(ctx, untranslated+
		"SELECT name, sql FROM sqlite_schema WHERE sql NOT NULL AND tbl_name NOT IN ('trivet_dialect', 'trivet_notification')").ReadAll())
	for _, object := range stored[1].Rows {
		if _, err := to.Exec(ctx, string(object[1])).ReadAll(); err != nil {
			return err
		}
		if string(object[0]) != schema.NotesTable {
			continue
		}

		for _, note := range must(from.Exec(ctx, "SELECT * FROM "+schema.NotesTable).ReadAll())[0].Rows {
			insert := `INSERT INTO "` + schema.NotesTable + `" ("kind", "name", "part", "value") VALUES ($1, $2, $3, $4)`
			if err := to.ExecParams(ctx, insert, note, nil, nil, nil).Read().Err; err != nil {
				return err
			}
		}
	}
	return nil
}
