package convert

import (
	"fmt"
	"strings"
	"testing"

	"trivet/internal/testkit/need"
	"trivet/pgsql"
	"trivet/pgwire"
	"trivet/storage"
	"trivet/storage/database"
	"trivet/storage/storagetest"
)

// fixture has the database shop, of the dialect auto at first.
type fixture struct {
	*storagetest.Fixture
	owner  storage.Account
	server *pgwire.Server
	// meanwhile, if set, runs during a conversion to postgresql, after the rows were read.
	meanwhile func()
}

func newFixture(t *testing.T, sql string) *fixture {
	f := &fixture{Fixture: storagetest.NewFixture(t)}
	f.owner, f.server = f.AddAccount("ann@example.org"), pgwire.New(pgwire.Config{Databases: f.Store})
	f.SetSQLTranslator(f.server.Translate)
	pgsql.Must(f.CreateDatabase(t.Context(), "shop", f.owner.Address, 0))
	f.MustSQL(f.owner, "shop", sql)
	return f
}

func (f *fixture) convert(to string) (Report, error) {
	user := storage.SQLUser{Operator: true, Untranslated: true}
	session := pgsql.Must(f.OpenSQL(f.T.Context(), user, "shop", ""))
	defer session.Close()
	return Run(f.T.Context(), Database{session, func() storage.SQLSession {
		if f.meanwhile != nil {
			f.meanwhile()
		}
		return f.server.Translate(session, user, "ann", "shop")
	}}, to, false)
}

func (f *fixture) expect(dialect, sql, want string) {
	f.T.Helper()
	rows, err := f.SQL(f.owner, "shop", sql)
	now := pgsql.Must(f.DatabaseByName(f.T.Context(), "shop")).Dialect
	got := storagetest.Lines(rows)
	if err != nil {
		got = string(database.StateOf(err))
	}
	if got != want || now != dialect {
		f.T.Errorf("%s: want %q in %s, got %q in %s: %v", sql, want, dialect, got, now, err)
	}
}

func TestKeepsEverything(t *testing.T) {
	f := newFixture(t, `
		CREATE VIEW early AS SELECT n FROM late;
		CREATE TABLE child (id INTEGER PRIMARY KEY, Parent REFERENCES "order" (CODE) ON DELETE CASCADE,
			price DECIMAL(6, 2), twice INT AS (id * 2), ok BOOLEAN DEFAULT 1);
		CREATE TABLE "order" (code TEXT PRIMARY KEY, raw BLOB, day DATE) WITHOUT ROWID;
		CREATE VIEW late AS SELECT count(*) AS n FROM child;
		INSERT INTO "order" VALUES ('a', x'00ff', '2026-01-02'), ('', NULL, NULL);
		WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 600)
			INSERT INTO child (Parent, price) SELECT 'a', 0.1 FROM n`)
	r, err := f.convert("postgresql")
	if err != nil || !r.Converted || r.Rows != 602 || !strings.Contains(fmt.Sprint(r.Notes), `"Parent"`) {
		t.Fatalf("%+v, %v", r, err)
	}
	for _, step := range [][2]string{
		{`SELECT * FROM "order" ORDER BY code`, " <nil> <nil>\na [0 255] 2026-01-02"},
		{"SELECT sum(price), (SELECT n FROM early) FROM child", "60.00 600"},
		{`INSERT INTO child ("Parent") VALUES ('') RETURNING id, twice, ok`, "601 1202 true"},
		{`DELETE FROM "order" WHERE code = 'a'; SELECT n FROM early`, "1"},
		{`INSERT INTO "order" (code) VALUES ('')`, "23505"},
	} {
		f.expect("postgresql", step[0], step[1])
	}
}

func TestNamesAllProblems(t *testing.T) {
	f := newFixture(t, `CREATE TABLE t (code TEXT PRIMARY KEY, n INTEGER);
		WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 600)
			INSERT INTO t SELECT NULL, 'many' FROM n`)
	r, err := f.convert("postgresql")
	if err != nil || r.Converted || len(r.Problems) != maxListed || r.Unlisted != 1200-maxListed {
		t.Fatalf("%d problems and %d unlisted, %v", len(r.Problems), r.Unlisted, err)
	}
	f.expect("auto", "SELECT count(*) FROM t", "600")
}

// Keys that differ only in their spelling are found by the restore, after everything was dropped.
func TestLateProblemChangesNothing(t *testing.T) {
	f := newFixture(t, `CREATE TABLE t (at DATETIME); CREATE UNIQUE INDEX once ON t (at);
		INSERT INTO t VALUES ('2026-01-02 03:04:05'), ('2026-01-02T03:04:05')`)
	r, err := f.convert("postgresql")
	if err != nil || r.Converted || len(r.Problems) != 1 || !strings.Contains(r.Problems[0], `"once"`) {
		t.Fatalf("%+v, %v", r, err)
	}
	f.expect("auto", "SELECT count(DISTINCT at) FROM t", "2")
}

func TestConcurrentWriteIsNotLost(t *testing.T) {
	need.FullRun(t) // the writer waits until the conversion's lock expires
	f := newFixture(t, "CREATE TABLE t (n INTEGER); INSERT INTO t VALUES (1)")
	f.meanwhile = func() { f.MustSQL(f.owner, "shop", "INSERT INTO t VALUES (2)") }
	if _, err := f.convert("postgresql"); database.StateOf(err) != database.StateConflict {
		t.Errorf("want a conflict, got %v", err)
	}
	f.expect("auto", "SELECT sum(n) FROM t", "3")
}

func TestBetweenAutoAndSQLite(t *testing.T) {
	f := newFixture(t, "CREATE VIRTUAL TABLE t USING fts5(a); INSERT INTO t VALUES ('x')")
	for _, to := range []string{"sqlite", "auto"} {
		if r, err := f.convert(to); err != nil || !r.Converted {
			t.Fatalf("%+v, %v", r, err)
		}
		f.expect(to, "SELECT a FROM t('x')", "x")
	}
}
