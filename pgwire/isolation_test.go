package pgwire

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/internal/testkit/need"
	"trivet/internal/testkit/seeds"
	"trivet/storage"
)

// sessions opens connections to a new database of a dialect.
func (f *fixture) sessions(dialect string, count int) (all []*pgconn.PgConn) {
	f.t.Helper()
	if err := f.store.RaiseLevel(f.t.Context(), storage.Level); err != nil {
		f.t.Fatal(err)
	}

	must(f.store.CreateDatabaseIn(f.t.Context(), dialect, "app", "ann@example.org", 0))
	for range count {
		c := must(f.connect("ann", "app", ""))
		f.t.Cleanup(func() { c.Close(context.Background()) })
		all = append(all, c.PgConn())
	}
	return all
}

// brief runs SQL, and returns the rows of its last statement, its tag or its SQLSTATE.
func brief(c *pgconn.PgConn, sql string) string {
	results, err := c.Exec(context.Background(), sql).ReadAll()
	if err != nil {
		return state(err)
	}

	last := results[len(results)-1]
	var rows []string
	for _, row := range last.Rows {
		rows = append(rows, strings.Trim(fmt.Sprintf("%s", row), "[]"))
	}

	if rows == nil {
		return last.CommandTag.String()
	}
	return strings.Join(rows, ", ")
}

// interleave runs lines of the form "A: SQL -> result" on the sessions A, B and so on. Without an
// arrow, any result but an error is right.
func interleave(t *testing.T, sessions []*pgconn.PgConn, script string) {
	t.Helper()
	for line := range strings.Lines(strings.TrimSpace(script)) {
		line = strings.TrimSpace(line)
		sql, want, given := strings.Cut(line[3:], " -> ")
		if !given {
			sql += "; SELECT 'done'"
			want = "done"
		}
		if got := brief(sessions[line[0]-'A'], sql); got != want {
			t.Fatalf("%s: got %s, want %v", line, got, want)
		}
	}
}

const isolationSchema = `SET lock_timeout = '1ms';
	CREATE TABLE parent (id int PRIMARY KEY, code text UNIQUE, n int NOT NULL DEFAULT 0);
	CREATE TABLE child (id int PRIMARY KEY, parent int REFERENCES parent ON DELETE CASCADE);
	CREATE TABLE note (n int, tag text);
	CREATE UNIQUE INDEX note_tag ON note (lower(tag)) WHERE n > 0;
	CREATE TABLE late (id int PRIMARY KEY, parent int REFERENCES parent DEFERRABLE INITIALLY DEFERRED);
	INSERT INTO parent VALUES (1, 'a', 0), (2, 'b', 0), (3, 'c', 0)`

