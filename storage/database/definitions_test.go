package database

import (
	"fmt"
	"strings"
	"testing"
)

// Each row is written about twice, however often others change the schema. An index counts the writes.
func TestLongTransactionBesideDDL(t *testing.T) {
	writes := countIndexed(t)
	for _, other := range []string{
		"CREATE TABLE u# (id INTEGER PRIMARY KEY, n UNIQUE REFERENCES t)",
		"CREATE TABLE scratch AS SELECT random() r FROM t; DROP TABLE scratch",
		"ALTER TABLE t ADD c# DEFAULT #; UPDATE t SET n = c#",
		"DROP VIEW IF EXISTS v; CREATE VIEW v AS SELECT #",
		"CREATE INDEX i# ON t (n)",
	} {
		f := newFixture(t, Limits{})
		a, b := f.session(), f.session()
		f.must(a, twoRows)
		writes.Store(0)
		f.expect("[]", a, "BEGIN", "CREATE TABLE item (code UNIQUE)", "CREATE INDEX counted ON item (pg_now(code))")

		for i := range 30 {
			f.expect("[]", a, numbers(100)+"INSERT INTO item SELECT random() FROM n")
			f.expect("[]", b, strings.Split(strings.ReplaceAll(other, "#", fmt.Sprint(i)), ";")...)
		}

		f.expect("[[3000]]", a, "COMMIT", "SELECT count(*) FROM item")
		if n := writes.Load(); n < 3000 || n > 3*3000 {
			t.Errorf("%d writes for 3000 rows beside %s", n, other)
		}
		f.checkFilesEqual()
	}
}

// A detached transaction sees what others have defined, also after a savepoint, and its commit keeps that.
func TestDetachedTransactionSeesDefinitions(t *testing.T) {
	alwaysTakeOver(t)
	for _, c := range []struct {
		other, check, want string
		copies             bool // or else the transaction moves
	}{
		{"CREATE TABLE u AS SELECT 4; INSERT INTO u VALUES (5)", "SELECT rowid, * FROM u", "[[1 4] [2 5]]", true},
		{"DELETE FROM t WHERE id = 1; ALTER TABLE t RENAME TO u", "SELECT id FROM u", "[[2]]", true},
		{"ALTER TABLE t RENAME TO u; CREATE TABLE T (x)", "SELECT count(x) FROM t", "[[0]]", true},
		{"ALTER TABLE t ADD c DEFAULT 7", "SELECT sum(c) FROM t", "[[14]]", true},
		{"ALTER TABLE t ADD g AS (id * 2)", "SELECT sum(g) FROM t", "[[6]]", true},
		{"UPDATE t SET n = 1; DROP TABLE t", "SELECT count(*) FROM sqlite_schema WHERE name = 't'", "[[0]]", true},
		{"CREATE VIEW v AS SELECT sum(id) FROM t", "SELECT * FROM v", "[[3]]", true},
		{"CREATE TRIGGER up AFTER UPDATE ON T BEGIN SELECT 1; END", "SELECT name FROM sqlite_schema WHERE type = 'trigger'", "[[up]]", true},
		{"CREATE UNIQUE INDEX i ON t (-id)", "SELECT id FROM t INDEXED BY i WHERE -id = -2", "[[2]]", true},
		{"CREATE TABLE u (k PRIMARY KEY) WITHOUT ROWID; INSERT INTO u VALUES (1)", "SELECT * FROM u", "[[1]]", false},
		{"CREATE TABLE u (id INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO u VALUES (9); DELETE FROM u", "SELECT seq FROM sqlite_sequence", "[[9]]", false},
		{"CREATE VIRTUAL TABLE u USING fts5(body); INSERT INTO u VALUES ('kept')", "SELECT * FROM u('kept')", "[[kept]]", false},
		{numbers(20000) + "INSERT INTO t SELECT i + 2, 0 FROM n; ALTER TABLE t ADD c", "SELECT count(*), count(c) FROM t", "[[20002 0]]", false},
		{"PRAGMA user_version = 9", "PRAGMA user_version", "[[9]]", false},
		{"ALTER TABLE t ADD p REFERENCES t ON DELETE CASCADE", "SELECT count(p) FROM t", "[[0]]", false},
		{"ANALYZE t", "SELECT tbl FROM sqlite_stat1", "[[t]]", false},
		{"CREATE TABLE u AS SELECT zeroblob(900000) b", "SELECT length(b) FROM u", "[[900000]]", false},
		{"CREATE TABLE u (a UNIQUE, b UNIQUE, c UNIQUE);" + numbers(99) + "INSERT INTO u SELECT i, i, i FROM n", "SELECT count(*) FROM u", "[[99]]", false},
	} {
		t.Run(c.other, func(t *testing.T) {
			f := newFixture(t, Limits{})
			a, b := f.session(), f.session()
			f.must(a, twoRows+"; CREATE TABLE log (n)")
			f.expect("[]", a, "BEGIN", numbers(100)+"INSERT INTO log SELECT i FROM n", "SAVEPOINT s")
			f.must(b, c.other)
			f.expect(c.want, a, c.check)

			if copies := f.writer.detached[0].set.Redefined(); copies != c.copies {
				t.Errorf("it has copied the definitions: %v, want %v", copies, c.copies)
			}

			f.expect(committed(b, "PRAGMA schema_version"), a, "PRAGMA schema_version")
			f.expect(c.want, a, "ROLLBACK TO s", c.check)
			f.expect(c.want, a, "COMMIT", c.check)
			f.expect("[[100]]", b, "SELECT count(*) FROM log")
			f.checkFilesEqual()
		})
	}
}

