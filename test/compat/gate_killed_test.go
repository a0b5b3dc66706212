package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"trivet/internal/testkit/freeport"
	"trivet/test/internal/harness"
)

// testdata/killed has a cluster of the first release, and one of the last below the minimum level. Their nodes were
// killed in turn, so their logs differ: n3 lacks the second half of the mail and rows, and only n1, which led,
// has a last change that was never acknowledged.
var killedCommits = []string{"8e84b96", "d10c326"}

// killedAt is shortly after they were stored. Their nodes run by that clock, so that no certificate expires.
var killedAt = time.Date(2027, 1, 9, 20, 0, 0, 0, time.UTC)

// killedPort is the index of a release's port on which n1 listens.
const killedPort = 7

const killedMailCount = 12

func killedMails() (mails []harness.Mail) {
	for i := range killedMailCount {
		mails = append(mails, harness.NewMail(uint64(i), 300+i*i*100, "ann@"+domain))
	}
	return mails
}

func releaseOf(commit string) release {
	return releases[slices.IndexFunc(releases, func(r release) bool { return r.commit == commit })]
}

func (r release) killedFile() string { return filepath.Join("testdata", "killed", r.commit+".tar.zst") }

// killedNode describes node i of a release's cluster.
func (r release) killedNode(t *testing.T, dir string, i int) *harness.Node {
	n := &harness.Node{T: t, Data: filepath.Join(dir, fmt.Sprint("n", i+1)),
		Listen: map[string]string{"cluster": r.address(killedPort + i)}}
	for _, name := range []string{"smtp", "imap", "http"} {
		n.Listen[name] = freeport.Addr(t)
	}

	n.Flags = []string{"--listen", n.ListenFlag()}
	t.Cleanup(n.Stop)
	return n
}

// unpackKilled returns the killed cluster, with node i below dirs[i]. Unless asCopy is set, its nodes do not notice that
// their files are copies.
func (r release) unpackKilled(t *testing.T, asCopy bool, dirs ...string) *harness.Cluster {
	clock := filepath.Join(t.TempDir(), "clock")
	if err := os.WriteFile(clock, []byte(time.Until(killedAt).String()), 0o600); err != nil {
		t.Fatal(err)
	}

	c := &harness.Cluster{T: t}
	for i := range 3 {
		if i >= len(dirs) {
			dirs = append(dirs, t.TempDir())
		}

		n := r.killedNode(t, dirs[i], i)
		n.Env = []string{"TRIVET_CLOCK_FILE=" + clock}
		unpack(t, r.killedFile(), dirs[i], filepath.Base(n.Data))
		c.Nodes = append(c.Nodes, n)

		if !asCopy {
			if err := os.RemoveAll(filepath.Join(n.Data, "stamp")); err != nil {
				t.Fatal(err)
			}
		}
	}
	return c
}

// wantKilledContents fails the test unless each node has all that the killed cluster has acknowledged, and takes more.
func wantKilledContents(t *testing.T, nodes ...*harness.Node) {
	t.Helper()
	for _, n := range nodes {
		n.Wait("ready", n.Ready)
	}

	c := &harness.Cluster{T: t, Nodes: nodes}
	c.Settle()
	for _, n := range nodes {
		n.CheckInbox("ann", killedMails())
		harness.Office{Node: n}.Has(string(n.Command("", "sql", "-d", "shop", "-c", "SELECT sum(a) AS sum FROM t")), `"sum":3`)
	}

	last := nodes[len(nodes)-1]
	last.Command("", "sql", "-d", "shop", "-c", "INSERT INTO t VALUES (4)")
	harness.SendAll(t, last.At("smtp"), 1, harness.MailsTo("admin", 1, 1000))
	c.Agree()
}

// runOldCluster starts three nodes of a release, with the account ann and the database shop.
func (r release) runOldCluster(t *testing.T, dir string, env ...string) *harness.Cluster {
	c, binary := &harness.Cluster{T: t}, earlierBinary(t, r.commit)
	for i := range 3 {
		n := r.killedNode(t, dir, i)
		n.Binary, n.Env = binary, env
		if i == 0 {
			n.SetUp()
		} else {
			c.Join(n)
		}
		c.Nodes = append(c.Nodes, n)
		n.Start()
	}

	c.Settle()
	c.HandOver(c.Nodes[0])
	c.Nodes[0].Command(password, "account", "add", "ann@"+domain, "--password-stdin")
	c.Nodes[0].Command("", "database", "create", "shop") // the name that all releases know
	c.Nodes[0].Command("", "sql", "-d", "shop", "-c", "CREATE TABLE t (a)")
	return c
}

// killInTurn makes the changes that [wantKilledContents] expects, and kills the nodes meanwhile.
func killInTurn(t *testing.T, c *harness.Cluster) {
	leader, mails := c.Nodes[0], killedMails()
	harness.SendAll(t, leader.At("smtp"), 1, mails[:len(mails)/2])
	leader.Command("", "sql", "-d", "shop", "-c", "INSERT INTO t VALUES (1)")
	c.Settle()
	c.Nodes[2].Kill()

	harness.SendAll(t, leader.At("smtp"), 1, mails[len(mails)/2:])
	leader.Command("", "sql", "-d", "shop", "-c", "INSERT INTO t VALUES (2)")

	admin := leader.RawIMAP("admin")
	c.Nodes[1].Signal(syscall.SIGSTOP)
	if reply := admin.Command("CREATE Unacknowledged"); admin.Succeeded(reply) {
		t.Fatalf("a change without a majority got %s", reply)
	}
	c.Nodes[1].Kill()
	leader.Kill()
}
