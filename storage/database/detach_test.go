package database

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"trivet/internal/pgsql/sqlfunc"
	"trivet/internal/storage/writeset"
	"trivet/internal/testkit/need"
	"trivet/internal/testkit/seeds"
	"trivet/pgsql/builtin"
)

// replaceable returns the definition of an SQL function, and restores it after the test.
func replaceable(t *testing.T, name string) *sqlfunc.Function {
	f := &functions[slices.Index(functionNames, name)].contextual
	was := *f
	t.Cleanup(func() { *f = was })
	return f
}

// onCall makes the SQL function pg_lastval call f, for one test.
func onCall(t *testing.T, f func() bool) {
	*replaceable(t, "lastval") = sqlfunc.Function{Signature: "-> bool", Kind: sqlfunc.Volatile,
		Body: func(sqlfunc.Connection, builtin.Args) any { return f() }}
}

// busy is an expression that computes for as long as pg_lastval returns true. Its value is 1.
const busy = "(WITH RECURSIVE b(i) AS (SELECT 1 UNION ALL SELECT 1 FROM b WHERE pg_lastval()) SELECT max(i) FROM b)"

// during runs statements of which one is [busy] until meanwhile has returned.
func (f *fixture) during(t *testing.T, meanwhile func(), statements ...string) string {
	var finished atomic.Bool
	running := make(chan struct{})
	result := make(chan string)

	announce := sync.OnceFunc(func() { close(running) })
	onCall(t, func() bool {
		announce()
		return !finished.Load()
	})

	s := f.session()
	go func() { result <- committed(s, statements...) }()
	<-running

	func() {
		defer finished.Store(true)
		meanwhile()
	}()
	return <-result
}

func TestSlowWriteStopsNobody(t *testing.T) {
	const slow, sum = "UPDATE t SET n = n + " + busy + " WHERE id = 1", "SELECT sum(n) FROM t"
	for name, statements := range map[string][]string{
		"alone":            {slow, sum},
		"in a transaction": {"BEGIN", "INSERT INTO t VALUES (3, 0)", slow, "COMMIT", sum},
	} {
		for _, other := range []string{"id = 2", "id = 1"} {
			t.Run(name+" beside "+other, func(t *testing.T) {
				f := newFixture(t, Limits{})
				b := f.session()
				f.must(b, twoRows)

				got := f.during(t, func() {
					for range 10 {
						f.expect("[]", b, "UPDATE t SET n = n + 10 WHERE "+other)
					}
				}, statements...)
				if got != "[[101]]" {
					t.Errorf("got %v, want [[101]]", got)
				}
				f.checkFilesEqual()
			})
		}
	}
}

// A slow statement cannot miss what was committed while it ran.
func TestSlowWriteKeepsConstraints(t *testing.T) {
	for _, c := range []struct{ slow, other, want string }{
		{"INSERT INTO child VALUES (" + busy + ", 7)", "DELETE FROM t", "23503"},
		{"DELETE FROM t WHERE id = " + busy, "INSERT INTO child VALUES (1, 7)", "23503"},
		{"INSERT INTO child VALUES (" + busy + ", 7)", "INSERT INTO child VALUES (2, 7)", "23505"},
	} {
		f := newFixture(t, Limits{})
		b := f.session()
		f.must(b, twoRows+"; CREATE TABLE child (t REFERENCES t, u UNIQUE)")
		if got := f.during(t, func() { f.expect("[]", b, c.other) }, "BEGIN", c.slow); got != c.want {
			t.Errorf("after %s: %s, want %v", c.other, got, c.want)
		}
	}
}

func TestSlowWriteKeepsItsTimeLimit(t *testing.T) {
	f := newFixture(t, Limits{WriteTime: 2 * jobTime})
	onCall(t, func() bool { return true })
	f.expect("57014", f.session(), "CREATE TABLE t AS SELECT "+busy)
}

