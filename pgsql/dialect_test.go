package pgsql_test

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/internal/testkit/sqlscript"
	"trivet/pgsql"
)

// The expected answers in this file follow "Which dialect applies" in DESIGN.md. PostgreSQL cannot provide
// them, because they concern tables and words of SQLite.

// play runs statements on an empty database. Each is followed by its rows or its SQLSTATE, with
// "; " between rows.
func play(t *testing.T, steps [][2]string) {
	t.Helper()
	playIn(t, "auto", steps)
}

func playIn(t *testing.T, dialect string, steps [][2]string) {
	t.Helper()
	conn := connect(t, startTrivetIn(t, dialect))
	for _, step := range steps {
		answer := (&sqlscript.Statement{SQL: step[0]}).Run(conn)
		var rows []string
		for _, row := range answer.Rows {
			rows = append(rows, strings.Join(row, sqlscript.Separator))
		}
		if got := answer.State() + strings.Join(rows, "; "); got != step[1] {
			t.Errorf("%s: want %q, got\n%s", step[0], step[1], answer)
		}
	}
}

func TestWhichTablesAreStrict(t *testing.T) {
	t.Parallel()
	const strict, lenient = "22003", "" // the result of storing 33 bits in an int
	var steps [][2]string
	for _, table := range [][2]string{
		{"t (n int)", lenient},
		{"t (n int, at timestamp, ok boolean, s varchar(9))", lenient},
		{"t (n int, id serial PRIMARY KEY)", strict},
		{"t (n int, id serial PRIMARY KEY, b BLOB)", strict},
		{"t (n int, u uuid)", strict},
		{"t (n int, a text[])", strict},
		{"t (n int, s character varying(9))", strict},
		{"t (n int, at timestamp DEFAULT now())", strict},
		{"public.t (n int)", strict},
		{"t (n int, u uuid, b BLOB)", lenient},
		{"t (n int, u uuid, untyped)", lenient},
		{"t (n int, u uuid, id INTEGER PRIMARY KEY)", lenient},
		{"t (n int PRIMARY KEY, u uuid) WITHOUT ROWID", lenient},
	} {
		steps = append(steps, [2]string{"CREATE TABLE " + table[0], ""},
			[2]string{"INSERT INTO t (n) VALUES (5000000000) -- " + table[0], table[1]},
			[2]string{"DROP TABLE t", ""})
	}

	play(t, steps)
}

func TestLenientTableKeepsSQLitesMeaning(t *testing.T) {
	t.Parallel()
	play(t, [][2]string{
		{"CREATE TABLE t (id INTEGER PRIMARY KEY, s TEXT, day DATE, ok BOOLEAN)", ""},
		{"INSERT INTO t VALUES (1, 'Tea', '2026-03-01', 'yes'), (2, NULL, '2026/3/2', 0)", ""},
		{"INSERT INTO t (id, day) VALUES (3, 'soon')", ""},
		{"SELECT typeof(ok), quote(day) FROM t",
			"integer | '2026-03-01'; integer | '2026-03-02'; null | 'soon'"},
		{"SELECT id FROM t WHERE s LIKE 'tea'", "1"},
		{"SELECT id FROM t WHERE s::text LIKE 'tea'", ""}, // a cast is strict
		{"SELECT id FROM t ORDER BY s, id", "2; 3; 1"},
		{"SELECT id / 0, CAST(2.7 AS integer) FROM t LIMIT 1, 1", "NULL | 2"},
		{"INSERT OR REPLACE INTO t (id, s) VALUES (1, 'new') RETURNING [s], `id`", "new | 1"},
		{"SELECT id FROM t NOT INDEXED WHERE s GLOB 'n*' AND s = 'NEW' COLLATE NOCASE", "1"},
	})
}

func TestColumnWithItsOwnSpellingIsNotConverted(t *testing.T) {
	t.Parallel()
	play(t, [][2]string{
		{"SET trivet.dialect = sqlite", ""},
		{"CREATE TABLE t (id INTEGER PRIMARY KEY, at TIMESTAMP, ok BOOLEAN)", ""},
		{"INSERT INTO t VALUES (1, '2026-03-01T10:00:00Z', 'true')", ""},
		{"SELECT 1::int", "42601"},
		{"SET trivet.dialect = mixed", ""},
		{"INSERT INTO t VALUES (2, '2026-03-01T10:00:00Z', 'true')", ""},
		{"SELECT id FROM t WHERE at = '2026-03-01T10:00:00Z' AND ok = 'true'", "1; 2"},
	})
}

