package pgwire

import (
	"errors"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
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
	const (
		upsert = " ON CONFLICT (a) DO UPDATE SET b = excluded.b"
		rows   = "SELECT string_agg(concat_ws(' ', id, a, b), ', ' ORDER BY id) FROM s.t"
	)
	for _, id := range []string{"int", "int PRIMARY KEY", "numeric PRIMARY KEY"} {
		f := newFixtureIn(t, "postgresql")
		c := f.open("")
		expectValues(t, c, [][2]string{
			{`CREATE SCHEMA s;
				CREATE TABLE s.t (id ` + id + `, a int UNIQUE DEFERRABLE, b int NOT NULL UNIQUE INITIALLY DEFERRED);
				INSERT INTO s.t VALUES (1, 1, 1), (2, 2, 2)`, ""},
			{"INSERT INTO s.t VALUES (9, 1, 3)" + upsert + " RETURNING concat(id, b, xmax)", "131"},
			{"INSERT INTO s.t VALUES (3, 3, 4)" + upsert + " RETURNING concat(id, b, xmax)", "340"},
			{"INSERT INTO s.t VALUES (4, 4, 4)" + upsert, "23505"},
			{"INSERT INTO s.t VALUES (4, 1, NULL)" + upsert, "23502"},
			{"INSERT INTO s.t VALUES (4, 4, 5), (5, 4, 6)" + upsert, "21000"},
			{"INSERT INTO s.t SELECT 10 * n, n, 0 FROM generate_series(1, 3) n " +
				"ON CONFLICT (a) DO UPDATE SET b = (SELECT excluded.id) WHERE t.id < 3", ""},
			{"INSERT INTO s.t VALUES (4, 1, 5), (5, NULL, 6), (6, NULL, 7) ON CONFLICT ON CONSTRAINT t_a_key DO NOTHING", ""},
			{rows, "1 1 10, 2 2 20, 3 3 4, 5 6, 6 7"},
			{"DELETE FROM s.t WHERE id > 2", ""},
			{"CREATE FUNCTION put(n int) RETURNS int LANGUAGE sql AS 'INSERT INTO s.t VALUES (n, 1, n)" + upsert + " RETURNING b'", ""},
			{"SELECT sum(put(n)) FROM generate_series(5, 6) n", "11"},
		})

		f.must(c.Exec(t.Context(),
			"INSERT INTO s.t VALUES (3, $1, 7), (4, 7, 20), (5, 8, 8), (6, 8, 9) ON CONFLICT DO NOTHING", 1))
		expectValues(t, c, [][2]string{
			{rows, "1 1 6, 2 2 20, 5 8 8"},
			{"UPDATE s.t SET a = 3 - a, b = 26 - b", ""}, // both keys are still deferred
			{"UPDATE s.t SET b = 0; INSERT INTO s.t VALUES (7, 7, 0) ON CONFLICT (b) DO UPDATE SET a = 7", "21000"},
		})
	}
}

func TestConflictOnDeferrableKeyBesideOtherRules(t *testing.T) {
	t.Parallel()
	expectValues(t, newFixtureIn(t, "postgresql").open(""), [][2]string{
		{`CREATE TABLE t (id serial PRIMARY KEY, name text, price numeric DEFAULT 1.5, seen text,
				code text GENERATED ALWAYS AS (lower(name)) STORED, UNIQUE (code, price) DEFERRABLE);
			INSERT INTO t (name) VALUES ('a')`, ""},
		{"INSERT INTO t (name, price) VALUES ('A', 1.50) ON CONFLICT (price, code) WHERE id > 0 " +
			"DO UPDATE SET seen = excluded.id || excluded.code RETURNING id || seen", "12a"},
		{"INSERT INTO t (id, name) VALUES (1, 'b') ON CONFLICT (code, price) DO UPDATE SET seen = 'wrong'", "23505"},
		{"INSERT INTO t (id, name) VALUES (1, 'b') ON CONFLICT (code, price) DO NOTHING", "23505"},
		{"INSERT INTO t (id, name) VALUES (1, 'b') ON CONFLICT DO NOTHING; SELECT count(*) FROM t", "1"},
		{"INSERT INTO t DEFAULT VALUES ON CONFLICT (code, price) DO NOTHING RETURNING id", "3"},
		{`CREATE FUNCTION mark() RETURNS trigger LANGUAGE plpgsql AS
				'BEGIN NEW.name := trim(NEW.name); NEW.seen := concat(NEW.seen, left(TG_OP, 1)); RETURN NEW; END';
			CREATE TRIGGER mark BEFORE INSERT OR UPDATE ON t FOR EACH ROW EXECUTE FUNCTION mark()`, ""},
		{"WITH w AS (INSERT INTO t (name) VALUES (' a '), ('c') ON CONFLICT (code, price) " +
			"DO UPDATE SET seen = excluded.id || excluded.seen RETURNING *) " +
			"SELECT string_agg(id || ':' || seen, ' ' ORDER BY id) FROM w", "1:4IU 5:I"},
	})
}

