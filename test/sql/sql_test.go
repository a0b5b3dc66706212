package sql

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"trivet/internal/testkit/await"
	"trivet/test/internal/harness"
)

// TestSQLThroughTheDeathOfTheLeader writes on all nodes while the leader is
// killed: what was acknowledged is there once, what was not at most once, and no
// transaction is half there.
func TestSQLThroughTheDeathOfTheLeader(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3)
	c.CreateDatabase("shop")
	c.Nodes[0].MustSQL("CREATE TABLE entry (id INTEGER, word BLOB)", "CREATE TABLE counter (n INTEGER)", "INSERT INTO counter VALUES (0)")
	var mu sync.Mutex
	sent, acknowledged := map[int]bool{}, map[int]bool{}
	var stop atomic.Bool
	var writers sync.WaitGroup
	for w := range 6 {
		n := c.Nodes[w%3]
		writers.Go(func() {
			for i := 0; !stop.Load(); i++ {
				id := w*1_000_000 + i
				mu.Lock()
				sent[id] = true
				mu.Unlock()
				answer, err := n.SQL(fmt.Sprintf("INSERT INTO entry VALUES (%d, randomblob(20))", id), "UPDATE counter SET n = n + 1")
				if err == nil && answer.Error == nil {
					mu.Lock()
					acknowledged[id] = true
					mu.Unlock()
				} else {
					time.Sleep(20 * time.Millisecond)
				}
			}
		})
	}
	done := func() int {
		mu.Lock()
		defer mu.Unlock()
		return len(acknowledged)
	}
	reach := func(most int) {
		await.True(t, fmt.Sprint(most, " rows"), func() bool { return done() >= most })
	}
	reach(60)
	leader := c.Leader()
	leader.Kill()
	before := done()
	reach(before + 60)
	leader.Start()
	reach(done() + 30)
	stop.Store(true)
	writers.Wait()
	if done() < before+60 {
		t.Fatalf("%d acknowledged before the leader died, %d in all", before, done())
	}
	c.Settle()
	for i, n := range c.Nodes {
		times := map[int]int{}
		for _, row := range n.MustSQL("SELECT id FROM entry") {
			times[int(row[0].(float64))]++
		}
		for id := range acknowledged {
			if times[id] != 1 {
				t.Errorf("node %d: %d was acknowledged and is there %d times", i, id, times[id])
			}
		}
		for id, count := range times {
			if count > 1 || !sent[id] {
				t.Errorf("node %d: %d is there %d times", i, id, count)
			}
		}
		if n := n.MustSQL("SELECT n FROM counter")[0][0].(float64); int(n) != len(times) {
			t.Errorf("node %d: the counter says %v, there are %d", i, n, len(times))
		}
	}
	t.Logf("%d sent, %d acknowledged", len(sent), len(acknowledged))
	c.Agree()
}

// TestTransactionsOfAllNodes: transactions that programs begin on any node come through at their first COMMIT, though all
// change the same table at once, as long as each looks at its own rows only.
func TestTransactionsOfAllNodes(t *testing.T) {
	t.Parallel()
	c := sqlCluster(t, 3)
	c.CreateDatabase("shop")
	c.Nodes[0].MustSQL("CREATE TABLE stock (id INTEGER PRIMARY KEY, n INTEGER, octets BLOB)", "INSERT INTO stock (id, n) VALUES (0, 0), (1, 0), (2, 0), (3, 0), (4, 0), (5, 0)")
	c.Settle()
	const each = 20
	var clients sync.WaitGroup
	for i := range 6 {
		clients.Go(func() {
			conn, err := c.Nodes[i%3].ConnectWhenThere("shop")
			if err != nil {
				t.Error(err)
				return
			}
			defer conn.Close(t.Context())
			for k := 1; k <= each; {
				_, failed, err := askSQL(conn, fmt.Sprintf("BEGIN; SELECT n, octets FROM stock WHERE id = %d; UPDATE stock SET n = %d, octets = x'00ff%02x' WHERE id = %d; COMMIT", i, k, k, i))
				switch {
				case err != nil:
					t.Error(err)
					return
				case failed == nil:
					k++
				case !slices.Contains(unavailable, failed.Code):
					t.Errorf("node %d: %v", i%3, failed)
					return
				default:
					askSQL(conn, "ROLLBACK")
				}
			}
		})
	}
	clients.Wait()
	if rows := c.Nodes[0].MustSQL("SELECT min(n), max(n) FROM stock"); fmt.Sprint(rows) != fmt.Sprintf("[[%d %d]]", each, each) {
		t.Errorf("%v", rows)
	}
	c.Agree()
}
