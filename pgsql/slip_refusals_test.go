package pgsql_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/internal/testkit/postgres"
	"trivet/internal/testkit/sqlscript"
)

const slipTables = `CREATE TABLE customer (id int PRIMARY KEY, name text);
	CREATE TABLE orders (id int PRIMARY KEY, customer_id int REFERENCES customer, total numeric);
	INSERT INTO customer VALUES (1, 'Ann'), (2, 'Bob');
	INSERT INTO orders VALUES (1, 1, 20), (2, 1, 100), (3, 2, 30)`

// slipQueries have one slip each, and the answers of release 0.6.0.
var slipQueries = []struct{ sql, answer string }{
	{"SELECT sum(total) FROM orders JOIN customer GROUP BY name", "150"},
	{"SELECT sum(total) FROM orders JOIN customer c WHERE c.id = customer_id", "150"},
	{"SELECT count(*) FROM orders LEFT JOIN (SELECT 1 WHERE false) none_", "3"},
	{"SELECT count(*) FROM orders o JOIN customer a JOIN customer b ON b.id = a.id", "6"},
	{"SELECT count(*) FROM orders o, customer c ON c.id = 1", "3"},
	{"SELECT count(*) FROM orders o CROSS JOIN customer c USING (id)", "2"},
	{"SELECT count(*) FROM orders LEFT LEFT JOIN customer USING (id)", "3"},
	{"SELECT count(*) FROM (orders, customer)", "6"},
	{"SELECT count(*) FROM (orders)", "3"},
	{"SELECT count(*) FROM 'orders'", "3"},
	{"SELECT count() FROM orders", "3"},
	{"SELECT count(*) FROM (SELECT 1 FROM orders LIMIT 1 LIMIT 2) o", "2"},
	{"SELECT id. count(*) FROM orders", "3"},
	{"SELECT max(id)::int (2) FROM orders", "3"},
	{"SELECT max(id) day FROM orders", "3"},
	{"SELECT regexp_instr('a-a', 'a', 1, 1, 2)", "2"},
	{"SELECT regexp_instr('a-a', 'a', 1, 1, -1)", "2"},
	{"SELECT regexp_instr(name, '^.', 1, 1, 2) FROM customer GROUP BY regexp_instr(name, '^.', 1, 1, 2)", "2"},
	{"SELECT DISTINCT regexp_instr(name, '^.', 1, 1, 2) FROM customer ORDER BY regexp_instr(name, '^.', 1, 1, 2)", "2"},
	{"SELECT id. length(name) FROM customer GROUP BY id. length(name)", "3"},
}

// refusalOf runs a script in a transaction that is rolled back, and returns its error. That is zero if it succeeds.
func refusalOf(t *testing.T, conn *pgconn.PgConn, script string) (refusal pgconn.PgError) {
	t.Helper()
	if e, ok := errors.AsType[*pgconn.PgError](conn.Exec(t.Context(), "BEGIN; "+script).Close()); ok {
		refusal = *e
	}
	ask(t, conn, "ROLLBACK")
	return refusal
}

