package pgsql_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/internal/storage/sqlhook"
	"trivet/internal/testkit/need"
	"trivet/internal/testkit/sqlscript"
	"trivet/pgsql"
)

// These tests read counters of the whole process, and so must not be parallel.

// allowedGrowth gives the factor by which a cost may grow for four times the rows. A quadratic one grows by 16.
var allowedGrowth = map[string]float64{"constant": 1.5, "linear": 5.5}

func stepsOf(f func()) int64 {
	before := sqlhook.Steps.Load()
	f()
	return sqlhook.Steps.Load() - before
}

// ask runs statements, and returns the first value of the last one's result.
func ask(t testing.TB, conn *pgconn.PgConn, sql string) string {
	t.Helper()
	results, err := conn.Exec(t.Context(), sql).ReadAll()
	if err != nil {
		t.Fatalf("%s: %v", sql, err)
	}

	if rows := results[len(results)-1].Rows; len(rows) > 0 {
		return string(rows[0][0])
	}
	return ""
}

// TestGrowthOfQueries runs everyday queries at two sizes, and compares the instructions that SQLite executes.
func TestGrowthOfQueries(t *testing.T) {
	need.FullRun(t)

	script := sqlscript.Read("testdata/postgresql/plans.txt")
	measure := func(size int) (steps []int64) {
		conn := connect(t, startTrivetIn(t, "postgresql"))
		script[0].SQL = fmt.Sprintf("CREATE TABLE size AS SELECT %d AS n", size)
		for _, s := range script {
			ask(t, conn, "BEGIN")                            // outside a transaction, a write starts again if the machine is slow
			_, _ = conn.Prepare(t.Context(), "", s.SQL, nil) // reading the schema does not count
			steps = append(steps, stepsOf(func() {
				if got := s.Run(conn); got.State() != "" {
					t.Errorf("got %s%s, want no error", s.SQL, got)
				}
			}))
			ask(t, conn, "COMMIT")
		}
		return steps
	}

	small, large := measure(200), measure(800)
	cost := ""
	for i, s := range script {
		if _, rest, ok := strings.Cut(s.Source, "-- cost: "); ok {
			cost = strings.Fields(rest)[0]
		}
		if cost != "" && (small[i] == 0 || float64(large[i]) > allowedGrowth[cost]*float64(small[i])) {
			t.Errorf("%s%d steps, and %d for four times the rows; want a %s cost", s.SQL, small[i], large[i], cost)
		}
	}

	if cost == "" {
		t.Error("the script states no cost")
	}
}

// TestPlansFollowTheData runs one statement while the best index for it changes.
func TestPlansFollowTheData(t *testing.T) {
	conn := connect(t, startTrivetIn(t, "postgresql"))
	const query = "SELECT count(*) FROM t WHERE a = 1 AND b = 1"
	ask(t, conn, "CREATE TABLE t (a int, b int); CREATE INDEX ON t (a); CREATE INDEX ON t (b)")

	for _, rows := range []string{"1, g FROM generate_series(1, 3000) g", "g, 1 FROM generate_series(1, 9000) g"} {
		ask(t, conn, query)
		ask(t, conn, "DELETE FROM t; INSERT INTO t SELECT "+rows)
		for range 5 {
			ask(t, conn, query)
		}
		if steps := stepsOf(func() { ask(t, conn, query) }); steps > 200 {
			t.Errorf("with the rows %s the query takes %d steps, want at most 200", rows, steps)
		}
	}
}

// TestArrayLoopsAreLinear counts allocated bytes, because copying an array is one step for SQLite.
func TestArrayLoopsAreLinear(t *testing.T) {
	conn := connect(t, startTrivetIn(t, "postgresql"))
	allocated := func(size int) float64 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		ask(t, conn, fmt.Sprintf("SELECT walk(%d)", size))
		runtime.ReadMemStats(&after)
		return float64(after.TotalAlloc - before.TotalAlloc)
	}

	for _, body := range []string{
		"b := array_append(b, i)", "b := b || a[i] || i", "b := array_cat(b, ARRAY[i, i])", "b := i || b",
		"b[i] := i", "b[coalesce(array_length(b, 1), 0) + 1] := i", "a[i] := a[n - i + 1] + a[a[1] % n]",
		"s := a[i]", "s := r.list[i]", "s := a[least(i, n)]", "SELECT count(*) INTO s WHERE a[i] > 0",
		"EXIT WHEN a IS NULL OR i > cardinality(a) OR i > array_upper(a, 1)",
		"s := a[1]; a := a[2:]", "a := a[1:array_length(a, 1) - 1]", "a := trim_array(a, 1)", "s := cardinality(a[i:i + 1])",
		"SELECT array_append(b, i) INTO b",
		"CONTINUE WHEN i > 1; FOREACH s IN ARRAY a LOOP b := b || s; END LOOP",
	} {
		ask(t, conn, `CREATE OR REPLACE FUNCTION walk(n int, a int[] = NULL) RETURNS int LANGUAGE plpgsql AS $$
			DECLARE b int[]; s int; r record;
			BEGIN
				a := ARRAY(SELECT generate_series(1, n));
				SELECT a AS list INTO r;
				FOR i IN 1..n LOOP `+body+`; END LOOP;
				RETURN cardinality(b);
			END $$`)
		const bytesPerPass = 3000 // one copy of the array has more
		allocated(1)

		if got := allocated(2000) / 2000; got > bytesPerPass {
			t.Errorf("%s: a pass allocates %.0f bytes, want at most %v", body, got, bytesPerPass)
		}
	}
}

