package database

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"trivet/internal/pgsql/sqlfunc"
	"trivet/internal/storage/pages"
	"trivet/internal/storage/sqliteos"
	"trivet/internal/storage/writeset"
	"trivet/internal/testkit/need"
)

// numbers begins a statement that has the table n(i), from 1 to count.
func numbers(count int) string {
	return fmt.Sprintf("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT %d) ", count)
}

// lower changes a threshold for one test.
func lower[T any](t *testing.T, threshold *T, to T) {
	was := *threshold
	*threshold = to
	t.Cleanup(func() { *threshold = was })
}

// Pages, journals, sorts and parked rows all exceed the memory here, and SQLite's cache too.
func TestTransactionLargerThanMemory(t *testing.T) {
	need.FullRun(t)
	f := newFixture(t, Limits{})
	f.engine.Budget.maxBytes = 1 << 20
	f.engine.space.Resident = 16
	f.engine.SetSpool(t.TempDir(), nil)
	a, b := f.session(), f.session()
	f.must(a, twoRows+"; CREATE TABLE big (i, s)")
	f.must(a, "BEGIN;"+numbers(3000)+"INSERT INTO big SELECT i, randomblob(3000) FROM n; COMMIT")
	f.expect("[]", a, "BEGIN", "UPDATE big SET i = 1", "SAVEPOINT s", "UPDATE big SET i = 5")
	f.expect("[]", b, "UPDATE t SET n = 1")
	f.expect("[]", a, "ROLLBACK TO s", "CREATE INDEX big_s ON big (s)", "COMMIT")
	f.must(a, "VACUUM")
	f.expect("[[3000 2]]", b, "SELECT sum(i), (SELECT sum(n) FROM t) FROM big")
	f.checkFilesEqual()
	f.awaitEmptyBudget()

	if left, _ := os.ReadDir(f.engine.Disk.Dir); len(left) > 0 {
		t.Errorf("left over: %v, want none", left)
	}
}

// Wherever the disk fills up, the statement changes all rows or none.
func TestSpoolFillsUp(t *testing.T) {
	need.FullRun(t)
	f := newFixture(t, Limits{})
	s := f.session()
	f.must(s, twoRows+"; CREATE TABLE big (i, s);"+numbers(3000)+"INSERT INTO big SELECT 0, zeroblob(3000) FROM n")
	var room atomic.Int64
	f.engine.Budget.maxBytes = 1 << 20
	f.engine.space.Resident = 16
	f.engine.SetSpool(t.TempDir(), func() bool { return room.Add(-1) < 0 })

	for checks := int64(0); ; checks += 9 {
		room.Store(checks)
		_, err := run(s, "UPDATE big SET i = i + 1")
		if err == nil && checks > 0 {
			break
		}

		if StateOf(err) != StateFull || !strings.Contains(err.Error(), "disk") {
			t.Fatalf("after %d checks: %v, want 53100 about the disk", checks, err)
		}
		f.expect("[[0]]", s, "UPDATE t SET n = (SELECT sum(i) FROM big) WHERE id = 1 RETURNING n")
	}

	f.expect("[[3000]]", s, "SELECT sum(i) FROM big")
	f.checkFilesEqual()
}

// waits reports whether a statement would wait for a lock.
func (f *fixture) waits(sql string) bool {
	f.t.Helper()
	_, _, err := f.session().Run(context.Background(), Statement{SQL: sql, ReadCommitted: true, Patience: 1}, &Rows{})
	if err != nil && StateOf(err) != StateLocked {
		f.t.Fatalf("%s: %v, want success or 55P03", sql, err)
	}
	return err != nil
}

func TestManyLocksStayRowLocks(t *testing.T) {
	lower(t, &writeset.MaxClaims, 10)
	f := newFixture(t, Limits{})
	a := f.session()
	f.must(a, "CREATE TABLE u (k UNIQUE, v);"+numbers(200)+"INSERT INTO u SELECT i, 0 FROM n")
	f.expect("[]", a, "BEGIN", "UPDATE u SET v = 1 WHERE k % 2", numbers(100)+"INSERT INTO u SELECT -i, 1 FROM n")

	for sql, want := range map[string]bool{
		"UPDATE u SET v = 2 WHERE k = 199": true, "DELETE FROM u WHERE k = 197": true,
		"INSERT INTO u VALUES (-99, 0)": true, "CREATE INDEX u_v ON u (v)": true,
		"UPDATE u SET v = 2 WHERE k = 198": false, "INSERT INTO u VALUES (-101, 0)": false,
	} {
		if f.waits(sql) != want {
			t.Errorf("%s: waits is not %t", sql, want)
		}
	}

	f.expect("[[301 202]]", a, "COMMIT", "SELECT count(*), sum(v) FROM u")
}