func TestRebuildKeepsTriggers(t *testing.T) {
	t.Parallel()
	play(t, [][2]string{
		{"CREATE TABLE t (id serial PRIMARY KEY, n text)", ""},
		{"CREATE TABLE log (n int)", ""},
		{`CREATE TRIGGER note AFTER INSERT ON t FOR EACH ROW WHEN new.id > 1
			BEGIN INSERT INTO log VALUES (new.n); END`, ""},
		{"INSERT INTO t (n) VALUES ('1'), ('2')", ""},
		{"ALTER TABLE t ALTER n TYPE int USING n::int", ""},
		{"INSERT INTO t (n) VALUES (3)", ""},
		{"SELECT n FROM log", "2; 3"},
	})
}

func TestCopyThatLosesTypesWarns(t *testing.T) {
	t.Parallel()
	var notices string
	config := pgsql.Must(pgconn.ParseConfig(startTrivetIn(t, "auto")))
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) { notices += n.Message }
	conn := pgsql.Must(pgconn.ConnectConfig(t.Context(), config))
	defer conn.Close(t.Context())

	ask(t, conn, "CREATE TABLE t (n int, s text, d date, km numeric(5, 1), ok boolean); INSERT INTO t (n, km) VALUES (8, 20)")
	for list, want := range map[string]bool{"n, s": false, "d": true, "km": true, "ok": true, "extract(year FROM d) AS y": true} {
		notices = ""
		ask(t, conn, "CREATE TABLE u AS SELECT "+list+" FROM t; DROP TABLE u")
		if strings.Contains(notices, "loses types") != want {
			t.Errorf("%s: got %q, want a warning: %t", list, notices, want)
		}
	}

	ask(t, conn, "SET trivet.dialect = postgresql; CREATE TABLE u AS SELECT * FROM t; RESET trivet.dialect")
	if got := pgsql.Must(conn.Exec(t.Context(), "SELECT km / n = 2.5 FROM u").ReadAll())[0].Rows[0][0]; string(got) != "t" {
		t.Errorf("after the warning's advice, 20 / 8 = 2.5 is %s, want t", got)
	}
}

func TestFractionsSurviveLenientOperands(t *testing.T) {
	t.Parallel()
	steps := [][2]string{
		{"CREATE TABLE t (a int, b int, n numeric, d date, untyped)", ""},
		{"INSERT INTO t VALUES (5, 4, 5, '2026-05-05', 4)", ""},
		{"CREATE TABLE s (id serial PRIMARY KEY, n numeric)", ""},
		{"INSERT INTO s (n) VALUES (5)", ""},
		{"SELECT (a - b) / 2, (t.n - b) / 2, CAST(a AS numeric) / b, (s.n - b) / b FROM t, s", "0 | 0 | 1 | 0"},
		{"SELECT (a::numeric - b)::int / 2, length(a::numeric) / b FROM t", "0 | 0"},
		{"SELECT pg_typeof(extract(day FROM d)), d - extract(day FROM d) FROM t", "bigint | 2026-04-30"},
		{"SELECT CAST((a::numeric + 2) / b AS integer) FROM t", "1"},
		{"CREATE VIEW v AS SELECT (a::numeric + b) / 4 AS part FROM t", ""},
		{"SELECT part FROM v", "2"},
	}

	for _, five := range []string{"a::numeric", "a::float8", "extract(month FROM d)::numeric", "(a ^ 1)"} {
		for _, one := range []string{
			"X - b", "-(b - X)", "X % b", "X - untyped", "sum(X) - sum(b)", "sum(X - b) OVER ()", "lag(X, 1, a - b) OVER ()",
			"CASE WHEN a < 0 THEN X ELSE a - b END", "coalesce(a - b, X)", "nullif(X - b, b)", "least(X, a - b)",
			"abs(b - X)", "round(X - b)", "sign(X - b)", "SELECT X - b",
			"WITH c AS (SELECT X - b AS v FROM t) SELECT * FROM c",
			"SELECT min(v) FROM (SELECT a - b AS v FROM t UNION SELECT X FROM t) u",
		} {
			steps = append(steps, [2]string{"SELECT (" + strings.ReplaceAll(one, "X", five) + ") / b FROM t", "0.25"})
		}
	}
	play(t, steps)
}

func TestAliasesBesideASet(t *testing.T) {
	t.Parallel()
	play(t, [][2]string{
		{"CREATE TABLE p (a int[])", ""},
		{"INSERT INTO p VALUES ('{10,20}'), ('{20,30}')", ""},
		{"SELECT unnest(a) AS id, count(*) AS value FROM p GROUP BY id HAVING id > 10 AND value = 1", "30 | 1"},
		{"SELECT x + 1 AS key FROM p, unnest(a) x WHERE key * 2 <> 42 ORDER BY -key", "31; 11"},
		{"SELECT unnest(a) b, unnest(ARRAY[1, 1]) c, 2 * sum(unnest(ARRAY[1, 2])) FROM p GROUP BY b, -c", "10 | 1 | 2; 20 | 1 | 6; 30 | 1 | 4"},
		{"CREATE VIEW v AS SELECT p.*, x / 30 AS type FROM p, unnest(a) x GROUP BY type", ""},
		{"ALTER TABLE p ADD more int", ""},
		{"SELECT type FROM v ORDER BY 1", "0; 1"},
	})
}