// The sessions have a short lock_timeout, so 55P03 shows that a statement would wait. Each script
// gives the same results on PostgreSQL.
var isolationScripts = map[string]string{
	"each statement sees what is committed": `
		A: SHOW transaction_isolation -> read committed
		A: BEGIN; UPDATE parent SET n = 1 WHERE id = 1
		B: SELECT n FROM parent WHERE id = 1 -> 0
		B: UPDATE parent SET n = 2 WHERE id = 2
		A: SELECT n FROM parent ORDER BY id -> 1, 2, 0
		A: COMMIT -> COMMIT
		B: SELECT n FROM parent ORDER BY id -> 1, 2, 0`,
	"a second connection writes beside an open transaction": `
		A: BEGIN; INSERT INTO note VALUES (0, 'x'); UPDATE note SET n = -1
		B: BEGIN; INSERT INTO note VALUES (0, 'y')
		C: INSERT INTO note VALUES (0, 'z')
		A: UPDATE note SET n = n - 1 WHERE tag = 'x' -> UPDATE 1
		B: COMMIT -> COMMIT
		A: COMMIT -> COMMIT
		C: SELECT tag, n FROM note ORDER BY 1 -> x -2, y 0, z 0`,
	"deferred keys are locked": `
		A: CREATE TABLE item (id int, pos int UNIQUE DEFERRABLE INITIALLY DEFERRED)
		A: INSERT INTO item VALUES (1, 1), (2, 2)
		A: BEGIN; UPDATE item SET pos = 2 WHERE id = 1; INSERT INTO item VALUES (3, 3)
		B: INSERT INTO item VALUES (4, 3) -> 55P03
		B: INSERT INTO item VALUES (4, 4)
		C: BEGIN; INSERT INTO item VALUES (5, 4)
		A: UPDATE item SET pos = 1 WHERE id = 2
		A: COMMIT -> COMMIT
		C: COMMIT -> 23505
		C: SELECT id FROM item ORDER BY pos -> 2, 1, 3, 4`,
	"a partition and its parent have the same locks": `
		A: CREATE TABLE job (id int PRIMARY KEY) PARTITION BY RANGE (id)
		A: CREATE TABLE part PARTITION OF job DEFAULT; INSERT INTO job VALUES (1), (2)
		A: BEGIN; SELECT id FROM part WHERE id = 1 FOR UPDATE
		B: SELECT id FROM job FOR UPDATE SKIP LOCKED -> 2
		B: SELECT id FROM part FOR UPDATE SKIP LOCKED -> 2
		A: LOCK part
		B: INSERT INTO job VALUES (3) -> 55P03
		A: ALTER TABLE job DETACH PARTITION part
		B: INSERT INTO note VALUES (0, 'x')
		A: COMMIT -> COMMIT
		B: SELECT (SELECT count(*) FROM job), (SELECT count(*) FROM part) -> 0 2`,
	"changed rows and new keys are locked": `
		A: BEGIN; UPDATE parent SET n = 1 WHERE id = 1; INSERT INTO parent VALUES (4, 'd')
		A: INSERT INTO note VALUES (1, 'Tag'), (0, 'free')
		B: UPDATE parent SET n = 2 -> 55P03
		B: DELETE FROM parent -> 55P03
		B: INSERT INTO parent VALUES (4, 'e') -> 55P03
		B: INSERT INTO parent VALUES (5, 'd') ON CONFLICT DO NOTHING -> 55P03
		B: INSERT INTO note VALUES (2, 'tAG') -> 55P03
		B: INSERT INTO note VALUES (0, 'tag'), (1, 'free') -> INSERT 0 2
		A: ROLLBACK -> ROLLBACK
		B: INSERT INTO parent VALUES (4, 'd') -> INSERT 0 1`,
	"rows that are referred to keep their keys": `
		A: BEGIN; INSERT INTO child VALUES (1, 1); DELETE FROM parent WHERE id = 2
		B: UPDATE parent SET n = 5 WHERE id = 1 -> UPDATE 1
		B: UPDATE parent SET code = 'z' WHERE id = 1 -> 55P03
		B: DELETE FROM parent WHERE id = 1 -> 55P03
		B: INSERT INTO child VALUES (2, 2) -> 55P03
		B: INSERT INTO child VALUES (2, 1) -> INSERT 0 1
		A: COMMIT -> COMMIT`,
	"a key is not violated by a row that is being deleted": `
		C: CREATE TABLE plain (parent int REFERENCES parent); INSERT INTO plain VALUES (3)
		A: BEGIN; DELETE FROM parent WHERE id = 1; SELECT id FROM parent WHERE id = 3 FOR KEY SHARE
		C: BEGIN; UPDATE parent SET code = 'y' WHERE id = 2
		B: INSERT INTO parent VALUES (1, 'x') -> 55P03
		B: INSERT INTO parent VALUES (4, 'b') -> 55P03
		B: INSERT INTO parent VALUES (3, 'x') -> 23505
		A: COMMIT; BEGIN; DELETE FROM plain
		B: DELETE FROM parent WHERE id = 3 -> 55P03
		B: INSERT INTO parent VALUES (1, 'x') -> INSERT 0 1
		C: ROLLBACK -> ROLLBACK
		B: INSERT INTO parent VALUES (4, 'b') -> 23505
		B: SELECT id, code FROM parent ORDER BY id -> 1 x, 2 b, 3 c`,
	"savepoints survive other writers": `
		A: BEGIN; UPDATE parent SET n = 1 WHERE id = 1; SAVEPOINT s; UPDATE parent SET n = 2 WHERE id < 3
		B: UPDATE parent SET n = 7 WHERE id = 3
		A: INSERT INTO parent VALUES (3, 'x') -> 23505
		B: UPDATE parent SET n = 8 WHERE id = 3
		A: ROLLBACK TO s -> ROLLBACK
		B: UPDATE parent SET n = 9 WHERE id = 2 -> UPDATE 1
		A: RELEASE other -> 3B001
		A: ROLLBACK TO s; RELEASE s; COMMIT -> COMMIT
		B: SELECT n FROM parent ORDER BY id -> 1, 9, 8`,
	"an error releases the locks": `
		A: BEGIN; UPDATE parent SET n = 1 WHERE id = 1
		A: INSERT INTO parent VALUES (2, 'x') -> 23505
		B: UPDATE parent SET n = 2 WHERE id = 1 -> UPDATE 1
		A: SELECT 1 -> 25P02
		A: COMMIT -> ROLLBACK`,
	"deferred keys are still checked": `
		A: BEGIN; INSERT INTO late VALUES (1, 8)
		B: BEGIN; INSERT INTO late VALUES (2, 9)
		A: INSERT INTO parent VALUES (8, 'h')
		B: COMMIT -> 23503
		A: COMMIT -> COMMIT
		B: SELECT id FROM late -> 1`,
	"a failed commit does not give its numbers back": `
		A: CREATE TABLE node (id serial PRIMARY KEY, parent int REFERENCES node DEFERRABLE INITIALLY DEFERRED)
		A: BEGIN; INSERT INTO node (parent) VALUES (9) RETURNING id -> 1
		A: COMMIT -> 23503
		B: INSERT INTO node DEFAULT VALUES RETURNING id -> 2`,
	"schema changes lock only their tables": `
		A: BEGIN; CREATE TABLE fresh (id int PRIMARY KEY); INSERT INTO fresh VALUES (1)
		A: ALTER TABLE note ADD COLUMN more int; INSERT INTO note VALUES (0, 'x', 7)
		B: UPDATE parent SET n = 1 -> UPDATE 3
		B: INSERT INTO note VALUES (0, 'y') -> 55P03
		B: SELECT * FROM fresh -> 42P01
		A: SELECT id, more FROM fresh, note -> 1 7
		A: COMMIT -> COMMIT
		C: BEGIN; INSERT INTO fresh VALUES (2)
		B: DROP TABLE fresh -> 55P03
		B: CREATE INDEX parent_n ON parent (n) -> CREATE INDEX
		C: COMMIT -> COMMIT
		B: SELECT count(*) FROM fresh -> 2`,
	"FOR UPDATE locks the rows that it returns": `
		A: BEGIN; SELECT id FROM parent ORDER BY n, id LIMIT 1 FOR UPDATE SKIP LOCKED -> 1
		B: BEGIN; SELECT id FROM parent WHERE n = 0 ORDER BY n, id LIMIT 1 FOR UPDATE SKIP LOCKED -> 2
		C: UPDATE parent SET n = 1 WHERE id = (SELECT id FROM parent ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING id -> 3
		C: SELECT * FROM parent p WHERE id = 1 FOR KEY SHARE OF p NOWAIT -> 55P03
		A: COMMIT; BEGIN; SELECT id FROM (SELECT * FROM parent) p WHERE id = 1 FOR SHARE -> 1
		C: SELECT id FROM parent WHERE id = 1 FOR SHARE -> 1
		C: UPDATE parent SET n = 1 WHERE id = 1 -> 55P03
		C: SELECT count(*) FROM parent FOR UPDATE -> 0A000
		C: BEGIN READ ONLY; SELECT id FROM parent FOR UPDATE -> 25006`,
	"LOCK TABLE excludes writers": `
		A: BEGIN; LOCK TABLE note IN SHARE ROW EXCLUSIVE MODE
		B: INSERT INTO note VALUES (0, 'x') -> 55P03
		B: BEGIN; UPDATE parent SET n = 1 -> UPDATE 3
		A: LOCK parent NOWAIT -> 55P03`,
	"repeatable read keeps its snapshot": `
		A: BEGIN ISOLATION LEVEL REPEATABLE READ; SHOW transaction_isolation -> repeatable read
		A: SELECT n FROM parent WHERE id = 1 -> 0
		A: SET TRANSACTION ISOLATION LEVEL READ COMMITTED -> 25001
		A: ROLLBACK; BEGIN; SET TRANSACTION ISOLATION LEVEL SERIALIZABLE; SELECT n FROM parent WHERE id = 1 -> 0
		B: UPDATE parent SET n = 1 WHERE id = 1
		A: SELECT n FROM parent WHERE id = 1 -> 0
		A: UPDATE parent SET n = 5 WHERE id = 1; COMMIT -> 40001`,
	"repeatable read commits without a common row": `
		C: CREATE TABLE node (id serial PRIMARY KEY)
		A: BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT sum(n) FROM parent -> 0
		B: BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT sum(n) FROM parent -> 0
		A: INSERT INTO node DEFAULT VALUES RETURNING id -> 1
		C: INSERT INTO node DEFAULT VALUES RETURNING id -> 2
		B: INSERT INTO node DEFAULT VALUES RETURNING id -> 3
		B: UPDATE parent SET n = 2 WHERE id = 2; INSERT INTO note VALUES (0, 'b'); COMMIT -> COMMIT
		A: UPDATE parent SET n = 1 WHERE id = 1; INSERT INTO note VALUES (0, 'a'); INSERT INTO child VALUES (1, 2)
		A: SELECT sum(n), (SELECT count(*) FROM node) FROM parent -> 1 1
		A: COMMIT -> COMMIT
		C: SELECT sum(n), (SELECT count(*) FROM node, note) FROM parent -> 3 6`,
	"at repeatable read the first writer of a row wins": `
		A: BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1; SAVEPOINT s
		B: BEGIN; UPDATE parent SET n = 1 WHERE id = 1; DELETE FROM parent WHERE id = 2; SELECT * FROM parent FOR UPDATE
		A: UPDATE parent SET n = 2 WHERE id = 1 -> 55P03
		B: COMMIT -> COMMIT
		A: ROLLBACK TO s; UPDATE parent SET n = 2 WHERE id = 1 -> 40001
		A: ROLLBACK TO s; SELECT id FROM parent WHERE id = 1 FOR SHARE -> 40001
		A: ROLLBACK TO s; INSERT INTO child VALUES (1, 2) -> 40001
		A: ROLLBACK TO s; UPDATE parent SET n = 3 WHERE id = 3; COMMIT -> COMMIT
		B: SELECT n FROM parent ORDER BY id -> 1, 3`,
	"repeatable read skips locked rows": `
		A: BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT id FROM parent ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED -> 1
		B: BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT id FROM parent ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED -> 2
		A: DELETE FROM parent WHERE id = 1; COMMIT -> COMMIT
		B: DELETE FROM parent WHERE id = 2; COMMIT -> COMMIT
		C: SELECT id FROM parent -> 3`,
	"advisory locks in writes and triggers": `
		C: CREATE FUNCTION one() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN PERFORM pg_advisory_xact_lock(new.n); RETURN new; END$$
		C: CREATE TRIGGER one BEFORE INSERT ON note FOR EACH ROW EXECUTE FUNCTION one()
		A: BEGIN; INSERT INTO note VALUES (7, 'a')
		B: INSERT INTO note VALUES (7, 'b') -> 55P03
		B: SELECT pg_try_advisory_lock(7), pg_try_advisory_lock(8) -> f t
		C: INSERT INTO note VALUES (8, 'c') -> 55P03
		B: INSERT INTO note VALUES (8, 'b') -> INSERT 0 1
		C: UPDATE parent SET n = 1 WHERE pg_try_advisory_xact_lock(id + 6) RETURNING id -> 3
		A: SELECT pg_try_advisory_xact_lock(7), pg_try_advisory_xact_lock(-1, 9) -> t t
		A: SELECT classid, objid, objsubid, pid = pg_backend_pid(), granted FROM pg_locks WHERE locktype = 'advisory' AND objid BETWEEN 7 AND 9 ORDER BY 2 -> 0 7 1 t t, 0 8 1 f t, 4294967295 9 2 t t
		A: COMMIT -> COMMIT
		B: WITH l AS (SELECT pg_advisory_xact_lock(7)) INSERT INTO child SELECT 1, 1 FROM l -> INSERT 0 1`,
	"session-level advisory locks in writes": `
		A: UPDATE parent SET n = n + 1 WHERE id = 1 RETURNING n, pg_try_advisory_lock(id), pg_try_advisory_lock(id) -> 1 t t
		B: UPDATE parent SET n = 5 WHERE pg_try_advisory_lock(id) RETURNING id -> 2, 3
		C: INSERT INTO note SELECT 0, 'c' FROM (SELECT pg_advisory_lock(2)) l -> 55P03
		B: DELETE FROM parent WHERE id = 2 RETURNING pg_advisory_unlock(id), pg_advisory_unlock(1) -> t f
		A: SELECT pg_advisory_unlock(1) -> t
		A: BEGIN; INSERT INTO note SELECT 0, 'a' FROM (SELECT pg_advisory_lock(4)) l; ROLLBACK -> ROLLBACK
		C: SELECT pg_try_advisory_xact_lock(i) FROM generate_series(1, 4) i -> f, t, f, f
		A: INSERT INTO note SELECT 0, 'a' FROM (SELECT pg_advisory_unlock_all()) l -> INSERT 0 1
		C: SELECT pg_try_advisory_xact_lock(i) FROM generate_series(1, 4) i -> t, t, f, t`,
	"a trigger with a handler takes a session-level lock": `
		A: CREATE FUNCTION one() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN PERFORM pg_advisory_lock(new.id); RETURN new; EXCEPTION WHEN OTHERS THEN RETURN new; END$$
		A: CREATE TABLE node (id serial); CREATE TRIGGER one BEFORE INSERT ON node FOR EACH ROW EXECUTE FUNCTION one()
		A: INSERT INTO node DEFAULT VALUES RETURNING id -> 1
		B: SELECT pg_try_advisory_lock(1) -> f`,
	"a function takes advisory locks without writing": `
		A: CREATE FUNCTION take(k int) RETURNS bool LANGUAGE plpgsql AS $$BEGIN RETURN pg_try_advisory_lock(k); END$$
		A: BEGIN ISOLATION LEVEL SERIALIZABLE READ ONLY; SELECT take(1) -> t
		B: SELECT take(id) FROM parent ORDER BY id -> f, t, t`,
	"any error ends the locks of a transaction": `
		A: BEGIN; SAVEPOINT s; UPDATE parent SET n = 1 WHERE id = 1; RELEASE s; SELECT pg_advisory_xact_lock(1), pg_advisory_lock(2)
		A: SELEKT -> 42601
		B: UPDATE parent SET n = n + 2 WHERE id = 1 RETURNING n -> 2
		B: SELECT pg_try_advisory_xact_lock(1), pg_try_advisory_xact_lock(2) -> t f
		A: SELECT 1 -> 25P02
		A: COMMIT -> ROLLBACK`,
	"an error keeps the locks before a savepoint": `
		A: BEGIN; UPDATE parent SET n = 1 WHERE id = 1; SELECT pg_advisory_xact_lock(1); SAVEPOINT s; SELECT pg_advisory_xact_lock(2)
		A: SELEKT -> 42601
		B: UPDATE parent SET n = 2 WHERE id = 1 -> 55P03
		B: SELECT pg_try_advisory_xact_lock(1), pg_try_advisory_xact_lock(2) -> f t
		A: ROLLBACK TO s; COMMIT -> COMMIT
		B: SELECT n FROM parent WHERE id = 1 -> 1`,
	"advisory locks follow savepoints": `
		A: BEGIN; SELECT pg_advisory_xact_lock(1); SAVEPOINT s; SELECT pg_advisory_xact_lock(1), pg_advisory_xact_lock(2), pg_advisory_lock(3)
		A: UPDATE parent SET n = 1 WHERE pg_try_advisory_xact_lock(4)
		B: SELECT pg_try_advisory_xact_lock(i) FROM generate_series(1, 4) i -> f, f, f, f
		A: ROLLBACK TO s -> ROLLBACK
		B: SELECT pg_try_advisory_xact_lock(i) FROM generate_series(1, 4) i -> f, t, f, t`,
	"session functions beside tables": `
		A: CREATE TABLE task (id int PRIMARY KEY, args jsonb, tx bigint); INSERT INTO task SELECT g, '{}', 0 FROM generate_series(1, 300) g
		A: SELECT * FROM task WHERE id = 1 AND pg_try_advisory_xact_lock(id) -> 1 {} 0
		A: BEGIN; UPDATE task SET tx = txid_current() WHERE id = 1; SELECT id FROM task WHERE tx = txid_current() -> 1
		A: COMMIT; SELECT count(*) FROM task WHERE tx >= txid_current() -> 0
		A: SELECT id FROM task WHERE pg_try_advisory_lock(id) ORDER BY id LIMIT 1 -> 1
		B: SELECT id FROM task WHERE pg_try_advisory_lock(id) ORDER BY id LIMIT 1 -> 2
		C: BEGIN READ ONLY; SELECT pg_try_advisory_lock(id * 50) FROM task WHERE id = 1 -> t
		B: SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid() -> 1`,
	"a long transaction sees what others define": `
		A: BEGIN; INSERT INTO note SELECT 0, 'x' || g FROM generate_series(1, 500) g; SAVEPOINT s
		B: CREATE TYPE mood AS ENUM ('sad'); CREATE TABLE diary (id serial PRIMARY KEY, m mood, note text UNIQUE CHECK (note <> ''))
		B: CREATE FUNCTION f() RETURNS int LANGUAGE sql AS 'SELECT 1'; INSERT INTO diary (m) VALUES ('sad')
		A: SELECT id, m, f() FROM diary -> 1 sad 1
		B: CREATE OR REPLACE FUNCTION f() RETURNS int LANGUAGE sql AS 'SELECT 2'; ALTER TYPE mood ADD VALUE 'glad'
		B: CREATE TEMP TABLE scratch AS SELECT 1 AS n; ANALYZE note -> ANALYZE
		A: INSERT INTO diary (m) VALUES ('glad') RETURNING id, f() -> 2 2
		A: INSERT INTO diary (note) VALUES ('') -> 23514
		A: ROLLBACK TO s; INSERT INTO diary (m) VALUES ('glad'); COMMIT -> COMMIT
		B: SELECT id, m, (SELECT count(*) FROM note WHERE tag LIKE 'x%') FROM diary ORDER BY id -> 1 sad 500, 4 glad 500`,
	"LOCK takes no snapshot": `
		A: BEGIN ISOLATION LEVEL REPEATABLE READ; LOCK note -> LOCK TABLE
		B: INSERT INTO note VALUES (0, 'x') -> 55P03
		B: UPDATE parent SET n = 1
		A: SELECT sum(n) FROM parent -> 3
		B: UPDATE parent SET n = 2
		A: SELECT sum(n) FROM parent -> 3`,
	"a serializable transaction commits beside open ones": `
		A: BEGIN; UPDATE parent SET n = 1 WHERE id = 1
		B: BEGIN ISOLATION LEVEL SERIALIZABLE; UPDATE parent SET n = 2 WHERE id = 2; COMMIT -> COMMIT
		A: COMMIT -> COMMIT
		B: SELECT n FROM parent ORDER BY id -> 1, 2, 0`,
}

