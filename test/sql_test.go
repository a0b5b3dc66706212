package test

import (
	"fmt"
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

// TestSQLByPostgreSQLProtocol commits one transaction, rolls one back, and reads the result by HTTP.
func TestSQLByPostgreSQLProtocol(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 1, harness.ClusterOptions{More: []string{"sql"}})
	c.CreateDatabase("shop")
	conn, err := c.Nodes[0].ConnectSQL("shop")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	for _, sql := range []string{
		"CREATE TABLE item (name TEXT)",
		"BEGIN; INSERT INTO item VALUES ('kept'); COMMIT",
		"BEGIN; INSERT INTO item VALUES ('dropped'); ROLLBACK",
	} {
		if err := conn.Exec(t.Context(), sql).Close(); err != nil {
			t.Fatalf("%s: %v", sql, err)
		}
	}
	if rows := fmt.Sprint(c.Nodes[0].MustSQL("SELECT name FROM item")); rows != "[[kept]]" {
		t.Errorf("the table has %s", rows)
	}
}
