package database

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// committed runs statements at READ COMMITTED, and returns the rows of the last or the first state
// of an error.
func committed(s *Session, statements ...string) string {
	var rows Rows
	for _, sql := range statements {
		rows = Rows{}
		if _, _, err := s.Run(context.Background(), Statement{SQL: sql, ReadCommitted: true}, &rows); err != nil {
			return string(StateOf(err))
		}
	}
	return fmt.Sprint(rows.Data)
}

func (f *fixture) expect(want string, s *Session, statements ...string) {
	f.t.Helper()
	if got := committed(s, statements...); got != want {
		f.t.Fatalf("%q: got %s, want %s", statements, got, want)
	}
}

const twoRows = "CREATE TABLE t (id INTEGER PRIMARY KEY, n); INSERT INTO t VALUES (1, 0), (2, 0)"

// slowLog lets a test decide when each proposal ends, and how.
type slowLog struct {
	*replica
	results chan error
	feed    []string
}

func (l *slowLog) Propose(ctx context.Context, base uint64, effect, changes []byte, frees bool) error {
	if err := <-l.results; err != nil {
		return err
	}

	if changes != nil {
		rows, _ := UnpackChanges(changes)
		l.feed = append(l.feed, string(rows))
	}
	return l.replica.Propose(ctx, base, effect, changes, frees)
}

// node returns another node's view of the fixture's database.
func (f *fixture) node(host Host) (session func() *Session) {
	d := NewEngine(Limits{}, nil).Database(f.log.files[1].Path(), host)
	f.t.Cleanup(d.Close)
	return (&fixture{d, f.t, f.log}).session
}

// Transactions continue on a commit that is under way, and those that follow it share an entry.
func TestCommitsArePipelined(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, Limits{})
		f.must(f.session(), twoRows)
		f.log.feed = true
		log := &slowLog{replica: f.log, results: make(chan error)}
		session := f.node(log)
		before := len(f.log.effects)

		var acknowledged atomic.Int64
		for i := range 3 {
			s := session()
			f.expect(fmt.Sprintf("[[%d]]", i+1), s, "BEGIN", "UPDATE t SET n = n + 1 WHERE id = 1 RETURNING n")
			go func() {
				if committed(s, "COMMIT") == "[]" {
					acknowledged.Add(1)
				}
			}()
			synctest.Wait()
		}

		f.expect("[[0]]", session(), "SELECT n FROM t WHERE id = 1")
		for _, want := range []int64{1, 3} {
			log.results <- nil
			synctest.Wait()
			if acknowledged.Load() != want {
				t.Fatalf("%d commits are acknowledged, want %d", acknowledged.Load(), want)
			}
		}

		if len(f.log.effects) != before+2 || len(log.feed) != 2 || strings.Count(log.feed[1], "update") != 2 {
			t.Errorf("%d entries with the rows %q", len(f.log.effects)-before, log.feed)
		}
		f.checkFilesEqual()
	})
}

// What has built on a commit that fails is lost with it, and says so. Single statements run again.
func TestFailedCommitEndsWhatFollowed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, Limits{})
		f.must(f.session(), twoRows)
		log := &slowLog{replica: f.log, results: make(chan error)}
		session := f.node(log)

		var results [3]string
		var all sync.WaitGroup
		const add = "UPDATE t SET n = n + 1 WHERE id = 1"
		for i, statements := range [][]string{{"BEGIN", add, "COMMIT"}, {"BEGIN", add, "COMMIT"}, {add}} {
			s := session()
			all.Go(func() { results[i] = committed(s, statements...) })
			synctest.Wait()
		}

		open := session()
		f.expect("[[4]]", open, "BEGIN", add+" RETURNING n")
		log.results <- fail(StateNoQuorum, "", "no majority")
		log.results <- nil
		all.Wait()

		if results != [...]string{"57P01", "40001", "[]"} {
			t.Errorf("results: %q, want 57P01, 40001 and []", results)
		}

		f.expect("40001", open, "COMMIT")
		f.expect("[[1]]", open, "SELECT n FROM t WHERE id = 1")
		f.checkFilesEqual()
	})
}

// An effect of another node knows nothing of the locks here, so it ends their holders.
func TestForeignEffectEndsTransactions(t *testing.T) {
	for _, parked := range []bool{false, true} {
		f := newFixture(t, Limits{})
		a := f.session()
		f.must(a, twoRows)
		f.expect("[]", a, "BEGIN", "UPDATE t SET n = n + 1 WHERE id = 1")

		if parked {
			f.expect("[]", f.session(), "UPDATE t SET n = 1 WHERE id = 2")
		}

		f.expect("[]", f.node(f.log)(), "UPDATE t SET n = 7 WHERE id = 1")
		f.expect("40001", a, "COMMIT")
		f.expect("[[7]]", a, "SELECT n FROM t WHERE id = 1")
	}
}

// unreliableHost is the host of a follower whose link to the leader can be cut.
type unreliableHost struct {
	leader
	cut atomic.Bool
}

func (u *unreliableHost) RunElsewhere(ctx context.Context, jobs []Job) ([]Answer, bool, error) {
	if u.cut.Load() {
		return nil, false, nil
	}
	return u.leader.RunElsewhere(ctx, jobs)
}

