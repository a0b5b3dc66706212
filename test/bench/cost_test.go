package bench

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strconv"
	"testing"

	"trivet/auth"
	"trivet/internal/testkit/await"
	"trivet/internal/testkit/freeport"
	"trivet/internal/testkit/sqlcount"
	"trivet/node"
	"trivet/node/config"
	"trivet/node/datadir"
	"trivet/storage"
	"trivet/test/internal/harness"
)

// cost counts the work of an operation without a clock. bytes are allocated, and written ones are passed
// to system calls, by the client too.
type cost struct{ bytes, statements, entries, written uint64 }

// TestCostOfMail bounds one delivery, FETCH and STORE on a whole node. If a change needs more,
// measure it with make benchrelease before you raise a bound. The test is not parallel, because it
// counts for the whole process.
func TestCostOfMail(t *testing.T) {
	sqlcount.Start()
	n := startInProcess(t)
	var numbers serials
	for _, kind := range []struct {
		name  string
		first uint64 // seed
		bound cost
	}{
		{"delivery of text", 0, cost{bytes: 100_000, statements: 30, entries: 1, written: 100_000}},
		{"delivery of HTML", 1, cost{bytes: 125_000, statements: 30, entries: 1, written: 100_000}},
	} {
		t.Run(kind.name, func(t *testing.T) {
			l, err := newLoad()
			if err != nil {
				t.Fatal(err)
			}
			defer l.close()
			d := newSending(&numbers, n.user)
			for i := range variants { // each from a sender that the account does not know
				d.compose(i, kind.first+2*uint64(i), n.user)
			}
			if err := l.connect(n.smtp, d, "EHLO "+clientName); err != nil {
				t.Fatal(err)
			}
			n.checkCost(t, kind.bound, func() {
				if _, err := l.run(1, patience); err != nil {
					t.Fatal(err)
				}
			})
		})
	}
	c := (&benched{addr: n.imap, user: n.user, secret: password}).dial(t)
	defer c.Close()
	c.do(t, "SELECT INBOX")
	t.Run("FETCH of a message", func(t *testing.T) {
		number := 0
		n.checkCost(t, cost{bytes: 11_000, statements: 4, written: 7_000}, func() {
			number++ // one that is in no cache
			c.do(t, fmt.Sprintf("FETCH %d (UID FLAGS ENVELOPE BODYSTRUCTURE BODY.PEEK[])", number))
		})
	})
	t.Run("FETCH of a list", func(t *testing.T) {
		n.checkCost(t, cost{bytes: 26_000, statements: 0, written: 30_000}, func() {
			c.do(t, fmt.Sprintf("FETCH 1:%d (UID FLAGS ENVELOPE)", 2*variants))
		})
	})
	t.Run("STORE on all", func(t *testing.T) {
		round := 0
		n.checkCost(t, cost{bytes: 7_500, statements: 9, entries: 1, written: 27_000}, func() {
			c.do(t, fmt.Sprintf(`STORE 1:* %cFLAGS.SILENT (\Flagged)`, "+-"[round%2]))
			round++
		})
	})
	t.Run("1 MB", func(t *testing.T) { n.checkLargeMessages(t, c) })
	t.Run("delivery of a script", func(t *testing.T) {
		smtp := greet(t, n.smtp)
		defer smtp.Close()
		n.awaitCost(t, cost{bytes: 60_000, statements: 27, entries: 1, written: 100_000}, func() {
			smtp.mail(t, n.user, []byte("From: "+sender(0)+"\r\nSubject: Alarm\r\n\r\nOpen\r\n"))
		})
	})
}

func (n inProcess) checkLargeMessages(t *testing.T, imap *benchConn) {
	smtp := greet(t, n.smtp)
	defer smtp.Close()

	raw, serial := withFile(1_000_000, n.user), 0
	size := uint64(len(raw))
	next := func() []byte {
		serial++
		copy(raw[len(raw)-40:], fmt.Sprintf("%06d", serial))
		return raw
	}

	t.Run("delivery", func(t *testing.T) {
		n.checkCost(t, cost{bytes: 2 * size, statements: 125, entries: 12, written: 4 * size}, func() { smtp.mail(t, n.user, next()) })
	})
	t.Run("APPEND", func(t *testing.T) {
		n.checkCost(t, cost{bytes: 2 * size, statements: 125, entries: 12, written: 3 * size}, func() { imap.append(t, next()) })
	})
	t.Run("FETCH", func(t *testing.T) {
		n.awaitCost(t, cost{bytes: 12_000, statements: 16, written: size + 1000}, func() { imap.do(t, "FETCH * BODY.PEEK[]") })
	})
	t.Run("with checkpoints and new segments", func(t *testing.T) {
		// Filling each segment of the log with zeros would add 0.76 in every round. A first round alone can be 0.5 higher.
		const messages, client, bound, rounds = 100, 1, 4, 3
		for range rounds {
			before := ioCounter(t, os.Getpid(), "wchar")
			for range messages {
				smtp.mail(t, n.user, next())
			}

			got := float64(ioCounter(t, os.Getpid(), "wchar")-before)/float64(messages*size) - client
			if t.Logf("%.2f bytes written for each byte", got); got <= bound {
				return
			}
		}
		t.Errorf("want at most %v", bound)
	})
}