// A transaction whose rows are too many to record keeps the writer, and commits.
func TestScatteredRows(t *testing.T) {
	lower(t, &writeset.MaxBlocks, 10)
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, Limits{})
		a := f.session()
		b := f.session()
		done := make(chan string)
		f.must(a, twoRows)
		f.expect("[]", a, "BEGIN", numbers(100)+"INSERT INTO t SELECT i * 1000, 1 FROM n")
		go func() { done <- committed(b, "UPDATE t SET n = 1 WHERE id = 1", "SELECT sum(n) FROM t") }()
		time.Sleep(DefaultIdleTime / 2)
		f.expect("[]", a, "COMMIT")

		if got := <-done; got != "[[101]]" {
			t.Errorf("got %v, want [[101]]", got)
		}
	})
}

func TestOnlyDefaultTimeLimitsGrow(t *testing.T) {
	f := newFixture(t, Limits{WriteTime: time.Minute})
	f.must(f.session(), "CREATE TABLE t AS SELECT zeroblob(4096 * 500)")

	w, err := f.workspace()
	if err != nil {
		t.Fatal(err)
	}
	defer w.done()

	given, _ := w.withWriteTime(t.Context()).Deadline()
	grown, _ := w.withStatementTime(t.Context()).Deadline()
	if time.Until(given) > time.Minute || grown.Sub(given) < 500*pageTime {
		t.Errorf("the limits are %v and %v", time.Until(given), time.Until(grown))
	}
}

// An incremental backup that began while parts were written ahead must get them the next time.
func TestStagedPagesAreTracked(t *testing.T) {
	f := newFixture(t, Limits{})
	f.must(f.session(), "CREATE TABLE t AS SELECT randomblob(40000)")

	effect, err := DecodeEffect(f.log.effects[0])
	if err != nil {
		t.Fatal(err)
	}

	file := newFixture(t, Limits{}).log.files[0]
	parts := pages.Parts{Key: "k", Count: 1, Load: func(int) (*Effect, error) { return effect, nil }}
	rest := &Effect{Pages: effect.Pages}

	if err := errors.Join(file.c.exec("PRAGMA cache_size=1"), file.Stage(0, parts)); err != nil {
		t.Fatal(err)
	}

	var tracker sqliteos.Tracker
	defer tracker.Reset()

	mark, _ := tracker.Mark("/", []string{file.path}, "")
	if err := errors.Join(file.ApplyParts(1, 0, parts, rest), file.Commit()); err != nil {
		t.Fatal(err)
	}
	if _, changed := tracker.Mark("/", []string{file.path}, mark); len(changed[file.path]) != int(effect.Pages) {
		t.Errorf("%v of %d pages, want all", changed, effect.Pages)
	}
}

func TestStageYieldsOnlyWhenItStalls(t *testing.T) {
	file := newFixture(t, Limits{}).log.files[0]
	stage := func(keys, want string) {
		for _, key := range keys {
			if err := file.Stage(0, pages.Parts{Key: string(key)}); err != nil {
				t.Fatal(err)
			}
		}
		if file.Staged() != want {
			t.Errorf("after %s the stage is %q, want %v", keys, file.Staged(), want)
		}
	}

	stage(strings.Repeat("ab", 2*maxRivals), "a")
	stage(strings.Repeat("b", maxRivals), "b")
}

// fullDisk is a host that refuses large effects.
type fullDisk struct{ *replica }

func (h fullDisk) Propose(ctx context.Context, base uint64, effect, changes []byte, frees bool) error {
	if len(effect) > 100_000 {
		return noSpace(nil)
	}
	return h.replica.Propose(ctx, base, effect, changes, frees)
}

func (h fullDisk) Upload(base uint64, bytes int64, frees bool) pages.Upload {
	return refusedUpload{h.replica.Upload(base, bytes, frees)}
}

type refusedUpload struct{ pages.Upload }

func (refusedUpload) Commit(context.Context, *Effect, []byte) error { return noSpace(nil) }

func TestRefusedCommitEndsNoOtherTransaction(t *testing.T) {
	const next = "pg_nextval('s', 1, 1, 1, 9999999, 0)"
	const large = "INSERT INTO t VALUES (3, randomblob(200000))"
	for _, refused := range [][]string{{large}, {"BEGIN", "CREATE TABLE lost (n)", large, "COMMIT"}} {
		f := newFixture(t, Limits{})
		f.host = fullDisk{f.log}
		f.engine.space.Resident = 16
		f.engine.SetSpool(t.TempDir(), nil)
		parked := f.session()
		detached := f.session()
		s := f.session()
		f.must(s, twoRows+"; CREATE TABLE "+sqlfunc.CounterTable+" (id INTEGER PRIMARY KEY, last, called); INSERT INTO "+
			sqlfunc.CounterTable+" VALUES (1, 1, 0)")
		f.expect("[]", detached, "BEGIN", numbers(100)+"INSERT INTO t SELECT i + 10, 1 FROM n")
		f.expect("[]", parked, "BEGIN", "UPDATE t SET n = "+next+" WHERE id = 1")
		f.expect("53100", s, refused...)
		f.expect("[[102]]", detached, "SELECT count(*) FROM t")
		f.expect("[]", detached, "COMMIT")
		f.expect("[[102 101]]", parked, "COMMIT", "SELECT count(*), sum(n) FROM t")
		f.expect("[[2]]", s, "CREATE TABLE lost (n)", "SELECT "+next)
		f.checkFilesEqual()
	}
}
