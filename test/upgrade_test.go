package test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"trivet/internal/testkit/need"
)

// newestLevel is storage.Level.
const newestLevel = 11

// TestUpgrade runs nodes of each release beside nodes of this one. It builds the releases from the
// Git history, or the commit in TRIVET_UPGRADE_FROM; TRIVET_OLD_BINARY names a binary instead.
func TestUpgrade(t *testing.T) {
	t.Parallel()
	if old := os.Getenv("TRIVET_OLD_BINARY"); old != "" {
		upgradeFrom(t, old)
		return
	}
	commits := strings.Fields(os.Getenv("TRIVET_UPGRADE_FROM"))
	if len(commits) == 0 {
		for _, r := range releases {
			commits = append(commits, r.commit)
		}
	}
	for _, commit := range commits {
		t.Run(commit, func(t *testing.T) {
			t.Parallel()
			upgradeFrom(t, buildEarlier(t, commit))
		})
	}
}

func upgradeFrom(t *testing.T, old string) {
	t.Run("mixed", func(t *testing.T) { mixedCluster(t, old) })
	t.Run("rolling", func(t *testing.T) { rollingUpgrade(t, old) })
	t.Run("truncated log", func(t *testing.T) {
		c := startCluster(t, 3, clusterOptions{binary: old}, "ann")
		n, mails := c.divergeLeader()
		n.start()
		c.checkTruncated(n, mails, "")
	})
}

// mixedCluster has a new node join two old ones. Under a leader of either release every node
// changes mail, mailboxes, the directory and a database, and all have the same state.
func mixedCluster(t *testing.T, old string) {
	c := startCluster(t, 2, clusterOptions{binary: old}, "ann")
	c.options.binary = ""
	c.add()
	c.settle()
	c.createDatabase("shop")
	c.nodes[0].mustSQL("CREATE TABLE t (name PRIMARY KEY)")
	var mails []mail
	for round, leader := range []*node{c.nodes[2], c.nodes[1]} {
		c.handOver(leader)
		for i, n := range c.nodes {
			name := fmt.Sprintf("user%d%d", round, i)
			n.command(password, "account", "add", name+"@"+domain, "--password-stdin")
			some := append(mailsTo("ann", 2, 3000), mailsTo("ann", 1, 700_000)...)
			mails = append(mails, some...)
			sendAll(t, n.at("smtp"), 2, append(some, mailsTo(name, 4, 1000)...))
			r := n.rawIMAP(name)
			r.must("CREATE Work", "COPY 1 Work", "MOVE 2 Trash", `STORE 1 +FLAGS (\Deleted $Done)`,
				"EXPUNGE", "RENAME Work Done")
			r.Close()
			n.mustSQL("REPLACE INTO t VALUES ('" + name + "')")
		}
		c.settle()
	}
	for i, n := range c.nodes {
		n.checkInbox("ann", mails)
		if got := fmt.Sprint(n.mustSQL("SELECT count(*) FROM t")); got != "[[6]]" {
			t.Errorf("node %d counts %s rows", i, got)
		}
	}
	// Checksums compare only within one schema, so the new release opens what the old one applied.
	c.restart(c.nodes[:2], func(n *node) { n.binary = "" })
	c.agree()
}

// handOver makes a node the leader.
func (c *cluster) handOver(to *node) {
	c.t.Helper()
	to.wait("the leader", func() bool {
		s, err := to.status()
		if err == nil && s.Leader != s.Node {
			_, _ = to.try("", "cluster", "transfer", s.Node) // asked again if it fails
		}
		return err == nil && s.Leader == s.Node
	})
	c.settle()
}

// rollingUpgrade replaces the binary of three nodes, as `trivet upgrade` tells it to,
// while mail comes in at all of them. Nothing is lost, and what only the new
// release knows can be used once all three run it, and not before.
func rollingUpgrade(t *testing.T, old string) {
	c := startCluster(t, 3, clusterOptions{binary: old}, "ann", "bob")
	before := 0
	c.nodes[0].wait("at the level of the old release", func() bool {
		s, err := c.nodes[0].status()
		before = s.Level
		return err == nil && before >= 2
	})
	stop := make(chan struct{})
	var wg sync.WaitGroup
	sent := &outbox{}
	for worker := range 3 {
		wg.Go(func() {
			c.keepSending(worker, []string{"ann", "bob"}, sent, 10*time.Millisecond, stop)
		})
	}
	next, finish := c.beginUpgrade()
	for i := range c.nodes {
		n := next()
		n.stop()
		n.binary = ""
		n.start()
		acknowledged := len(sent.all())
		n.wait("taking mail beside the others", func() bool {
			return len(sent.all()) > acknowledged+50
		})
		s, err := n.status()
		if err != nil {
			t.Fatal(err)
		}
		if i < 2 && s.Level != before {
			t.Errorf("with %d of 3 nodes upgraded the level went from %d to %d", i+1, before, s.Level)
		}
	}
	checkWayBack(t, old, finish())
	close(stop)
	wg.Wait()
	for _, n := range c.nodes {
		n.wait("at the newest level", func() bool {
			s, err := n.status()
			return err == nil && s.Level == newestLevel
		})
	}
	c.settle()
	mails := sent.all()
	for _, n := range c.nodes {
		n.checkInbox("ann", mails)
		n.checkInbox("bob", mails)
	}
	c.agree()
	t.Logf("%d messages", len(mails))
	if len(mails) == 0 {
		t.Error("no mail came in")
	}
}

// buildEarlier builds the binary of an earlier commit.
func buildEarlier(t *testing.T, commit string) string {
	t.Helper()
	need.FullRun(t)
	if exec.Command(need.Program(t, "git"), "cat-file", "-e", commit+"^{commit}").Run() != nil {
		need.Missing(t, "the Git history", "git fetch --unshallow")
	}
	dir := t.TempDir()
	if err := run("earlier/checkout", commit, dir); err != nil {
		t.Fatal(err)
	}
	binary := filepath.Join(dir, "earlier-trivet")
	build := exec.Command("go", "build", "-o", binary, "./cmd/trivet")
	build.Dir = dir
	build.Env = append(os.Environ(), "CGO_ENABLED=0", "GOFLAGS=-buildvcs=false -trimpath", "PWD="+dir)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v %s", commit, err, out)
	}
	return binary
}
