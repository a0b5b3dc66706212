package cluster

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
	"trivet/test/internal/slowdisk"
)

// TestPausesCauseNoElection runs alone, because other tests would lengthen its pauses.
func TestPausesCauseNoElection(t *testing.T) {
	need.Long(t, "make pauses")
	length, err := time.ParseDuration(cmp.Or(os.Getenv("TRIVET_PAUSES"), "10m"))
	if err != nil {
		t.Fatal(err)
	}

	c := startCheapMachines(t)
	before, err := c.Leader().Status()
	if err != nil {
		t.Fatal(err)
	}

	// In ten minutes, each node pauses about every 30 s, and a long transaction takes as long.
	interval := min(30*time.Second, length/6)
	ctx, cancel := context.WithTimeout(t.Context(), length)
	defer cancel()

	var loads sync.WaitGroup
	for i, n := range c.Nodes {
		for name, step := range map[string]func() error{
			"pauses":             pausing(ctx, n, i, interval),
			"deliveries":         delivering(n),
			"IMAP appends":       appending(n),
			"short transactions": transacting(t, n, 0),
			"long transactions":  transacting(t, n, interval),
		} {
			loads.Go(func() { repeatUntilDone(ctx, t, fmt.Sprintf("node %d, %s", i+1, name), step) })
		}
	}
	loads.Wait()

	c.Agree()
	if after, err := c.Leader().Status(); err != nil || after.Term != before.Term {
		t.Errorf("there were %d elections, want none; %v", after.Term-before.Term, err)
	}
}

// startCheapMachines starts three nodes with the settings of set-up, 10 to 30 ms apart, each on a slow disk.
func startCheapMachines(t *testing.T) *harness.Cluster {
	c := &harness.Cluster{T: t, Options: harness.ClusterOptions{More: []string{"sql"},
		Data: func(int) string { return filepath.Join(slowdisk.New(t, 5*time.Millisecond), "data") }}}
	for i := range 3 {
		c.Options.RoundTrip = time.Duration(i+1) * 10 * time.Millisecond
		c.Add()
	}

	c.Nodes[0].Command(password, "account", "add", "ann@"+domain, "--password-stdin")
	c.Nodes[0].Command("", "database", "add", "shop", "--dialect", "postgresql")
	c.Nodes[0].Command("", "sql", "-d", "shop", "-c", "CREATE TABLE sale (id bigserial PRIMARY KEY, item text)")
	c.Settle()
	return c
}

// repeatUntilDone takes up to five steps a second, and fails the test if one fails.
func repeatUntilDone(ctx context.Context, t *testing.T, name string, step func() error) {
	steps, failures := 0, 0
	for ; ctx.Err() == nil; time.Sleep(200 * time.Millisecond) {
		steps++
		if err := step(); err != nil {
			failures++
			t.Errorf("%s: %v", name, err)
		}
	}
	t.Logf("%s: %d of %d failed", name, failures, steps)
}

func pausing(ctx context.Context, n *harness.Node, worker int, interval time.Duration) func() error {
	random := harness.WorkerRandom(worker)
	return func() error {
		select {
		case <-ctx.Done():
		case <-time.After(interval/2 + time.Duration(random.Int64N(int64(interval)))):
			n.Signal(syscall.SIGSTOP)
			time.Sleep(time.Duration(100+random.IntN(401)) * time.Millisecond)
			n.Signal(syscall.SIGCONT)
		}
		return nil
	}
}

func delivering(n *harness.Node) func() error {
	count := 0
	return func() error {
		count++
		token := fmt.Sprint(harness.Port(n.At("smtp")), "-", count)
		return n.Inbound(harness.Stranger, harness.DAVAnn, harness.PlainMessage(harness.Stranger, harness.DAVAnn, token))
	}
}

func appending(n *harness.Node) func() error {
	const message = "Subject: draft\r\n\r\nText\r\n"
	session := n.RawIMAP("ann")
	return func() error {
		if reply := session.Command("APPEND INBOX {%d+}\r\n%s", len(message), message); !session.Succeeded(reply) {
			return fmt.Errorf("%s", reply)
		}
		return nil
	}
}

// transacting returns a step that writes in a transaction once a second, for the given time.
func transacting(t *testing.T, n *harness.Node, length time.Duration) func() error {
	conn, err := n.ConnectWhenThere("shop")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close(context.Background()) })

	const insert = "INSERT INTO sale (item) VALUES ('tea')"
	run := func(sql string) error { return conn.Exec(t.Context(), sql).Close() }

	return func() error {
		err := run("BEGIN; " + insert)
		for began := time.Now(); err == nil && time.Since(began) < length; err = run(insert) {
			time.Sleep(time.Second)
		}
		if err != nil {
			_ = run("ROLLBACK") // the first error tells more
			return err
		}
		return run("COMMIT")
	}
}
