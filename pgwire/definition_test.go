package pgwire

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/internal/pgsql/altertable"
	"trivet/internal/testkit/await"
	"trivet/internal/testkit/need"
	"trivet/pgsql/schema"
	"trivet/storage"
	"trivet/storage/database"
)

// largeRows is the number of rows in a table that is several times too large for a transaction.
const largeRows = 3000

// withLargeTable returns sessions on a database with the table item, and a table that refers to it.
func withLargeTable(t *testing.T, dialect string, count int) (*fixture, []*pgconn.PgConn) {
	f := newFixtureWithin(t, Config{}, storage.SQLLimits{EffectBytes: 128 << 10})
	return f, f.addLargeTable(t, dialect, count)
}

func (f *fixture) addLargeTable(t *testing.T, dialect string, count int) []*pgconn.PgConn {
	sessions := f.sessions(dialect, count)
	interleave(t, sessions, `
		A: CREATE TYPE size AS ENUM ('small')
		A: CREATE TABLE item (id serial PRIMARY KEY, n int, code varchar(200), price numeric(6,2), size size)
		A: CREATE TABLE part (id serial PRIMARY KEY, item int REFERENCES item ON DELETE CASCADE)
		A: CREATE INDEX item_n ON item (n)`)

	for from := 1; from < largeRows; from += 300 {
		interleave(t, sessions, fmt.Sprintf(`A: INSERT INTO item (n, code, price, size) SELECT i, `+
			`repeat('x', 100) || i, 1.5, 'small' FROM generate_series(%d, %d) i`, from, from+299))
	}

	interleave(t, sessions, "A: INSERT INTO part (item) VALUES (1)")
	return sessions
}

// inspect runs SQLite's SQL on the database app, and returns its first value.
func (f *fixture) inspect(sql string) string {
	s := must(f.store.OpenSQL(f.t.Context(), storage.SQLUser{Operator: true}, "app", ""))
	defer s.Close()
	return fmt.Sprint(must(s.Inspect(f.t.Context(), storage.SQLStatement{SQL: sql}))[0][0])
}

const countTemporary = "SELECT count(*) FROM sqlite_schema WHERE name GLOB 'trivet_temp*'"

// checkIntact fails unless the database is intact and has no temporary objects.
func (f *fixture) checkIntact() {
	f.t.Helper()
	if left, state := f.inspect(countTemporary), f.inspect("PRAGMA integrity_check"); left != "0" || state != "ok" {
		f.t.Fatalf("%s temporary objects are left, and the integrity check says %s", left, state)
	}
}

func eachDialect(t *testing.T, test func(t *testing.T, dialect string)) {
	for _, dialect := range []string{"postgresql", "auto"} {
		t.Run(dialect, func(t *testing.T) {
			t.Parallel()
			test(t, dialect)
		})
	}
}

func TestLargeTableIsAlteredInPlace(t *testing.T) {
	eachDialect(t, func(t *testing.T, dialect string) {
		f, sessions := withLargeTable(t, dialect, 1)
		const root = "SELECT rootpage FROM sqlite_schema WHERE name = 'item'"
		before := f.inspect(root)
		interleave(t, sessions, `
			A: BEGIN; INSERT INTO part (item) VALUES (2)
			A: ALTER TABLE item ALTER n SET DEFAULT 7, ALTER n SET NOT NULL, ALTER id TYPE bigint
			A: ALTER TABLE item ALTER code TYPE varchar(300), ALTER price TYPE numeric(8,2)
			A: ALTER TABLE item ALTER code TYPE text, ADD kind text NOT NULL DEFAULT 'old'
			A: ALTER TABLE item ADD CONSTRAINT cheap CHECK (price < 1000), ADD CONSTRAINT once UNIQUE (n)
			A: ALTER TABLE item ADD CONSTRAINT known FOREIGN KEY (n) REFERENCES item
			A: ALTER TYPE size ADD VALUE 'big'
			A: COMMIT
			A: INSERT INTO item (size) VALUES ('big') -> 23505
			A: INSERT INTO item (n) VALUES (-1) -> 23503
			A: ALTER TABLE item DROP CONSTRAINT once, DROP CONSTRAINT known, DROP CONSTRAINT cheap
			A: INSERT INTO item (size, price) VALUES ('big', 99999) RETURNING n, kind -> 7 old
			A: ALTER TABLE item ADD CHECK (price < 1000) -> 23514
			A: ALTER TABLE item ADD FOREIGN KEY (n) REFERENCES part -> 23503
			A: ALTER TABLE item ALTER n DROP DEFAULT, ALTER n DROP NOT NULL`)

		if dialect == "postgresql" {
			interleave(t, sessions, `
				A: ALTER TABLE item ADD at timestamptz DEFAULT now(), ALTER kind SET DEFAULT 'new', DROP code
				A: SELECT count(*), count(DISTINCT at) FROM item WHERE kind = 'old' -> 3001 1`)
		}

		f.checkIntact()
		if f.inspect(root) != before {
			t.Error("the table was rebuilt")
		}
	})
}

