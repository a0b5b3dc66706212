package database

import (
	"context"
	"fmt"
	"strings"
	"testing"
)

// follower is a host that sends all jobs to a leader.
type follower struct {
	*replica
	leader *Database
}

func (f follower) RunElsewhere(ctx context.Context, jobs []Job) ([]Answer, bool, error) {
	return f.leader.Here(ctx, jobs), true, nil
}

// Statements that the leader has executed early are committed only if their session has run them.
func TestFollowingStatements(t *testing.T) {
	const second, third = "INSERT INTO t VALUES (2)", "INSERT INTO t VALUES (last_insert_rowid() + 1)"
	for name, test := range map[string]struct {
		ahead int
		then  string
		want  string
	}{
		"as announced":      {2, second + ";" + third + ";COMMIT", "[[0] [1] [2] [3]]"},
		"an error between":  {2, second + ";fail;ROLLBACK TO a;" + second + ";COMMIT", "[[0] [2]]"},
		"an early COMMIT":   {2, second + ";COMMIT", "[]"},
		"another statement": {2, third + ";" + third + ";COMMIT", "[]"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, Limits{})
			f.must(f.session(), "CREATE TABLE t (i INTEGER PRIMARY KEY)")
			d := NewEngine(Limits{}, nil).Database(f.log.files[1].Path(), follower{f.log, f.Database})
			defer d.Close()
			s := d.NewSession(func(context.Context) (Privilege, error) { return PrivilegeWrite, nil })
			defer s.Close()
			s.SetAbortOnError()

			run := func(script string, following ...Statement) (out Outcome) {
				for sql := range strings.SplitSeq(script, ";") {
					if sql == "fail" {
						s.Fail()
						continue
					}

					var err error
					out, _, err = s.Run(t.Context(), Statement{SQL: sql, ReadCommitted: true, Following: following}, &Rows{})
					t.Logf("%s: %v", sql, err)
				}
				return out
			}

			run("BEGIN;INSERT INTO t VALUES (0);SAVEPOINT a")
			ahead := run("INSERT INTO t VALUES (1)", Statement{SQL: second}, Statement{SQL: third}).Ahead
			run(test.then)

			if got := fmt.Sprint(f.must(f.session(), "SELECT i FROM t")); got != test.want || ahead != test.ahead {
				t.Errorf("got the rows %s with %d statements ahead, want %s with %d", got, ahead, test.want, test.ahead)
			}
		})
	}
}