func TestConflictTargetOfDeferrableKey(t *testing.T) {
	t.Parallel()
	const insert = "INSERT INTO t VALUES (1, 1) ON CONFLICT "
	expectValues(t, newFixtureIn(t, "postgresql").open(""), [][2]string{
		{"CREATE TABLE t (a int, b int, UNIQUE (a, b) DEFERRABLE); INSERT INTO t VALUES (1, 1)", ""},
		{insert + "(a) DO NOTHING", "42P10"},
		{insert + "(a, a) DO NOTHING", "42P10"},
		{insert + "(a, (b + 1)) DO NOTHING", "42P10"},
		{insert + "((b), (a)) DO UPDATE SET b = 2 RETURNING b", "2"},
	})
}

func TestConflictOnDeferrableKeyLetsRowsReferAhead(t *testing.T) {
	t.Parallel()
	expectValues(t, newFixtureIn(t, "postgresql").open(""), [][2]string{
		{`CREATE SCHEMA s; SET search_path = s;
			CREATE TABLE tree (id int PRIMARY KEY, parent int REFERENCES tree, pos int UNIQUE DEFERRABLE)`, ""},
		{"INSERT INTO tree VALUES (1, 2, 1), (2, 1, 2) ON CONFLICT (pos) DO NOTHING", ""},
		{"INSERT INTO tree VALUES (3, 4, 3), (4, NULL, 1) ON CONFLICT DO NOTHING", "23503"},
		{"INSERT INTO tree VALUES (3, 4, 3), (4, NULL, 4) ON CONFLICT (pos) DO UPDATE SET parent = NULL", ""},
		{"INSERT INTO tree VALUES (5, 6, 5), (7, NULL, 5), (6, NULL, 6) ON CONFLICT DO NOTHING", ""},
		{"INSERT INTO tree VALUES (8, NULL, 1) ON CONFLICT (pos) DO UPDATE SET parent = 6 RETURNING id", "1"},
		{"SELECT string_agg(concat(id, parent), ' ' ORDER BY id) FROM tree", "16 21 34 4 56 6"},
	})
}

func TestConflictWaitsForDeferrableKey(t *testing.T) {
	t.Parallel()
	interleave(t, prepareIsolation(t, newFixture(t).sessions("postgresql", 2)), `
		A: CREATE TABLE item (id int PRIMARY KEY, pos int UNIQUE DEFERRABLE INITIALLY DEFERRED)
		A: BEGIN; INSERT INTO item VALUES (1, 1)
		B: INSERT INTO item VALUES (2, 1) ON CONFLICT (pos) DO UPDATE SET pos = 5 -> 55P03
		A: COMMIT -> COMMIT
		B: INSERT INTO item VALUES (2, 1) ON CONFLICT (pos) DO UPDATE SET pos = 5
		A: SELECT id, pos FROM item -> 1 5`)
}

// In release eb366cf, the first schema of an empty database replaced public.
func TestMissingRelationNamesItsSchema(t *testing.T) {
	t.Parallel()
	f := newFixtureIn(t, "postgresql")
	c := f.open("")
	f.must(c.Exec(t.Context(), `CREATE SCHEMA shop; CREATE TABLE shop.item (id serial); CREATE TABLE sale (id int);
		CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END'`))

	for sql, want := range map[string]string{
		"SELECT * FROM item":            "options=-csearch_path=shop",
		"INSERT INTO item VALUES (1)":   "write shop.item",
		"ALTER TABLE item ADD n int":    "write shop.item",
		"CREATE INDEX ON item (id)":     "write shop.item",
		"DROP TABLE item":               "write shop.item",
		"COPY item TO STDOUT":           "write shop.item",
		"SELECT nextval('item_id_seq')": "write shop.item_id_seq",
		"SELECT * FROM shop.sale":       "write public.sale",
		"SELECT * FROM tem":             "",
		"CREATE TRIGGER g BEFORE INSERT ON item FOR EACH ROW EXECUTE FUNCTION f()": "write shop.item",
	} {
		_, err := c.Exec(t.Context(), sql)
		e, ok := errors.AsType[*pgconn.PgError](err)
		if !ok || e.Code != "42P01" || !strings.Contains(e.Hint, want) || want == "" && e.Hint != "" {
			t.Errorf("%s: got %#v, want the hint %q", sql, err, want)
		}
	}
}