func prepareIsolation(t *testing.T, sessions []*pgconn.PgConn) []*pgconn.PgConn {
	t.Helper()
	must(sessions[0].Exec(t.Context(), isolationSchema).ReadAll())
	for _, c := range sessions {
		must(c.Exec(t.Context(), "SET lock_timeout = '1ms'").ReadAll())
	}
	return sessions
}

// sessions opens connections to a new database of the peer.
func (p *peer) sessions(t *testing.T, count int) (all []*pgconn.PgConn) {
	config := must(pgconn.ParseConfig(p.Address))
	config.Database = fmt.Sprint("d", rand.Uint32())
	must(p.conn.Exec(t.Context(), "CREATE DATABASE "+config.Database).ReadAll())

	for range count {
		c := must(pgconn.ConnectConfig(t.Context(), config))
		t.Cleanup(func() { c.Close(context.Background()) })
		all = append(all, c)
	}
	return all
}

func TestIsolation(t *testing.T) {
	for name, script := range isolationScripts {
		t.Run(name, func(t *testing.T) {
			interleave(t, prepareIsolation(t, newFixture(t).sessions("postgresql", 3)), script)
		})
	}
}

// Write skew shows which meaning REPEATABLE READ has.
func TestOwnerSwitchesRepeatableRead(t *testing.T) {
	sessions := newFixture(t).sessions("postgresql", 2)
	const skew = `
		A: BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT sum(n) FROM parent
		B: UPDATE parent SET n = n + 1 WHERE id = 2
		A: UPDATE parent SET n = n + 1 WHERE id = 1; COMMIT -> `
	interleave(t, prepareIsolation(t, sessions), skew+`COMMIT
		B: ALTER DATABASE app SET trivet.repeatable_read = serializable`+skew+`40001
		B: ALTER DATABASE app SET trivet.repeatable_read = other -> 22023
		B: ALTER DATABASE other SET trivet.repeatable_read = snapshot -> 0A000
		B: ALTER DATABASE app SET trivet.repeatable_read = snapshot -> ALTER DATABASE
		A: SHOW trivet.repeatable_read -> snapshot
		A: SET trivet.repeatable_read = serializable -> 42704
		B: VACUUM FULL -> VACUUM`+skew+`COMMIT
		B: ALTER DATABASE app SET trivet.repeatable_read TO 'serializable'`+skew+"40001")
}

