package database

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	"trivet/internal/pgsql/sqlfunc"
)

// TestCommitAfterConcurrentChanges: a COMMIT fails only if the client has seen what others have changed meanwhile.
func TestCommitAfterConcurrentChanges(t *testing.T) {
	tests := []struct {
		name, statements, others string
		want                     State // of COMMIT; empty: it is done
		rows                     string
	}{
		{"another table", "SELECT count(*) FROM stock; INSERT INTO stock VALUES (9, 1)", "INSERT INTO note VALUES (1, 'x')", "", "1 5, 2 5, 9 1"},
		{"other rows", "SELECT n FROM stock WHERE id = 1; UPDATE stock SET n = n - 1 WHERE id = 1", "UPDATE stock SET n = 7 WHERE id = 2", "", "1 4, 2 7"},
		{"the same row, without looking", "UPDATE stock SET n = n - 1 WHERE id = 1", "UPDATE stock SET n = 7 WHERE id = 1", "", "1 6, 2 5"},
		{"the same row, after a look", "SELECT n FROM stock WHERE id = 1; UPDATE stock SET n = 4 WHERE id = 1", "UPDATE stock SET n = 7 WHERE id = 1", StateConflict, "1 7, 2 5"},
		{"a row that was not there", "SELECT n FROM stock WHERE id = 3; INSERT INTO stock VALUES (4, 0)", "INSERT INTO stock VALUES (3, 3)", StateConflict, "1 5, 2 5, 3 3"},
		{"how many rows were changed", "UPDATE stock SET n = 0 WHERE n = 5", "UPDATE stock SET n = 7 WHERE id = 1", StateConflict, "1 7, 2 5"},
		{"the same new key", "INSERT INTO stock VALUES (3, 1)", "INSERT INTO stock VALUES (3, 2)", StateConflict, "1 5, 2 5, 3 2"},
		{"a made-up key that was told", "INSERT INTO stock (n) VALUES (1) RETURNING id", "INSERT INTO stock (n) VALUES (2)", StateConflict, "1 5, 2 5, 3 2"},
		{"one that was not", "INSERT INTO stock (n) VALUES (1)", "INSERT INTO stock (n) VALUES (2)", "", "1 5, 2 5, 3 2, 4 1"},
		{"a row that is referred to", "INSERT INTO sold VALUES (2)", "DELETE FROM stock WHERE id = 2", StateConflict, "1 5"},
		{"columns", "SELECT * FROM note; INSERT INTO stock VALUES (3, 1)", "ALTER TABLE note ADD COLUMN more", StateConflict, "1 5, 2 5"},
		{"chance that was told", "SELECT random(); INSERT INTO stock VALUES (3, 1)", "INSERT INTO note VALUES (1, 'x')", StateConflict, "1 5, 2 5"},
		{"chance that was not", "INSERT INTO stock VALUES (3, abs(random() % 1))", "INSERT INTO note VALUES (1, 'x')", "", "1 5, 2 5, 3 0"},
		{"a savepoint", "SAVEPOINT a; UPDATE stock SET n = 0 WHERE id = 1; RELEASE a", "INSERT INTO note VALUES (1, 'x')", "", "1 0, 2 5"},
		{"one that was rolled back to", "SAVEPOINT a; UPDATE stock SET n = 0 WHERE id = 1; ROLLBACK TO a; INSERT INTO stock VALUES (3, 1)", "INSERT INTO note VALUES (1, 'x')", StateConflict, "1 5, 2 5"},
		{"too many statements", strings.Repeat("INSERT INTO note VALUES (2, 'y');", rerunStatements+1), "INSERT INTO note VALUES (1, 'x')", StateConflict, "1 5, 2 5"},
		{"as many as may be", strings.Repeat("INSERT INTO note VALUES (2, 'y');", rerunStatements), "INSERT INTO note VALUES (1, 'x')", "", "1 5, 2 5"},
	}

	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			f := newFixture(t, Limits{})
			a, b := f.session(), f.session()
			f.must(a, "CREATE TABLE stock (id INTEGER PRIMARY KEY, n); INSERT INTO stock VALUES (1, 5), (2, 5); CREATE TABLE note (a, b); CREATE TABLE sold (what REFERENCES stock)")
			f.must(a, "BEGIN")
			f.must(a, test.statements)
			f.must(b, test.others)

			_, err := run(a, "COMMIT")
			if err == nil && test.want != "" || err != nil && StateOf(err) != test.want {
				t.Errorf("COMMIT: %v, want %q", err, test.want)
			}
			if a.Status() != TxIdle {
				t.Errorf("status %c, want %v", a.Status(), TxIdle)
			}

			var rows []string
			for _, row := range f.must(b, "SELECT id, n FROM stock ORDER BY id") {
				rows = append(rows, strings.Trim(fmt.Sprint(row), "[]"))
			}

			if got := strings.Join(rows, ", "); got != test.rows {
				t.Errorf("%s, not %s", got, test.rows)
			}
			f.checkFilesEqual()
		})
	}
}

