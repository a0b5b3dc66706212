package compat

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"trivet/node/datadir"
	"trivet/test/internal/harness"
)

// TestOldMembersRun tries today's binary beside the real ones of the releases that have a killed cluster. With
// TRIVET_STORE_KILLED=1 it stores those clusters anew; killedAt must then be set.
func TestOldMembersRun(t *testing.T) { // not parallel: it has the ports of TestKilledClustersOpen
	for _, commit := range killedCommits {
		r := releaseOf(commit)
		t.Run(commit+"/killed", func(t *testing.T) { upgradeKilled(t, r) })
		t.Run(commit+"/node by node", func(t *testing.T) { refuseNodeByNode(t, r) })
	}

	last := releaseOf(killedCommits[len(killedCommits)-1])
	t.Run(last.commit+"/blocked entry", func(t *testing.T) { skipOldEntry(t, last) })
}

func launchToday(nodes ...*harness.Node) {
	for _, n := range nodes {
		n.Binary = ""
	}
	launch(nodes...)
}

func upgradeKilled(t *testing.T, r release) {
	dir := t.TempDir()
	c := r.runOldCluster(t, dir)
	killInTurn(t, c)

	if os.Getenv("TRIVET_STORE_KILLED") != "" {
		if err := pack(dir, r.killedFile()); err != nil {
			t.Fatal(err)
		}
	}

	launchToday(c.Nodes...)
	wantKilledContents(t, c.Nodes...)
}

// refuseNodeByNode tries each way of bringing today's binary into a running cluster.
func refuseNodeByNode(t *testing.T, r release) {
	c := r.runOldCluster(t, t.TempDir())
	first, n := c.Nodes[0], c.Nodes[2]
	old := n.Binary
	first.Wait("aware of its peers", func() bool { return datadir.Dir(first.Data).Cluster().Has(datadir.PeersFile) })

	today := harness.Office{Node: &harness.Node{T: t, Data: first.Data}}
	today.Refuses("account set ann@"+domain+" --name Ann", "needs 0.7.0 or later")
	today.Refuses("upgrade "+harness.Binary, "stop all nodes")
	today.Run("upgrade --check "+harness.Binary, "stop all nodes", "with the binary of 0.7.0", "!does not answer")
	today.Run("backup " + t.TempDir())
	if r.commit != killedCommits[0] { // the first release has no such command
		harness.Office{Node: first}.Run("upgrade --check "+harness.Binary, "stop all nodes")
	}

	joiner := harness.Office{Node: &harness.Node{T: t, Data: filepath.Join(t.TempDir(), "data")}}
	token := today.Value(string(first.Command("", "cluster", "invite")), "token")
	joiner.Refuses("cluster join "+token, "runs a release before 0.7.0")

	n.Kill()
	today.Until("upgrade --check "+harness.Binary, "node "+idAt(first, n)+" does not answer")

	n.Binary = ""
	wantRefusedStart(t, n, first.Listen["cluster"]+" runs ")

	n.Binary = old
	n.Start()
	c.Agree()
}

var blockedEntry = regexp.MustCompile(`entry (\d+) of the log \(annotate\) cannot be applied`)

// skipOldEntry upgrades a cluster whose log is blocked by an entry, which also blocks the raise.
func skipOldEntry(t *testing.T, r release) {
	c := r.runOldCluster(t, t.TempDir(), "TRIVET_FAILPOINT=storage.annotate=eio")
	n := c.Nodes[0]
	ann := n.RawIMAP("ann")
	if reply := ann.Command(`SETMETADATA INBOX (/private/comment "x")`); ann.Succeeded(reply) {
		t.Fatalf("the entry was applied: %s", reply)
	}

	for _, n := range c.Nodes {
		n.Kill()
	}
	launchToday(c.Nodes...)
	for _, n := range c.Nodes {
		wantHeld(t, n, "cannot be applied")
	}

	index := blockedEntry.FindSubmatch(n.Command("", "cluster", "status"))[1]
	n.Command("", "cluster", "skip", string(index))
	c.Agree()
}