// randomSnapshotStep is like randomStep, but never reuses a unique key: PostgreSQL checks those
// against the newest state, and Trivet against the snapshot.
func randomSnapshotStep(r *rand.Rand) string {
	statements := []string{
		"UPDATE parent SET n = n + # WHERE id = #", "INSERT INTO note VALUES (0, 't#')",
		"UPDATE note SET n = n - 1 WHERE tag = 't#'", "DELETE FROM note WHERE tag = 't#'",
		"SELECT id, n FROM parent WHERE id = # FOR UPDATE", "SELECT id FROM parent WHERE id = # FOR SHARE",
		"SELECT * FROM parent ORDER BY id", "SELECT n, tag FROM note ORDER BY n, tag",
	}
	return strings.ReplaceAll(statements[r.IntN(len(statements))], "#", strconv.Itoa(1+r.IntN(3)))
}

// randomStep returns a statement that is likely to meet those of other sessions.
func randomStep(r *rand.Rand) string {
	statements := []string{
		"INSERT INTO parent VALUES (#, 'c#', #)", "UPDATE parent SET n = n + # WHERE id = #",
		"UPDATE parent SET code = 'c#' WHERE id = #", "UPDATE parent SET id = # WHERE id = #",
		"DELETE FROM parent WHERE id = #", "INSERT INTO child VALUES (#, #)",
		"DELETE FROM child WHERE id = #", "INSERT INTO note VALUES (0, 't#'), (# - 3, 'T#')",
		"UPDATE note SET n = n - 1 WHERE tag = 't#'", "DELETE FROM note WHERE n = # - 4",
		"SELECT id, n FROM parent WHERE id = # FOR UPDATE", "SELECT id FROM parent WHERE id = # FOR SHARE",
		"SELECT id FROM parent ORDER BY id LIMIT 1 FOR NO KEY UPDATE SKIP LOCKED",
		"SELECT * FROM parent ORDER BY id", "SELECT * FROM child ORDER BY id",
		"SELECT n, tag FROM note ORDER BY n, ascii(tag), tag",
	}

	sql := statements[r.IntN(len(statements))]
	for strings.Contains(sql, "#") {
		sql = strings.Replace(sql, "#", strconv.Itoa(1+r.IntN(6)), 1)
	}
	return sql
}

