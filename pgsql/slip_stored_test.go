package pgsql_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/internal/pgsql/routine"
	"trivet/internal/testkit/postgres"
)

// storeAsEarlierRelease stores a procedure as releases up to 0.7.0 did, whose body may therefore have slips.
func storeAsEarlierRelease(t *testing.T, address string, r routine.Routine) {
	t.Helper()
	r.Volatility = "VOLATILE"
	ask(t, connect(t, address+"&options=-ctrivet.untranslated%3Don"), strings.Join(r.Store(), "; "))
}

// defineAsEarlierRelease runs definitions with slips, and so stores them as release 0.6.0 did.
func defineAsEarlierRelease(t *testing.T, address string, definitions ...string) *pgconn.PgConn {
	t.Helper()
	storeAsEarlierRelease(t, address, routine.Routine{Name: "define", Procedure: true, Returns: routine.Void,
		Language: "plpgsql", Body: "BEGIN " + strings.Join(definitions, "; ") + "; END"})

	conn := connect(t, address)
	ask(t, conn, "CALL define(); DROP PROCEDURE define")
	return conn
}

func TestStoredViewsWithSlipsKeepTheirAnswers(t *testing.T) {
	t.Parallel()
	definitions := []string{slipTables}
	for i, q := range slipQueries {
		definitions = append(definitions, fmt.Sprintf("CREATE VIEW v%d AS %s", i, q.sql),
			fmt.Sprintf("CREATE MATERIALIZED VIEW m%d AS %s", i, q.sql))
	}
	conn := defineAsEarlierRelease(t, startTrivetIn(t, "postgresql"), definitions...)

	peer := connect(t, postgres.Start(t).Address)
	ask(t, peer, slipTables)
	for i, q := range slipQueries {
		dumped := ask(t, conn, fmt.Sprintf("SELECT pg_get_viewdef('v%d')", i))
		if here, there := ask(t, conn, dumped), ask(t, peer, dumped); here != q.answer || there != q.answer {
			t.Errorf("%s: got %s, and in PostgreSQL %s, want %s", dumped, here, there, q.answer)
		}
	}

	for _, change := range []string{
		"SELECT 1", "ALTER TABLE orders RENAME TO sale", "ALTER TABLE customer RENAME name TO title",
		"ALTER TABLE sale ADD n serial UNIQUE", "CREATE SCHEMA shop; ALTER TABLE customer SET SCHEMA shop",
	} {
		ask(t, conn, change)
		for i, q := range slipQueries {
			view, summary := ask(t, conn, fmt.Sprint("TABLE v", i)), ask(t, conn, fmt.Sprintf("REFRESH MATERIALIZED VIEW m%d; TABLE m%[1]d", i))
			if view != q.answer || summary != q.answer {
				t.Errorf("%s after %s: got %s, and materialized %s, want %s", q.sql, change, view, summary, q.answer)
			}
		}
	}
}

func TestStoredTableWithSlipsKeepsItsRules(t *testing.T) {
	t.Parallel()
	conn := defineAsEarlierRelease(t, startTrivetIn(t, "postgresql"),
		"CREATE TABLE t (id int, n int DEFAULT 7::int (2) CONSTRAINT big CHECK (n > 1 = true))",
		"CREATE UNIQUE INDEX i ON t ((id::int (2)), length(to_tsvector(id::text))) WHERE n > 1 = true")
	ask(t, conn, "ALTER TABLE t RENAME n TO m; ALTER TABLE t ALTER id TYPE bigint, ADD k serial, ADD CHECK (id > 0); ALTER TABLE t RENAME TO u")

	if got := ask(t, conn, "INSERT INTO u (id) VALUES (1) RETURNING m"); got != "7" {
		t.Errorf("got the default %s, want 7", got)
	}
	for sql, want := range map[string]string{"INSERT INTO u VALUES (2, 1)": "23514", "INSERT INTO u VALUES (1, 2)": "23505"} {
		if got := refusalOf(t, conn, sql).Code; got != want {
			t.Errorf("%s: got %q, want %s", sql, got, want)
		}
	}

	dump := ask(t, conn, `SELECT 'CREATE TABLE u (id int, m int DEFAULT ' || column_default || ' ' || pg_get_constraintdef(c.oid) || '); ' ||
		pg_get_indexdef('i'::regclass) FROM information_schema.columns, pg_constraint c WHERE column_name = 'm' AND conname = 'big'`)
	if got := refusalOf(t, conn, "DROP TABLE u; "+dump); got.Code != "" {
		t.Errorf("%s: got %s, want it to load", dump, got.Message)
	}
}

func TestDumpRepairsStoredConditionsAndDefaults(t *testing.T) {
	t.Parallel()
	conn := defineAsEarlierRelease(t, startTrivetIn(t, "postgresql"),
		`CREATE TABLE t (n int, quoted text DEFAULT "Open")`,
		"CREATE FUNCTION f(n int DEFAULT 7::int (2)) RETURNS int RETURN n",
		"CREATE TRIGGER g BEFORE UPDATE ON t FOR EACH ROW WHEN (NEW.n > 1 = true) EXECUTE FUNCTION suppress_redundant_updates_trigger()")

	const insert = "INSERT INTO t (n) VALUES (f()) RETURNING concat_ws(' ', n, quoted)"
	want := ask(t, conn, insert)
	for _, query := range []string{
		"SELECT pg_get_functiondef('f'::regproc)",
		"SELECT 'DROP TRIGGER g ON t; ' || pg_get_triggerdef(oid) FROM pg_trigger",
		`SELECT string_agg('ALTER TABLE t ALTER ' || column_name || ' SET DEFAULT ' || column_default, '; ')
			FROM information_schema.columns WHERE table_name = 't'`,
	} {
		dump := ask(t, conn, query)
		if got := refusalOf(t, conn, dump); got.Code != "" {
			t.Errorf("%s: got %s, want it to load", dump, got.Message)
		} else if got := ask(t, conn, dump+"; "+insert); got != want {
			t.Errorf("%s: got %s, want %s", dump, got, want)
		}
	}
}

