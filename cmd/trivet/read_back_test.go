package main

import (
	"testing"

	"trivet/internal/testkit/need"
)

// An FTS5 table without content cannot be copied. The rest is, and the command says so.
func TestTransferNamesWhatItCannotCopy(t *testing.T) {
	t.Parallel()
	f := newTransferFixture(t)
	file := f.File("a.sqlite", `CREATE VIRTUAL TABLE words USING fts5(a, content='');
		INSERT INTO words (rowid, a) VALUES (3, 'x'); CREATE TABLE t (a); INSERT INTO t VALUES (7)`)
	f.refused("the index of words cannot be copied", "import", "one", file)
	f.refused("the index of words cannot be copied", "export", "one", f.Path("b.sql"))
	f.refused("the index of words cannot be copied", "import", "two", f.Path("b.sql"))

	if got := f.Shown("two", "SELECT a, (SELECT count(*) FROM words) FROM t"); got != "7 0\n" {
		t.Errorf("the copy has %q, want %q", got, "7 0\n")
	}
}

func TestImportKeepsTheCountersOfOtherTables(t *testing.T) {
	t.Parallel()
	f := newTransferFixture(t)
	for _, name := range []string{"a", "b"} {
		f.must("import", "one", f.File(name+".sqlite", "CREATE TABLE "+name+
			" (id INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO "+name+" VALUES (9)"))
	}

	if got := f.Shown("one", "SELECT * FROM sqlite_sequence ORDER BY 1"); got != "a 9\nb 9\n" {
		t.Errorf("the counters are %q, want %q", got, "a 9\nb 9\n")
	}
}

// The rows and the two indexes are too much for one transaction, and the first row refers to one
// of a later part.
func TestImportInPartsOfRowsThatReferToLaterOnes(t *testing.T) {
	need.FullRun(t)
	t.Parallel()
	f := newTransferFixture(t)
	file := f.File("a.sqlite", `CREATE TABLE t (id INTEGER PRIMARY KEY, next REFERENCES t, a);
		INSERT INTO t WITH RECURSIVE c (x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c WHERE x < 3000)
			SELECT x, iif(x = 1, 3000, NULL), randomblob(900) FROM c;
		CREATE INDEX i ON t (a); CREATE INDEX j ON t (a DESC)`)
	f.must("import", "one", file, "--parts")

	const query = "SELECT count(*), sum(next), (SELECT count(*) FROM sqlite_schema) FROM t"
	if got := f.Shown("one", query); got != "3000 3000 3\n" {
		t.Errorf("the copy has %q, want %q", got, "3000 3000 3\n")
	}

	f.refused("23503", "import", "two", "--parts", f.File("b.sqlite",
		"CREATE TABLE t (id INTEGER PRIMARY KEY, next REFERENCES t); INSERT INTO t VALUES (1, 2)"))
}