func TestSlipsGetPostgreSQLsErrorAndACure(t *testing.T) {
	t.Parallel()
	peer := connect(t, postgres.Start(t).Address)
	conn := connect(t, startTrivetIn(t, "postgresql"))
	ask(t, peer, slipTables)
	ask(t, conn, slipTables)

	scripts := []string{
		"SELECT count(*) FROM orders WHERE id IN (SELECT FROM customer)",
		"SET search_path = public pg_catalog", "RESET", "DO 'BEGIN END' 'BEGIN END'",
		"CREATE TABLE t (n numeric(5,1 1))", "CREATE TABLE t (n 'int')",
		"CREATE TABLE t (n int CHECK (n > 1 = true))", "CREATE TABLE t (n int CHECK (n. abs(n) > 1))",
		"CREATE TABLE t (n int DEFAULT n. abs(1))", "CREATE INDEX ON orders ((id. abs(total)))",
		"CREATE DOMAIN d int CHECK (d. abs(value) > 1)", "ALTER TABLE orders ALTER total TYPE int USING id. abs(total)",
		"CREATE FUNCTION f(n int DEFAULT 1::int (2)) RETURNS int RETURN n",
		"SET check_function_bodies = off; CREATE FUNCTION f() RETURNS bigint LANGUAGE sql AS 'SELECT count() FROM orders'; SELECT 1 + f()",
	}
	for _, q := range slipQueries {
		scripts = append(scripts, q.sql, q.sql, // the second time, a translation would be cached
			"DO $$BEGIN EXECUTE $q$"+q.sql+"$q$; END$$",
			"CREATE FUNCTION f() RETURNS text LANGUAGE plpgsql AS $$BEGIN RETURN ("+q.sql+"); END$$; SELECT f() || ''",
			"CREATE VIEW v AS "+q.sql+"; TABLE v")
	}

	for _, script := range scripts {
		if got, want := refusalOf(t, conn, script), refusalOf(t, peer, script); got.Code != want.Code || got.Hint == "" {
			t.Errorf("%s: got %s %q with the hint %q, want %s %q and a hint", script, got.Code, got.Message, got.Hint, want.Code, want.Message)
		}
	}
}

func TestJoinWithoutConditionIsRefusedEverywhere(t *testing.T) {
	t.Parallel()
	conn := connect(t, startTrivetIn(t, "postgresql"))
	ask(t, conn, slipTables)

	const join = "SELECT o.id FROM orders o JOIN customer c WHERE c.name = 'Bob'"
	for _, script := range []string{
		join, "EXPLAIN " + join, "PREPARE p AS " + join + "; EXECUTE p", "DECLARE c CURSOR FOR " + join + "; FETCH c",
		"DELETE FROM orders WHERE id IN (" + join + ")",
		"MERGE INTO orders USING (" + join + ") j ON j.id = orders.id WHEN MATCHED THEN DELETE",
		"CREATE VIEW v AS " + join, "CREATE MATERIALIZED VIEW v AS " + join, "CREATE TABLE t AS " + join,
		"CREATE FUNCTION f() RETURNS SETOF int LANGUAGE sql AS $$" + join + "$$",
		"CREATE FUNCTION f() RETURNS int LANGUAGE plpgsql AS $$BEGIN RETURN (" + join + " LIMIT 1); END$$",
		"DO $$BEGIN DELETE FROM orders WHERE id IN (" + join + "); END$$",
		"COPY (" + join + ") TO STDOUT", "SELECT 1 FROM pg_class JOIN customer c",
	} {
		got := refusalOf(t, conn, script)
		if got.Code != "42601" || !strings.Contains(got.Message, "the join of customer c has no ON") || !strings.Contains(got.Hint, "CROSS JOIN") {
			t.Errorf("%s: got %s %q with the hint %q, want the error of the join", script, got.Code, got.Message, got.Hint)
		}
	}
}

func TestValuesWithoutParametersAreRefused(t *testing.T) {
	t.Parallel()
	conn := connect(t, startTrivetIn(t, "postgresql"))
	ask(t, conn, slipTables)

	forgetful := sqlscript.Statement{SQL: "DELETE FROM orders", Params: [][]byte{[]byte("3")}}
	if got := forgetful.Run(conn); got.State() != "08P01" {
		t.Errorf("got %s, want 08P01", got)
	}
	if got := refusalOf(t, conn, "PREPARE p (int) AS DELETE FROM orders WHERE id = $1; EXECUTE p (1, 2)"); got.Code != "42601" {
		t.Errorf("EXECUTE: got %q, want 42601", got.Code)
	}
	if got := ask(t, conn, "SELECT count(*) FROM orders"); got != "3" {
		t.Errorf("got %s orders, want 3", got)
	}
}

