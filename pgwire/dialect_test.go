package pgwire

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"trivet/internal/pgsql/sqlfunc"
	"trivet/storage"
	"trivet/storage/database"
)

// newFixtureIn is like newFixture, with a database shop of a dialect.
func newFixtureIn(t *testing.T, dialect string) *fixture {
	f := newFixture(t)
	if err := f.store.DropDatabase(t.Context(), "shop"); err != nil {
		t.Fatal(err)
	}
	must(f.store.CreateDatabaseIn(t.Context(), dialect, "shop", "ann@example.org", 0))
	return f
}

// valueOf returns the first value of a query as text, or the SQLSTATE of its error.
func valueOf(t *testing.T, c *pgx.Conn, sql string) string {
	results, err := c.PgConn().Exec(t.Context(), sql).ReadAll()
	if err != nil {
		return state(err)
	}
	if last := results[len(results)-1]; len(last.Rows) > 0 {
		return string(last.Rows[0][0])
	}
	return ""
}

func expectValues(t *testing.T, c *pgx.Conn, steps [][2]string) {
	t.Helper()
	for _, step := range steps {
		if got := valueOf(t, c, step[0]); got != step[1] {
			t.Errorf("%s: want %q, got %q", step[0], step[1], got)
		}
	}
}

func TestSQLiteDatabaseTranslatesNothing(t *testing.T) {
	t.Parallel()
	expectValues(t, newFixtureIn(t, "sqlite").open(""), [][2]string{
		{"SHOW trivet.dialect", "sqlite"},
		{"SET trivet.dialect = postgresql", "55P02"},
		{"SET trivet.dialect = sqlite", ""},
		{"CREATE TABLE t (id serial, n int4); INSERT INTO t (n) VALUES ('many'); SELECT n FROM t", "many"},
		{"SELECT 1::int", "42601"},
		{"DROP VIEW trivet_dialect", "42501"},
		// What drivers send by themselves works.
		{"START TRANSACTION READ WRITE; COMMIT", ""},
		{"SELECT relname FROM pg_catalog.pg_class WHERE relname = 't'", "t"},
	})
}

func TestShowAllHasNamesAndValues(t *testing.T) {
	t.Parallel()
	rows, _ := newFixtureIn(t, "postgresql").open("").Query(t.Context(), "SHOW ALL")
	type setting struct{ Name, Setting, Description string }
	if all := must(pgx.CollectRows(rows, pgx.RowToStructByName[setting])); !slices.Contains(all,
		setting{Name: "server_version_num", Setting: "150000"}) {
		t.Errorf("got %v, want server_version_num = 150000 among them", all)
	}
}

func TestSettingsOfTheStartupMessage(t *testing.T) {
	t.Parallel()
	f := newFixtureIn(t, "postgresql")
	for options, want := range map[string]string{
		"trivet.dialect=sqlite":                          "55P02",
		"client_encoding=LATIN1":                         "0A000",
		"timezone=Mars/Olympus":                          "22023",
		"options='-c no_such_setting=1'":                 "42704",
		"options='--standard-conforming-strings=off'":    "0A000",
		"options='-csearch_path=tenant' DateStyle=ISO":   "<nil>",
		"options='-c search_path=a,\\\\ public' jit=off": "<nil>",
	} {
		c, err := f.connect("ann", "shop", options)
		if state(err) != want {
			t.Errorf("%s: want %s, got %v", options, want, err)
		}
		if err == nil {
			c.Close(t.Context())
		}
	}

	c := f.open("IntervalStyle=ISO_8601 app.id=7")
	expectValues(t, c, [][2]string{
		{"SELECT interval '90 minutes'", "PT1H30M"},
		{"SET app.id = 8; RESET ALL; SELECT current_setting('app.id')", "7"},
		{"SET trivet.dialect = mixed", "55P02"},
		{"CREATE TABLE t (id int PRIMARY KEY, up int REFERENCES t DEFERRABLE)", ""},
		{"SET CONSTRAINTS ALL DEFERRED; SELECT 1", "0A000"},
		{"SET intervalstyle = postgres", ""},
	})

	if told := c.PgConn().ParameterStatus("IntervalStyle"); told != "postgres" {
		t.Errorf("the client was told of the IntervalStyle %q, want postgres", told)
	}
}