// inProcess is a node that runs in the test's process, with all filters and a resolver.
type inProcess struct {
	*node.Node
	smtp, imap, user string
}

func startInProcess(t *testing.T) inProcess {
	n := inProcess{smtp: freeport.Addr(t), imap: freeport.Addr(t), user: "admin@" + domain}
	settings, dir := config.Default(), datadir.Dir(t.TempDir())
	settings.Node, settings.Resolver = "one", config.Text(senderDNS(t))
	settings.Listen = config.ListenMap{config.ListenSMTP: n.smtp, config.ListenIMAP: n.imap,
		config.ListenHTTP: freeport.Addr(t)}
	verifier, err := auth.NewVerifier(password)
	if err != nil {
		t.Fatal(err)
	}
	admin := node.FirstAdmin{NewAccount: storage.NewAccount{Address: n.user, Admin: true, Verifier: verifier}}
	if err := node.SetUp(t.Context(), dir, admin, domain, "", settings); err != nil {
		t.Fatal(err)
	}
	n.Node, err = node.Open(t.Context(),
		node.Options{Dir: dir, Settings: settings, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ready, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		if err := n.Serve(ctx, func() { close(ready) }); err != nil {
			t.Errorf("serve = %v", err)
		}
	}()
	t.Cleanup(func() {
		cancel()
		<-ended
		if err := n.Close(); err != nil {
			t.Errorf("close = %v", err)
		}
	})
	select {
	case <-ready:
	case <-ended:
		t.FailNow()
	}
	return n
}

func (n inProcess) checkCost(t *testing.T, bound cost, operation func()) {
	if err := n.compareCost(t, bound, operation); err != nil {
		t.Error(err)
	}
}

// awaitCost is checkCost for a small operation after large messages, whose indexing and checkpoints can outlast all runs.
func (n inProcess) awaitCost(t *testing.T, bound cost, operation func()) {
	await.Success(t, "a cost within its bound", func() error { return n.compareCost(t, bound, operation) })
}

// compareCost compares the least cost of several runs of an operation with a bound. Background work
// and empty pools only add to a run.
func (n inProcess) compareCost(t *testing.T, bound cost, operation func()) error {
	least := cost{math.MaxUint64, math.MaxUint64, math.MaxUint64, math.MaxUint64}
	for range variants {
		written := ioCounter(t, os.Getpid(), "wchar")
		before := n.costSoFar()
		operation()
		after := n.costSoFar()
		least.bytes = min(least.bytes, after.bytes-before.bytes)
		least.statements = min(least.statements, after.statements-before.statements)
		least.entries = min(least.entries, after.entries-before.entries)
		least.written = min(least.written, ioCounter(t, os.Getpid(), "wchar")-written)
	}
	t.Logf("%+v", least)
	if least.bytes > bound.bytes || least.statements > bound.statements || least.entries != bound.entries ||
		least.written > bound.written {
		return fmt.Errorf("the cost is %+v, the bound %+v", least, bound)
	}
	if least.statements == 0 && bound.statements > 0 || least.written == 0 {
		return errors.New("no statement or no write was counted")
	}
	return nil
}

func (n inProcess) costSoFar() cost {
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	return cost{bytes: memory.TotalAlloc, statements: sqlcount.Statements(), entries: n.Store.Machine().Applied()}
}

// TestCostOfInitialization bounds what the packages allocate before main, which every command and
// every node pays for all features. Use lazyregexp or sync.OnceValue to stay below it.
func TestCostOfInitialization(t *testing.T) {
	t.Parallel()
	const bound = 5_500_000
	cmd := exec.Command(harness.Binary, "version")
	cmd.Env = append(os.Environ(), "GODEBUG=inittrace=1")
	trace, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, trace)
	}
	sum := 0
	for _, found := range regexp.MustCompile(`(?m)^init trivet/.* (\d+) bytes`).FindAllSubmatch(trace, -1) {
		bytes, _ := strconv.Atoi(string(found[1]))
		sum += bytes
	}
	if sum == 0 || sum > bound {
		t.Errorf("Trivet's packages allocate %d bytes, the bound is %d; see GODEBUG=inittrace=1", sum, bound)
	}
}
