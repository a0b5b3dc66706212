package upgrade

import (
	"context"
	"strings"
	"testing"

	"trivet/pgwire"
	"trivet/storage/storagetest"
)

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