func TestKeysOfLargeTableChangeInPlace(t *testing.T) {
	eachDialect(t, func(t *testing.T, dialect string) {
		f, sessions := withLargeTable(t, dialect, 1)
		interleave(t, sessions, "A: CREATE TABLE pair (a int4, b int4 UNIQUE, c int4 UNIQUE, filler text)")
		for from := 0; from < largeRows; from += 300 {
			interleave(t, sessions, fmt.Sprintf(
				"A: INSERT INTO pair SELECT n, n, n, code FROM item WHERE id - %d BETWEEN 1 AND 300", from))
		}

		interleave(t, sessions, `
			A: BEGIN; DELETE FROM part
			A: ALTER TABLE pair DROP CONSTRAINT pair_b_key
			A: ALTER TABLE pair ADD PRIMARY KEY (a, b)
			A: COMMIT
			A: INSERT INTO pair VALUES (1, 1, 0) -> 23505
			A: INSERT INTO pair VALUES (0, 1, 1) -> 23505
			A: INSERT INTO pair VALUES (0, 1, 0)
			A: BEGIN; DELETE FROM part; ALTER TABLE pair DROP CONSTRAINT pair_pkey; COMMIT
			A: INSERT INTO pair VALUES (1, 1, -1)`)
		f.checkIntact()
	})
}

func TestLargeTableIsRewrittenInParts(t *testing.T) {
	eachDialect(t, func(t *testing.T, dialect string) {
		f, sessions := withLargeTable(t, dialect, 1)
		interleave(t, sessions, `
			A: ALTER TABLE item ALTER n TYPE smallint USING n * 12 -> 22003
			A: ALTER TABLE item ALTER n TYPE text
			A: SELECT count(*), max(n) FROM item -> 3000 999
			A: CREATE UNIQUE INDEX ON item (code, n)
			A: INSERT INTO item (n, code) SELECT n, code FROM item WHERE id = 1 -> 23505
			A: CREATE UNIQUE INDEX ON item (substr(code, 1, 103)) -> 23505
			A: BEGIN; CREATE TABLE earlier (a int); ALTER TABLE item ADD u uuid DEFAULT gen_random_uuid()
			A: SELECT count(DISTINCT u) FROM item -> 3000
			A: ROLLBACK
			A: SELECT u FROM item -> 42703
			A: BEGIN; CREATE TABLE earlier (a int); ALTER TABLE item ADD u uuid DEFAULT gen_random_uuid()
			A: INSERT INTO earlier VALUES (1); COMMIT
			A: SELECT count(DISTINCT u), (SELECT a FROM earlier) FROM item -> 3000 1
			A: BEGIN; DELETE FROM earlier; ALTER TABLE item ALTER n TYPE int USING n::int -> 54000
			A: ROLLBACK
			A: ALTER TABLE item ADD kind text DEFAULT 'old'
			A: ALTER TABLE item ALTER kind SET DEFAULT 'new'
			A: ALTER TABLE item DROP price
			A: INSERT INTO item (n) VALUES ('new') RETURNING id > 3000, kind -> t new
			A: SELECT count(*), (SELECT count(*) FROM part) FROM item WHERE kind = 'old' -> 3000 1
			A: DELETE FROM item WHERE id = 1
			A: SELECT count(*) FROM part -> 0`)
		f.checkIntact()
	})
}

