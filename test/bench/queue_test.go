package bench

import (
	"fmt"
	"net"
	"os"
	"sync"
	"testing"
	"time"

	"trivet/internal/testkit/freeport"
	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// outboundMessages is how many messages of 5 KB BenchmarkOutbound sends, by default.
const outboundMessages = 3000

// BenchmarkOutbound queues signed messages of 5 KB while nobody takes them, then
// starts Postfix's smtp-sink and measures until the last one has gone: on one node, and on three.
func BenchmarkOutbound(b *testing.B) {
	need.Program(b, "smtp-sink")
	for _, size := range []int{1, 3} {
		b.Run(fmt.Sprintf("nodes=%d", size), func(b *testing.B) {
			for range b.N {
				benchmarkOutbound(b, size)
			}
		})
	}
}

func benchmarkOutbound(b *testing.B, size int) {
	b.StopTimer() // what is measured is measured below
	w := harness.NewWorld(b)
	where := w.Address("sink.example")
	flags := append(w.Flags("one.example"), "--submission-messages", "0", "--submission-recipients", "0")
	c := &harness.Cluster{T: b, Options: harness.ClusterOptions{Flags: flags}}
	for range size {
		c.Add()
	}
	first := c.Nodes[0]
	first.Stop()
	first.Listen["submission"] = freeport.Addr(b)
	first.Flags = append(flags, "--listen", first.ListenFlag())
	first.Start()
	c.Settle()
	count := harness.Number(b, "TRIVET_BENCH_SIZE", outboundMessages)
	submitMany(b, first, "admin@"+domain, count)
	if t := first.Queue("--limit", "1").Totals; t.Due+t.Leased != count {
		b.Fatalf("%d messages are queued, of %d", t.Due+t.Leased, count)
	}
	arguments := []string{"-c", where, "1000"}
	if os.Getuid() == 0 {
		arguments = append([]string{"-u", "nobody"}, arguments...)
	}
	sink := need.Command(b, "smtp-sink", arguments...)
	if err := sink.Start(); err != nil {
		b.Fatal(err)
	}
	defer func() { sink.Process.Kill(); sink.Wait() }()
	first.Wait("answered by the sink", func() bool {
		conn, err := net.Dial("tcp", where)
		if err == nil {
			conn.Close()
		}
		return err == nil
	})
	began := time.Now()
	first.Long("queue", "retry", "--all")
	for t := first.Queue("--limit", "1").Totals; t.Due+t.Leased > 0; t = first.Queue("--limit", "1").Totals {
		time.Sleep(5 * time.Millisecond)
	}
	took := time.Since(began)
	b.ReportMetric(float64(count)/took.Seconds(), "messages/s")
	b.Logf("%d nodes: %d messages in %v, %.0f a second", size, count, took.Round(time.Millisecond), float64(count)/took.Seconds())
	for _, n := range c.Nodes {
		n.Stop()
	}
}

// submitMany submits messages of 5 KB over some connections.
func submitMany(b *testing.B, n *harness.Node, from string, count int) {
	b.Helper()
	jobs := make(chan int)
	var wg sync.WaitGroup
	for range 16 {
		wg.Go(func() {
			c, err := n.Login(from)
			if err != nil {
				b.Error(err)
				for range jobs { // so that nobody waits for us
				}
				return
			}
			defer c.Close()
			for i := range jobs {
				m := harness.NewMail(uint64(i), 5000, fmt.Sprintf("u%d@sink.example", i))
				if _, err := c.Post(from, append([]byte("From: <"+from+">\r\n"), withoutFrom(m.Raw)...), [2]string{" BODY=8BITMIME"}, m.To); err != nil {
					b.Error(err)
				}
			}
		})
	}
	for i := range count {
		jobs <- i
	}
	close(jobs)
	wg.Wait()
}

// withoutFrom is a message of [NewMail] without its first field.
func withoutFrom(raw []byte) []byte {
	for i, c := range raw {
		if c == '\n' {
			return raw[i+1:]
		}
	}
	return raw
}
