package pgwire

import (
	"strings"
	"testing"
)

// These tests run statements that release eb366cf accepted, although PostgreSQL refuses some.

func TestForeignKeyToDeferrableKey(t *testing.T) {
	t.Parallel()
	expectValues(t, newFixtureIn(t, "postgresql").open(""), [][2]string{
		{"CREATE TABLE p (n int UNIQUE DEFERRABLE INITIALLY DEFERRED); INSERT INTO p VALUES (1)", ""},
		{"CREATE TABLE c (n int REFERENCES p (n) ON DELETE CASCADE); INSERT INTO c VALUES (1)", ""},
		{"INSERT INTO c VALUES (2)", "23503"},
		{"INSERT INTO p VALUES (1)", "23505"},
		{"DELETE FROM p; SELECT count(*) FROM c", "0"},
		{"CREATE TABLE tree (n int UNIQUE DEFERRABLE, up int REFERENCES tree (n)); INSERT INTO tree VALUES (1, 1)", ""},
		{"INSERT INTO tree VALUES (2, 3)", "23503"},
	})
}

func TestUsersTypesHideLaterOnes(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"hstore", "bit", "varbit", "jsonpath", `"Bit"`} {
		steps := [][2]string{
			{"CREATE TYPE @ AS ENUM ('z', 'a'); CREATE TABLE t (x @, xs @[]); INSERT INTO t VALUES ('a', '{a}'), ('z', '{}')", ""},
			{"ALTER TABLE t ADD y public.@ DEFAULT 'a'::@; SELECT min(x) FROM t", "z"},
			{"SELECT 'z'::@ < 'a'::@ AND '{a}'::@[] = '{a}'", "t"},
			{"SELECT '1'::@", "22P02"},
			{"DROP TABLE t; DROP TYPE @", ""},
			{"CREATE DOMAIN @ AS int CHECK (VALUE > 0); CREATE DOMAIN d AS @; CREATE TABLE t (x @, y d)", ""},
			{"INSERT INTO t VALUES (1, 0)", "23514"},
			{"SELECT 7::@ + 1", "8"},
			{"CREATE FUNCTION f(x @) RETURNS @ LANGUAGE plpgsql AS 'DECLARE y d := x; BEGIN RETURN y - 1; END'; SELECT f(7)", "6"},
			{"SELECT f(1)", "23514"},
		}
		for i := range steps {
			steps[i][0] = strings.ReplaceAll(steps[i][0], "@", name)
		}
		expectValues(t, newFixtureIn(t, "postgresql").open(""), steps)
	}
	expectValues(t, newFixtureIn(t, "postgresql").open(""), [][2]string{
		{"CREATE DOMAIN varbit AS varbit", "0A000"},
		{"CREATE DOMAIN d AS varbit; CREATE DOMAIN varbit AS d", "0A000"},
		{"CREATE DOMAIN hstore AS text; CREATE EXTENSION hstore", "42710"},
		{"CREATE EXTENSION hstore; CREATE DOMAIN hstore AS text", "0A000"},
	})
}

func TestUsersFunctionsHideLaterOnes(t *testing.T) {
	t.Parallel()
	c := newFixtureIn(t, "postgresql").open("")
	for _, f := range [][3]string{
		{"uuid_in", "int", "'1'"}, {"get_bit", "int, bigint", "'1', 0"}, {"exist", "jsonb, text", "'{}', 'a'"},
		{"defined", "jsonb, text", "'{}', 'a'"}, {"delete", "jsonb, text", "'{}', 'a'"},
		{"slice", "jsonb, text[]", "'{}', '{a}'"}, {"each", "jsonb", "'{}'"}, {"hstore", "int, int", "'1', '2'"},
		{"jsonb_path_exists", "jsonb, text", "'{}', '$'"},
	} {
		call := f[0] + "(" + f[2] + ")"
		expectValues(t, c, [][2]string{
			{"CREATE FUNCTION " + f[0] + "(" + f[1] + ") RETURNS text LANGUAGE sql AS $$SELECT 'mine'$$", ""},
			{"SELECT " + call, "mine"},
			{"SELECT * FROM " + call, "mine"},
		})
	}
}

func TestAssignmentsNeedNoCast(t *testing.T) {
	t.Parallel()
	expectValues(t, newFixtureIn(t, "postgresql").open(""), [][2]string{
		{`CREATE FUNCTION f() RETURNS text LANGUAGE plpgsql AS $$
			DECLARE a int := '1.7'::jsonb; b int := true; c bool := 5; BEGIN RETURN concat(a, b, c); END $$;
			SELECT f()`, "21t"},
	})
}

func TestConflictOnDeferrableKey(t *testing.T) {
	t.Parallel()
	f := newFixtureIn(t, "postgresql")
	c := f.open("")
	const create = `DROP TABLE IF EXISTS s.t; CREATE SCHEMA IF NOT EXISTS s;
		CREATE TABLE s.t (a int UNIQUE DEFERRABLE, b int UNIQUE DEFERRABLE INITIALLY DEFERRED);
		INSERT INTO s.t VALUES (1, 1), (2, 2)`
	expectValues(t, c, [][2]string{
		{create, ""},
		{"INSERT INTO s.t VALUES (1, 3) ON CONFLICT (a) DO UPDATE SET b = excluded.b RETURNING b", "3"},
		{"UPDATE s.t SET b = 5 - b", ""}, // the other key is still deferred
		{"INSERT INTO s.t VALUES (1, 9)", "23505"},
		{create, ""},
		{"BEGIN; INSERT INTO s.t VALUES (1, 3) ON CONFLICT ON CONSTRAINT t_a_key DO NOTHING; ROLLBACK", ""},
		{"UPDATE s.t SET a = 3 - a", ""},
	})
	f.must(c.Exec(t.Context(), "INSERT INTO s.t VALUES ($1, 7), (7, $1), (8, 8), (8, 8) ON CONFLICT DO NOTHING", 1))
	expectValues(t, c, [][2]string{{"SELECT count(*) FROM s.t", "3"}})
}