// Without a limit, a table is changed in parts where that is possible and of use, and otherwise at once.
func TestLargeChangeSparesWriters(t *testing.T) {
	eachDialect(t, func(t *testing.T, dialect string) {
		f := newFixture(t)
		f.server.partsFrom = 128 << 10

		c := f.addLargeTable(t, dialect, 1)[0]
		version := func() uint64 { return must(f.store.DatabaseByName(t.Context(), "app")).Version }
		check := func(sql string, inParts bool) {
			t.Helper()
			before := version()
			_, err := c.Exec(t.Context(), sql).ReadAll()
			if commits := version() - before; err != nil || commits > 5 != inParts {
				t.Fatalf("%s: %d commits, %v", sql, commits, err)
			}
		}

		check("CREATE INDEX CONCURRENTLY a ON item (code)", true)
		check("CREATE INDEX b ON item (code)", dialect == "auto")
		check("DROP INDEX a; DROP INDEX b", false)
		check("ALTER TABLE item ALTER n TYPE text", true)
		check("BEGIN; DELETE FROM part; ALTER TABLE item ALTER n TYPE int USING n::int; COMMIT", false)
		check("BEGIN; ALTER TABLE item ADD more int; ALTER TABLE item ALTER n TYPE text; COMMIT", false)
		check("BEGIN; ALTER TABLE item ALTER more TYPE text; ALTER TABLE item ALTER price TYPE text; COMMIT", true)
		must(c.CopyFrom(t.Context(), strings.NewReader("1\n"), "COPY part (item) FROM STDIN"))
		check("ALTER TABLE item ALTER n TYPE int USING n::int", false)
		interleave(t, []*pgconn.PgConn{c}, "A: SELECT count(*), max(n), count(more) FROM item -> 3000 3000 0")
		f.checkIntact()
	})
}

func TestLargeTableGetsKeyAndIsEmptied(t *testing.T) {
	eachDialect(t, func(t *testing.T, dialect string) {
		f, sessions := withLargeTable(t, dialect, 1)
		if dialect == "postgresql" {
			interleave(t, sessions, `
				A: ALTER TABLE item DROP CONSTRAINT item_pkey CASCADE
				A: UPDATE item SET n = 1 WHERE id = 3000
				A: ALTER TABLE item ADD PRIMARY KEY (n) -> 23505
				A: ALTER TABLE item ADD place bigserial PRIMARY KEY
				A: SELECT count(*), min(place), nextval('item_place_seq') - max(place) FROM item -> 3000 1 1
				A: DROP TABLE item
				A: SELECT count(*) FROM part -> 1`)
		} else {
			interleave(t, sessions, `
				A: TRUNCATE item CASCADE -> TRUNCATE TABLE
				A: SELECT count(*), (SELECT count(*) FROM part) FROM item -> 0 0`)
		}

		f.checkIntact()
	})
}

func TestRewriteKeepsConcurrentWrites(t *testing.T) {
	eachDialect(t, func(t *testing.T, dialect string) {
		f, sessions := withLargeTable(t, dialect, 3)
		var writers sync.WaitGroup
		var done atomic.Bool
		var added, rounds [2]int

		for i, c := range sessions[1:] {
			writers.Go(func() {
				for ; !done.Load() && rounds[i] < 1000; rounds[i]++ {
					id := 2*rounds[i] + i + 2
					if got := brief(c, fmt.Sprintf("BEGIN; UPDATE item SET n = n + 1 WHERE id = %d; DELETE FROM "+
						"item WHERE id = %d AND id > 2100; INSERT INTO item (n) VALUES (%[2]d); COMMIT",
						id, largeRows+2-id)); got == "COMMIT" {
						added[i] += 1 + min(max(2101-(largeRows+2-id), 0), 1)*(largeRows+2-id)
					} else {
						brief(c, "ROLLBACK")
						if got != "40001" || dialect != "auto" {
							t.Errorf("a writer got %s", got)
						}
					}
				}
			})
		}

		got := brief(sessions[0], "ALTER TABLE item ALTER price TYPE float8")
		done.Store(true)
		writers.Wait()

		want := fmt.Sprint(largeRows*(largeRows+1)/2 + added[0] + added[1])
		if sum := brief(sessions[0], "SELECT sum(n) FROM item"); got != "ALTER TABLE" || sum != want {
			t.Errorf("%s after %v rounds: the sum is %s, want %s", got, rounds, sum, want)
		}
		f.checkIntact()
	})
}

