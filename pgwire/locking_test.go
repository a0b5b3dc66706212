package pgwire

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/internal/testkit/await"
	"trivet/internal/testkit/need"
)

// lockingScripts are like [isolationScripts], and give the same results on PostgreSQL.
var lockingScripts = map[string]string{
	"a drawn number stays with its row": `
		A: CREATE TABLE sale (id serial PRIMARY KEY, who text); CREATE TABLE item (sale int REFERENCES sale, who text)
		A: BEGIN ISOLATION LEVEL SERIALIZABLE; INSERT INTO sale (who) VALUES ('ann'); SELECT lastval() -> 1
		A: INSERT INTO item VALUES (currval('sale_id_seq'), 'ann')
		B: INSERT INTO sale (who) VALUES ('bob') RETURNING id -> 2
		A: COMMIT -> COMMIT
		B: SELECT item.who, sale.who, nextval('sale_id_seq') FROM item JOIN sale ON id = item.sale -> ann ann 3`,
	"only a changed reference locks its parent": `
		A: CREATE TABLE line (a int REFERENCES parent, b int REFERENCES parent, n int); INSERT INTO line VALUES (1, 2, 0)
		A: BEGIN; UPDATE line SET n = 1, a = 1
		B: SELECT id FROM parent ORDER BY id FOR UPDATE SKIP LOCKED -> 1, 2, 3
		A: ROLLBACK; BEGIN; UPDATE line SET b = 3
		B: SELECT id FROM parent ORDER BY id FOR UPDATE SKIP LOCKED -> 1, 2`,
	"a row that replaces another locks its parent": `
		A: INSERT INTO child VALUES (1, 1)
		A: BEGIN; WITH old AS (DELETE FROM child RETURNING id) INSERT INTO child SELECT id, 2 FROM old
		B: DELETE FROM parent WHERE id = 2 -> 55P03`,
	"a deferred reference locks at COMMIT": `
		A: BEGIN; INSERT INTO late VALUES (1, 1)
		B: BEGIN; SELECT id FROM parent WHERE id = 1 FOR UPDATE -> 1
		A: COMMIT -> 55P03
		A: BEGIN; INSERT INTO late VALUES (1, 1)
		B: DELETE FROM parent WHERE id = 1; COMMIT -> COMMIT
		A: COMMIT -> 23503
		A: BEGIN; INSERT INTO late VALUES (1, 2); SET CONSTRAINTS ALL IMMEDIATE
		B: DELETE FROM parent WHERE id = 2 -> 55P03`,
	"COMMIT judges the present rows": `
		C: CREATE TABLE seat (id int, place int UNIQUE DEFERRABLE INITIALLY DEFERRED); INSERT INTO seat VALUES (1, 1)
		A: BEGIN; INSERT INTO late VALUES (1, 9); INSERT INTO seat VALUES (2, 1)
		B: INSERT INTO parent VALUES (9, 'i'); DELETE FROM seat
		A: COMMIT -> COMMIT
		A: BEGIN; INSERT INTO seat VALUES (3, 3)
		B: BEGIN; INSERT INTO seat VALUES (4, 3)
		A: COMMIT -> COMMIT
		B: COMMIT -> 23505`,
	"COMMIT needs no lock for an unchanged key or a deleted row": `
		C: CREATE TABLE seat (id int, place int UNIQUE DEFERRABLE INITIALLY DEFERRED); INSERT INTO seat VALUES (1, 1)
		B: BEGIN; INSERT INTO seat VALUES (2, 1); DELETE FROM parent
		A: BEGIN; UPDATE seat SET id = 3; INSERT INTO late VALUES (1, 1); DELETE FROM late; COMMIT -> COMMIT`,
	"a row that replaces another locks its parent at COMMIT": `
		A: INSERT INTO late VALUES (1, 1)
		B: BEGIN; DELETE FROM parent WHERE id = 2
		A: BEGIN; DELETE FROM late; INSERT INTO late VALUES (1, 2); COMMIT -> 55P03`,
	"an error releases the locks after the last savepoint": `
		A: BEGIN; SAVEPOINT s; UPDATE parent SET n = 1 WHERE id = 1; SAVEPOINT "T"; UPDATE parent SET n = 2
		A: SELECT 1 / 0 -> 22012
		B: SELECT id FROM parent ORDER BY id FOR UPDATE SKIP LOCKED -> 2, 3
		A: SELECT 1 -> 25P02
		A: ROLLBACK TO "T"; COMMIT; SELECT sum(n) FROM parent -> 1`,
	"deleting one orphan does not hide another": `
		A: INSERT INTO late VALUES (1, 1)
		A: BEGIN; INSERT INTO late VALUES (2, 2); DELETE FROM parent WHERE id = 1
		B: DELETE FROM parent WHERE id = 2
		A: DELETE FROM late WHERE id = 2; COMMIT -> 23503`,
	"an upsert that changes nothing waits and locks": `
		A: BEGIN; DELETE FROM parent WHERE id = 1; SELECT id FROM parent WHERE id = 2 FOR UPDATE
		B: INSERT INTO parent VALUES (4, 'a') ON CONFLICT DO NOTHING -> 55P03
		B: INSERT INTO parent VALUES (2, 'x') ON CONFLICT (id) DO NOTHING RETURNING id -> INSERT 0 0
		A: INSERT INTO parent AS p VALUES (3, 'x') ON CONFLICT (id) DO UPDATE SET n = 1 WHERE false -> INSERT 0 0
		B: UPDATE parent SET n = 2 WHERE id = 3 -> 55P03`,
	"functions and triggers wait before they judge a row": `
		C: CREATE FUNCTION rich() RETURNS void LANGUAGE plpgsql AS $$BEGIN IF (SELECT n FROM parent WHERE id = 1 FOR UPDATE) < 50 THEN RAISE 'poor'; END IF; END$$
		C: CREATE FUNCTION busy() RETURNS bool LANGUAGE plpgsql AS $$BEGIN PERFORM 1 FROM parent FOR UPDATE NOWAIT; RETURN false; EXCEPTION WHEN lock_not_available THEN RETURN true; END$$
		C: CREATE FUNCTION covered() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN IF new.n < 0 THEN RAISE 'poor'; END IF; RETURN new; END$$
		C: CREATE TRIGGER covered BEFORE UPDATE ON parent FOR EACH ROW EXECUTE FUNCTION covered()
		C: CREATE FUNCTION paid() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN IF old.n = 0 THEN RAISE 'open'; END IF; RETURN old; END$$
		C: CREATE TRIGGER paid BEFORE DELETE ON parent FOR EACH ROW EXECUTE FUNCTION paid()
		A: BEGIN; UPDATE parent SET n = 100 WHERE id = 1
		B: SELECT rich() -> 55P03
		B: UPDATE parent SET n = n - 50 WHERE id = 1 -> 55P03
		B: DELETE FROM parent WHERE id = 1 -> 55P03
		B: SET lock_timeout = '1min'; SELECT busy() -> t`,
	"a table is locked even if no row is found": `
		A: BEGIN; LOCK note IN SHARE MODE; CREATE INDEX ON child (parent)
		B: UPDATE note SET n = 1 -> 55P03
		B: BEGIN; LOCK note IN SHARE MODE; SELECT * FROM note, child FOR UPDATE; UPDATE parent SET n = 1; COMMIT -> COMMIT
		A: LOCK note IN EXCLUSIVE MODE
		B: SELECT * FROM note FOR UPDATE -> 55P03`,
	"serializable transactions share the locks": `
		A: BEGIN; SELECT id FROM parent WHERE id = 1 FOR UPDATE; INSERT INTO note VALUES (0, 'x')
		B: BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT id FROM parent ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED -> 2
		B: SAVEPOINT s; LOCK note -> 55P03
		B: ROLLBACK TO s; UPDATE parent SET n = 1 WHERE id = 2 AND pg_try_advisory_xact_lock(1)
		C: UPDATE parent SET n = 1 WHERE id = 3
		B: COMMIT -> COMMIT`,
	"the reads of a column's default are serializable": `
		A: CREATE FUNCTION next_number() RETURNS int LANGUAGE plpgsql AS $$BEGIN RETURN (SELECT count(*) + 1 FROM invoice); END$$
		A: CREATE TABLE invoice (n int DEFAULT next_number(), who text)
		A: BEGIN ISOLATION LEVEL SERIALIZABLE; INSERT INTO invoice (who) VALUES ('a') RETURNING n -> 1
		B: BEGIN ISOLATION LEVEL SERIALIZABLE; INSERT INTO invoice (who) VALUES ('b') RETURNING n -> 1
		A: COMMIT -> COMMIT
		B: COMMIT -> 40001`,
	"serializable transactions have no write skew": `
		A: BEGIN ISOLATION LEVEL SERIALIZABLE; INSERT INTO note SELECT 0, count(*) FROM child
		B: BEGIN ISOLATION LEVEL SERIALIZABLE; INSERT INTO child SELECT count(*), 1 FROM note
		A: COMMIT -> COMMIT
		B: COMMIT -> 40001`,
}

