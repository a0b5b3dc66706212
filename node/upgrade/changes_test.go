package upgrade

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"trivet/pgsql"
	"trivet/pgwire"
	"trivet/storage"
	"trivet/storage/storagetest"
)

func tryStored(ctx context.Context, store *storage.Store) ([]string, error) {
	return (&trial{store: store}).run(ctx)
}

// The names of the definitions that must be reported begin with bad.
var postgreSQLDefinitions = []string{
	`CREATE TABLE t (id serial PRIMARY KEY, n int)`,
	`CREATE SCHEMA other`,
	`CREATE TABLE other.u (a int)`,
	`CREATE VIEW other."Plain" AS SELECT * FROM t, other.u`,
	`CREATE FUNCTION counted(a int) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN a; END'`,
	`CREATE VIEW bad_view AS SELECT sum(counted(n)) OVER (ORDER BY id) FROM t`,
	`CREATE VIEW counting AS SELECT id, counted(n) FROM t`,
	`CREATE VIEW bad_nested AS SELECT * FROM counting`,
	`CREATE MATERIALIZED VIEW bad_summary AS SELECT sum(counted(n)) OVER (ORDER BY id) FROM t`,
	`CREATE OR REPLACE FUNCTION counted(a int) RETURNS int LANGUAGE plpgsql AS
		'BEGIN INSERT INTO other.u VALUES (a); RETURN a; END'`,
	`CREATE FUNCTION bad_branch() RETURNS void LANGUAGE plpgsql AS
		'DECLARE r record; BEGIN FOR r IN SELECT * FROM t LOOP IF false THEN PERFORM gone(r.n); END IF; END LOOP; END'`,
	`CREATE FUNCTION copy_row() RETURNS trigger LANGUAGE plpgsql AS
		'BEGIN INSERT INTO other.u SELECT NEW.*; RETURN NEW; END'`,
	`CREATE TRIGGER bad_copy AFTER INSERT ON t FOR EACH ROW EXECUTE FUNCTION copy_row()`,
	`CREATE TRIGGER fitting AFTER UPDATE ON other.u FOR EACH ROW WHEN (NEW.a > 0) EXECUTE FUNCTION copy_row()`,
	`CREATE FUNCTION on_path(int) RETURNS bigint LANGUAGE sql SET search_path = other AS 'SELECT sum(a) + $1 FROM u'`,
	`CREATE FUNCTION other.on_callers_path() RETURNS void LANGUAGE plpgsql AS 'BEGIN PERFORM a FROM u, t; END'`,
	`CREATE PROCEDURE only_at_run_time() LANGUAGE plpgsql AS $$ DECLARE r record; BEGIN
		CREATE TEMP TABLE scratch (a int); INSERT INTO scratch SELECT count(*) FROM pg_class;
		EXECUTE 'SELECT 1 AS x' INTO r; RAISE NOTICE '%', r.x; END $$`,
}

var sqliteDefinitions = []string{
	`CREATE TABLE t (a, b AS (a))`,
	`CREATE VIEW plain AS SELECT * FROM t`,
	`CREATE VIEW bad_select AS SELECT * FROM gone`,
	`CREATE TRIGGER fitting INSTEAD OF INSERT ON plain BEGIN INSERT INTO t VALUES (NEW.a); END`,
	`CREATE TRIGGER bad_update AFTER UPDATE OF a ON t BEGIN DELETE FROM gone; END`,
}

func TestTrialNamesWhatWouldFail(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	f.SetLevel(12)
	translator := pgwire.New(pgwire.Config{Databases: f.Store})
	defer translator.Shutdown(context.Background())
	f.SetSQLTranslator(translator.Translate)
	ann := f.AddAccount("ann@example.org")

	for dialect, all := range map[string][]string{"postgresql": postgreSQLDefinitions, "sqlite": sqliteDefinitions} {
		f.Must(storagetest.ErrorOf(f.CreateDatabaseIn(ctx, dialect, dialect, ann.Address, 0)))
		for _, sql := range all {
			f.MustSQL(ann, dialect, sql)
		}
		f.Must(f.SaveQuery(ctx, ann.ID, dialect, "plain", "SELECT * FROM t LIMIT :most"))
		f.Must(f.SaveQuery(ctx, ann.ID, dialect, "bad_"+dialect, "DELETE FROM t; SELECT gone FROM t"))
	}
	f.Must(f.SaveQuery(ctx, ann.ID, "mail", "plain", "SELECT subject FROM message"))
	f.Must(f.SaveQuery(ctx, ann.ID, "dropped", "plain", "SELECT 1"))
	f.Must(f.Sieve.Put(ctx, ann.ID, "plain", `require "regex"; if header :regex "to" "<a>" {}`))
	f.Must(f.Sieve.Put(ctx, ann.ID, "bad_script", `require "regex"; if header :regex "to" "\\<a\\>" {}`))
	before := f.Tables()

	lines, err := tryStored(ctx, f.Store)
	f.Must(err)

	got := strings.Join(lines, "\n")
	want := strings.Fields("view nested summary branch copy select update postgresql sqlite script")
	for _, name := range want {
		if !strings.Contains(got, "bad_"+name) || len(lines) != len(want) {
			t.Fatalf("got\n%s\nwant one line for bad_ with each of %v", got, want)
		}
	}
	if after := f.Tables(); after != before {
		t.Errorf("checksum after the trial = %s, want %s", after, before)
	}
}