// TestIsolationBesidePostgreSQL runs the scripts and random interleavings on PostgreSQL too.
// TRIVET_SEED chooses other ones.
func TestIsolationBesidePostgreSQL(t *testing.T) {
	need.FullRun(t)
	p := startPostgres(t)
	for name, script := range isolationScripts {
		t.Run(name, func(t *testing.T) { interleave(t, prepareIsolation(t, p.sessions(t, 3)), script) })
	}

	compareInterleavings(t, p, "BEGIN", 3000, randomStep)
	compareInterleavings(t, p, "BEGIN ISOLATION LEVEL REPEATABLE READ", 1500, randomSnapshotStep)
}

func compareInterleavings(t *testing.T, p *peer, begin string, steps int, randomStep func(*rand.Rand) string) {
	refused := func(state string) bool {
		return state == "55P03" || strings.HasPrefix(state, "23") || state == "40001" && begin != "BEGIN"
	}

	r := seeds.Rand(35)
	ours := prepareIsolation(t, newFixture(t).sessions("postgresql", 3))

	theirs := prepareIsolation(t, p.sessions(t, 3))
	waits := 0
	var history []string
	both := func(i int, sql string) (failed bool) {
		got, want := brief(ours[i], sql), brief(theirs[i], sql)
		history = append(history, fmt.Sprintf("%c: %s -> %s", 'A'+i, sql, want))

		// A statement that meets a lock and also violates a constraint may notice either first.
		failed = refused(want)
		if got != want && !(failed && refused(got)) {
			t.Fatalf("%s\nTrivet: %s", strings.Join(history[max(len(history)-40, 0):], "\n"), got)
		} else if got == "55P03" {
			waits++
		}
		return failed
	}

	for range steps {
		switch i, dice := r.IntN(3), r.IntN(20); {
		case ours[i].TxStatus() == 'I' && dice < 10:
			both(i, begin+"; SAVEPOINT outermost")
		case ours[i].TxStatus() == 'I':
			both(i, randomStep(r))
		case dice < 5:
			both(i, []string{"COMMIT", "COMMIT", "COMMIT", "ROLLBACK", "ROLLBACK TO outermost"}[dice])
		case both(i, "SAVEPOINT s; "+randomStep(r)):
			both(i, "ROLLBACK TO s")
		case dice < 15:
			both(i, "RELEASE s")
		}
	}

	if waits < steps/60 {
		t.Errorf("only %d statements met a lock", waits)
	}
}