func TestLocking(t *testing.T) {
	for name, script := range lockingScripts {
		t.Run(name, func(t *testing.T) {
			interleave(t, prepareIsolation(t, newFixture(t).sessions("postgresql", 3)), script)
		})
	}
}

func TestLockingOfPostgreSQL(t *testing.T) {
	need.FullRun(t)
	p := startPostgres(t)
	for name, script := range lockingScripts {
		t.Run(name, func(t *testing.T) { interleave(t, prepareIsolation(t, p.sessions(t, 3)), script) })
	}
}

// startWaiting sends SQL, and returns once observer sees it wait for blocker. The result checks its answer.
func startWaiting(t *testing.T, c *pgconn.PgConn, sql string, observer, blocker *pgconn.PgConn) (expect func(string)) {
	t.Helper()
	result := make(chan string, 1)
	brief(c, "SET lock_timeout = '1min'")
	go func() { result <- brief(c, sql) }()

	await.True(t, sql+" waits", func() bool {
		return brief(observer, fmt.Sprintf("SELECT %d = ANY (pg_blocking_pids(%d))", blocker.PID(), c.PID())) == "t"
	})
	return func(want string) {
		t.Helper()
		if got := <-result; got != want {
			t.Errorf("%s = %s, want %s", sql, got, want)
		}
	}
}