func TestIntervalStyleInAnAutoDatabase(t *testing.T) {
	t.Parallel()
	expectValues(t, newFixture(t).open(""), [][2]string{
		{"CREATE TABLE plan (id serial PRIMARY KEY, every interval)", ""},
		{"INSERT INTO plan (every) VALUES ('P2DT3H')", ""},
		{"SET intervalstyle = iso_8601; SELECT every FROM plan", "P2DT3H"},
		{"RESET intervalstyle; SELECT every FROM plan", "2 days 03:00:00"},
	})
}

func TestOnlyOwnersWriteStoredForms(t *testing.T) {
	t.Parallel()
	f := newFixtureIn(t, "postgresql")
	must(f.store.GrantDatabase(t.Context(), "shop", "bob@example.org", "write"))
	const insert = "SET trivet.untranslated = on; INSERT OR IGNORE INTO t VALUES (1)"
	expectValues(t, f.open(""), [][2]string{{"CREATE TABLE t (n int)", ""}, {insert, ""}})
	bob := f.connectWhenAdmitted("bob")
	defer bob.Close(t.Context())

	expectValues(t, bob, [][2]string{
		{insert, "42501"},
		{"SET trivet.untranslated = on; SELECT typeof(n) FROM t", "integer"},
	})
}

func TestInternalsAreOutOfReach(t *testing.T) {
	t.Parallel()
	expectValues(t, newFixtureIn(t, "postgresql").open(""), [][2]string{
		{`CREATE TABLE job (id serial, sql text);
			CREATE FUNCTION run() RETURNS trigger AS 'BEGIN EXECUTE NEW.sql; RETURN NEW; END' LANGUAGE plpgsql;
			CREATE TRIGGER run BEFORE INSERT ON job FOR EACH ROW EXECUTE FUNCTION run()`, ""},
		{"INSERT INTO job (sql) VALUES ('DELETE FROM trivet_sequence')", "42939"},
		{`SELECT pg_steps('[{"SQL": "DELETE FROM trivet_sequence"}]', '') FROM pg_class`, "42883"},
	})
}

func TestBinaryArraysSayWhetherTheyHaveNulls(t *testing.T) {
	t.Parallel()
	c := newFixtureIn(t, "postgresql").open("").PgConn()
	r := c.ExecParams(t.Context(), "SELECT ARRAY[1], ARRAY[1, NULL]", nil, nil, nil, []int16{1}).Read()
	if r.Err != nil || r.Rows[0][0][7] != 0 || r.Rows[0][1][7] != 1 {
		t.Errorf("got %x, %v, want the NULL flag only in the second array", r.Rows, r.Err)
	}
}

func TestStatementsThatPostgreSQLAnswersOtherwise(t *testing.T) {
	t.Parallel()
	expectValues(t, newFixtureIn(t, "postgresql").open(""), [][2]string{
		{"CREATE TABLE t (n int); CREATE VIEW v AS TABLE t", ""},
		{"EXPLAIN SELECT * FROM t", "SCAN t"},
		{"EXPLAIN VERBOSE SELECT * FROM t", "0A000"},
		{"DELETE FROM v", "0A000"},
		{"ALTER TABLE t ADD m int; ALTER TABLE t RENAME n TO k; SELECT max(n) IS NULL FROM v", "t"},
		// SQLite's functions would take minutes.
		{"SELECT btrim(repeat('é', 200000), repeat('ü', 200000) || 'é')", "54000"},
		{"SELECT strpos(repeat('a', 4000000), repeat('a', 2000000) || 'b')", "0"},
	})
}