func TestLenientValuesAreConvertedAfterGrouping(t *testing.T) {
	t.Parallel()
	play(t, [][2]string{
		{"CREATE TABLE s (at TIMESTAMP, x REAL)", ""},
		{"INSERT INTO s VALUES (unixepoch('2026-01-01 10:00'), 1.1), ('2026-01-01 11:00:00', 1.2)", ""},
		{"CREATE TABLE t (id serial PRIMARY KEY, day date, n int)", ""},
		{"INSERT INTO t (day, n) SELECT DISTINCT at, x FROM s RETURNING day, n", "2026-01-01 | 1; 2026-01-01 | 1"},
	})
}

func TestRollupIsRefusedAsAFeature(t *testing.T) {
	t.Parallel()
	play(t, [][2]string{
		{"CREATE TABLE t (rollup int)", ""},
		{"SELECT count(*) FROM t GROUP BY ROLLUP (rollup)", "0A000"},
		{"SELECT count(*) FROM t GROUP BY rollup", ""},
	})
}

func TestGroupingByOneOfTwoSets(t *testing.T) {
	t.Parallel()
	play(t, [][2]string{
		{"CREATE TABLE p (a int[], total int[])", ""},
		{"INSERT INTO p VALUES ('{1,1}', '{7,8}')", ""},
		{"SELECT unnest(a) b, unnest(total) c FROM p GROUP BY b", "0A000"},
		{"SELECT unnest(a) b, unnest(total) || 'count' c FROM p GROUP BY b, 'c'", "0A000"},
		{"SELECT unnest(a) b, unnest(total) total FROM p GROUP BY b, total", "0A000"},
		{"SELECT unnest(a) b, generate_series(1, (SELECT count(*) + 1 FROM p)) FROM p GROUP BY b", "0A000"},
		{"SELECT unnest(a) b, max(unnest(total), 0) FROM p GROUP BY b", "0A000"},
		{"SELECT unnest(a) b, unnest(total) p FROM p GROUP BY b, p.a", "0A000"},
		{"SELECT unnest(a), unnest(total) FROM p GROUP BY 1, a[1] + 2 COLLATE nocase", "0A000"},
		{`SELECT unnest(a) b, "sum"(unnest(total)) FROM p GROUP BY b`, "1 | 15"},
		{"SELECT unnest(a) b, json_group_array(unnest(total)) FROM p GROUP BY b", "1 | [7,8]"},
		{"SELECT unnest(a), unnest(total) FROM p GROUP BY 1, 2 COLLATE nocase", "1 | 7; 1 | 8"},
	})
}

func TestLimitThatComputesNull(t *testing.T) {
	t.Parallel()
	play(t, [][2]string{
		{"CREATE TABLE lists (id serial PRIMARY KEY)", ""},
		{"INSERT INTO lists VALUES (1), (2), (3)", ""},
		{"SELECT id FROM lists ORDER BY id OFFSET 1 LIMIT (CASE WHEN 0 = 0 THEN NULL ELSE 1 END)", "2; 3"},
		{"SELECT id FROM lists ORDER BY id LIMIT nullif(2, 0) OFFSET nullif(0, 0)", "1; 2"},
		{"SELECT id FROM lists ORDER BY id LIMIT 1 OFFSET NULL", "1"},
		{"CREATE TABLE lenient (id INTEGER PRIMARY KEY)", ""},
		{"SELECT id FROM lenient LIMIT nullif(0, 0)", "42804"},
	})
}

func TestStarOfAnOuterTable(t *testing.T) {
	t.Parallel()
	play(t, [][2]string{
		{"CREATE TABLE lists (id serial PRIMARY KEY, name text)", ""},
		{"INSERT INTO lists (name) VALUES ('a'), ('b')", ""},
		{"SELECT (SELECT row_to_json(l) FROM (SELECT lists.*) l) FROM lists", `{"id":1,"name":"a"}; {"id":2,"name":"b"}`},
		{"SELECT (SELECT max(name) FROM (SELECT lists.* FROM lists) l) FROM lists", "b; b"},
		{"SELECT (SELECT name FROM (SELECT other.*) l) FROM lists", "42P01"},
	})
}