func TestStoredProcedureRunsItsBlockWithSlips(t *testing.T) {
	t.Parallel()
	conn := defineAsEarlierRelease(t, startTrivetIn(t, "postgresql"),
		"CREATE TABLE t (n int)", "DO 'BEGIN INSERT INTO t SELECT count() + 1 FROM t; END'")
	if got := ask(t, conn, "TABLE t"); got != "1" {
		t.Errorf("got %s, want 1", got)
	}
}

// PostgreSQL refuses such a condition, in which NEW had the old generated values.
func TestStoredTriggerKeepsItsConditionOnAGeneratedColumn(t *testing.T) {
	t.Parallel()
	conn := defineAsEarlierRelease(t, startTrivetIn(t, "postgresql"),
		"CREATE TABLE t (n int, g int GENERATED ALWAYS AS (2 * n) STORED, edits int DEFAULT 0); INSERT INTO t VALUES (1)",
		"CREATE FUNCTION edit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.edits = NEW.edits + 1; RETURN NEW; END'",
		"CREATE TRIGGER a BEFORE UPDATE ON t FOR EACH ROW WHEN (OLD.* IS DISTINCT FROM NEW.*) EXECUTE FUNCTION edit()")
	if got := ask(t, conn, "UPDATE t SET n = 1 RETURNING edits"); got != "0" {
		t.Errorf("without a change: got %s edits, want 0", got)
	}

	const named = "CREATE TRIGGER b BEFORE UPDATE ON t FOR EACH ROW WHEN (NEW.g > 0) EXECUTE FUNCTION edit()"
	if got := refusalOf(t, conn, named).Code; got != "42P17" {
		t.Errorf("a new condition gives %q, want 42P17", got)
	}
}

func TestValidDefinitionsAreNoSlips(t *testing.T) {
	t.Parallel()
	conn := connect(t, startTrivetIn(t, "postgresql"))
	ask(t, conn, "CREATE TABLE language (n int); CREATE TABLE schema (n int); CREATE SEQUENCE s; CREATE FUNCTION add(int, int) RETURNS int RETURN $1 + $2")

	for _, sql := range []string{
		"GRANT SELECT ON language TO reader", "REVOKE ALL ON schema, language FROM PUBLIC", "GRANT USAGE ON LANGUAGE sql TO reader",
		"SELECT nextval('s'::regclass::oid)",
		"CREATE AGGREGATE total(int) (SFUNC = add, STYPE = int, MINITCOND = -1)",
	} {
		if got := refusalOf(t, conn, sql); got.Code != "" {
			t.Errorf("%s: got %s, want it to run", sql, got.Message)
		}
	}
}

func TestStoredFunctionsWithSlipsKeepTheirAnswers(t *testing.T) {
	t.Parallel()
	address := startTrivetIn(t, "postgresql")
	conn := connect(t, address)
	ask(t, conn, slipTables)

	const pairs = "SELECT count() FROM orders JOIN customer"
	for _, r := range []routine.Routine{
		{Name: "quoted", Language: "sql", Body: pairs},
		{Name: "inline", Language: "sql", Inline: true, Body: "RETURN (" + pairs + ")"},
		{Name: "atomic", Language: "sql", Inline: true, Body: "BEGIN ATOMIC SELECT count() FROM orders; " + pairs + "; END"},
		{Name: "steps", Language: "plpgsql", Body: `DECLARE n bigint; BEGIN PERFORM count() FROM orders;
			SELECT count() INTO n FROM orders JOIN customer; /* a comment */ RETURN n + 0 * (` + pairs + "); END"},
		{Name: "computed", Language: "plpgsql", Body: "DECLARE n bigint; BEGIN EXECUTE '" + pairs + "' INTO n; RETURN n; END"},
	} {
		r.Returns = "bigint"
		storeAsEarlierRelease(t, address, r)
		ask(t, conn, "ALTER FUNCTION "+r.Name+" RENAME TO f")
		check := func(when string) {
			if alone, within := ask(t, conn, "SELECT f()"), ask(t, conn, "SELECT f() + id FROM orders WHERE id = 1"); alone != "6" || within != "7" {
				t.Errorf("%s %s: got %s and %s, want 6 and 7", r.Name, when, alone, within)
			}
		}

		check("as stored")
		if r.Name != "computed" { // no dump can repair the text of EXECUTE
			ask(t, conn, ask(t, conn, "SELECT pg_get_functiondef('f'::regproc)"))
			check("after a dump")
		}
		ask(t, conn, "DROP FUNCTION f")
	}

	if got := refusalOf(t, conn, pairs); got.Code == "" {
		t.Error("a statement of a stored function ran by itself too, want an error")
	}
}
