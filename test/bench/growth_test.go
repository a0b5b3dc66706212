package bench

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"trivet/internal/testkit/freeport"
	"trivet/test/internal/harness"
)

// TestGrowth measures the same jobs on two states that differ by a factor of ten. TRIVET_SCALE
// names a directory that keeps them, and TRIVET_SCALE_MESSAGES the size of the larger one.
// Otherwise it runs once on a small state, to check the results of the jobs.
func TestGrowth(t *testing.T) {
	t.Parallel()
	most, err := strconv.Atoi(cmp.Or(os.Getenv("TRIVET_SCALE_MESSAGES"), "10000000"))
	if err != nil || most < 100_000 {
		t.Fatal("TRIVET_SCALE_MESSAGES must be a number from 100000")
	}
	dir, accounts, sizes := os.Getenv("TRIVET_SCALE"), 1000, []int{most / 10, most}
	if dir == "" {
		dir, accounts, sizes = t.TempDir(), 5, []int{5000}
	}
	for _, messages := range sizes {
		t.Run(strconv.Itoa(messages), func(t *testing.T) {
			data := filepath.Join(dir, fmt.Sprint("mail-", messages))
			g := growth{filledNode(t, data, accounts, messages), accounts}
			g.awaitIndex(200)
			for _, path := range []string{"state/mail.db", "state/packs", "local"} {
				t.Logf("%-40s %d MB", path, harness.DiskUse(filepath.Join(data, path))/1e6)
			}
			g.restart()
			g.serve()
			g.backUp()
			g.measure("verify, with the audit's checksum", func() { lengthy(g.Node, "verify") })
			g.join()
		})
	}
}

// growth measures jobs on a filled node.
type growth struct {
	*harness.Node
	accounts int
}

// patiently waits for a condition for as long as the node runs.
func patiently(n *harness.Node, condition func() bool) {
	for begun := time.Now(); !condition(); time.Sleep(max(harness.Backoff(begun), time.Since(begun)/50)) {
		if n.Gone() {
			n.T.Fatalf("the node on %s has exited", n.Data)
		}
	}
}

// awaitIndex waits until the search index lacks fewer than the given number of messages.
func (g growth) awaitIndex(waiting int) {
	patiently(g.Node, func() bool { return g.Metric("trivet_search_waiting_messages") < waiting })
}

// measure logs the elapsed time of a job, and the node's processor time and peak memory.
func (g growth) measure(job string, do func()) {
	g.ResetPeak()
	before, begun := g.CPU(), time.Now()
	do()
	logCost(g.Node, job, begun, before)
}

func logCost(n *harness.Node, job string, begun time.Time, cpuBefore time.Duration) {
	n.T.Logf("%-40s %9.3f s %8.2f s of processor %5d MiB", job, time.Since(begun).Seconds(),
		(n.CPU() - cpuBefore).Seconds(), n.PeakMemory()>>20)
}

// deliver sends a new message of 5 kB to each account.
func (g growth) deliver() {
	mails, seed := make([]harness.Mail, g.accounts), uint64(time.Now().UnixNano())
	for i := range mails {
		mails[i] = harness.NewMail(seed+uint64(i), 5000, growthUser(i)+"@"+domain)
	}
	harness.SendAll(g.T, g.At("smtp"), 10, mails)
}

func (g growth) restart() {
	g.deliver()
	g.Kill()
	begun := time.Now()
	g.Start()
	logCost(g.Node, "start after kill -9", begun, 0)
	g.awaitIndex(200 + g.accounts)
	logCost(g.Node, "the same, until the index is open", begun, 0)
}

func (g growth) serve() {
	sessions := make([]*harness.RawIMAP, min(20, g.accounts))
	g.measure(fmt.Sprint(len(sessions), " logins with SELECT"), func() {
		for i := range sessions {
			sessions[i] = g.RawIMAP(growthUser(i))
		}
	})
	for _, search := range []struct{ what, keys, want string }{
		{"a rare word", "BODY xylophone", "* SEARCH 8\r\n"},
		{"a common word in 50", "1:50 BODY invoice", "* SEARCH "},
	} {
		g.measure(fmt.Sprint(len(sessions), " searches for ", search.what), func() {
			for _, s := range sessions {
				if got := s.Command("SEARCH %s", search.keys); !bytes.Contains(got, []byte(search.want)) {
					g.T.Errorf("SEARCH %s: %.200s", search.keys, got)
				}
			}
		})
	}
	for _, s := range sessions {
		s.Close()
	}
	g.measure(fmt.Sprint(g.accounts, " deliveries"), g.deliver)
}

func (g growth) backUp() {
	to := g.Data + ".backup"
	defer os.RemoveAll(to)
	var added []int64
	for _, job := range []string{"first backup", "backup after such deliveries"} {
		g.deliver()
		g.measure(job, func() {
			var b struct{ New int64 }
			out, cpu := lengthy(g.Node, "backup", to)
			if err := json.Unmarshal(out, &b); err != nil {
				g.T.Fatal(err)
			}
			added = append(added, b.New)
			g.T.Logf("%-40s %.1f MB, %.2f s of processor in the command", job, float64(b.New)/1e6,
				cpu.Seconds())
		})
	}
	if added[1] == 0 || added[1] > added[0]/2 {
		g.T.Errorf("the backups added %v bytes", added)
	}
}

// join adds a node that does not vote, and removes it again.
func (g growth) join() {
	n := &harness.Node{T: g.T, Data: g.Data + ".joined", Listen: harness.UsualListeners(g.T)}
	n.Listen["cluster"] = freeport.Addr(g.T)
	defer os.RemoveAll(n.Data)
	(&harness.Cluster{T: g.T, Nodes: []*harness.Node{g.Node}}).Join(n, "--replica")
	defer n.Stop()
	g.measure("a node joins: the leader", func() {
		begun := time.Now()
		n.Launch()
		patiently(n, n.Ready)
		logCost(n, "a node joins: that node", begun, 0)
	})
	last := growthUser(g.accounts-1) + "@" + domain
	want := messageCounts(g.Node)[last]
	n.Wait("complete", func() bool { return messageCounts(n)[last] == want })
	status, err := n.Status()
	if err != nil {
		g.T.Fatal(err)
	}
	g.Command("", "cluster", "remove", status.Node)
}
