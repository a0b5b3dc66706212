package sql

import (
	"slices"
	"strings"
	"sync"
	"testing"

	"trivet/test/internal/harness"
)

// sqlqueueWorker returns what runs a statement on a node: its last value, and false after 40001.
func sqlqueueWorker(t *testing.T, n *harness.Node) func(sql string) (string, bool) {
	conn, err := n.ConnectWhenThere("first")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close(t.Context()) })
	return func(sql string) (value string, done bool) {
		rows, failed, err := askSQL(conn, sql)
		if failed != nil && failed.Code == "40001" {
			return "", false
		} else if failed != nil || err != nil {
			t.Errorf("%s: %v %v", sql, failed, err)
		}
		for _, row := range rows {
			value = row[0]
		}
		return value, true
	}
}

// Workers on three nodes empty a queue in each of the usual ways, and no job is claimed twice.
func TestSQLJobQueue(t *testing.T) {
	t.Parallel()
	const (
		jobs = 20
		fill = "DELETE FROM job; INSERT INTO job (id) SELECT generate_series(1, 20)"
		next = "SELECT id FROM job WHERE NOT taken ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED"
		take = "UPDATE job SET taken = true "
	)
	var workers []func(string) (string, bool)
	for _, n := range sqlCluster(t, 3).Nodes {
		ask := sqlqueueWorker(t, n)
		ask("SET trivet.consistency = linearizable")
		ask("CREATE TABLE IF NOT EXISTS job (id serial PRIMARY KEY, taken bool DEFAULT false)")
		ask("RESET trivet.consistency")
		workers = append(workers, ask)
	}
	for _, claim := range []string{
		take + "WHERE id = (" + next + ") RETURNING id",
		"WITH n AS (" + next + ") " + take + "FROM n WHERE job.id = n.id RETURNING job.id",
		"DELETE FROM job USING (" + next + ") n WHERE job.id = n.id RETURNING job.id",
		"BEGIN; " + next,
	} {
		workers[0](fill)
		claimed := make([][]string, len(workers))
		var running sync.WaitGroup
		for i, ask := range workers {
			running.Go(func() {
				for !t.Failed() && len(claimed[i]) <= jobs {
					id, done := ask(claim)
					if strings.HasPrefix(claim, "BEGIN") {
						_, done = ask(take + "WHERE id = 0" + id + "; COMMIT")
					}
					if done && id == "" {
						return
					} else if done {
						claimed[i] = append(claimed[i], id)
					}
				}
			})
		}
		running.Wait()
		all := slices.Concat(claimed...)
		slices.Sort(all)
		if len(all) != jobs || len(slices.Compact(all)) != jobs {
			t.Errorf("%s: %v", claim, claimed)
		}
	}

	// A worker that outlasts its lock loses the job, and cannot commit.
	workers[0](fill)
	slow, _ := workers[0]("BEGIN; " + next)
	quick, _ := workers[1](take + "WHERE id = (" + next + ") RETURNING id")
	if _, done := workers[0](take + "WHERE id = " + slow + "; COMMIT"); done || quick != slow {
		t.Errorf("job %s beside job %s is committed: %t", slow, quick, done)
	}
}
