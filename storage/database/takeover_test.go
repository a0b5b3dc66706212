package database

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"trivet/internal/pgsql/sqlfunc"
	"trivet/pgsql/builtin"
)

// countIndexed makes the SQL function pg_now count its calls, so that an index on it counts the rows
// that are written.
func countIndexed(t *testing.T) *atomic.Int64 {
	var writes atomic.Int64
	*replaceable(t, "now") = sqlfunc.Function{Signature: "any -> bool",
		Body: func(sqlfunc.Connection, builtin.Args) any { return writes.Add(1) > 0 }}
	return &writes
}

// alwaysTakeOver makes every transaction that meets another detach, and take over if it can.
func alwaysTakeOver(t *testing.T) {
	lower(t, &parkTime, -1)
	lower(t, &takeoverTime, -time.Hour)
}

// Others wait during a COMMIT, which therefore must not do the transaction's work again.
func TestLargeCommitRepeatsNoWork(t *testing.T) {
	writes := countIndexed(t)
	for large, want := range map[string]string{
		"UPDATE item SET n = 2":                                 "[[40000 3]]",
		numbers(20000) + "INSERT INTO item SELECT -i, 2 FROM n": "[[60000 3]]",
	} {
		f := newFixture(t, Limits{})
		a, b := f.session(), f.session()
		f.must(a, twoRows+"; CREATE TABLE item (id INTEGER PRIMARY KEY, n); CREATE INDEX counted ON item (pg_now(n));"+
			numbers(20000)+"INSERT INTO item SELECT i, 1 FROM n")
		f.expect("[]", a, "BEGIN", large)
		f.expect("[]", b, "INSERT INTO t VALUES (3, zeroblob(20000))")
		writes.Store(0)
		f.expect(want, a, "COMMIT", "SELECT sum(n), (SELECT count(*) FROM t) FROM item")

		if writes.Load() != 0 {
			t.Errorf("the commit of %s has written %d rows, want 0", large, writes.Load())
		}
		f.checkFilesEqual()
	}
}

func TestCommitBuildsNoIndexAgain(t *testing.T) {
	alwaysTakeOver(t)
	writes := countIndexed(t)
	f := newFixture(t, Limits{})
	a, b := f.session(), f.session()
	f.must(a, twoRows+"; CREATE TABLE log (n)")
	f.expect("[]", a, "BEGIN", "CREATE INDEX counted ON t (pg_now(n))")
	f.expect("[]", b, "INSERT INTO log VALUES (1)")
	f.expect("[[1]]", a, "COMMIT", "SELECT count(*) FROM log")

	if writes.Load() != 2 {
		t.Errorf("%d writes for 2 rows, want 2", writes.Load())
	}
	f.checkFilesEqual()
}

// A transaction that must write its rows again for COMMIT does that once, and lets others write meanwhile.
func TestRewriteForCommitStopsNobody(t *testing.T) {
	alwaysTakeOver(t)
	for _, other := range [][]string{{"INSERT INTO log VALUES (0)"}, {"INSERT INTO log VALUES (0)", "CREATE TABLE u (n)"}} {
		var ownWrites atomic.Int64
		rewriting := make(chan struct{})
		resume := make(chan struct{})
		*replaceable(t, "now") = sqlfunc.Function{Signature: "any -> bool",
			Body: func(_ sqlfunc.Connection, a builtin.Args) any {
				if a[0] == int64(1) && ownWrites.Add(1) == 101 {
					close(rewriting)
					<-resume
				}
				return true
			}}

		f := newFixture(t, Limits{})
		a, b := f.session(), f.session()
		f.must(a, "CREATE TABLE log (n); CREATE INDEX counted ON log (pg_now(n))")
		f.expect("[]", a, "BEGIN", numbers(100)+"INSERT INTO log SELECT 1 FROM n")
		f.expect("[]", b, other...)
		result := make(chan string)
		go func() { result <- committed(a, "COMMIT", "SELECT count(*), sum(n) FROM log") }()
		<-rewriting
		f.expect("[]", b, "INSERT INTO log VALUES (0), (0)")
		close(resume)

		if got := <-result; got != "[[103 100]]" || ownWrites.Load() != 200 {
			t.Errorf("%s after %d writes, want [[103 100]] after 200", got, ownWrites.Load())
		}
		f.checkFilesEqual()
	}
}