// TestGINInConcurrentTransactions makes two transactions take turns. Small ones are parked and large ones
// detached, and in both cases their rows are written again without triggers, under other rowids.
func TestGINInConcurrentTransactions(t *testing.T) {
	address := startTrivetIn(t, "postgresql")
	ann, bob := connect(t, address), connect(t, address)
	check := func(conn *pgconn.PgConn, tag string, want int) {
		t.Helper()
		if got := ask(t, conn, "SELECT count(*) FROM t WHERE tags @> '{"+tag+"}'"); got != fmt.Sprint(want) {
			t.Errorf("%s rows have the tag %s, want %d", got, tag, want)
		}
	}

	ask(t, ann, "CREATE TABLE other (n int); CREATE TABLE t (tags text[]); INSERT INTO t VALUES ('{first}')")
	ask(t, ann, "BEGIN; CREATE INDEX ON t USING gin (tags)")
	ask(t, bob, "INSERT INTO other VALUES (1)")
	ask(t, ann, "COMMIT")
	check(bob, "first", 1)

	for _, rows := range []int{2, 100} {
		insert := func(tag string) string {
			return fmt.Sprintf("INSERT INTO t SELECT '{%s}' FROM generate_series(1, %d)", tag, rows)
		}

		ask(t, ann, "TRUNCATE t;"+insert("old"))
		ask(t, ann, "BEGIN;"+insert("ann"))
		ask(t, bob, "BEGIN;"+insert("bob"))
		ask(t, ann, "UPDATE t SET tags = '{new}' WHERE tags @> '{old}'; SAVEPOINT s; DELETE FROM t")
		check(bob, "old", rows)
		ask(t, bob, "COMMIT")
		ask(t, ann, "ROLLBACK TO s")
		check(ann, "bob", rows)
		ask(t, ann, "COMMIT")

		for _, tag := range []string{"ann", "bob", "new"} {
			check(bob, tag, rows)
		}

		if steps := stepsOf(func() { check(bob, "old", 0) }); steps > 500 {
			t.Errorf("the search for a removed tag takes %d steps, want at most 500", steps)
		}
	}
}

func TestUnbuiltIndexesWarn(t *testing.T) {
	t.Parallel()
	config := pgsql.Must(pgconn.ParseConfig(startTrivetIn(t, "postgresql")))
	warned := false
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) {
		warned = warned || n.Severity == "WARNING" && strings.Contains(n.Message, "not built")
	}

	conn := pgsql.Must(pgconn.ConnectConfig(t.Context(), config))
	defer conn.Close(t.Context())

	ask(t, conn, "CREATE EXTENSION pg_trgm; CREATE TABLE t (n int, s text, doc jsonb, v tsvector); CREATE TEMP TABLE u (doc jsonb)")
	for index, want := range map[string]bool{
		"t (n)": false, "t USING hash (n)": false, "t USING gin (doc) WHERE n > 0": false, "t USING gist (v)": false,
		"t USING brin (n)": true, "t USING spgist (s)": true, "t USING gin (doc, s gin_trgm_ops)": true,
		"t USING gin ((s::jsonb)) WHERE n > 0": true, "u USING gin (doc)": true,
	} {
		warned = false
		ask(t, conn, "CREATE INDEX ON "+index)
		if warned != want {
			t.Errorf("index on %s: warning %t, want %t", index, warned, want)
		}
	}
}

func TestReindexBuildsGINOfAnEarlierRelease(t *testing.T) {
	t.Parallel()
	conn := earlierDatabase(t, "gin")
	const query = "SELECT count(*) FROM t WHERE doc ? 'a'"
	check := func(want string) {
		t.Helper()
		if plan, rows := ask(t, conn, "EXPLAIN "+query), ask(t, conn, query); !strings.HasPrefix(plan, want) || rows != "1" {
			t.Errorf("%s finds %s rows; want one by %s", plan, rows, want)
		}
	}

	ask(t, conn, `INSERT INTO t SELECT jsonb_build_object(chr(g), 1) FROM generate_series(1, 900) g`)
	check("SCAN")
	ask(t, conn, "REINDEX DATABASE test")
	check("SEARCH")
}