// An UPDATE of all rows gets through, although others keep changing some of them.
func TestSlowWriteIsNotStarved(t *testing.T) {
	lower(t, &yieldTime, 0)
	f := newFixture(t, Limits{})
	a := f.session()
	f.must(a, twoRows+";"+numbers(20000)+"INSERT INTO t SELECT i + 2, 0 FROM n")

	var stop atomic.Bool
	var added atomic.Int64
	var others sync.WaitGroup
	for range 3 {
		s := f.session()
		others.Go(func() {
			for !stop.Load() && committed(s, "BEGIN", "UPDATE t SET n = n + 1 WHERE id = 9", "COMMIT") == "[]" {
				added.Add(1)
			}
		})
	}

	got := committed(a, "BEGIN", "UPDATE t SET n = n + 1", "COMMIT", "UPDATE t SET n = n + 1")
	stop.Store(true)
	others.Wait()

	if got != "[]" {
		t.Fatalf("got %v, want []", got)
	}
	f.expect(fmt.Sprintf("[[%d]]", 2*20002+added.Load()), a, "SELECT sum(n) FROM t")
}

// Each row is written about twice, however often others commit. An index counts the writes.
func TestLongTransactionIsMergedOnce(t *testing.T) {
	writes := countIndexed(t)
	for _, other := range []string{"INSERT INTO t (n) VALUES (0)", "INSERT INTO item VALUES (random())"} {
		f := newFixture(t, Limits{})
		a, b := f.session(), f.session()
		f.must(a, twoRows+"; CREATE TABLE item (code UNIQUE); CREATE INDEX counted ON item (pg_now(code))")
		writes.Store(0)
		f.expect("[]", a, "BEGIN")

		for range 40 {
			f.expect("[]", a, "SAVEPOINT s", numbers(50)+"INSERT INTO item SELECT random() FROM n", "RELEASE s")
			f.expect("[]", b, other)
		}

		const count = "SELECT (SELECT count(*) FROM item) + count(*) FROM t"
		f.expect("[[2042]]", a, count)
		f.expect("[[2042]]", a, "COMMIT", count)

		if n := writes.Load(); n < 2000 || n > 3*2000 {
			t.Errorf("%d writes for 2000 rows beside %s", n, other)
		}
		f.checkFilesEqual()
	}
}

// Statements that run side by side draw different values, and one that starts again leaves no gap.
func TestSequenceOfDetachedTransactions(t *testing.T) {
	lower(t, &yieldTime, 0)
	lower(t, &jobTime, time.Millisecond)
	f := newFixture(t, Limits{})
	a := f.session()
	f.must(a, "CREATE TABLE "+sqlfunc.CounterTable+" (id INTEGER PRIMARY KEY, last, called); INSERT INTO "+
		sqlfunc.CounterTable+" VALUES (1, 1, 0); CREATE TABLE t (id)")
	insert := numbers(3000) + "INSERT INTO t SELECT pg_nextval('s', 1, 1, 1, 9999999, 0) FROM n"
	f.expect("[[3000]]", a, insert, "SELECT max(id) FROM t")

	var all sync.WaitGroup
	for range 3 {
		s := f.session()
		all.Go(func() { committed(s, insert, "BEGIN", insert, "COMMIT") })
	}

	all.Wait()
	f.expect("[[21000 1]]", a, "SELECT count(DISTINCT id), max(id) <= (SELECT last FROM "+sqlfunc.CounterTable+") FROM t")
}

// A detached transaction returns to the writer for a statement that could not be merged.
func TestDetachedTransactionBecomesPinned(t *testing.T) {
	lower(t, &parkTime, -1)
	lower(t, &writeset.MaxBlocks, 10)
	for _, sql := range []string{"CREATE TABLE u AS SELECT random()", numbers(50) + "INSERT INTO t SELECT random(), 0 FROM n"} {
		f := newFixture(t, Limits{})
		a, b := f.session(), f.session()
		f.must(a, twoRows)
		f.expect("[]", a, "BEGIN", "UPDATE t SET n = 1 WHERE id = 1")
		f.expect("[]", b, "UPDATE t SET n = 1 WHERE id = 2")
		f.expect("[[2]]", a, sql, "COMMIT", "SELECT sum(n) FROM t")
	}
}

