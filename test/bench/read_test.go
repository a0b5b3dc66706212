package bench

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/test/internal/harness"
)

// BenchmarkReadConsistency compares a prepared point read with the default consistency and with session.
// Its metric default/session is the ratio of their times, measured in alternating rounds.
func BenchmarkReadConsistency(b *testing.B) {
	start := func(size int) *harness.Cluster {
		c := harness.StartCluster(b, size, harness.ClusterOptions{More: []string{"sql"}})
		c.Nodes[0].Command("", "database", "add", "shop", "--dialect", "postgresql")
		c.Nodes[0].Command("", "sql", "-d", "shop", "-c",
			"CREATE TABLE t (id integer PRIMARY KEY, n integer); INSERT INTO t VALUES (1, 7)")
		c.Settle()
		return c
	}

	lone, three := start(1), start(3)
	for _, place := range []struct {
		name string
		node *harness.Node
	}{{"lone", lone.Nodes[0]}, {"leader", three.Leader()}, {"follower", followerOf(three)}} {
		for _, clients := range []int{1, 16} {
			b.Run(fmt.Sprintf("%s/clients=%d", place.name, clients), func(b *testing.B) {
				compareConsistencies(b, place.node, clients)
			})
		}
	}
}

func compareConsistencies(b *testing.B, n *harness.Node, clients int) {
	const readsInRound = 400
	byDefault := pointReaders(b, n, clients, "")
	local := pointReaders(b, n, clients, "SET trivet.consistency = session")

	var defaultTime, localTime time.Duration
	for b.Loop() {
		defaultTime += timeReads(b, byDefault, readsInRound)
		localTime += timeReads(b, local, readsInRound)
	}

	reads := float64(b.N * readsInRound)
	b.ReportMetric(float64(defaultTime.Microseconds())/reads, "µs/default")
	b.ReportMetric(float64(localTime.Microseconds())/reads, "µs/session")
	b.ReportMetric(float64(defaultTime)/float64(localTime), "default/session")
}

// pointReaders returns connections that have run setup, and have prepared the statement "read".
func pointReaders(b *testing.B, n *harness.Node, clients int, setup string) (conns []*pgconn.PgConn) {
	for range clients {
		conn, err := n.ConnectSQL("shop")
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() { conn.Close(context.Background()) })

		if err := conn.Exec(b.Context(), setup).Close(); err != nil {
			b.Fatal(err)
		}
		if _, err := conn.Prepare(b.Context(), "read", "SELECT n FROM t WHERE id = 1", nil); err != nil {
			b.Fatal(err)
		}
		conns = append(conns, conn)
	}
	return conns
}

// timeReads returns how long the connections need for a number of reads together.
func timeReads(b *testing.B, conns []*pgconn.PgConn, reads int64) time.Duration {
	var done atomic.Int64
	var clients sync.WaitGroup
	began := time.Now()
	for _, conn := range conns {
		clients.Go(func() {
			for done.Add(1) <= reads {
				if err := conn.ExecPrepared(context.Background(), "read", nil, nil, nil).Read().Err; err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	clients.Wait()
	return time.Since(began)
}