func TestTableNamedLikeAShadowTableHasRowids(t *testing.T) {
	alwaysTakeOver(t)
	f := newFixture(t, Limits{})
	a, b := f.session(), f.session()
	f.must(a, "CREATE TABLE log (n); CREATE VIRTUAL TABLE words USING fts5(body)")

	f.expect("[]", a, "BEGIN", numbers(100)+"INSERT INTO log SELECT i FROM n")
	f.must(b, "CREATE TABLE words_seen AS SELECT 4")
	f.expect("[[4]]", a, "SELECT * FROM words_seen")
	if !f.writer.detached[0].set.Redefined() {
		t.Error("the transaction has moved, want it to copy the table by its rowids")
	}
}

// SQLite runs the actions of foreign keys in the order of their tables' definitions.
func TestDetachedTransactionKeepsOrderOfActions(t *testing.T) {
	alwaysTakeOver(t)
	const children = `CREATE TABLE a (t REFERENCES t ON DELETE CASCADE, k UNIQUE); INSERT INTO a VALUES (1, 1);
		CREATE TABLE b (t REFERENCES t ON DELETE CASCADE, k REFERENCES a (k) ON DELETE RESTRICT); INSERT INTO b VALUES (1, 1)`
	for before, meanwhile := range map[string]string{children: "CREATE INDEX i ON a (t)", "": "CREATE TABLE b (n); DROP TABLE b;" + children} {
		f := newFixture(t, Limits{})
		a, b := f.session(), f.session()
		f.must(a, twoRows+"; CREATE TABLE log (n);"+before)
		f.expect("[]", a, "BEGIN", "INSERT INTO log VALUES (1)")
		f.must(b, meanwhile)
		f.expect("[[0]]", a, "DELETE FROM t WHERE id = 1", "COMMIT", "SELECT count(*) FROM b")
	}
}

func TestOwnRenamingReachesViewsOfOthers(t *testing.T) {
	alwaysTakeOver(t)
	f := newFixture(t, Limits{})
	a, b := f.session(), f.session()
	f.must(a, twoRows)
	f.expect("[]", a, "BEGIN", "ALTER TABLE t RENAME TO u")
	f.expect("[]", b, "CREATE VIEW v AS SELECT sum(id) FROM t")
	f.expect("[[3]]", a, "SELECT * FROM v")
}

func TestCommitSurvivesLossOfAnalyzedTable(t *testing.T) {
	f := newFixture(t, Limits{})
	a, b := f.session(), f.session()
	f.must(a, twoRows+"; CREATE TABLE log (n)")
	f.expect("[]", a, "BEGIN", "INSERT INTO log VALUES (1)", "ANALYZE t")
	f.expect("[]", b, "DROP TABLE t")
	f.expect("[[1]]", a, "COMMIT", "SELECT n FROM log")
}

// The first ANALYZE creates a table, which concerns no other.
func TestAnalyzeWaitsForNobody(t *testing.T) {
	f := newFixture(t, Limits{})
	a, b := f.session(), f.session()
	f.must(a, twoRows)
	f.expect("[]", a, "BEGIN", "UPDATE t SET n = 1")

	if _, _, err := b.Run(t.Context(), Statement{SQL: "ANALYZE", ReadCommitted: true, Patience: 1}, &Rows{}); err != nil {
		t.Fatal(err)
	}
	f.expect("[[2 t]]", a, "COMMIT", "SELECT sum(n), (SELECT tbl FROM sqlite_stat1) FROM t")
}
