package pgsql_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"trivet/pgwire"
	"trivet/storage"
	"trivet/storage/storagetest"
)

// These tests cover the decisions of PL/pgSQL that keep or lose rows. testdata/postgresql compares the
// whole language with PostgreSQL.

// oneTable is a database with the table t.
type oneTable struct {
	*storagetest.Fixture
	owner storage.Account
}

func newOneTable(t *testing.T) oneTable {
	f := storagetest.NewFixture(t)
	server := pgwire.New(pgwire.Config{Databases: f.Store})
	t.Cleanup(func() { server.Shutdown(context.Background()) })
	f.SetSQLTranslator(server.Translate)
	d := oneTable{f, f.AddAccount("ann@example.org")}
	f.Must(storagetest.ErrorOf(f.CreateDatabaseIn(t.Context(), "postgresql", "test", d.owner.Address, 0)))
	d.exec("CREATE TABLE t (n int PRIMARY KEY)")
	return d
}

func (d oneTable) exec(sql string) {
	d.T.Helper()
	d.MustSQL(d.owner, "test", sql)
}

// outcome runs a statement, and returns its SQLSTATE, if it fails, and the rows of t.
func (d oneTable) outcome(user storage.Account, sql string) string {
	var words []string
	_, err := d.SQL(user, "test", sql)
	if e, ok := errors.AsType[*storage.SQLError](err); ok {
		words = append(words, string(e.State))
	} else {
		d.Must(err)
	}
	rows, err := d.SQL(d.owner, "test", "SELECT n FROM t ORDER BY n")
	d.Must(err)
	for _, row := range rows {
		words = append(words, fmt.Sprint(row[0]))
	}
	return strings.Join(words, " ")
}

func TestWhichWritesRemain(t *testing.T) {
	d := newOneTable(t)
	d.exec("CREATE PROCEDURE put(v int) LANGUAGE sql AS 'INSERT INTO t VALUES (v)'")
	for _, c := range []struct{ body, want string }{
		{"CALL put(1); RAISE EXCEPTION 'no';", "P0001"},
		{"CALL put(1); RAISE WARNING 'no'; RETURN; CALL put(2);", "1"},
		{"CALL put(1); BEGIN CALL put(2); CALL put(1); EXCEPTION WHEN unique_violation THEN CALL put(3); END;", "1 3"},
		{"CALL put(1); CALL put(1); EXCEPTION WHEN division_by_zero THEN NULL;", "23505"},
		{"CALL put(NULL); EXCEPTION WHEN integrity_constraint_violation THEN CALL put(4);", "4"},
		{"x := 5; PERFORM 1 / (x - 5); EXCEPTION WHEN others THEN CALL put(x);", "5"},
		{"CALL put(NULL); EXCEPTION WHEN others THEN CALL put(1); RAISE;", "23502"},
		{"ASSERT false; EXCEPTION WHEN others THEN CALL put(1);", "P0004"},
		{"SELECT n INTO STRICT x FROM t;", "P0002"},
		{"CALL put(1); CALL put(2); SELECT n INTO STRICT x FROM t;", "P0003"},
		{"UPDATE t SET n = 2; IF NOT FOUND THEN CALL put(1); END IF;", "1"},
		{"INSERT INTO t VALUES (7), (8); GET DIAGNOSTICS x = ROW_COUNT; CALL put(x);", "2 7 8"},
		{"IF x > 0 THEN CALL put(1); ELSE CALL put(2); END IF;", "2"},
		{"CASE 3 WHEN 1 THEN CALL put(1); END CASE;", "20000"},
		{"FOR i IN 1..3 LOOP CONTINUE WHEN i = 2; CALL put(i); END LOOP;", "1 3"},
		{"FOR i IN REVERSE 5..1 BY 2 LOOP CALL put(i); END LOOP;", "1 3 5"},
		{"<<o>> FOREACH x IN ARRAY ARRAY[1, 2] LOOP LOOP CALL put(x); EXIT o; END LOOP; END LOOP;", "1"},
		{"CALL put(1); FOR x IN SELECT n FROM t LOOP CALL put(x + 1); END LOOP;", "1 2"},
		{"EXECUTE 'INSERT INTO t VALUES (length($1))' USING '''); --'::text;", "6"},
	} {
		block := "$$ DECLARE x int; BEGIN " + c.body + " END $$"
		d.exec("CREATE OR REPLACE FUNCTION f() RETURNS void LANGUAGE plpgsql AS " + block)
		for _, call := range []string{"DO " + block, "SELECT f()"} {
			if got := d.outcome(d.owner, call); got != c.want {
				t.Errorf("%.6s: %s\ngot %q, want %q", call, c.body, got, c.want)
			}
			d.exec("DELETE FROM t")
		}
	}
}

func TestTriggerDecidesOnEachRow(t *testing.T) {
	d := newOneTable(t)
	d.exec(`CREATE FUNCTION guard() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
		IF TG_OP = 'DELETE' AND OLD.n = 10 OR NEW.n = 2 THEN RETURN NULL;
		ELSIF TG_OP = 'DELETE' THEN RETURN OLD;
		ELSIF NEW.n < 0 THEN RAISE check_violation;
		END IF;
		NEW.n := NEW.n * 10;
		RETURN NEW; END $$`)
	d.exec("CREATE TRIGGER guard BEFORE INSERT OR UPDATE OR DELETE ON t FOR EACH ROW EXECUTE FUNCTION guard()")
	for _, c := range []struct{ sql, want string }{
		{"INSERT INTO t VALUES (1), (2), (3)", "10 30"},
		{"INSERT INTO t VALUES (4), (-1)", "23514 10 30"},
		{"UPDATE t SET n = n - 8", "10 220"},
		{"DELETE FROM t", "10"},
	} {
		if got := d.outcome(d.owner, c.sql); got != c.want {
			t.Errorf("%s: got %q, want %q", c.sql, got, c.want)
		}
	}
}

func TestReaderCannotWriteThroughCode(t *testing.T) {
	d := newOneTable(t)
	reader := d.AddAccount("bob@example.org")
	d.Must(storagetest.ErrorOf(d.GrantDatabase(t.Context(), "test", reader.Address, "read")))
	for _, write := range []string{"INSERT INTO t VALUES (1)", "EXECUTE 'INSERT INTO t VALUES (1)'"} {
		block := "$$ BEGIN " + write + "; END $$"
		d.exec("CREATE OR REPLACE FUNCTION f() RETURNS void LANGUAGE plpgsql AS " + block)
		for _, call := range []string{"DO " + block, "SELECT f()"} {
			if got := d.outcome(reader, call); got != "42501" {
				t.Errorf("%.6s: %s: got %q", call, write, got)
			}
		}
	}
}
