package bench

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// TestBenchOutbox sends equal signed messages to a local sink, by SMTP submission and by one INSERT each.
func TestBenchOutbox(t *testing.T) {
	need.Long(t, "make benchoutbox")
	count := harness.Number(t, "TRIVET_BENCH_SIZE", 2000)
	s := harness.NewMailShop(t)
	raw, _ := benchMessage(2, "ann@far.example")
	_, body, _ := strings.Cut(string(raw), "\r\n\r\n")
	for _, dialect := range []string{"postgresql", "sqlite"} {
		d := s.Create(dialect, dialect)
		s.Command("", "account", "limit", d.Address, "--messages", "0", "--recipients", "0")
		measure(s, "SMTP", count, func() func() error {
			c := &submitter{addr: s.At("submissions"), user: d.Address, to: "ann@far.example"}
			t.Cleanup(c.close)
			return c.send
		})
		measure(s, "INSERT, "+dialect, count, func() func() error {
			conn := s.Connect(dialect).Conn
			if _, err := conn.Prepare(t.Context(), "send", harness.OutboxInsert("ann", "Measured", "text", "$1"), nil); err != nil {
				t.Fatal(err)
			}
			return func() error {
				return conn.ExecPrepared(t.Context(), "send", [][]byte{[]byte(body)}, nil, nil).Read().Err
			}
		})
		d.Yields("SELECT DISTINCT state FROM mail_outbox", "delivered")
	}
}

// measure logs the rate of eight clients, and the time from the acknowledgement of a lone message to
// its arrival.
func measure(s harness.MailShop, name string, count int, connect func() (send func() error)) {
	const clients, lone = 8, 21
	want := len(s.Far.Got())
	arrive := func(more int) {
		want += more
		for began, got := time.Now(), 0; got < want; time.Sleep(time.Millisecond) {
			s.Far.Mu.Lock()
			got = len(s.Far.Messages)
			s.Far.Mu.Unlock()
			if time.Since(began) > patience {
				s.T.Fatalf("%s: %d of %d messages", name, got, want)
			}
		}
	}
	repeat := func(send func() error, times int) {
		for range times {
			if err := send(); err != nil {
				s.T.Error(err)
			}
		}
	}
	var all sync.WaitGroup
	began, cpu := time.Now(), s.CPU()
	for range clients {
		send := connect()
		all.Go(func() { repeat(send, count/clients) })
	}
	all.Wait()
	arrive(count / clients * clients)
	rate, each := float64(count)/time.Since(began).Seconds(), (s.CPU()-cpu)/time.Duration(count)
	send, times := connect(), make([]time.Duration, lone)
	for i := range times {
		time.Sleep(100 * time.Millisecond)
		repeat(send, 1)
		began := time.Now()
		arrive(1)
		times[i] = time.Since(began).Round(time.Millisecond)
	}
	slices.Sort(times)
	s.T.Logf("%-18s %5.0f messages/s, %v of CPU each; alone: median %v, longest %v",
		name, rate, each, times[lone/2], times[lone-1])
}
