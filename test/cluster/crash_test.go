package cluster

import (
	"fmt"
	"math"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"trivet/internal/testkit/seeds"
	"trivet/raft"
	"trivet/storage"
	"trivet/test/internal/harness"
)

// TestKilledAtRandom sends 2,000 messages of 1 KB to 5 MB over 20 connections
// while the process is killed 20 times, and started again each time. Senders
// retry as real ones do. Every message is there exactly once, byte for byte.
func TestKilledAtRandom(t *testing.T) {
	t.Parallel()
	messages, kills := 2000, 20
	accounts := []string{"ann", "bob", "cy"}
	n := harness.NewNode(t, accounts...)
	random := seeds.Rand(2)
	mails := make([]harness.Mail, messages)
	for i := range mails {
		mails[i] = harness.NewMail(uint64(i), randomSize(random), accounts[i%len(accounts)]+"@"+domain)
	}
	sent := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		harness.SendAll(t, n.At("smtp"), 20, mails)
		close(sent)
	})
	for range kills {
		select {
		case <-sent: // the rest of the kills meet an idle server
		case <-time.After(time.Duration(random.IntN(1200)) * time.Millisecond):
		}
		n.Kill()
		n.Start()
	}
	wg.Wait()
	for _, a := range accounts {
		n.CheckInbox(a, mails)
	}
	n.Verify()
	t.Logf("%d messages, %d kills", messages, kills)
}

// sitesOfOthers are not reached by mail and rows that come in: [TestSkipEntry] and [TestUnappliableChange] are about them.
var sitesOfOthers = []string{"storage.annotate", "storage.database.read"}

// TestKilledAtEverySite kills the process at each named point around an fsync
// or a commit, the first time it gets there and later, and lets senders finish
// after a restart. Small files make the rare steps frequent.
func TestKilledAtEverySite(t *testing.T) {
	t.Parallel()
	prepared := &harness.Node{T: t, Data: t.TempDir(), Listen: harness.UsualListeners(t)}
	prepared.Command(password, "setup", "admin@"+domain, "--password-stdin",
		"--listen", prepared.ListenFlag(), "--log-keep", "1MiB", "--log-snapshot", "1MiB",
		"--pack-size", "2MiB", "--housekeeping", "100ms")
	prepared.Start()
	prepared.Command(password, "account", "add", "ann@"+domain, "--password-stdin")
	prepared.Command("", "database", "add", "books", "--dialect", "auto")
	prepared.Command("", "sql", "-d", "books", "-c", "CREATE TABLE entry (n)")
	prepared.Stop()
	for _, site := range append(raft.Sites(), storage.Sites()...) {
		if slices.Contains(sitesOfOthers, site) {
			continue
		}
		later := 7
		if strings.HasPrefix(site, "raft.stable.") {
			later = 3 // only the election at the start gets there
		}
		for _, at := range []int{1, later} {
			t.Run(fmt.Sprintf("%s@%d", site, at), func(t *testing.T) {
				t.Parallel()
				n := copyFor(prepared, t)
				n.Env = []string{fmt.Sprintf("TRIVET_FAILPOINT=%s=kill@%d", site, at)}
				n.Launch()
				var rows []int
				var writer sync.WaitGroup
				if strings.HasPrefix(site, "storage.database.") {
					writer.Go(func() { rows = insertUntilGone(n) })
				}
				reached, mails := sendUntilGone(n)
				writer.Wait()
				if at == 1 && !reached {
					t.Errorf("the site was never reached")
				}
				n.Env = nil
				if !reached {
					n.Stop()
				}
				n.Start()
				harness.SendAll(t, n.At("smtp"), 5, mails) // those that were taken are known already
				n.CheckInbox("ann", mails)
				checkRows(n, rows)
				n.Verify()
			})
		}
	}
}

// copyFor returns a node with a copy of a stopped one's data, and ports of its own.
func copyFor(n *harness.Node, t *testing.T) *harness.Node {
	t.Helper()
	c := &harness.Node{T: t, Data: filepath.Join(t.TempDir(), "data"), Listen: harness.UsualListeners(t)}
	if err := harness.Run(n.T, "cp", "-a", n.Data, c.Data); err != nil {
		t.Fatal(err)
	}
	hideCopy(c)
	c.Flags = []string{"--listen", c.ListenFlag()}
	t.Cleanup(c.Stop)
	return c
}

// insertUntilGone adds rows to a database, one after another, and returns those
// that were acknowledged.
func insertUntilGone(n *harness.Node) (acknowledged []int) {
	for i := range 30 {
		if _, err := n.Try("", "sql", "-d", "books", "-c", fmt.Sprintf("INSERT INTO entry VALUES (%d)", i)); err == nil {
			acknowledged = append(acknowledged, i)
		}
		if n.Gone() {
			break
		}
	}
	return acknowledged
}

// checkRows finds every acknowledged row, and no row twice.
func checkRows(n *harness.Node, acknowledged []int) {
	n.T.Helper()
	out := n.Command("", "sql", "-d", "books", "-c", "SELECT n, count(*) FROM entry GROUP BY n")
	for _, i := range acknowledged {
		if !strings.Contains(string(out), fmt.Sprintf(`{"n":%d,"count":1}`, i)) {
			n.T.Errorf("row %d was acknowledged and is not there once: %s", i, out)
		}
	}
}

// mailForSites is enough mail to reach every site. Making it takes longer than most runs.
var mailForSites = sync.OnceValue(func() (mails []harness.Mail) {
	for i := range 400 {
		size := 2000
		if i%2 == 0 {
			size = 300_000
		}
		mails = append(mails, harness.NewMail(uint64(i), size, "ann@"+domain))
	}
	return mails
})

// sendUntilGone sends mail until the process has ended, or for long enough for
// any site to be reached. It returns what was begun to be sent.
func sendUntilGone(n *harness.Node) (gone bool, mails []harness.Mail) {
	mails = mailForSites()
	var next atomic.Int64
	var wg sync.WaitGroup
	for range 5 {
		wg.Go(func() {
			for !n.Gone() {
				c, err := harness.DialSMTP(n.At("smtp"))
				if err != nil {
					time.Sleep(5 * time.Millisecond)
					continue
				}
				for {
					i := next.Add(1) - 1
					if i >= int64(len(mails)) {
						c.Close()
						return
					}
					if c.Send(mails[i]) != nil {
						break
					}
				}
				c.Close()
			}
		})
	}
	wg.Wait()
	return n.Gone(), mails[:min(next.Load(), int64(len(mails)))]
}

// randomSize is between 1 KB and 5 MB: most are small, one in ten is not.
func randomSize(random *rand.Rand) int {
	top := 32e3
	if random.IntN(10) == 0 {
		top = 5e6
	}
	return int(1000 * math.Exp(random.Float64()*math.Log(top/1000)))
}
