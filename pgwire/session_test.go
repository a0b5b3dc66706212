package pgwire

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
)

func TestCommentsNeverRun(t *testing.T) {
	t.Parallel()
	expectValues(t, newFixtureIn(t, "postgresql").open(""), [][2]string{
		{"CREATE TABLE t AS SELECT 1 AS n", ""},
		{"/* off\n/* clean up */\nSET lock_timeout = 1000; BEGIN; DELETE FROM t; COMMIT;\n*/ SELECT 2", "2"},
		{"CREATE RULE r AS ON INSERT TO t DO (DELETE FROM t; DELETE FROM t)", "0A000"},
		{"DELETE FROM t -- none\rWHERE false", ""},
		{"DELETE FROM t; SET lock_timeout = 1 /* /* */", "42601"},
		{"/* a /* b */ c */ SELECT count(*) FROM t", "1"},
	})
}

func TestStoredSQLKnowsItsCaller(t *testing.T) {
	t.Parallel()
	f := newFixtureIn(t, "postgresql")
	must(f.store.GrantDatabase(t.Context(), "shop", "bob@example.org", "write"))
	ann := f.open("")
	f.must(ann.Exec(t.Context(), `CREATE TABLE note (author text DEFAULT current_user CHECK (author = current_user));
		CREATE VIEW my_note AS SELECT author, current_database() AS place FROM note WHERE author = current_user;
		CREATE FUNCTION protect() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
			IF current_user = 'bob@example.org' THEN RAISE 'not Bob'; END IF; RETURN OLD; END $$;
		CREATE TRIGGER protect BEFORE DELETE ON note FOR EACH ROW EXECUTE FUNCTION protect();
		INSERT INTO note DEFAULT VALUES`))

	bob := must(f.connect("BOB", "shop", ""))
	defer bob.Close(t.Context())
	expectValues(t, bob, [][2]string{
		{"SELECT count(*) FROM my_note", "0"},
		{"INSERT INTO note DEFAULT VALUES", ""},
		{"INSERT INTO note VALUES ('ann@example.org')", "23514"},
		{"SELECT author || ' ' || place FROM my_note", "bob@example.org shop"},
		{"SELECT author FROM my_note, pg_views", "bob@example.org"},
		{"SELECT set_config('session_authorization', NULL, false)", "42501"},
		{"SET trivet.database = other", "42704"},
		{"RESET ALL; DELETE FROM note", "P0001"},
		{"SELECT count(*) FROM information_schema.table_privileges WHERE table_name = 'note'", "4"},
	})

	if problems := must(f.store.Verify(t.Context(), nil)).Problems; len(problems) > 0 {
		t.Errorf("verification finds %q, want no problem", problems)
	}
	expectValues(t, ann, [][2]string{{"DELETE FROM note", ""}})
}

func TestBrokenViewLeavesTheCataloguesUsable(t *testing.T) {
	t.Parallel()
	expectValues(t, newFixtureIn(t, "postgresql").open(""), [][2]string{
		{"CREATE FUNCTION f(int) RETURNS int LANGUAGE sql AS 'SELECT 1'; CREATE VIEW v AS SELECT f('1')", ""},
		{"CREATE FUNCTION f(date) RETURNS int LANGUAGE sql AS 'SELECT 2'", ""},
		{"SELECT column_name FROM information_schema.columns WHERE table_name = 'v'", "f"},
	})
}

func TestMailForToolsWithoutOptions(t *testing.T) {
	t.Parallel()
	f, _, _ := withMail(t, "sqlite")
	const third = "SELECT round(CAST(count(*) AS decimal) / 3, 2) FROM message"

	tool := must(f.connect("ann", "mail.postgresql", ""))
	defer tool.Close(t.Context())
	expectValues(t, tool, [][2]string{
		{third, "0.67"},
		{`SELECT data_type FROM information_schema.columns WHERE table_catalog = current_database()
			AND table_name = 'message' AND column_name = 'received'`, "timestamp with time zone"},
		{"SELECT datname FROM pg_database WHERE datname = current_database()", "mail.postgresql"},
	})
}

func TestNamesOfStatementsAndCursorsAreFolded(t *testing.T) {
	t.Parallel()
	expectValues(t, newFixtureIn(t, "postgresql").open(""), [][2]string{
		{`PREPARE One AS SELECT 1; PREPARE "One" AS SELECT 2; EXECUTE ONE`, "1"},
		{`DEALLOCATE oNE; EXECUTE "One"`, "2"},
		{"EXECUTE one", "26000"},
		{"BEGIN; DECLARE Three CURSOR FOR SELECT 3; FETCH three", "3"},
		{"CLOSE THREE; COMMIT", ""},
	})
}

func TestCataloguesDoNotDenyATemporaryTable(t *testing.T) {
	t.Parallel()
	c := newFixtureIn(t, "postgresql").open("").PgConn()
	must(c.Exec(t.Context(), "CREATE TEMP TABLE t (n int)").ReadAll())

	for sql, isRefused := range map[string]bool{
		"SELECT to_regclass('t')": true, "SELECT to_regclass('pg_temp.t')": true,
		"SELECT 1 FROM information_schema.tables WHERE table_name = 't'":          true,
		"SELECT 1 FROM pg_tables WHERE tablename = 't' AND schemaname = 'public'": false,
		"SELECT to_regclass('public.t'), to_regclass('other')":                    false,
	} {
		if err := c.Exec(t.Context(), sql).Close(); (err != nil) != isRefused || isRefused && !strings.Contains(err.Error(), "0A000") {
			t.Errorf("%s: got %v, want a refusal: %t", sql, err, isRefused)
		}
	}
}

func TestCataloguesWarnOfWhatTheyLack(t *testing.T) {
	t.Parallel()
	var got string
	config := newFixtureIn(t, "postgresql").open("").Config().Config
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) { got += n.Message }
	c := must(pgconn.ConnectConfig(t.Context(), &config))
	defer c.Close(t.Context())

	for _, step := range []struct{ sql, want string }{
		{"SELECT * FROM pg_operator", "does not fill pg_operator"},
		{"CREATE TEMP TABLE t (n int); SELECT * FROM pg_tables", "temporary tables"},
		{"DROP TABLE t; SELECT * FROM pg_class", ""},
	} {
		got = ""
		must(c.Exec(t.Context(), step.sql).ReadAll())
		if !strings.Contains(got, step.want) || step.want == "" && got != "" {
			t.Errorf("%s: got the warning %q, want %q", step.sql, got, step.want)
		}
	}
}