// New rowids may need more room than a transaction has. A copied row could then replace one of its own.
func TestTransactionOverflowsWhileItMoves(t *testing.T) {
	lower(t, &parkTime, -1)
	lower(t, &writeset.MaxBlocks, 1)
	f := newFixture(t, Limits{})
	a, b := f.session(), f.session()
	f.must(a, "CREATE TABLE log (n)")
	f.expect("[]", a, "BEGIN", numbers(63)+"INSERT INTO log SELECT 1 FROM n")
	f.expect("[]", b, "INSERT INTO log VALUES (0)", "PRAGMA user_version = 1")
	f.expect("40001", a, "SELECT count(*) FROM log")
	f.expect("[[1]]", b, "SELECT count(*) FROM log")
}

var randomStatements = []string{
	"INSERT INTO p VALUES (#, #)", "UPDATE p SET u = # WHERE id = #", "UPDATE p SET id = # WHERE id = #",
	"DELETE FROM p WHERE id = #", "INSERT INTO c VALUES (#, #)", "DELETE FROM c WHERE k = #",
	"UPDATE c SET p = # WHERE k = #", "INSERT INTO h VALUES (#)", "INSERT INTO h VALUES (#), (#)",
	"UPDATE h SET v = # WHERE v = #", "DELETE FROM h WHERE v = #", "DELETE FROM h WHERE v < #",
	"SELECT * FROM p ORDER BY 1", "SELECT * FROM c ORDER BY 1", "SELECT * FROM h ORDER BY 1", "SAVEPOINT s",
	"INSERT INTO d VALUES (#)", "UPDATE d SET v = # WHERE v < #", "SELECT * FROM d ORDER BY 1",
}

// randomHistory interleaves three sessions, and returns each statement with its result.
func randomHistory(t *testing.T, seed uint64) (history []string) {
	f := newFixture(t, Limits{})
	r := rand.New(rand.NewPCG(seed, 55))
	sessions := []*Session{f.session(), f.session(), f.session()}
	f.must(sessions[0], `CREATE TABLE p (id INTEGER PRIMARY KEY, u UNIQUE); CREATE TABLE h (v);
		CREATE TABLE c (k UNIQUE, p REFERENCES p ON DELETE CASCADE);
		CREATE INDEX wide ON p (printf('%*s', u * 1500, ''))`) // so that pages are allocated and freed

	for n := range 1000 {
		i := r.IntN(3)
		sql := randomStatements[r.IntN(len(randomStatements))]
		switch dice := r.IntN(50); {
		case sessions[i].Status() == TxIdle && dice < 15:
			f.expect("[]", sessions[i], "BEGIN", "SAVEPOINT s")
		case dice < 7:
			sql = []string{"COMMIT", "ROLLBACK TO s", "COMMIT", "ROLLBACK"}[dice%4]
		case dice == 49:
			sql = fmt.Sprintf("CREATE INDEX i%d ON h (v)", n)
		case dice == 48:
			sql = []string{"DROP TABLE IF EXISTS d", "CREATE TABLE IF NOT EXISTS d AS SELECT # AS v"}[min(n%3, 1)]
		}

		for strings.Contains(sql, "#") {
			sql = strings.Replace(sql, "#", strconv.Itoa(1+r.IntN(6)), 1)
		}

		var rows Rows
		out, _, err := sessions[i].Run(context.Background(), Statement{SQL: sql, ReadCommitted: true, Patience: 1}, &rows)
		result := fmt.Sprint(out.Changed, rows.Data)
		if violatesKey(err) || StateOf(err) == StateLocked {
			result = "refused"
		} else if err != nil {
			result = err.Error()
		}

		history = append(history, fmt.Sprintf("%c: %s -> %s", 'A'+i, sql, result))
	}

	for _, s := range sessions {
		s.Close()
	}

	f.checkFilesEqual()
	return history
}

