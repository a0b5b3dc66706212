package cluster

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

// TestUnappliableChange has nodes fail at a change of a database. If all do, that database is
// quarantined, alike on all, until it is restored; if one does, it gets another copy. Mail goes on.
func TestUnappliableChange(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3, "ann")
	c.Nodes[0].Command("", "database", "add", "shop", "--dialect", "auto")
	c.Nodes[0].MustSQL("CREATE TABLE t (a)", "INSERT INTO t VALUES (1)")
	version := c.Nodes[0].ListedDatabase().Version
	seed := uint64(0)
	deliver := func() {
		t.Helper()
		seed++
		began := time.Now()
		harness.SendAll(t, c.Leader().At("smtp"), 1, []harness.Mail{harness.NewMail(seed, 2000, "ann@"+domain)})
		t.Logf("a message is delivered in %s", time.Since(began))
	}

	// A change is tried once more by itself: so it fails twice.
	failing(c, c.Nodes, "TRIVET_FAILPOINT=storage.database.apply=eio@1-2")
	if answer, err := c.Nodes[0].SQL("INSERT INTO t VALUES (2)"); err == nil && answer.Error == nil {
		t.Error("a change that no node has was acknowledged")
	}
	deliver()
	for i, n := range c.Nodes {
		n.Wait("quarantining the database", func() bool { return n.ListedDatabase().Quarantine != "" })
		n.Wait("done with its copy", func() bool { return n.ListedDatabase().Behind == "" })
		if d := n.ListedDatabase(); d.Version != version {
			t.Errorf("node %d has version %d, not %d", i, d.Version, version)
		}
		tellsOfQuarantine(n)
	}
	c.Nodes[1].Command("", "database", "restore", "shop")
	c.Settle()
	for i, n := range c.Nodes {
		if got := n.MustSQL("SELECT a FROM t"); fmt.Sprint(got) != "[[1]]" {
			t.Errorf("restored on node %d: %v", i, got)
		}
	}
	c.Nodes[2].MustSQL("INSERT INTO t VALUES (3)")
	c.Agree()

	one := c.Nodes[1]
	failing(c, []*harness.Node{one}, "TRIVET_FAILPOINT=storage.database.apply=eio@1-2")
	answer, err := c.Nodes[0].SQL("INSERT INTO t VALUES (4)")
	if c.Leader() != one && (err != nil || answer.Error != nil) {
		t.Errorf("a change that two nodes have: %v %+v", err, answer.Error)
	}
	deliver()
	one.MustSQL("SELECT a FROM t WHERE a = 4")
	c.Agree()
	for i, n := range c.Nodes {
		if got := n.MustSQL("SELECT a FROM t"); fmt.Sprint(got) != "[[1] [3] [4]]" {
			t.Errorf("node %d: %v", i, got)
		}
	}
	one.Stop()
	for _, line := range []string{"cannot write to this node", "current again"} {
		if !strings.Contains(one.Log.String(), line) {
			t.Errorf("the node did not repair itself: its log lacks %q", line)
		}
	}
}

// TestBrowserQuarantine finds a database that is quarantined in the administration, and restores it.
func TestBrowserQuarantine(t *testing.T) {
	t.Parallel()
	n, _ := harness.NewTLSNode(t, "--resolver", "off")
	n.Command("", "database", "add", "shop", "--dialect", "auto")
	n.Command("", "sql", "-d", "shop", "-c", "CREATE TABLE t (a)")
	n.Stop()
	n.Env = []string{"TRIVET_FAILPOINT=storage.database.apply=eio@1-2"}
	n.Start()
	if _, err := n.Try("", "sql", "-d", "shop", "-c", "INSERT INTO t VALUES (1)"); err == nil {
		t.Error("a change that no node has was acknowledged")
	}
	n.Wait("done with its copy", func() bool { d := n.ListedDatabase(); return d.Quarantine != "" && d.Behind == "" })
	b := browser.New(t, n)
	b.Open("/admin/databases")
	b.LogIn("admin@"+domain, password)
	b.Text("Quarantined")
	b.Shots("admin-databases-quarantine")
	b.Open("/admin/databases/shop")
	b.Text("input/output error")
	b.Shots("admin-database-quarantine")
	b.Do("restore", browser.Click("main button.primary[value=shop]"))
	b.Gone("input/output error")
	n.Command("", "sql", "-d", "shop", "-c", "INSERT INTO t VALUES (1)")
}

// failing starts nodes again with a variable in their environment.
func failing(c *harness.Cluster, nodes []*harness.Node, env string) {
	c.T.Helper()
	c.Settle() // or a node that is behind fails at an earlier change
	c.Restart(nodes, func(n *harness.Node) { n.Env = []string{env} })
}

// tellsOfQuarantine fails the test unless whoever looks, or asks for the database, is told why.
func tellsOfQuarantine(n *harness.Node) {
	n.T.Helper()
	const next = "trivet database restore shop"
	answer, err := n.SQL("SELECT * FROM t")
	if err != nil || answer.Error == nil || answer.Error.State != "XX001" ||
		!strings.Contains(answer.Error.Message, "input/output error") {
		n.T.Errorf("over HTTP: %v %+v", err, answer.Error)
	}
	_, err = n.Try("", "sql", "-d", "shop", "-c", "SELECT * FROM t")
	if err == nil || !strings.Contains(err.Error(), next) {
		n.T.Errorf("over PostgreSQL's protocol: %v", err)
	}
	out, _ := n.Try("", "doctor", "--offline") // it fails for what it finds
	if !strings.Contains(string(out), next) {
		n.T.Errorf("doctor: %s", out)
	}
	if count := n.Metric("trivet_databases_quarantined"); count != 1 {
		n.T.Errorf("the metrics count %v", count)
	}
}
