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

// slipQueries have the answers of release 0.6.0. Each has one slip, which its warning names.
var slipQueries = []struct{ sql, answer, warning string }{
	{"SELECT sum(total) FROM orders JOIN customer GROUP BY name", "150", "the join of customer has no ON or USING"},
	{"SELECT sum(total) FROM orders JOIN customer c WHERE c.id = customer_id", "150", "the join of customer c has"},
	{"SELECT count(*) FROM orders LEFT JOIN (SELECT 1 WHERE false) none_", "3", "the join of none_ has"},
	{"SELECT count(*) FROM orders o JOIN customer a JOIN customer b ON b.id = a.id", "6", "the join of customer a has"},
	{"SELECT count(*) FROM orders o, customer c ON c.id = 1", "3", "takes no condition"},
	{"SELECT count(*) FROM orders o CROSS JOIN customer c USING (id)", "2", "takes no condition"},
	{"SELECT count(*) FROM orders LEFT LEFT JOIN customer USING (id)", "3", "is taken for LEFT JOIN"},
	{"SELECT count(*) FROM (orders, customer)", "6", "pairs every row"},
	{"SELECT count(*) FROM (orders)", "3", "enclose no join"},
	{"SELECT count(*) FROM 'orders'", "3", "the text 'orders' is taken for a name"},
	{"SELECT count() FROM orders", "3", "is taken for count(*)"},
	{"SELECT count(*) FROM (SELECT 1 FROM orders LIMIT 1 LIMIT 2) o", "2", "LIMIT 1 is ignored"},
	{"SELECT id. count(*) FROM orders", "3", `"id" is no schema`},
	{"SELECT max(id)::int (2) FROM orders", "3", "(2) is ignored after a type"},
	{"SELECT max(id) day FROM orders", "3", "write AS before it"},
	{"SELECT regexp_instr('a-a', 'a', 1, 1, 2)", "2", "is taken for 1"},
	{"SELECT regexp_instr('a-a', 'a', 1, 1, -1)", "2", "is taken for 1"},
	{"SELECT regexp_instr(name, '^.', 1, 1, 2) FROM customer GROUP BY regexp_instr(name, '^.', 1, 1, 2)", "2", "is taken for 1"},
	{"SELECT DISTINCT regexp_instr(name, '^.', 1, 1, 2) FROM customer ORDER BY regexp_instr(name, '^.', 1, 1, 2)", "2", "is taken for 1"},
	{"SELECT id. length(name) FROM customer GROUP BY id. length(name)", "3", `"id" is no schema`},
}

// warningsOf runs a script, and returns the first value of its last result and its warnings.
func (c *warnedConn) warningsOf(t *testing.T, script string) (value, warnings string) {
	t.Helper()
	c.warnings = nil
	value = ask(t, c.PgConn, script)
	return value, strings.Join(c.warnings, "\n")
}

func TestSlipsKeepTheirAnswersWithAWarning(t *testing.T) {
	t.Parallel()
	c := listen(t, startTrivetIn(t, "postgresql"))
	ask(t, c.PgConn, slipTables)

	for _, q := range slipQueries {
		for range 2 { // the second time, the translation is cached
			if got, warnings := c.warningsOf(t, q.sql); got != q.answer || len(c.warnings) != 1 || !strings.Contains(warnings, q.warning) {
				t.Errorf("%s: got %s with %q, want %s with %q", q.sql, got, warnings, q.answer, q.warning)
			}
		}
	}
}

func TestJoinWithoutConditionWarnsEverywhere(t *testing.T) {
	t.Parallel()
	c := listen(t, startTrivetIn(t, "postgresql"))
	ask(t, c.PgConn, slipTables)

	const join = "SELECT o.id FROM orders o JOIN customer c WHERE c.name = 'Bob'"
	for _, script := range []string{
		join, "EXPLAIN " + join, "PREPARE p AS " + join + "; EXECUTE p", "DECLARE c CURSOR FOR " + join + "; FETCH c",
		"DELETE FROM orders WHERE id IN (" + join + ")",
		"MERGE INTO orders USING (" + join + ") j ON j.id = orders.id WHEN MATCHED THEN DELETE",
		"CREATE VIEW v AS " + join, "CREATE MATERIALIZED VIEW v AS " + join, "CREATE TABLE t AS " + join,
		"CREATE FUNCTION f() RETURNS SETOF int LANGUAGE sql AS $$" + join + "$$",
		"CREATE FUNCTION f() RETURNS int LANGUAGE plpgsql AS $$BEGIN RETURN (" + join + " LIMIT 1); END$$",
		"DO $$BEGIN DELETE FROM orders WHERE id IN (" + join + "); END$$",
		"SELECT 1 FROM pg_class JOIN customer c",
	} {
		if _, warnings := c.warningsOf(t, "BEGIN; "+script+"; ROLLBACK"); strings.Count(warnings, "the join of customer c has no ON") != 1 {
			t.Errorf("%s: got the warnings %q, want one of the join", script, warnings)
		}
	}

	c.warnings = nil
	if _, err := c.CopyTo(t.Context(), &strings.Builder{}, "COPY ("+join+") TO STDOUT"); err != nil || len(c.warnings) != 1 {
		t.Errorf("COPY: got %v and the warnings %q, want one", err, c.warnings)
	}
}

