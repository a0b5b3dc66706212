package pgsql_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/internal/testkit/need"
	"trivet/internal/testkit/seeds"
	"trivet/internal/testkit/sqlgen"
	"trivet/internal/testkit/sqlscript"
)

// compareRewritten runs a statement with and without the planner's rewrites, and undoes its changes. The
// first FROM in it must end a SELECT list. It reports whether the statement has an answer without them.
func compareRewritten(t *testing.T, conn *pgconn.PgConn, sql string) bool {
	t.Helper()
	run := func(sql string) sqlscript.Answer {
		ask(t, conn, "BEGIN")
		defer ask(t, conn, "ROLLBACK")

		result := (&sqlscript.Statement{SQL: sql}).Run(conn)
		slices.SortFunc(result.Rows, slices.Compare)
		return result
	}

	want := run(withColumn(sql, plannersName))
	if want.State() != "" {
		t.Logf("%s\nfails without rewrites: %s", sql, want)
		return false
	}

	if got := run(withColumn(sql, "other")); got.String() != want.String() {
		t.Errorf("%.2000s\ngot:\n%swant, as without rewrites:\n%s", sql, got, want)
	}
	return true
}

// plannersName is reserved by the planner, which does not rewrite a statement that has it.
const plannersName = "pg_planned"

func withColumn(sql, name string) string {
	return strings.Replace(sql, " FROM ", ", 0 AS "+name+" FROM ", 1)
}

// TestRewritesKeepAnswers compares generated queries. TRIVET_SEED chooses other ones.
func TestRewritesKeepAnswers(t *testing.T) {
	t.Parallel()
	m := &sqlgen.Maker{Rand: seeds.Rand(0)}
	conn := connect(t, startTrivetIn(t, "postgresql"))
	ask(t, conn, m.Tables())

	plan := func(sql string) string { return (&sqlscript.Statement{SQL: "EXPLAIN " + sql}).Run(conn).String() }
	const slow = "SELECT a.id FROM plain a FULL JOIN plain b ON a.n = b.n"
	if got := plan(withColumn(slow, plannersName)); got == plan(withColumn(slow, "other")) {
		t.Fatalf("got the same plan with and without rewrites, want two:\n%s", got)
	}

	queries := 400
	if testing.Short() {
		queries = 80
	}

	answered := 0
	for range queries {
		if compareRewritten(t, conn, m.Query(1)) {
			answered++
		}
	}
	if answered < queries*3/4 {
		t.Errorf("%d of %d queries have an answer, want at least three quarters", answered, queries)
	}
}

// A rewrite adds conditions, columns and tables, and so may exceed a limit of SQLite that the statement keeps.
func TestRewriteBeyondLimitsIsDropped(t *testing.T) {
	need.FullRun(t)
	t.Parallel()
	conn := connect(t, startTrivetIn(t, "postgresql"))

	// The join becomes a subquery with the columns of both sides, but a result may have only 2000.
	var columns, uses string
	for i := range 1000 {
		columns += fmt.Sprintf(", c%d text", i)
		uses += fmt.Sprintf(", a.c%d, b.c%[1]d", i)
	}
	ask(t, conn, "CREATE TABLE t (n int"+columns+"); INSERT INTO t VALUES (1, 'x'); CREATE TABLE copied (n int, zero int)")

	query := "SELECT a.n FROM t a FULL JOIN t b ON a.n = b.n WHERE 'x' IN ('y'" + uses + ")"
	for _, form := range []string{"%s", "INSERT INTO copied %s RETURNING n",
		"WITH i AS (INSERT INTO copied %s RETURNING n) SELECT n FROM i"} {
		if !compareRewritten(t, conn, fmt.Sprintf(form, query)) {
			t.Errorf("%s: got no answer without rewrites, want one", form)
		}
	}
}

// A rewrite is compiled without the values of its parameters, and without the rows of earlier steps.
func TestRewritesApplyWithinFunctionsAndSteps(t *testing.T) {
	conn := connect(t, startTrivetIn(t, "postgresql")) // not in parallel, for stepsOf
	const rows = 300
	const join = "SELECT count(*) FROM t a JOIN t b ON a.n + 1 = b.n + 2 WHERE a.n > "
	ask(t, conn, fmt.Sprintf("CREATE TABLE counts (n int); CREATE TABLE t AS SELECT generate_series(1, %d) AS n", rows))

	for _, body := range []string{
		"low := (" + join + "low)",
		"INSERT INTO counts " + join + "low",
		"WITH i AS (INSERT INTO counts VALUES (low) RETURNING n) INSERT INTO counts " + join + "(SELECT n FROM i)",
	} {
		ask(t, conn, "BEGIN; CREATE FUNCTION f(low int) RETURNS int LANGUAGE plpgsql AS 'BEGIN "+body+"; RETURN low; END'")
		if steps := stepsOf(func() { ask(t, conn, "SELECT f(0)") }); steps > rows*rows {
			t.Errorf("%s: got %d steps, want at most %d", body, steps, rows*rows)
		}
		ask(t, conn, "ROLLBACK")
	}
}