// One of two transactions that wait for each other fails, and the other then continues.
func TestDeadlock(t *testing.T) {
	sessions := newFixture(t).sessions("postgresql", 2)
	interleave(t, sessions, `
		A: CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (0, 0), (1, 0)
		A: BEGIN; UPDATE t SET n = n + 1 WHERE id = 0
		B: BEGIN; UPDATE t SET n = n + 1 WHERE id = 1`)

	results := make(chan string, 2)
	for i, c := range sessions {
		go func() { results <- brief(c, fmt.Sprint("UPDATE t SET n = n + 1 WHERE id = ", 1-i, "; COMMIT")) }()
	}

	if got := <-results + " " + <-results; got != "40P01 COMMIT" && got != "COMMIT 40P01" {
		t.Fatalf("got %v, want one 40P01 and one COMMIT", got)
	}
	interleave(t, sessions, "A: ROLLBACK; SELECT n FROM t -> 1, 1")
}

// Each session takes one lock and then wants the other's, in every way that a lock can be held.
func TestDeadlockWithAdvisoryLocks(t *testing.T) {
	const (
		row   = "UPDATE t SET n = 1 WHERE id = %d"
		lease = "SELECT pg_advisory_xact_lock(%d)"
		claim = "INSERT INTO log SELECT 1 FROM (SELECT pg_advisory_xact_lock(%d)) l"
	)
	sessions := newFixture(t).sessions("postgresql", 2)
	interleave(t, sessions, `A: CREATE TABLE t (id int, n int); INSERT INTO t VALUES (0, 0), (1, 0); CREATE TABLE log (n int)`)

	for _, c := range []struct{ holds, wants [2]string }{
		{[2]string{row, lease}, [2]string{lease, row}},
		{[2]string{row, lease}, [2]string{claim, row}},
		{[2]string{row, claim}, [2]string{lease, row}},
		{[2]string{row, claim}, [2]string{claim, row}},
		{[2]string{lease, lease}, [2]string{lease, lease}},
	} {
		interleave(t, sessions, fmt.Sprintf("A: BEGIN;"+c.holds[0]+"\nB: BEGIN;"+c.holds[1], 0, 1))
		results := make(chan string, 2)
		for i, conn := range sessions {
			go func() {
				result := brief(conn, fmt.Sprintf("SET LOCAL lock_timeout = '20s';"+c.wants[i]+"; COMMIT", 1-i))
				brief(conn, "ROLLBACK")
				results <- result
			}()
		}

		if got := <-results + " " + <-results; got != "40P01 COMMIT" && got != "COMMIT 40P01" {
			t.Errorf("%q: %s, want one 40P01 and one COMMIT", c, got)
		}
	}
}