// failingDatabase is a database whose steps fail after a number of them, as if its node had died.
type failingDatabase struct {
	autocommit
	left int
}

func (d *failingDatabase) Run(step altertable.Step) ([][]any, error) {
	if d.left--; d.left < 0 {
		return nil, context.Canceled
	}
	return d.autocommit.Run(step)
}

func TestAbandonedCopyIsRemoved(t *testing.T) {
	f, sessions := withLargeTable(t, "postgresql", 1)
	user := storage.SQLUser{Operator: true}
	dead := f.server.Translate(must(f.store.OpenSQL(t.Context(), user, "app", "")), user, "ann", "app").(*local)
	defer dead.session.sql.Close()

	e := dead.session.executorFor(t.Context())
	must(e.temporaryPrefix())

	item := must(must(e.Schema()).Table("item"))
	if err := (altertable.Change{Old: item, New: item}).Copy(&failingDatabase{autocommit{e}, 11}); err == nil {
		t.Fatal("the copy was not interrupted")
	}

	login := func() string {
		f.server.lastSweep.Clear()
		c := must(f.connect("ann", "app", ""))
		defer c.Close(t.Context())
		return brief(c.PgConn(), "UPDATE item SET n = n WHERE id = 1")
	}

	login()
	if f.inspect(countTemporary) == "0" {
		t.Fatal("the copy was removed while its session had the lease")
	}

	e.temporary.release()
	login()
	f.checkIntact()
	interleave(t, sessions, "A: SELECT count(*) FROM item -> 3000")
}

func TestTemporaryTablesBelongToTheirSession(t *testing.T) {
	f := newFixture(t)
	sessions := f.sessions("postgresql", 1)
	must(f.store.GrantDatabase(t.Context(), "app", "bob@example.org", "write"))
	sessions = append(sessions, must(f.connect("bob", "app", "")).PgConn())
	interleave(t, sessions, `
		A: CREATE TABLE t (a text); INSERT INTO t VALUES ('shared'); CREATE VIEW v AS SELECT * FROM t
		B: CREATE TEMP TABLE t (n serial PRIMARY KEY, b int); CREATE INDEX ON t (b); ALTER TABLE t ADD c int
		B: INSERT INTO t (b) VALUES (5); TRUNCATE t; INSERT INTO t (b) VALUES (6)
		A: SELECT * FROM t -> shared
		A: CREATE TEMP TABLE t AS SELECT 'mine' AS a; CREATE TEMP TABLE secret (a int)
		A: SELECT * FROM t -> mine
		B: SELECT n, b, a FROM t, v -> 2 6 shared
		A: CREATE FUNCTION total() RETURNS bigint LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT count(*) FROM secret); END'
		A: INSERT INTO secret VALUES (1); SELECT total() FROM v -> 1
		B: SELECT total() FROM v -> 42P01
		B: SELECT * FROM secret -> 42P01
		B: SELECT count(*) FROM pg_class WHERE relname LIKE '%secret%' -> 0
		B: CREATE TABLE lasting (a int) -> 42501
		B: DROP VIEW v -> 42501
		B: ALTER TABLE public.t ADD d int -> 42501
		A: BEGIN; INSERT INTO t VALUES ('open')`)

	for _, c := range sessions {
		c.Close(t.Context())
	}

	await.True(t, "the tables are dropped", func() bool {
		return f.inspect(countTemporary) == "0" && f.inspect("SELECT count(*) FROM trivet_sequence") == "0"
	})
}