func TestLaterWritersQueue(t *testing.T) {
	for sql, want := range map[string]string{
		"BEGIN; LOCK parent; COMMIT":              "COMMIT",
		"CREATE INDEX CONCURRENTLY ON parent (n)": "CREATE INDEX",
		"ALTER TABLE parent ADD more int":         "ALTER TABLE",
		"UPDATE parent SET n = n + 1":             "UPDATE 3",
	} {
		t.Run(sql, func(t *testing.T) {
			s := prepareIsolation(t, newFixture(t).sessions("postgresql", 3))
			interleave(t, s, "A: BEGIN; UPDATE parent SET n = 1 WHERE id = 2")
			expect := startWaiting(t, s[1], sql, s[2], s[0])

			interleave(t, s, `
				C: UPDATE parent SET n = 1 WHERE id = 1 -> 55P03
				C: SELECT sum(n) FROM parent -> 0
				A: UPDATE parent SET n = 1; COMMIT -> COMMIT`)
			expect(want)
		})
	}
}

// C is behind B in the queue, B waits for A, and A for C.
func TestQueueGivesWayToAvoidDeadlock(t *testing.T) {
	s := prepareIsolation(t, newFixture(t).sessions("postgresql", 4))
	interleave(t, s, `
		A: BEGIN; INSERT INTO note VALUES (0, 'a'); SET lock_timeout = '1min'
		C: BEGIN; UPDATE parent SET n = 1`)
	expectB := startWaiting(t, s[1], "BEGIN; LOCK note; SELECT count(*) FROM note", s[3], s[0])
	expectC := startWaiting(t, s[2], "INSERT INTO note VALUES (0, 'c'); COMMIT", s[3], s[1])

	interleave(t, s, "A: UPDATE parent SET n = 2; COMMIT -> COMMIT")
	expectC("COMMIT")
	expectB("2")
}

func TestWaitersAreShownAndServedInOrder(t *testing.T) {
	s := prepareIsolation(t, newFixture(t).sessions("postgresql", 6))
	const add = `UPDATE "Tally" SET n = n + 1 RETURNING n`
	interleave(t, s, `A: CREATE TABLE "Tally" AS SELECT 0 AS n`+"\nA: BEGIN; "+add)

	var waiters []func(string)
	for _, c := range s[2:] {
		waiters = append(waiters, startWaiting(t, c, add, s[1], s[0]))
	}
	interleave(t, s, fmt.Sprintf(`
		B: SELECT wait_event_type, wait_event FROM pg_stat_activity WHERE pid = %[2]d -> Lock transactionid
		B: SELECT h.pid FROM pg_locks w JOIN pg_locks h USING (transactionid) WHERE w.pid = %[2]d AND NOT w.granted AND h.granted -> %[1]d
		B: SELECT relation::regclass, mode FROM pg_locks WHERE pid = %[1]d AND locktype = 'relation' -> "Tally" RowExclusiveLock
		B: SELECT EXISTS (SELECT 1 FROM pg_locks WHERE locktype = 'relation'), pg_blocking_pids(%[1]d) -> t {}
		A: COMMIT -> COMMIT`, s[0].PID(), s[2].PID()))

	for i, expect := range waiters {
		expect(fmt.Sprint(i + 2))
	}
}

const beginSerializable = "BEGIN ISOLATION LEVEL SERIALIZABLE; "

