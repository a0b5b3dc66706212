package sqlfile

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"zombiezen.com/go/sqlite"

	"trivet/format/sheet"
	"trivet/internal/testkit/need"
)

// dumped is a database in memory that a dump was run on, confined as one from outside.
func dumped(t *testing.T, from io.Reader) (*sqlite.Conn, error) {
	t.Helper()
	c, err := sqlite.OpenConn(":memory:", sqlite.OpenReadWrite|sqlite.OpenCreate)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	if err := confine(c); err != nil {
		t.Fatal(err)
	}
	return c, runDump(c, from)
}

func TestDumpStatements(t *testing.T) {
	text := "\ufeff-- made; by hand\n/* a;b *//**/;;\nPRAGMA journal_mode=WAL; BEGIN; CREATE TABLE t (a); /* ; */ INSERT INTO t VALUES ('x;y\n;'), ('--'), ('/*');\r\n" +
		"CREATE TRIGGER r AFTER INSERT ON t BEGIN UPDATE t SET a = a; DELETE FROM t WHERE a = ';'; END;\nINSERT INTO t -- ;\nVALUES (';'); INSERT INTO t VALUES ('" +
		strings.Repeat("long; ", 40_000) + "');COMMIT;" + strings.Repeat("-- ; comment ", 10_000) + "\n/*" + strings.Repeat("*", dumpRead) + "*/ INSERT INTO t VALUES (1) -- the end"
	for name, in := range map[string]io.Reader{"whole": strings.NewReader(text), "in pieces": iotest.HalfReader(strings.NewReader(text)), "with its end": iotest.DataErrReader(strings.NewReader(text))} {
		c, err := dumped(t, in)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		var got string
		if err := localAsker(c)("SELECT count(*) || ' ' || sum(length(a)) FROM t", func(row []string) { got = row[0] }); err != nil || got != "5 240010" {
			t.Errorf("%s: %q %v", name, got, err)
		}
	}
}

func TestDumpIsRefused(t *testing.T) {
	stolen := filepath.Join(t.TempDir(), "stolen")
	for text, want := range map[string]string{
		"CREATE TABLE t (a);\n\nVACUUM INTO '" + stolen + "'":                                "line 3: ",
		"ATTACH '" + stolen + "' AS s":                                                       "not authorized",
		"SELECT load_extension('" + stolen + "')":                                            "not authorized",
		"BEGIN; CREATE TABLE t (a);":                                                         "its end is missing",
		"CREATE TABLE t (a); INSERT INTO t VALUES ('x":                                       "unrecognized token",
		"CREATE TABLE t (a\x00);":                                                            "not SQL in UTF-8",
		"PRAGMA writable_schema=ON; INSERT INTO sqlite_schema VALUES ('table','t','t',1,'')": "import the database file itself",
		"CREATE TABLE t (a);\nINSERT INTO u VALUES (1);\nDROP TABLE t;":                      "line 2: ",
	} {
		if _, err := dumped(t, strings.NewReader(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
	if _, err := os.Stat(stolen); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a dump wrote a file: %v", err)
	}
}

// endless is a file of nothing but x.
type endless struct{}

func (endless) Read(p []byte) (int, error) {
	for i := range p {
		p[i] = 'x'
	}
	return len(p), nil
}

// TestRecordWithoutEnd: what has no end is not read into memory as a whole.
func TestRecordWithoutEnd(t *testing.T) {
	need.FullRun(t)
	_, err := sheet.Inspect(struct {
		io.Reader
		io.Seeker
	}{io.MultiReader(strings.NewReader("a\n\""), endless{}), unseekable{}}, sheet.Options{})
	if err == nil || !strings.Contains(err.Error(), "quotation mark") {
		t.Errorf("CSV: %v", err)
	}
	if _, err := dumped(t, io.MultiReader(strings.NewReader("SELECT '"), endless{})); err == nil || !strings.Contains(err.Error(), "longer than 65 MiB") {
		t.Errorf("SQL: %v", err)
	}
}

type unseekable struct{}

func (unseekable) Seek(int64, int) (int64, error) { return 0, errors.ErrUnsupported }
