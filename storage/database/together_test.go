package database

import (
	"fmt"
	"testing"

	"trivet/internal/pgsql/sqlfunc"
	"trivet/internal/testkit/need"
)

// TestFailureAmongJobsWithoutSavepoints: a job that fails half way leaves nothing, and those
// around it count once.
func TestFailureAmongJobsWithoutSavepoints(t *testing.T) {
	for _, conflict := range []string{"ABORT", "FAIL", "ROLLBACK"} {
		f := newFixture(t, Limits{})
		s := f.session()
		f.must(s, "CREATE TABLE t (a UNIQUE)")

		const bad = savepointFreeStreak + 2*maxClientJobs + 100
		statements := make([]Statement, bad+100)
		for i := range statements {
			statements[i] = Statement{SQL: "INSERT INTO t VALUES (?)", Args: []Value{int64(i)}}
		}

		statements[bad] = Statement{SQL: "INSERT OR " + conflict + " INTO t VALUES (-1), (0)"}
		_, errs := s.Each(t.Context(), statements)
		for i, err := range errs {
			if (err != nil) != (i == bad) {
				t.Errorf("OR %s, statement %d: %v", conflict, i, err)
			}
		}

		got := fmt.Sprint(f.must(s, "SELECT count(*), min(a) FROM t"))
		if want := fmt.Sprintf("[[%d 0]]", len(statements)-1); got != want {
			t.Errorf("OR %s leaves %s, want %s", conflict, got, want)
		}
		f.checkFilesEqual()
	}
}

// A job that is executed again for another's failure draws the same values from its sequence.
func TestRepeatedJobLeavesNoGap(t *testing.T) {
	f := newFixture(t, Limits{})
	s := f.session()
	f.must(s, twoRows+"; CREATE TABLE "+sqlfunc.CounterTable+" (id INTEGER PRIMARY KEY, last, called); INSERT INTO "+
		sqlfunc.CounterTable+" VALUES (1, 3, 0)")

	var batch []*job
	const draws = "INSERT INTO t VALUES (pg_nextval('s', 1, 1, 1, 9999999, 0), 0)"
	for _, sql := range []string{draws, draws, "INSERT OR ROLLBACK INTO t VALUES (1, 0)"} {
		batch = append(batch, &job{Job: Job{Statements: []Statement{{SQL: sql}}, Privilege: PrivilegeWrite},
			ctx: t.Context(), done: make(chan struct{}), memory: &Reservation{}})
	}

	f.runBatch(batch)
	f.expect("[[4]]", s, "SELECT max(id) FROM t")
}

// TestReadersStayOpen checks that read connections are reused, and that a reader proceeds when all slots stay
// taken.
func TestReadersStayOpen(t *testing.T) {
	need.FullRun(t)
	d := newFixture(t, Limits{}).session().db
	opened := map[*conn]bool{}
	for range 2 {
		var all []*reader
		for range maxRunning {
			r, err := d.reader(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, r)
			opened[r.conn] = true
		}

		for _, r := range all {
			r.done()
		}
	}

	if len(opened) != maxRunning || len(d.readerSlots) != 0 {
		t.Errorf("%d connections were opened, %d turns are held", len(opened), len(d.readerSlots))
	}
}