// Whatever another has committed survives, also if it is not a recorded row.
func TestTakeoverLosesNothing(t *testing.T) {
	alwaysTakeOver(t)
	const next = "SELECT pg_nextval('s', 1, 1, 1, 9999999, 0)"
	for _, c := range []struct{ other, check, want string }{
		{"UPDATE t SET n = 7 WHERE id = 2", "SELECT sum(n) FROM t", "[[8]]"},
		{"DELETE FROM wide", "SELECT count(*) FROM wide", "[[0]]"},
		{"INSERT INTO wide SELECT * FROM wide", "SELECT sum(length(b)) FROM wide", "[[100000]]"},
		{"INSERT INTO wide VALUES (zeroblob(90000)); DELETE FROM wide WHERE rowid = 2", "SELECT count(*) FROM wide", "[[1]]"},
		{"INSERT INTO log VALUES (2)", "SELECT n FROM log", "[[2] [1]]"},
		{"INSERT INTO clustered VALUES (1)", "SELECT * FROM clustered", "[[1]]"},
		{"INSERT INTO serial VALUES (5); DELETE FROM serial", "SELECT seq FROM sqlite_sequence", "[[5]]"},
		{next + ";" + next, "SELECT last FROM " + sqlfunc.CounterTable, "[[2]]"},
		{"ANALYZE wide", "SELECT tbl FROM sqlite_stat1", "[[wide]]"},
		{"PRAGMA user_version = 9", "PRAGMA user_version", "[[9]]"},
		{"CREATE TABLE later AS SELECT 4", "SELECT * FROM later", "[[4]]"},
	} {
		t.Run(c.other, func(t *testing.T) {
			f := newFixture(t, Limits{})
			a, b := f.session(), f.session()
			f.must(a, twoRows+`; CREATE TABLE log (n); ANALYZE log; CREATE TABLE wide AS SELECT randomblob(50000) b;
				CREATE TABLE clustered (k PRIMARY KEY) WITHOUT ROWID; CREATE TABLE serial (id INTEGER PRIMARY KEY AUTOINCREMENT);
				CREATE TABLE `+sqlfunc.CounterTable+" (id INTEGER PRIMARY KEY, last, called); INSERT INTO "+
				sqlfunc.CounterTable+" VALUES (1, 1, 0)")
			f.expect("[]", a, "BEGIN", "UPDATE t SET n = 1 WHERE id = 1", "INSERT INTO log VALUES (1)")

			for sql := range strings.SplitSeq(c.other, ";") {
				if got := committed(b, sql); !strings.HasPrefix(got, "[") {
					t.Fatalf("got %v, want the prefix [", got)
				}
			}

			f.expect(c.want, a, "COMMIT", c.check)
			f.expect("[[1]]", b, "INSERT INTO log VALUES (zeroblob(90000))", "SELECT n FROM t WHERE id = 1")
			f.checkFilesEqual()
		})
	}
}

// The second transaction's pages replace those of the first, of which it has copied the rows.
func TestTakeoversFollowEachOther(t *testing.T) {
	alwaysTakeOver(t)
	f := newFixture(t, Limits{})
	a := f.session()
	b := f.session()
	c := f.session()
	f.must(a, twoRows)
	f.expect("[]", a, "BEGIN", "UPDATE t SET n = randomblob(9000) WHERE id = 1")
	f.expect("[]", c, "INSERT INTO t VALUES (3, randomblob(90000))")
	f.expect("[]", b, "BEGIN", "UPDATE t SET n = randomblob(5000) WHERE id = 2")
	f.expect("[]", c, "UPDATE t SET n = 'x' WHERE id = 3")
	f.expect("[]", a, "COMMIT") // it shortens the file
	f.expect("[[14001]]", b, "COMMIT", "SELECT sum(length(n)) FROM t")
	f.checkFilesEqual()
}