// Package pgwire compares parked transactions with PostgreSQL.
func TestDetachedTransactionsActLikeParkedOnes(t *testing.T) {
	need.FullRun(t)
	lower(t, &yieldTime, time.Hour)
	for rows, seed := range seeds.List(3) {
		lower(t, &parkTime, time.Hour)
		want := randomHistory(t, seed)
		parkTime = time.Duration(rows)*rowTime - 1

		for _, saving := range []time.Duration{time.Hour, -time.Hour} {
			lower(t, &takeoverTime, saving)
			for i, got := range randomHistory(t, seed) {
				if got != want[i] {
					t.Fatalf("%s\ndetached: %s", strings.Join(want[max(i-40, 0):i+1], "\n"), got)
				}
			}
		}
	}
}

// Transfers at snapshot isolation lose no update, and each sees a consistent total.
func TestSnapshotTransfers(t *testing.T) {
	f := newFixture(t, Limits{})
	f.must(f.session(), twoRows+"; INSERT INTO t VALUES (3, 0), (4, 0); CREATE TABLE log (id)")
	transfer := func(s *Session, from int) error {
		for _, sql := range []string{"BEGIN", "SELECT sum(n) FROM t", fmt.Sprint("UPDATE t SET n = n - 1 WHERE id = ", from),
			"INSERT INTO log VALUES (1)", fmt.Sprint("UPDATE t SET n = n + 1 WHERE id = ", from+2),
			"SELECT sum(n) - (SELECT count(*) FROM log) FROM t WHERE id > 2", "COMMIT"} {
			var rows Rows
			if _, _, err := s.Run(t.Context(), Statement{SQL: sql, ReadCommitted: true, Snapshot: true}, &rows); err != nil {
				committed(s, "ROLLBACK")
				return err
			} else if len(rows.Data) > 0 && rows.Data[0][0] != int64(0) {
				t.Errorf("%s: %v, want 0", sql, rows.Data)
			}
		}
		return nil
	}

	var all sync.WaitGroup
	for _, from := range []int{1, 2, 2, 2} {
		s := f.session()
		all.Go(func() {
			for done := 0; done < 20 && !t.Failed(); {
				if err := transfer(s, from); err == nil {
					done++
				} else if from == 1 || StateOf(err) != StateConflict {
					t.Errorf("from row %d: %v", from, err)
				}
			}
		})
	}

	all.Wait()
	f.expect("[[-20] [-60] [20] [60]]", f.session(), "SELECT n FROM t")
}

// A follower renews its lease from the start, because its first statement may outlast it.
func TestSlowFirstStatementKeepsItsLease(t *testing.T) {
	onCall(t, func() bool {
		time.Sleep(3 * leaseTime)
		return true
	})

	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, Limits{})
		f.must(f.session(), twoRows)
		far := f.node(&leader{replica: f.log, at: f.Database})()
		f.expect("[[2]]", far, "BEGIN", "UPDATE t SET n = pg_lastval()", "COMMIT", "SELECT sum(n) FROM t")
	})
}

// A statement that is still running when the writer is reset must not set a sequence back to its snapshot.
func TestLostStatementLeavesSequences(t *testing.T) {
	const next = "pg_nextval('s', 1, 1, 1, 9999999, 0)"
	f := newFixture(t, Limits{})
	a, b := f.session(), f.session()
	f.must(a, "CREATE TABLE "+sqlfunc.CounterTable+" (id INTEGER PRIMARY KEY, last, called); INSERT INTO "+
		sqlfunc.CounterTable+" VALUES (1, 1, 0)")

	onCall(t, func() bool {
		tx := f.writer.resident
		tx.detach()
		tx.stepAside()
		f.expect("[[2]]", b, "SELECT "+next, "SELECT "+next)
		f.closeIdle()
		f.writer.cleanUp()
		return true
	})

	f.expect("40001", a, "BEGIN", "SELECT pg_lastval(), "+next)
	f.expect("[[3]]", b, "SELECT "+next)
}