// A long or large read sees its transaction's changes, although it leaves the shared connection.
func TestLargeReadInTransaction(t *testing.T) {
	sessions := newFixture(t).sessions("postgresql", 2)
	interleave(t, sessions, `
		A: CREATE TABLE t (id int PRIMARY KEY, s text); INSERT INTO t VALUES (1, 'old'), (2, 'old')
		A: BEGIN; UPDATE t SET s = 'new' WHERE id = 1; CREATE TABLE u (n int); INSERT INTO u VALUES (2000000)
		B: UPDATE t SET s = 'two' WHERE id = 2`)

	got := brief(sessions[0], "SELECT repeat(s, n / 3) FROM t, u ORDER BY id")
	if want := strings.Repeat("new", 2000000/3) + ", " + strings.Repeat("two", 2000000/3); got != want {
		t.Errorf("%d bytes: %.40s, want %v", len(got), got, want)
	}

	interleave(t, sessions, `
		A: COMMIT -> COMMIT
		B: SELECT s FROM t, u ORDER BY id -> new, two`)
}

// The transaction of an ORM succeeds in every dialect and at every level, also when it is overtaken.
func TestInsertReturningKey(t *testing.T) {
	for _, c := range []struct{ dialect, key, begin string }{
		{"postgresql", "serial", "BEGIN"}, {"postgresql", "bigserial", "BEGIN ISOLATION LEVEL SERIALIZABLE"},
		{"auto", "serial", "BEGIN"},
	} {
		t.Run(c.dialect+" "+c.key, func(t *testing.T) {
			sessions := newFixture(t).sessions(c.dialect, 4)
			const insert = "INSERT INTO t (s) VALUES ('x') RETURNING id"
			interleave(t, sessions, strings.NewReplacer("BEGIN", c.begin, "INSERT", insert).Replace(`
				A: CREATE TABLE t (id `+c.key+` PRIMARY KEY, s text, u uuid DEFAULT gen_random_uuid())
				A: BEGIN; INSERT -> 1
				B: BEGIN; INSERT -> 2
				C: INSERT -> 3
				B: COMMIT -> COMMIT
				A: SELECT count(*) FROM t -> 3
				A: COMMIT -> COMMIT`))

			var clients sync.WaitGroup
			for _, conn := range sessions {
				clients.Go(func() {
					for range 25 {
						brief(conn, c.begin)
						row := brief(conn, insert+", u")
						if got := brief(conn, "COMMIT"); got != "COMMIT" {
							t.Errorf("after %s: %s, want COMMIT", row, got)
						} else if got := brief(conn, "SELECT id, u FROM t WHERE id = "+strings.Fields(row)[0]); got != row {
							t.Errorf("%s was stored as %s", row, got)
						}
					}
				})
			}

			clients.Wait()
			interleave(t, sessions, "A: SELECT count(*) FROM t -> 103")
		})
	}
}