// earlierViews are as 0.3.0 has stored them.
var earlierViews = []string{
	`SET trivet.untranslated = on`,
	`CREATE VIEW mine /*pg:{"Source":"SELECT day FROM t WHERE owner = current_user"}*/ (day) AS SELECT day FROM t WHERE owner = 'boss'`,
	`CREATE VIEW new /*pg:{"Source":"SELECT day FROM t WHERE day::text >= '2025'"}*/ (day) AS SELECT day FROM t WHERE day >= '2025'`,
	`SET trivet.untranslated = off`,
}

func TestTrialPrintsTheStatementsThatRenewDefinitions(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	translator := pgwire.New(pgwire.Config{Databases: f.Store})
	defer translator.Shutdown(context.Background())
	f.SetSQLTranslator(translator.Translate)

	ann := f.AddAccount("ann@example.org")
	f.Must(storagetest.ErrorOf(f.CreateDatabaseIn(ctx, "postgresql", "office", ann.Address, 0)))
	session := pgsql.Must(f.OpenSQL(ctx, storage.SQLUser{AccountID: ann.ID}, "office", storage.ConsistencyLocal))
	defer session.Close()

	run := func(script string) string {
		var rows storage.SQLRows
		for sql := range strings.SplitSeq(script, "; ") {
			if _, _, err := session.Run(ctx, storage.SQLStatement{SQL: sql}, &rows); err != nil {
				t.Fatalf("%s: %v", sql, err)
			}
		}
		return fmt.Sprint(rows.Data)
	}
	const counts = "SELECT (SELECT count(*) FROM new), (SELECT count(*) FROM mine), count(*) FROM t WHERE late"

	stored := string(pgsql.Must(os.ReadFile("testdata/earlier_definitions.sql"))) // they keep wrong results
	run("SET trivet.untranslated = on; " + strings.ReplaceAll(strings.TrimSuffix(stored, ";\n"), ";\n", "; "))
	run(strings.Join(earlierViews, "; "))
	run("INSERT INTO t VALUES ('boss', '2024-12-31')")
	if got := run("ALTER TABLE t ADD more int; " + counts); got != "[[0 1 1]]" {
		t.Errorf("after the upgrade: got %s, want only the first count corrected to 0", got)
	}

	lines := pgsql.Must(tryStored(ctx, f.Store))
	if len(lines) != 5 {
		t.Fatalf("got %q, want two checks, a column, an index and a view", lines)
	}
	for _, line := range lines {
		_, renewal, _ := strings.Cut(line, "run: ")
		run(renewal)
	}

	if got := run("INSERT INTO t VALUES ('boss', '2024-01-01'), ('über', NULL); " + counts); got != "[[0 0 0]]" {
		t.Errorf("after the renewal: got %s, want no rows", got)
	}
	if left := pgsql.Must(tryStored(ctx, f.Store)); left != nil {
		t.Errorf("after the renewal: got %q, want no lines", left)
	}
}

func TestTrialNamesTablesThatHideTheirParent(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	translator := pgwire.New(pgwire.Config{Databases: f.Store})
	defer translator.Shutdown(context.Background())
	f.SetSQLTranslator(translator.Translate)
	ann := f.AddAccount("ann@example.org")

	for _, dialect := range []string{"auto", "postgresql"} {
		f.Must(storagetest.ErrorOf(f.CreateDatabaseIn(ctx, dialect, dialect, ann.Address, 0)))
		session := pgsql.Must(f.OpenSQL(ctx, storage.SQLUser{AccountID: ann.ID, Translated: true}, dialect, storage.ConsistencyLocal))
		defer session.Close()

		for _, sql := range []string{
			"CREATE TABLE t (id int PRIMARY KEY, a int[])",
			"CREATE TABLE new (id int REFERENCES t ON DELETE CASCADE)",
			"SET trivet.untranslated = on",
			"CREATE TABLE old (id int REFERENCES t ON DELETE CASCADE)",
		} {
			if _, _, err := session.Run(ctx, storage.SQLStatement{SQL: sql}, &storage.SQLRows{}); err != nil {
				t.Fatalf("%s: %s: %v", dialect, sql, err)
			}
		}
	}

	got := strings.Join(pgsql.Must(tryStored(ctx, f.Store)), "\n")
	want := regexp.MustCompile(`^database auto: .* table old .*\ndatabase postgresql: .* table old .*$`)
	if !want.MatchString(got) {
		t.Errorf("got\n%s\nwant %s", got, want)
	}
}