// A serializable transaction fails only if others have changed something that it depends on.
func TestSerializableValidatesReads(t *testing.T) {
	const other = "UPDATE parent SET n = n + 1 WHERE id = 2"
	const large = "INSERT INTO note VALUES (0, '%s'); "
	tooLarge := strings.Repeat(fmt.Sprintf(large, strings.Repeat("x", 500_000)), 9)

	s := prepareIsolation(t, newFixture(t).sessions("postgresql", 2))
	interleave(t, s, `
		A: CREATE FUNCTION total() RETURNS bigint LANGUAGE plpgsql AS $$BEGIN RETURN (SELECT sum(n) FROM parent); END$$
		A: CREATE SEQUENCE ticket; CREATE VIEW second AS SELECT n FROM parent WHERE code = 'b'`)

	for name, c := range map[string]struct{ before, after, want string }{
		"another row":          {"SELECT * FROM parent WHERE id = 1", "DELETE FROM note", "COMMIT"},
		"another column":       {"SELECT code FROM parent", "", "COMMIT"},
		"the row, unread":      {"SELECT 1", other, "COMMIT"},
		"the row, read":        {"SELECT n FROM second", other, "40001"},
		"a view":               {"SELECT n FROM second", "", "40001"},
		"a function":           {"INSERT INTO note VALUES (-total(), 'x')", "", "40001"},
		"a rolled-back read":   {"SAVEPOINT s; SELECT total(); ROLLBACK TO s", "", "40001"},
		"generated values":     {"UPDATE parent SET code = concat(gen_random_uuid(), random(), clock_timestamp(), nextval('ticket')) WHERE id = 1 RETURNING code", "", "COMMIT"},
		"a generated column":   {"ALTER TABLE note ADD token uuid DEFAULT gen_random_uuid(); COMMIT; BEGIN", "", "COMMIT"},
		"a read after a lock":  {"SELECT 1", "SELECT 1 FROM parent WHERE id = 1 FOR UPDATE; SELECT total()", "COMMIT"},
		"large, another table": {tooLarge + "DELETE FROM note", "", "COMMIT"},
		"large, insert undone": {tooLarge + "SAVEPOINT s; INSERT INTO parent VALUES (7, 'g'); ROLLBACK TO s", "", "40001"},
		"large, insert kept":   {tooLarge + "SAVEPOINT s; INSERT INTO parent VALUES (8, 'h'); SAVEPOINT u; ROLLBACK TO u; RELEASE s", "DELETE FROM note", "COMMIT"},
		"large, that table":    {tooLarge + "SELECT total()", "", "40001"},
	} {
		t.Run(name, func(t *testing.T) {
			interleave(t, s, "A: ROLLBACK; "+beginSerializable+c.before+"\nB: "+other)
			if got := brief(s[0], "INSERT INTO note VALUES (0, 'y'); "+c.after+"; COMMIT"); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}

func TestSerializableHasNoLimitsOfRepeatableRead(t *testing.T) {
	need.FullRun(t)
	s := newFixture(t).sessions("postgresql", 71)
	interleave(t, s, "A: CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t SELECT i, 0 FROM generate_series(1, 40000) i")
	for i := 1; i < len(s); i++ {
		interleave(t, s[i:], fmt.Sprintf("A: %s SELECT n FROM t WHERE id = %d -> 0", beginSerializable, i))
	}

	interleave(t, s, "A: UPDATE t SET n = 2 WHERE id > 100")
	for i := 1; i < len(s); i++ {
		interleave(t, s[i:], fmt.Sprintf("A: UPDATE t SET n = 1 WHERE id = %d; COMMIT -> COMMIT", i))
	}
}

// Without a read, increments of one row wait for each other, and none fails.
func TestSerializableIncrements(t *testing.T) {
	s := newFixture(t).sessions("postgresql", 4)
	interleave(t, s, "A: CREATE TABLE t AS SELECT 0 AS n")

	var clients sync.WaitGroup
	for _, c := range s {
		clients.Go(func() {
			for range 15 {
				brief(c, beginSerializable+"UPDATE t SET n = n + 1; COMMIT")
			}
		})
	}
	clients.Wait()
	interleave(t, s, "A: SELECT n FROM t -> 60")
}

func TestBeginImmediateExcludesOthers(t *testing.T) {
	for _, dialect := range []string{"sqlite", "auto"} {
		interleave(t, newFixture(t).sessions(dialect, 2), `
			A: CREATE TABLE t (n INTEGER)
			B: SET lock_timeout = '1ms'
			A: BEGIN IMMEDIATE -> BEGIN
			B: BEGIN EXCLUSIVE -> 55P03
			A: INSERT INTO t VALUES (1); COMMIT -> COMMIT
			B: SET lock_timeout = 0; BEGIN IMMEDIATE; SELECT n FROM t -> 1`)
	}
}

func TestReaderMayAskForWeakLocks(t *testing.T) {
	f := newFixture(t)
	s := prepareIsolation(t, f.sessions("postgresql", 1))
	must(f.store.GrantDatabase(t.Context(), "app", "bob@example.org", "read"))
	reader := must(f.connect("bob", "app", ""))
	defer reader.Close(t.Context())

	for _, begin := range []string{"BEGIN; ", beginSerializable} {
		interleave(t, append(s, reader.PgConn()), "B: "+begin+`LOCK parent IN ACCESS SHARE MODE
			B: LOCK parent IN ROW SHARE MODE; LOCK parent IN ROW EXCLUSIVE MODE; SELECT count(*) FROM parent -> 3
			A: BEGIN; LOCK parent; COMMIT -> COMMIT
			B: LOCK parent IN SHARE MODE -> 42501
			B: ROLLBACK`)
	}
}

// The COMMIT of B's statement waits for a parent, while C changes what that statement has read.
func TestSerializableStatementIsRepeated(t *testing.T) {
	s := prepareIsolation(t, newFixture(t).sessions("postgresql", 3))
	interleave(t, s, `
		A: BEGIN; SELECT id FROM parent WHERE id = 1 FOR UPDATE
		B: SET default_transaction_isolation = serializable`)
	expect := startWaiting(t, s[1], "INSERT INTO late SELECT count(*), 1 FROM note RETURNING id", s[2], s[0])

	interleave(t, s, "C: INSERT INTO note VALUES (0, 'c')\nA: COMMIT")
	expect("1")
}

func TestFailedOpeningInsertIsARead(t *testing.T) {
	interleave(t, prepareIsolation(t, newFixture(t).sessions("postgresql", 2)), `
		A: BEGIN ISOLATION LEVEL SERIALIZABLE; SAVEPOINT s; INSERT INTO parent VALUES (3, 'x') RETURNING id -> 23505
		A: ROLLBACK TO s
		B: BEGIN ISOLATION LEVEL SERIALIZABLE; DELETE FROM parent WHERE id = 3; SELECT count(*) FROM note; COMMIT
		A: INSERT INTO note VALUES (0, 'parent 3 exists'); COMMIT -> 40001`)
}

// An undone INSERT has shown that its key is free, and no longer locks it.
func TestUndoneInsertIsARead(t *testing.T) {
	s := prepareIsolation(t, newFixture(t).sessions("postgresql", 2))
	interleave(t, s, "A: CREATE FUNCTION probe() RETURNS void LANGUAGE plpgsql AS "+
		"$$BEGIN INSERT INTO parent VALUES (4, 'd'); RAISE 'free'; EXCEPTION WHEN raise_exception THEN NULL; END$$")

	for name, probe := range map[string]string{
		"savepoint": "SAVEPOINT s; INSERT INTO parent VALUES (4, 'd'); ROLLBACK TO s",
		"opening":   "SAVEPOINT s; INSERT INTO parent VALUES (4, 'd') RETURNING id; ROLLBACK TO s",
		"exception": "SELECT probe()",
		"nested":    "SAVEPOINT s; SAVEPOINT s; INSERT INTO parent VALUES (4, 'd'); RELEASE s; SAVEPOINT s; RELEASE s; ROLLBACK TO S",
		"again":     "SAVEPOINT s; ROLLBACK TO s; INSERT INTO parent VALUES (4, 'd'); SAVEPOINT u; ROLLBACK TO s",
	} {
		t.Run(name, func(t *testing.T) {
			begin := "A: ROLLBACK; DELETE FROM parent WHERE id > 3\nA: " + beginSerializable + probe
			interleave(t, s, begin+`
				B: INSERT INTO parent VALUES (5, 'e')
				A: INSERT INTO note VALUES (0, '4 is free'); COMMIT -> COMMIT`)

			interleave(t, s, begin+`
				B: INSERT INTO parent VALUES (4, 'd')
				A: INSERT INTO note VALUES (0, '4 is free'); COMMIT -> 40001`)

			interleave(t, s, begin+"\nB: INSERT INTO parent VALUES (4, 'd')")
			if got := brief(s[0], "SELECT id FROM parent WHERE id = 4 FOR UPDATE"); got != "SELECT 0" && got != "40001" {
				t.Errorf("the row with the free key = %s, want none or 40001", got)
			}
		})
	}
}