func TestFeedOmitsWhatClientsCannotSee(t *testing.T) {
	f := newFixture(t)
	sessions := f.sessions("postgresql", 1)
	interleave(t, sessions, `
		A: CREATE TABLE t (id serial PRIMARY KEY, gone text); INSERT INTO t (gone) VALUES ('x')
		A: ALTER TABLE t DROP gone; CREATE TEMP TABLE private (a int)`)
	from := must(f.store.SetDatabaseFeed(t.Context(), "app", true)).Version
	interleave(t, sessions, "A: INSERT INTO private VALUES (1); INSERT INTO t DEFAULT VALUES")

	changes := must(f.store.DatabaseChanges(t.Context(), storage.SQLUser{Operator: true}, "app", from))
	const want = `[{"table":"t","op":"insert","row":{"id":2}}]`
	if got := string(changes[len(changes)-1].Rows); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestClientsCannotEditTheSchema(t *testing.T) {
	f := newFixture(t)
	interleave(t, f.sessions("auto", 1), `
		A: CREATE TABLE t (a int UNIQUE)
		A: UPDATE sqlite_schema SET sql = '' -> 42501
		A: `+database.Redefinition(nil).SQL+` -> XX000`)
	s := must(f.store.OpenSQL(t.Context(), storage.SQLUser{Operator: true}, "app", ""))
	defer s.Close()

	for _, sql := range []string{"CREATE TABLE t (", "CREATE TABLE t (a)", "CREATE TABLE t (a UNIQUE, b UNIQUE)"} {
		edit := database.Redefinition([]schema.Edit{{Name: "t", Table: "t", SQL: sql}})
		if _, _, err := s.Run(t.Context(), edit, &storage.SQLRows{}); err == nil {
			t.Errorf("%s was accepted", sql)
		}
	}
	f.checkIntact()
}

func TestCopyIntoSpecialColumns(t *testing.T) {
	c := newFixture(t).sessions("postgresql", 1)[0]
	brief(c, `CREATE TABLE t (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
		twice int GENERATED ALWAYS AS (n * 2) STORED, n int)`)

	for _, step := range [][3]string{
		{"COPY t (n) FROM STDIN", strings.Repeat("1\n", 2500), "2500 2500 5000"},
		{"COPY t FROM STDIN", "9000\t5\n", "2501 9000 5010"},
		{"COPY t FROM STDIN", "9001\t5\n\\N\t5\n", "23502"},
	} {
		_, err := c.CopyFrom(t.Context(), strings.NewReader(step[1]), step[0])
		got := brief(c, "SELECT count(*), max(id), sum(twice) FROM t")
		if err != nil {
			got = state(err)
		}
		if got != step[2] {
			t.Errorf("%s: got %s, want %s", step[0], got, step[2])
		}
	}
}

func TestNextvalForOwnKeyInAutoDatabase(t *testing.T) {
	interleave(t, newFixture(t).sessions("auto", 1), `
		A: CREATE TABLE shelf (id serial PRIMARY KEY, name text)
		A: INSERT INTO shelf (id, name) VALUES (nextval('shelf_id_seq'), 'top') RETURNING id -> 1
		A: INSERT INTO shelf VALUES (nextval('public.shelf_id_seq'::regclass), 'low')
		A: SELECT currval('shelf_id_seq'), nextval('shelf_id_seq') -> 2 3`)
}

func TestPgbenchInitialises(t *testing.T) {
	need.FullRun(t)
	pgbench := need.Program(t, "pgbench")
	eachDialect(t, func(t *testing.T, dialect string) {
		f := newFixture(t)
		sessions := f.sessions(dialect, 1)
		command := need.Command(t, pgbench, "-i", "-q", "--foreign-keys", "--tablespace=pg_default",
			"--index-tablespace=pg_default", "--unlogged-tables",
			"postgres://ann%40example.org@"+f.address+"/app")
		command.Env = append(command.Environ(), "PGPASSWORD="+password)

		if out, err := command.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}

		interleave(t, sessions, `
			A: SELECT count(*) FROM pgbench_accounts -> 100000
			A: INSERT INTO pgbench_accounts VALUES (1, 1) -> 23505`)
	})
}
