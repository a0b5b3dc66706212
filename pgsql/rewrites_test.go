package pgsql_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/internal/testkit/need"
	"trivet/internal/testkit/seeds"
)

// queryMaker generates joins and subqueries. Each of their relations has the columns id, n and s.
type queryMaker struct {
	*rand.Rand
	aliases int
}

func (m *queryMaker) pick(choices ...string) string { return choices[m.IntN(len(choices))] }

// tables returns a script that creates and fills the relations.
func (m *queryMaker) tables() string {
	script := `CREATE TABLE plain (id int, n int, s text);
		CREATE TABLE keyed (id int PRIMARY KEY, n int, s text);
		CREATE TABLE sorted (id bigint UNIQUE, n numeric, s text);
		CREATE INDEX ON sorted (n);
		CREATE INDEX ON sorted (s);
		CREATE VIEW paired AS SELECT p.id, k.n, k.s FROM plain p FULL JOIN keyed k ON p.n = k.n + 1;`

	for _, table := range []string{"plain", "keyed", "sorted"} {
		for _, id := range m.Perm(5)[:4] {
			script += fmt.Sprintf("INSERT INTO %s VALUES (%d, %s, %s);", table, id,
				m.pick("1", "2", "2.0", "3", "NULL"), m.pick("'a'", "'A'", "'ab'", "'1'", "NULL"))
		}
	}
	return script
}

// relation returns a table, a view or a subquery, and its alias.
func (m *queryMaker) relation(depth int) (sql, alias string) {
	sql = m.pick("plain", "plain", "keyed", "keyed", "sorted", "sorted", "paired")
	if depth > 0 && m.IntN(6) == 0 {
		sql = "(" + m.query(depth-1) + ")"
	}

	m.aliases++
	alias = fmt.Sprint("r", m.aliases)
	return sql + " " + alias, alias
}

// join returns a tree of joins over size relations, and their aliases.
func (m *queryMaker) join(size, depth int) (sql string, aliases []string) {
	if size == 1 {
		sql, alias := m.relation(depth)
		return sql, []string{alias}
	}

	left, leftAliases := m.join(1+m.IntN(size-1), depth)
	if len(leftAliases) > 1 && m.IntN(2) == 0 {
		left = "(" + left + ")"
	}

	right, rightAliases := m.join(size-len(leftAliases), depth)
	if len(rightAliases) > 1 {
		right = fmt.Sprintf(m.pick("(%s)", "(%s)", "((%s))"), right)
	}

	aliases = slices.Concat(leftAliases, rightAliases)
	on := m.link(leftAliases, rightAliases)
	if m.IntN(3) == 0 {
		on += " AND " + m.filter(aliases, depth)
	}
	return fmt.Sprintf("%s %s JOIN %s ON %s", left, m.pick("INNER", "LEFT", "RIGHT", "FULL"), right, on), aliases
}

// link returns a condition on one relation of each side.
func (m *queryMaker) link(left, right []string) string {
	form := m.pick("L.id = R.id", "L.n = R.id", "L.id = R.n", "L.n = R.n", "L.id = R.n + 1", "L.s = R.s",
		"lower(L.s) = lower(R.s)", "coalesce(L.n, 1) = coalesce(R.n, 1)", "L.n IS NOT DISTINCT FROM R.n",
		"(L.n, L.s) = (R.n, R.s)", "(L.id = R.id OR L.n = R.n)", "L.id < R.id", "L.s = R.id::text")
	return strings.NewReplacer("L.", m.pick(left...)+".", "R.", m.pick(right...)+".").Replace(form)
}

// filter returns a condition on one of the relations, which may have a correlated subquery.
func (m *queryMaker) filter(aliases []string, depth int) string {
	form := m.pick("L.n = 2", "L.id > 1", "L.n IS NULL", "L.s LIKE 'a%'", "(L.n = 1 OR L.s = 'a')", "coalesce(L.n, 0) < 2")
	if depth > 0 && m.IntN(2) == 0 {
		from, inner := m.join(1+m.IntN(3), depth-1)
		form = m.pick("EXISTS (SELECT *", "NOT EXISTS (SELECT 1", "L.n IN (SELECT R.id", "L.id NOT IN (SELECT R.n",
			"L.id >= (SELECT count(*)", "L.n = (SELECT max(R.n)")
		form = strings.ReplaceAll(form, "R.", m.pick(inner...)+".") + " FROM " + from + " WHERE " + m.link(aliases, inner) + ")"
	}
	return strings.ReplaceAll(form, "L.", m.pick(aliases...)+".")
}

func (m *queryMaker) query(depth int) string {
	from, aliases := m.join(1+m.IntN(3+depth), depth)
	if m.IntN(2) == 0 {
		from += " WHERE " + m.filter(aliases, depth)
	}

	form := m.pick("SELECT %s.id, %s.n::int, %s.s FROM %s", "SELECT DISTINCT %s.id, %s.n::int, %s.s FROM %s",
		"SELECT %s.id, count(%s.n) AS n, min(%s.s) AS s FROM %s GROUP BY 1",
		"SELECT %s.id, %s.n::int, %s.s FROM %s ORDER BY 1, 2, 3 LIMIT 5")
	return fmt.Sprintf(form, m.pick(aliases...), m.pick(aliases...), m.pick(aliases...), from)
}

// compareRewritten runs a statement with and without the planner's rewrites, and undoes its changes. The
// first FROM in it must end a SELECT list. It reports whether the statement has an answer without them.
func compareRewritten(t *testing.T, conn *pgconn.PgConn, sql string) bool {
	t.Helper()
	run := func(sql string) answer {
		ask(t, conn, "BEGIN")
		defer ask(t, conn, "ROLLBACK")

		result := (&statement{sql: sql}).run(conn)
		slices.SortFunc(result.rows, slices.Compare)
		return result
	}

	want := run(withColumn(sql, plannersName))
	if want.state() != "" {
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
	m := &queryMaker{Rand: seeds.Rand(0)}
	conn := connect(t, startTrivetIn(t, "postgresql"))
	ask(t, conn, m.tables())

	plan := func(sql string) string { return (&statement{sql: "EXPLAIN " + sql}).run(conn).String() }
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
		if compareRewritten(t, conn, m.query(1)) {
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