// TestRowidAfterRerun: last_insert_rowid() is that of the row as it was written in the end.
func TestRowidAfterRerun(t *testing.T) {
	f := newFixture(t, Limits{})
	a, b := f.session(), f.session()
	f.must(a, "CREATE TABLE t (id INTEGER PRIMARY KEY, v)")
	f.must(a, "BEGIN")

	octets := []byte("mine")
	if _, _, err := a.Run(t.Context(), Statement{SQL: "INSERT INTO t (v) VALUES (:v)", Named: map[string]Value{"v": octets}}, &Rows{}); err != nil {
		t.Fatal(err)
	}

	copy(octets, "gone") // a caller may use them again
	f.must(b, "INSERT INTO t (v) VALUES ('other')")
	f.must(a, "COMMIT")

	if got := f.must(a, "SELECT last_insert_rowid(), CAST(v AS TEXT) FROM t WHERE id = 2"); fmt.Sprint(got) != "[[2 mine]]" {
		t.Errorf("got %v, want [[2 mine]]", got)
	}
}

// TestTransactionsOnTwoNodes: transactions that do not depend on each other all come through at the first COMMIT,
// wherever they run.
func TestTransactionsOnTwoNodes(t *testing.T) {
	f := newFixture(t, Limits{})
	host := &leader{replica: f.log, at: f.Database}
	follower := NewEngine(Limits{}, nil).Database(f.log.files[1].Path(), host)
	t.Cleanup(follower.Close)

	f.must(f.session(), "CREATE TABLE n (id INTEGER PRIMARY KEY, i); INSERT INTO n VALUES (0, 0), (1, 0), (2, 0), (3, 0)")
	var all sync.WaitGroup
	const each = 25
	for i := range 4 {
		s := []*Database{f.Database, follower}[i%2].NewSession(func(context.Context) (Privilege, error) { return PrivilegeWrite, nil })
		all.Go(func() {
			defer s.Close()

			for k := range each {
				for _, st := range []Statement{{SQL: "BEGIN"}, {SQL: "SELECT i FROM n WHERE id = ?", Args: []Value{int64(i)}},
					{SQL: "UPDATE n SET i = ? WHERE id = ?", Args: []Value{int64(k + 1), int64(i)}}, {SQL: "COMMIT"}} {
					if _, _, err := s.Run(t.Context(), st, &Rows{}); err != nil {
						t.Errorf("%s: %v", st.SQL, err)
						return
					}
				}
			}
		})
	}

	all.Wait()
	if got := f.must(f.session(), "SELECT min(i), max(i) FROM n"); fmt.Sprint(got) != fmt.Sprintf("[[%d %d]]", each, each) {
		t.Errorf("%v", got)
	}
	f.checkFilesEqual()
}

func TestRerunCorrectsInsertID(t *testing.T) {
	f := newFixture(t, Limits{})
	a := f.session()
	f.must(a, twoRows+"; BEGIN")
	const insert = "INSERT INTO t (n) VALUES (1)"
	var id int64
	if _, _, err := a.Run(t.Context(), Statement{SQL: insert, FinalInsertID: &id}, &Rows{}); err != nil {
		t.Fatal(err)
	}

	f.must(f.session(), insert)
	f.must(a, "COMMIT")
	if id != 4 {
		t.Errorf("the final rowid is %d, want 4", id)
	}
}

// A rerun draws new numbers. lastval follows them, unless the client has seen the old one.
func TestRerunFollowsDrawnNumbers(t *testing.T) {
	const draw = "INSERT INTO t VALUES (pg_nextval('s', 1, 1, 1, 99, 0))"
	for use, want := range map[string]string{
		"INSERT INTO t VALUES (-pg_lastval())": "[[-2] [1] [2]] 2",
		"SELECT pg_lastval()":                  "[[1]] 1",
	} {
		f := newFixture(t, Limits{})
		a, b := f.session(), f.session()
		f.must(a, "CREATE TABLE "+sqlfunc.CounterTable+" (id INTEGER PRIMARY KEY, last, called); INSERT INTO "+
			sqlfunc.CounterTable+" VALUES (1, 1, 0); CREATE TABLE t (id); BEGIN")

		var state sqlfunc.Context
		for _, sql := range []string{draw, use, "COMMIT"} {
			if sql == "COMMIT" {
				f.must(b, draw)
			}
			out, _, _ := a.Run(t.Context(), Statement{SQL: sql, Context: &state}, &Rows{}) // the rows show the result
			if out.Report != nil && out.Report.Drawn != nil {
				state.Drawn = out.Report.Drawn
			}
		}

		if got := fmt.Sprint(f.must(b, "SELECT id FROM t ORDER BY id"), state.Drawn[0]); got != want {
			t.Errorf("after %s: rows and lastval = %s, want %s", use, got, want)
		}
	}
}