func TestSlipsOfOtherDialectsAndExtensionsRun(t *testing.T) {
	t.Parallel()
	for dialect, sql := range map[string]string{
		"auto":       "SELECT count() FROM orders JOIN customer",
		"sqlite":     "SELECT count() FROM orders JOIN customer",
		"postgresql": "SELECT count(*) FROM (SELECT 1 FROM orders CROSS JOIN customer NATURAL JOIN (SELECT 1 AS one))",
	} {
		conn := connect(t, startTrivetIn(t, dialect))
		ask(t, conn, slipTables)
		if got := ask(t, conn, sql); got != "6" {
			t.Errorf("%s: got %s, want 6", dialect, got)
		}
	}
}

func TestValidEndOptionsRun(t *testing.T) {
	t.Parallel()
	conn := connect(t, startTrivetIn(t, "postgresql"))
	ask(t, conn, slipTables)

	for option, want := range map[string]string{"0": "1", "1": "2", "NULL": "-1", "id": "2"} {
		sql := "SELECT coalesce(regexp_instr('a-a', 'a', 1, 1, " + option + "), -1) FROM customer WHERE name = 'Ann'"
		if got := ask(t, conn, sql); got != want {
			t.Errorf("%s: got %s, want %s", sql, got, want)
		}
	}
}

// PostgreSQL needs these types, so a view must keep them.
func TestTypesOfUnnestedRecordsAreNoSlip(t *testing.T) {
	t.Parallel()
	conn := connect(t, startTrivetIn(t, "postgresql"))

	const view = "CREATE VIEW v AS SELECT * FROM unnest(ARRAY[ROW(1, 'a'::text)]) AS r(n int, word text)"
	if got := ask(t, conn, view+"; SELECT pg_get_viewdef('v')"); !strings.Contains(got, "r(n int, word text)") {
		t.Errorf("got %s, want the types", got)
	}
}

// Release 0.6.0 ran this function, although PostgreSQL finds v ambiguous.
func TestVariableBesideItsOwnResultKeepsItsAnswer(t *testing.T) {
	t.Parallel()
	conn := connect(t, startTrivetIn(t, "postgresql"))
	ask(t, conn, `CREATE TYPE mood AS ENUM ('ok');
		CREATE FUNCTION f(v mood) RETURNS text LANGUAGE plpgsql AS $$BEGIN RETURN (SELECT v::text || k FROM (SELECT v, 2 AS k) s); END$$;
		CREATE FUNCTION g(v mood) RETURNS text LANGUAGE plpgsql AS $$BEGIN RETURN (SELECT s.v::text FROM (SELECT v) s); END$$`)

	if got := ask(t, conn, "SELECT f('ok') || g('ok')"); got != "ok2ok" {
		t.Errorf("got %s, want ok2ok", got)
	}
}

func TestErrorsNameTheirParts(t *testing.T) {
	t.Parallel()
	conn := connect(t, startTrivetIn(t, "postgresql"))
	ask(t, conn, "CREATE TABLE t (placed date); INSERT INTO t VALUES (NULL)")
	failure := func(sql string) *pgconn.PgError {
		e, ok := errors.AsType[*pgconn.PgError](conn.Exec(t.Context(), sql).Close())
		if !ok {
			t.Fatalf("%s: got no error", sql)
		}
		return e
	}

	if e := failure("ALTER TABLE t ALTER placed SET NOT NULL"); e.Code != "23502" || e.TableName != "t" || e.ColumnName != "placed" {
		t.Errorf("got %#v, want 23502 with the table and the column", e)
	}
	for _, op := range []string{">", "<=", "<>", "="} {
		if e := failure("SELECT 1 FROM t WHERE placed " + op + " 2026-11-01"); !strings.HasSuffix(e.Message, "date "+op+" integer") {
			t.Errorf("got %q, want the operator %s", e.Message, op)
		}
	}

	const merge = "MERGE INTO t USING (SELECT 1) s ON true WHEN MATCHED THEN UPDATE SET placed = nope"
	if e := failure(merge); int(e.Position) != strings.Index(merge, "nope")+1 {
		t.Errorf("got the position %d, want that of nope", e.Position)
	}
}