func TestImplicitTransactions(t *testing.T) {
	t.Parallel()
	c := newFixtureIn(t, "postgresql").open("")
	expectValues(t, c, [][2]string{{"CREATE TABLE t (n int PRIMARY KEY)", ""}})

	insert := func(n int) string { return fmt.Sprintf("INSERT INTO t VALUES (%d)", n) }
	for _, example := range []struct {
		statements  []string
		state, rows string
	}{
		{[]string{insert(1), insert(2)}, "<nil>", "2"},
		{[]string{insert(1), "SET app.n = 1", insert(1)}, "23505", "0"},
		{[]string{insert(1), "SELEC"}, "42601", "0"},
		{[]string{insert(1), "COMMIT", insert(2), insert(2)}, "23505", "1"},
		{[]string{insert(1), "BEGIN", insert(2), "ROLLBACK"}, "<nil>", "0"},
		{[]string{insert(1), "SAVEPOINT a"}, "25P01", "0"},
	} {
		batch := &pgconn.Batch{}
		script := ""
		for _, sql := range example.statements {
			batch.ExecParams(sql, nil, nil, nil, nil)
			script += sql + ";"
		}

		for protocol, run := range map[string]func() *pgconn.MultiResultReader{
			"extended": func() *pgconn.MultiResultReader { return c.PgConn().ExecBatch(t.Context(), batch) },
			"simple":   func() *pgconn.MultiResultReader { return c.PgConn().Exec(t.Context(), script) },
		} {
			_, err := run().ReadAll()
			status := c.PgConn().TxStatus()
			rows := valueOf(t, c, "SELECT count(*) FROM t")
			if state(err) != example.state || rows != example.rows || status != 'I' {
				t.Errorf("%s %s: %v, %s rows, status %c", protocol, script, err, rows, status)
			}
			expectValues(t, c, [][2]string{{"DELETE FROM t", ""}, {"SHOW app.n", "42704"}})
		}
	}
}

// received returns the notifications of a connection before the one with the payload "end".
func received(t *testing.T, c *pgx.Conn) (all []string) {
	t.Helper()
	for {
		n, err := c.WaitForNotification(t.Context())
		if err != nil {
			t.Fatal(err)
		} else if n.Payload == "end" {
			return all
		}
		all = append(all, n.Channel+":"+n.Payload)
	}
}

func TestNotifications(t *testing.T) {
	t.Parallel()
	f := newFixtureIn(t, "postgresql")
	listener := f.open("")
	sender := f.open("")
	other := f.open("")
	run := func(c *pgx.Conn, sql string) {
		t.Helper()
		f.must(c.Exec(t.Context(), sql))
	}
	expect := func(want ...string) {
		t.Helper()
		run(sender, "NOTIFY jobs, 'end'")
		if got := received(t, listener); !slices.Equal(got, want) {
			t.Errorf("want %q, got %q", want, got)
		}
	}
	run(sender, "NOTIFY jobs, 'before'")
	run(listener, `LISTEN Jobs; LISTEN "Mail"`)
	run(sender, `NOTIFY jobs; NOTIFY mail, 'other channel'; SELECT pg_notify('Mail', 'é')`)
	expect("jobs:", "Mail:é")

	run(sender, "BEGIN; NOTIFY jobs, 'rolled back'; ROLLBACK")
	run(sender, "BEGIN; NOTIFY jobs, 'a'; SAVEPOINT s; NOTIFY jobs, 'b'; ROLLBACK TO s; NOTIFY jobs, 'a'; COMMIT")
	run(sender, "NOTIFY jobs, 'a'")
	expect("jobs:a", "jobs:a")

	run(sender, "BEGIN; NOTIFY jobs, 'commits last'")
	run(other, "NOTIFY jobs, 'commits first'")
	run(sender, "COMMIT")
	expect("jobs:commits first", "jobs:commits last")

	run(listener, `BEGIN; UNLISTEN jobs; LISTEN news; ROLLBACK; UNLISTEN "Mail"`)
	run(listener, `NOTIFY news; NOTIFY "Mail"; NOTIFY jobs, 'own'`)
	expect("jobs:own")
}

func TestListenerThatMissedNotificationsIsDisconnected(t *testing.T) {
	t.Parallel()
	f := newFixtureIn(t, "postgresql")
	ctx := t.Context()
	listener := f.open("")
	f.must(listener.Exec(ctx, "LISTEN jobs"))
	f.must(listener.Exec(ctx, "BEGIN"))
	f.must(f.open("").Exec(ctx, "SELECT pg_notify('jobs', n::text) FROM generate_series(1, 3) n"))
	own := must(f.server.openOwn(ctx, "shop", ""))
	defer own.Close()

	must(own.Transaction(ctx, []storage.SQLStatement{{SQL: deleteNotifications, Args: []any{int64(3)}}}))
	left := must(own.Inspect(ctx, storage.SQLStatement{SQL: "SELECT payload FROM " + sqlfunc.NotificationTable}))

	_, err := listener.Exec(ctx, "COMMIT")
	if err == nil {
		_, err = listener.WaitForNotification(ctx)
	}
	if state(err) != "54000" || fmt.Sprint(left) != "[[3]]" {
		t.Errorf("%v, with the notifications %v left", err, left)
	}
}