// TestStepsOfMigrationsStayCheap compares the allocations of a step among few objects and among ten times as
// many. It does not run in parallel, because they are counted for the whole process.
func TestStepsOfMigrationsStayCheap(t *testing.T) {
	need.FullRun(t)
	for _, step := range []string{
		"CREATE TABLE r_%[1]d PARTITION OF r FOR VALUES FROM (%[1]d) TO (%[1]d + 1)",
		`CREATE TABLE t%[1]d (id serial PRIMARY KEY, a text UNIQUE, b int, c date, d numeric, e jsonb, f text);
			SELECT * FROM information_schema.columns WHERE table_name = 't%[1]d'`,
		`CREATE SCHEMA s%[1]d; CREATE TABLE s%[1]d.t (id serial PRIMARY KEY); CREATE TABLE s%[1]d.u (id serial REFERENCES s%[1]d.t);
			CREATE TABLE s%[1]d.e (id serial); DROP TABLE s%[1]d.e`,
	} {
		conn := connect(t, startTrivetIn(t, "postgresql"))
		ask(t, conn, "CREATE TABLE r (n int) PARTITION BY RANGE (n); CREATE INDEX ON r (n)")

		done := 0
		allocations := func(steps int) float64 {
			return testing.AllocsPerRun(steps-1, func() {
				done++
				ask(t, conn, fmt.Sprintf(step, done))
			})
		}

		few := allocations(8)
		allocations(36)
		if many := allocations(8); many > 2.5*few {
			t.Errorf("%s\ngot %.0f allocations among many objects, want little more than the %.0f among few", step, many, few)
		}
	}
}

const upsertFromItself = " ON CONFLICT (id) DO UPDATE SET n = (SELECT n FROM t u WHERE u.id = excluded.id)"

func TestChangesRowByRowAreLinear(t *testing.T) {
	checkGrowthOfChanges(t, "linear",
		"UPDATE t SET n = previous(t.id) + u.n FROM t u WHERE u.id = t.id",
		"UPDATE t SET n = previous(id) + (SELECT n FROM t u WHERE u.id = t.id + 1)",
		"UPDATE t SET n = previous(id) WHERE previous(id) > 0",
		"UPDATE t SET n = (SELECT n FROM t u WHERE u.id = t.id) WHERE previous(id) > 0",
		"UPDATE t SET n = previous(t.id) FROM t u WHERE u.id + 1 = t.id + 2",
		"UPDATE t SET n = previous(id) + (SELECT max(n) FROM t)",
		"DELETE FROM t WHERE previous(id) > 0",
		"INSERT INTO t SELECT id, n FROM t"+upsertFromItself,
		"INSERT INTO t SELECT id, previous(id) FROM t"+upsertFromItself,
		"INSERT INTO t SELECT -id, 1 FROM t RETURNING (SELECT n FROM t u WHERE u.id = t.n)")
}

func TestLookupsByAnUpdatedColumnAreLinear(t *testing.T) {
	const prepare = "CREATE INDEX IF NOT EXISTS t_n ON t (n); DROP TRIGGER IF EXISTS bump ON t; UPDATE t SET n = id; "
	const lookup = "(SELECT max(u.id) FROM t u WHERE u.n = t.n + 1)"
	checkGrowthOfChanges(t, "linear",
		prepare+"UPDATE t SET n = previous(id) + "+lookup,
		prepare+"INSERT INTO t SELECT id, n FROM t ON CONFLICT (id) DO UPDATE SET n = "+lookup)
}

func TestSmallChangesCopyNoTable(t *testing.T) {
	checkGrowthOfChanges(t, "constant",
		"INSERT INTO t VALUES (1, 1), (2, 2)"+upsertFromItself,
		"UPDATE t SET n = 1 WHERE id IN (SELECT 5) AND previous(id) > 0",
		"UPDATE t SET n = previous(id) + (SELECT n FROM t u WHERE u.id = t.id + 1) WHERE id IN (5, 6)",
		"INSERT INTO t VALUES (0, 7) RETURNING (SELECT n FROM t u WHERE u.id = t.n)")
}

// checkGrowthOfChanges measures each change at two sizes of a table that has a trigger.
func checkGrowthOfChanges(t *testing.T, growth string, changes ...string) {
	t.Helper()
	conn := connect(t, startTrivetIn(t, "postgresql"))
	ask(t, conn, `CREATE TABLE t (id int PRIMARY KEY, n int);
		CREATE FUNCTION previous(int) RETURNS int LANGUAGE sql AS 'SELECT n FROM t WHERE id = $1 - 1';
		CREATE FUNCTION bump() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.n := NEW.n + 1; RETURN NEW; END';
		CREATE TRIGGER bump BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION bump()`)

	for _, change := range changes {
		measure := func(size int) int64 {
			ask(t, conn, fmt.Sprintf("INSERT INTO t SELECT generate_series(1, %d), 1", size))
			defer ask(t, conn, "DELETE FROM t")

			ask(t, conn, "BEGIN") // or a write that outlasts its turn on a busy machine would run twice
			defer ask(t, conn, "ROLLBACK")
			return stepsOf(func() { ask(t, conn, change) })
		}

		if small, large := measure(100), measure(400); float64(large) > allowedGrowth[growth]*float64(small) {
			t.Errorf("%s: got %d steps, and %d for four times the rows; want a %s cost", change, small, large, growth)
		}
	}
}