// COPY need not see later commits, except for those of a lock's last holder.
func TestAdvisoryLockShowsLastHolder(t *testing.T) {
	lower(t, &parkTime, -1)
	f := newFixture(t, Limits{})
	a, b := f.session(), f.session()
	f.must(a, twoRows+"; CREATE TABLE log (n)")
	f.expect("[]", a, "BEGIN", "INSERT INTO log VALUES (0)")
	f.expect("[]", b, "CREATE TABLE u (n)", "UPDATE t SET n = 1 WHERE pg_try_advisory_xact_lock(1)")

	in := Statement{SQL: "INSERT INTO log SELECT n FROM t WHERE pg_try_advisory_xact_lock(1)", ReadCommitted: true, Continues: true}
	if _, _, err := a.Run(t.Context(), in, &Rows{}); err != nil {
		t.Fatal(err)
	}
	f.expect("[[2]]", a, "COMMIT", "SELECT sum(n) FROM log")
}

func TestSnapshotSurvivesEarlierSavepoint(t *testing.T) {
	lower(t, &parkTime, -1)
	f := newFixture(t, Limits{})
	a, b := f.session(), f.session()
	f.must(a, twoRows)
	f.expect("[]", a, "BEGIN", "SAVEPOINT s")
	f.expect("[]", b, "INSERT INTO t VALUES (3, 0)")

	if _, _, err := a.Run(t.Context(), Statement{SQL: "SELECT 1", ReadCommitted: true, Snapshot: true}, &Rows{}); err != nil {
		t.Fatal(err)
	}

	f.expect("[]", b, "INSERT INTO t VALUES (4, 0)")
	f.expect("[[3]]", a, "ROLLBACK TO s", "SELECT count(*) FROM t")
}

func TestRollbackFreesAdvisoryLockWithoutTheTurn(t *testing.T) {
	f := newFixture(t, Limits{})
	a := f.session()
	f.must(a, twoRows)
	f.expect("[]", a, "BEGIN", "UPDATE t SET n = 1 WHERE pg_try_advisory_xact_lock(1)")

	if err := f.writer.turn.Acquire(t.Context(), nil); err != nil {
		t.Fatal(err)
	}
	defer f.writer.releaseTurn()

	before := f.writer.locks.Advisories("", nil)
	f.expect("[]", a, "ROLLBACK")
	if after := f.writer.locks.Advisories("", nil); len(before) != 1 || len(after) != 0 {
		t.Errorf("the locks were %v, and are %v", before, after)
	}
}

// A spare workspace remembers the schema of its last use.
func TestRestoreOnSpareSeesNewColumns(t *testing.T) {
	f := newFixture(t, Limits{})
	a, b := f.session(), f.session()
	takeWorkspace := func() {
		f.expect("[]", b, "BEGIN")
		if _, _, err := b.Run(t.Context(), Statement{SQL: "SELECT 1", ReadCommitted: true, Snapshot: true}, &Rows{}); err != nil {
			t.Fatal(err)
		}
	}

	f.expect("[]", a, "CREATE TABLE t (n)", "BEGIN", "INSERT INTO t VALUES (1)", "COMMIT")
	takeWorkspace()
	f.expect("[]", a, "ALTER TABLE t ADD more")
	f.expect("[]", b, "ROLLBACK")

	f.expect("[]", a, "BEGIN", "INSERT INTO t VALUES (2, 7)")
	takeWorkspace()
	f.expect("[[7]]", a, "COMMIT", "SELECT more FROM t WHERE n = 2")
}