// Listeners rely on this order to read each notification.
func TestHiddenRowidsFollowTheOrderOfTakeovers(t *testing.T) {
	alwaysTakeOver(t)
	f := newFixture(t, Limits{})
	a := f.session()
	b := f.session()
	c := f.session()
	f.must(a, "CREATE TABLE log (n)")
	f.expect("[]", a, "BEGIN", "INSERT INTO log VALUES (2)")
	f.expect("[]", c, "INSERT INTO log VALUES (1)")
	f.expect("[]", b, "BEGIN", "INSERT INTO log VALUES (3)")
	f.expect("[]", a, "COMMIT") // it leaves a gap, which has the rowid of b
	f.expect("[[1] [2] [3]]", b, "COMMIT", "SELECT n FROM log ORDER BY rowid")
	f.checkFilesEqual()
}

// This kind of table writes nothing until COMMIT.
func TestTakeoverKeepsVirtualTables(t *testing.T) {
	alwaysTakeOver(t)
	f := newFixture(t, Limits{})
	a, b := f.session(), f.session()
	f.must(a, twoRows+"; CREATE VIRTUAL TABLE words USING fts5(body, content='', columnsize=0)")
	f.expect("[]", a, "BEGIN", "UPDATE t SET n = 1")
	f.expect("[]", b, "INSERT INTO words (rowid, body) VALUES (7, 'kept')")
	f.expect("[[7]]", a, "COMMIT", "SELECT rowid FROM words('kept')")
	f.checkFilesEqual()
}

func TestFailedTakeoverChangesNothing(t *testing.T) {
	alwaysTakeOver(t)
	for statement, want := range map[string]string{
		"INSERT INTO child VALUES (9)":                 "23503",
		"INSERT INTO t VALUES (3, randomblob(200000))": "53100",
	} {
		f := newFixture(t, Limits{})
		f.host = fullDisk{f.log}
		f.engine.space.Resident = 16
		f.engine.SetSpool(t.TempDir(), nil)
		a, b := f.session(), f.session()
		f.must(a, twoRows+"; CREATE TABLE child (t REFERENCES t DEFERRABLE INITIALLY DEFERRED)")
		f.expect("[]", a, "BEGIN", statement)
		f.expect("[]", b, "UPDATE t SET n = 5")
		f.expect(want, a, "COMMIT")
		f.expect("[[12 0]]", b, "UPDATE t SET n = n + 1", "SELECT sum(n), (SELECT count(*) FROM child) FROM t")
		f.checkFilesEqual()
	}
}

// feedLog is a host that keeps the rows of the last commit.
type feedLog struct {
	*replica
	last []byte
}

func (l *feedLog) Propose(ctx context.Context, base uint64, effect, changes []byte, frees bool) error {
	l.last = changes
	return l.replica.Propose(ctx, base, effect, changes, frees)
}

func TestFeedReportsNoCopiedRows(t *testing.T) {
	alwaysTakeOver(t)
	f := newFixture(t, Limits{})
	log := &feedLog{replica: f.log}
	f.host = log
	f.log.feed = true
	a, b := f.session(), f.session()
	f.must(a, twoRows)
	f.expect("[]", a, "BEGIN", "DELETE FROM t WHERE id = 1")
	f.expect("[]", b, "INSERT INTO t VALUES (3, 0)")
	f.expect("[]", a, "COMMIT")

	rows, err := UnpackChanges(log.last)
	if got := string(rows); err != nil || !strings.Contains(got, "delete") || strings.Contains(got, "insert") {
		t.Errorf("%s: %v, want a delete and no insert", got, err)
	}
}