func TestSessionWithoutAConnection(t *testing.T) {
	t.Parallel()
	f := newFixtureIn(t, "postgresql")
	ctx := t.Context()
	f.store.SetSQLTranslator(f.server.Translate)
	s := must(f.store.OpenSQL(ctx, storage.SQLUser{Operator: true}, "shop", ""))
	defer s.Close()

	must(s.Transaction(ctx, []storage.SQLStatement{
		{SQL: "CREATE TABLE t (id int PRIMARY KEY, ok bool, at timestamptz, doc jsonb, raw bytea)"},
		{SQL: "INSERT INTO t VALUES (?, ?, ?, ?, ?)",
			Args: []any{int64(1), true, "2026-01-02T03:04:05+01:00", `{"a": 1}`, []byte{7}}},
	}))

	for sql, want := range map[string]string{
		"SELECT id, ok, at, raw FROM t WHERE id = $1":                         "[[1 true 2026-01-02T02:04:05+00:00 [7]]]",
		"SELECT id FROM t WHERE doc ? :key AND id = ?":                        "[[1]]",
		"SELECT id FROM t WHERE doc ? 'a' LIMIT ?":                            "[[1]]",
		"SELECT id FROM t WHERE id = :key":                                    "22P02",
		"SELECT id FROM t WHERE id = $2":                                      "22023",
		"SELECT count(*) FROM pg_database WHERE datname = current_database()": "[[0]]",
		"PRAGMA table_list":                                                   "42601",
		"LISTEN jobs":                                                         "0A000",
	} {
		var rows storage.SQLRows
		in := storage.SQLStatement{SQL: sql, Args: []any{int64(1)}, Named: map[string]any{"key": "a"}}
		_, _, err := s.Run(ctx, in, &rows)
		if got := fmt.Sprint(rows.Data); got != want && string(database.StateOf(err)) != want {
			t.Errorf("%s: want %s, got %s, %v", sql, want, got, err)
		}
	}

	_, err := s.Transaction(ctx, []storage.SQLStatement{{SQL: "DELETE FROM t"}, {SQL: "SELECT 1 / 0"}})
	if left := valueOf(t, f.open(""), "SELECT count(*) FROM t"); database.StateOf(err) != "22012" || left != "1" {
		t.Errorf("a failed transaction: %v, with %s rows left", err, left)
	}
}

// A definition is kept as text, so its dates must not depend on the session that made it.
func TestDefinitionsRefuseDatesInAnotherOrder(t *testing.T) {
	t.Parallel()
	expectValues(t, newFixtureIn(t, "postgresql").open(""), [][2]string{
		{"SET datestyle = 'ISO, DMY'", ""},
		{"CREATE VIEW v AS SELECT '01/02/2020'::date AS day", "0A000"},
		{"CREATE TABLE t (days date[] DEFAULT '{01/02/2020}')", "0A000"},
		{"CREATE TABLE t (day date DEFAULT '2020-02-01', version text DEFAULT '1.0.0')", ""},
	})
}

func TestRefusedCollationLeadsToAnotherOrder(t *testing.T) {
	c := newFixtureIn(t, "postgresql").open("")
	for _, sql := range []string{`SELECT 'a' COLLATE "und-x-icu"`, `CREATE TABLE t (name text COLLATE "de_DE")`, `SELECT 'a' COLLATE NOCASE`} {
		_, err := c.Exec(t.Context(), sql)
		if e, ok := errors.AsType[*pgconn.PgError](err); !ok || !strings.Contains(e.Hint, "ORDER BY lower(unaccent(name))") {
			t.Errorf("%s: got %#v, want a hint with unaccent", sql, err)
		}
	}

	play(t, []step{{c.PgConn(), "SELECT name FROM unnest('{Zoe,de Vries,Émile}'::text[]) name ORDER BY lower(unaccent(name))",
		"[[de Vries] [Émile] [Zoe]]"}})
}