// The locks of a follower's transaction last while that node does, and no longer.
func TestLocksOfALostNodeExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, Limits{})
		f.must(f.session(), twoRows)
		link := &unreliableHost{leader: leader{replica: f.log, at: f.Database}}
		far := f.node(link)()
		done := make(chan string, 1)
		f.expect("[]", far, "BEGIN", "UPDATE t SET n = 1 WHERE id = 1")
		waiter := f.session()
		go func() { done <- committed(waiter, "UPDATE t SET n = n + 10 WHERE id = 1 RETURNING n") }()
		time.Sleep(3 * leaseTime)
		f.expect("[[5]]", f.session(), "UPDATE t SET n = 5 WHERE id = 2 RETURNING n")

		if len(done) > 0 {
			t.Fatalf("the lock has ended early: %s", <-done)
		}

		link.cut.Store(true)
		cut := time.Now()
		if got := <-done; got != "[[10]]" || time.Since(cut) > leaseTime {
			t.Errorf("got %s after %v, want [[10]] within leaseTime", got, time.Since(cut))
		}
		f.expect("40001", far, "COMMIT")
	})
}

// An idle transaction delays others for a moment only, and gives back its memory when it ends.
func TestIdleTransactionIsParked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, Limits{})
		idle := f.session()
		f.must(idle, twoRows)
		f.expect("[]", idle, "BEGIN", "UPDATE t SET n = zeroblob(100000) WHERE id = 1")
		began := time.Now()
		f.expect("[]", f.session(), "UPDATE t SET n = 2 WHERE id = 2")

		if waited := time.Since(began); waited > 2*graceTime || f.engine.Budget.Used() < 100000 {
			t.Errorf("waited %v; %d bytes are counted", waited, f.engine.Budget.Used())
		}

		time.Sleep(2 * DefaultIdleTime)
		synctest.Wait()
		if f.engine.Budget.Used() != 0 {
			t.Errorf("%d bytes are still counted, want 0", f.engine.Budget.Used())
		}

		f.expect("25P03", idle, "COMMIT")
		f.expect("[[1]]", idle, "UPDATE t SET n = n + 1 WHERE id = 1 RETURNING n")
	})
}

// A restore writes what the statements wrote, without running triggers or generators again.
func TestRestoreKeepsValues(t *testing.T) {
	f := newFixture(t, Limits{})
	a, b := f.session(), f.session()
	f.must(a, twoRows+`; CREATE TABLE log (r, twice AS (r || r) STORED, u UNIQUE);
		CREATE TRIGGER note AFTER UPDATE ON t WHEN new.id = 1 BEGIN
			INSERT INTO log (r, u) VALUES (random(), new.n); END`)
	const all = "SELECT * FROM log WHERE r <> 'other' ORDER BY u"
	overtake := func() { f.expect("[]", b, "INSERT INTO log (r) VALUES ('other')") }
	f.expect("[]", a, "BEGIN", "UPDATE t SET n = 1 WHERE id = 1", "UPDATE t SET n = 2 WHERE id = 1",
		"SAVEPOINT s", "UPDATE log SET u = -u", "UPDATE log SET u = 3 + u")
	want := committed(a, all)
	overtake()
	f.expect(want, a, all)
	overtake()
	f.expect(want, a, "COMMIT", all)
	f.expect("[[4]]", b, "SELECT count(*) FROM log")
	f.checkFilesEqual()
}

// A schema change whose result would differ if it ran again cannot be parked.
func TestRandomSchemaChangeIsNotReplayed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, Limits{})
		a := f.session()
		f.must(a, twoRows)
		f.expect("[]", a, "BEGIN", "CREATE TABLE u AS SELECT random() AS r")
		f.expect("[]", f.session(), "UPDATE t SET n = 1")
		f.expect("40001", a, "COMMIT")
	})
}

// A query about the schema may be the first to find the leader gone, and its caller may ignore the error.
func TestLostLeaderIsReportedAsConflict(t *testing.T) {
	for _, next := range []string{"SELECT 1", "ROLLBACK TO s", "COMMIT"} {
		f := newFixture(t, Limits{})
		f.must(f.session(), twoRows)
		link := &unreliableHost{leader: leader{replica: f.log, at: f.Database}}
		far := f.node(link)()
		far.SetAbortOnError()
		f.expect("[]", far, "BEGIN", "UPDATE t SET n = 1", "SAVEPOINT s")

		link.cut.Store(true)
		_, _ = far.Inspect(t.Context(), Statement{SQL: "PRAGMA schema_version"})
		f.expect("40001", far, next)
	}
}

// A serializable transaction of a follower gets results that no single answer of the leader can hold.
func TestLargeSerializableResult(t *testing.T) {
	f := newFixture(t, Limits{})
	f.must(f.session(), "CREATE TABLE t (n)")
	far := f.node(&leader{replica: f.log, at: f.Database})()
	f.expect("[]", far, "BEGIN")

	const want = (remoteReadBytes + 2*fetchBytes) >> 20
	for _, sql := range []string{
		numbers(want) + "INSERT INTO t SELECT i FROM n RETURNING n, zeroblob(1 << 20)",
		"SELECT n, zeroblob(1 << 20) FROM t",
	} {
		var got int64
		inOrder := func(row []Value) error {
			if row[0] == got+1 {
				got++
			}
			return nil
		}

		in := Statement{SQL: sql, ReadCommitted: true, Snapshot: true, Serializable: true}
		if _, _, err := far.Run(t.Context(), in, rowFunc(inOrder)); err != nil || got != want {
			t.Errorf("%s: got %d rows and %v, want %d", sql, got, err, want)
		}
	}
}
