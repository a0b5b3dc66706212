package test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

// listedDatabase is one of `trivet database list --json`.
type listedDatabase struct {
	Bytes      int64  `json:"bytes"`
	Version    uint64 `json:"version"`
	Quarantine string `json:"quarantine"`
	Behind     string `json:"behind"`
}

func (n *node) listedDatabase() listedDatabase {
	n.t.Helper()
	var list []listedDatabase
	if err := json.Unmarshal(n.command("", "database", "list"), &list); err != nil || len(list) != 1 {
		n.t.Fatalf("%d databases: %v", len(list), err)
	}
	return list[0]
}

// TestUnappliableChange has nodes fail at a change of a database. If all do, that database is
// quarantined, alike on all, until it is restored; if one does, it gets another copy. Mail goes on.
func TestUnappliableChange(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, "ann")
	c.nodes[0].command("", "database", "create", "shop")
	c.nodes[0].mustSQL("CREATE TABLE t (a)", "INSERT INTO t VALUES (1)")
	version := c.nodes[0].listedDatabase().Version
	seed := uint64(0)
	deliver := func() {
		t.Helper()
		seed++
		began := time.Now()
		sendAll(t, c.leader().at("smtp"), 1, []mail{newMail(seed, 2000, "ann@"+domain)})
		t.Logf("a message is delivered in %s", time.Since(began))
	}

	// A change is tried once more by itself: so it fails twice.
	c.failing(c.nodes, "TRIVET_FAILPOINT=storage.database.apply=eio@1-2")
	if answer, err := c.nodes[0].sql("INSERT INTO t VALUES (2)"); err == nil && answer.Error == nil {
		t.Error("a change that no node has was acknowledged")
	}
	deliver()
	for i, n := range c.nodes {
		n.wait("quarantining the database", func() bool { return n.listedDatabase().Quarantine != "" })
		n.wait("done with its copy", func() bool { return n.listedDatabase().Behind == "" })
		if d := n.listedDatabase(); d.Version != version {
			t.Errorf("node %d has version %d, not %d", i, d.Version, version)
		}
		n.tellsOfQuarantine()
	}
	c.nodes[1].command("", "database", "restore", "shop")
	c.settle()
	for i, n := range c.nodes {
		if got := n.mustSQL("SELECT a FROM t"); fmt.Sprint(got) != "[[1]]" {
			t.Errorf("restored on node %d: %v", i, got)
		}
	}
	c.nodes[2].mustSQL("INSERT INTO t VALUES (3)")
	c.agree()

	one := c.nodes[1]
	c.failing([]*node{one}, "TRIVET_FAILPOINT=storage.database.apply=eio@1-2")
	answer, err := c.nodes[0].sql("INSERT INTO t VALUES (4)")
	if c.leader() != one && (err != nil || answer.Error != nil) {
		t.Errorf("a change that two nodes have: %v %+v", err, answer.Error)
	}
	deliver()
	one.mustSQL("SELECT a FROM t WHERE a = 4")
	c.agree()
	for i, n := range c.nodes {
		if got := n.mustSQL("SELECT a FROM t"); fmt.Sprint(got) != "[[1] [3] [4]]" {
			t.Errorf("node %d: %v", i, got)
		}
	}
	one.stop()
	for _, line := range []string{"cannot write to this node", "current again"} {
		if !strings.Contains(one.log.String(), line) {
			t.Errorf("the node did not repair itself: its log lacks %q", line)
		}
	}
}

// TestBrowserQuarantine finds a database that is quarantined in the administration, and restores it.
func TestBrowserQuarantine(t *testing.T) {
	t.Parallel()
	n, _ := newTLSNode(t, "--resolver", "off")
	n.command("", "database", "create", "shop")
	n.command("", "sql", "-d", "shop", "-c", "CREATE TABLE t (a)")
	n.stop()
	n.env = []string{"TRIVET_FAILPOINT=storage.database.apply=eio@1-2"}
	n.start()
	if _, err := n.try("", "sql", "-d", "shop", "-c", "INSERT INTO t VALUES (1)"); err == nil {
		t.Error("a change that no node has was acknowledged")
	}
	n.wait("done with its copy", func() bool { d := n.listedDatabase(); return d.Quarantine != "" && d.Behind == "" })
	b := newBrowser(t, n)
	b.open("/admin/databases")
	b.logIn("admin@"+domain, password)
	b.text("Quarantined")
	b.shots("admin-databases-quarantine")
	b.open("/admin/databases/shop")
	b.text("input/output error")
	b.shots("admin-database-quarantine")
	b.do("restore", chromedp.Click("main button.primary[value=shop]"))
	b.gone("input/output error")
	n.command("", "sql", "-d", "shop", "-c", "INSERT INTO t VALUES (1)")
}

// failing starts nodes again with a variable in their environment.
func (c *cluster) failing(nodes []*node, env string) {
	c.t.Helper()
	c.settle() // or a node that is behind fails at an earlier change
	c.restart(nodes, func(n *node) { n.env = []string{env} })
}

// restart stops nodes, does something to each, and starts them together: they may need each other.
func (c *cluster) restart(nodes []*node, meanwhile func(*node)) {
	c.t.Helper()
	for _, n := range nodes {
		n.stop()
		meanwhile(n)
	}
	for _, n := range nodes {
		n.launch()
	}
	for _, n := range nodes {
		n.wait("ready", n.ready)
	}
	c.settle()
}

// tellsOfQuarantine fails the test unless whoever looks, or asks for the database, is told why.
func (n *node) tellsOfQuarantine() {
	n.t.Helper()
	const next = "trivet database restore shop"
	answer, err := n.sql("SELECT * FROM t")
	if err != nil || answer.Error == nil || answer.Error.State != "XX001" ||
		!strings.Contains(answer.Error.Message, "input/output error") {
		n.t.Errorf("over HTTP: %v %+v", err, answer.Error)
	}
	_, err = n.try("", "sql", "-d", "shop", "-c", "SELECT * FROM t")
	if err == nil || !strings.Contains(err.Error(), next) {
		n.t.Errorf("over PostgreSQL's protocol: %v", err)
	}
	out, _ := n.try("", "doctor", "--offline") // it fails for what it finds
	if !strings.Contains(string(out), next) {
		n.t.Errorf("doctor: %s", out)
	}
	if count := n.metric("trivet_databases_quarantined"); count != 1 {
		n.t.Errorf("the metrics count %v", count)
	}
}