func TestSlipsOfOtherDialectsAndExtensionsGetNoWarning(t *testing.T) {
	t.Parallel()
	for dialect, sql := range map[string]string{
		"auto":       "SELECT count() FROM orders JOIN customer",
		"sqlite":     "SELECT count() FROM orders JOIN customer",
		"postgresql": "SELECT count(*) FROM (SELECT 1 FROM orders CROSS JOIN customer NATURAL JOIN (SELECT 1 AS one))",
	} {
		c := listen(t, startTrivetIn(t, dialect))
		ask(t, c.PgConn, slipTables)
		if got, warnings := c.warningsOf(t, sql); got != "6" || warnings != "" {
			t.Errorf("%s: got %s with %q, want 6 without a warning", dialect, got, warnings)
		}
	}
}

func TestValidEndOptionsGetNoWarning(t *testing.T) {
	t.Parallel()
	c := listen(t, startTrivetIn(t, "postgresql"))
	ask(t, c.PgConn, slipTables)

	for option, want := range map[string]string{"0": "1", "1": "2", "NULL": "-1", "id": "2"} {
		sql := "SELECT coalesce(regexp_instr('a-a', 'a', 1, 1, " + option + "), -1) FROM customer WHERE name = 'Ann'"
		if got, warnings := c.warningsOf(t, sql); got != want || warnings != "" {
			t.Errorf("%s: got %s with %q, want %s without a warning", sql, got, warnings, want)
		}
	}
}

// PostgreSQL needs these types, so a view must keep them.
func TestTypesOfUnnestedRecordsAreNoSlip(t *testing.T) {
	t.Parallel()
	c := listen(t, startTrivetIn(t, "postgresql"))

	const view = "CREATE VIEW v AS SELECT * FROM unnest(ARRAY[ROW(1, 'a'::text)]) AS r(n int, word text)"
	if got, warnings := c.warningsOf(t, view+"; SELECT pg_get_viewdef('v')"); !strings.Contains(got, "r(n int, word text)") || warnings != "" {
		t.Errorf("got %s with %q, want the types and no warning", got, warnings)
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

func TestSlipsOfCommandsAndParametersWarn(t *testing.T) {
	t.Parallel()
	c := listen(t, startTrivetIn(t, "postgresql"))
	for _, s := range []sqlscript.Statement{
		{SQL: "SELECT 1", Params: [][]byte{[]byte("7")}},
		{SQL: "SET search_path = public pg_catalog"}, {SQL: "RESET"},
		{SQL: "CREATE TABLE t (n numeric(5,1 1))"}, {SQL: "CREATE TABLE u (n 'int')"},
	} {
		if answer, warnings := c.run(&s); answer.State() != "" || len(warnings) != 1 {
			t.Errorf("%s: got %s with %q, want one warning", s.SQL, answer, warnings)
		}
	}
}

// TestDefinitionsWithSlipsLoadInPostgreSQL runs in PostgreSQL what pg_dump would write.
func TestDefinitionsWithSlipsLoadInPostgreSQL(t *testing.T) {
	t.Parallel()
	peer := connect(t, postgres.Start(t).Address)
	conn := connect(t, startTrivetIn(t, "postgresql"))
	ask(t, peer, slipTables)
	ask(t, conn, slipTables)

	for _, q := range slipQueries {
		if got := ask(t, conn, "BEGIN; CREATE VIEW v AS "+q.sql+"; TABLE v"); got != q.answer {
			t.Errorf("the view of %s: got %s, want %s", q.sql, got, q.answer)
		}

		definition := ask(t, conn, "SELECT pg_get_viewdef('v')")
		ask(t, conn, "ROLLBACK")
		if got := ask(t, peer, definition); got != q.answer {
			t.Errorf("%s in PostgreSQL: got %s, want %s", definition, got, q.answer)
		}
	}

	for name, body := range map[string]string{
		"f": "RETURN (SELECT count(*) FROM orders JOIN customer)",
		"g": "BEGIN ATOMIC SELECT count() FROM orders; SELECT count() FROM orders JOIN customer; END",
	} {
		ask(t, conn, "CREATE FUNCTION "+name+"() RETURNS bigint LANGUAGE sql "+body)
		ask(t, peer, ask(t, conn, "SELECT pg_get_functiondef('"+name+"'::regproc)"))
		if got, want := ask(t, peer, "SELECT "+name+"()"), ask(t, conn, "SELECT "+name+"()"); got != "6" || want != "6" {
			t.Errorf("%s: got %s in PostgreSQL and %s here, want 6", body, got, want)
		}
	}
}

// TestEarlierViewWithoutConditionIsDumpedWithOne stores a view as release 0.6.0 did.
func TestEarlierViewWithoutConditionIsDumpedWithOne(t *testing.T) {
	t.Parallel()
	address := startTrivetIn(t, "postgresql")
	c := listen(t, address)
	ask(t, c.PgConn, slipTables+"; CREATE VIEW sale AS SELECT total FROM orders JOIN customer ON true")

	raw := connect(t, address+"&options=-ctrivet.untranslated%3Don")
	stored := ask(t, raw, "SELECT sql FROM sqlite_schema WHERE name = 'sale'")
	earlier := strings.ReplaceAll(stored, " ON true", "")
	if earlier == stored {
		t.Fatalf("got the view %s, want one with ON true", stored)
	}
	ask(t, raw, "DROP VIEW sale; "+earlier)

	if got, warnings := c.warningsOf(t, "SELECT sum(total) FROM sale"); got != "300" || warnings != "" {
		t.Errorf("got %s with %q, want 300 without a warning", got, warnings)
	}
	if got := ask(t, c.PgConn, "SELECT pg_get_viewdef('sale')"); !strings.Contains(got, "JOIN customer ON true") {
		t.Errorf("got the definition %s, want ON true", got)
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