// Transactions that read, wait for each other and write lose no update.
func TestTransfers(t *testing.T) {
	sessions := newFixture(t).sessions("postgresql", 6)
	interleave(t, sessions, `
		A: CREATE TABLE account (id int PRIMARY KEY, n int); CREATE TABLE history (n int)
		A: INSERT INTO account VALUES (0, 0), (1, 0), (2, 0)`)

	var clients sync.WaitGroup
	for i, c := range sessions {
		clients.Go(func() {
			for range 20 {
				n := brief(c, fmt.Sprintf("BEGIN; SELECT n FROM account WHERE id = %d FOR UPDATE", i%2))
				brief(c, "INSERT INTO history VALUES (1)")
				brief(c, fmt.Sprintf("UPDATE account SET n = %s + 1 WHERE id = %d", n, i%2))
				brief(c, "UPDATE account SET n = n - 1 WHERE id = 2")
				if got := brief(c, "COMMIT") + brief(c, "UPDATE account SET n = n - 1 WHERE id = 2"); got != "COMMITUPDATE 1" {
					t.Errorf("got %v, want COMMITUPDATE 1", got)
				}
			}
		})
	}

	clients.Wait()
	interleave(t, sessions, "A: SELECT n, (SELECT count(*) FROM history) FROM account ORDER BY id -> 60 120, 60 120, -240 120")
}

// A statement that follows BEGIN without a semicolon must not be dropped.
func TestTextAfterBegin(t *testing.T) {
	for _, dialect := range []string{"postgresql", "auto"} {
		interleave(t, newFixture(t).sessions(dialect, 1), `
			A: CREATE TABLE t (id serial PRIMARY KEY)
			A: BEGIN DELETE FROM t -> 42601
			A: BEGIN VACUUM -> 42601
			A: START TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY NOT DEFERRABLE
			A: DELETE FROM t -> 25006`)
	}

	interleave(t, newFixture(t).sessions("auto", 1), "A: BEGIN IMMEDIATE TRANSACTION mine -> BEGIN")
}

// The need to wait is no error, so a handler must not let the statement go on without its lock.
func TestHandlerDoesNotSkipAdvisoryLock(t *testing.T) {
	interleave(t, prepareIsolation(t, newFixture(t).sessions("postgresql", 2)), `
		A: CREATE FUNCTION one() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN PERFORM pg_advisory_xact_lock(1); RETURN new; EXCEPTION WHEN OTHERS THEN RETURN new; END$$
		A: CREATE TRIGGER one BEFORE INSERT ON note FOR EACH ROW EXECUTE FUNCTION one()
		A: BEGIN; INSERT INTO note VALUES (0, 'a')
		B: INSERT INTO note VALUES (0, 'b') -> 55P03`)
}
