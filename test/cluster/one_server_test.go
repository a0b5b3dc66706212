package cluster

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"trivet/internal/testkit/freeport"
	"trivet/test/internal/harness"
)

// A trio is three machines. Only the first is given rules, a name and listeners, and only at first.
type trio struct {
	*testing.T
	nodes  [3]harness.Office
	ports  []string // the cluster addresses, sorted, so that the first machine founds
	secret string   // a file, also for the administrator's password
}

const (
	trioListeners = "smtp=127.0.0.1:0,imap=127.0.0.1:0"
	trioRules     = " --submission-messages 50 --empty-trash-after 720h --max-message-size 9MiB"
	trioName      = " --service-name mail.test.example"
)

func newTrio(t *testing.T) *trio {
	c := &trio{T: t, secret: filepath.Join(t.TempDir(), "secret")}
	c.choosePorts()
	for i := range c.nodes {
		c.nodes[i] = harness.Office{Node: &harness.Node{T: t, Data: t.TempDir()}}
		t.Cleanup(c.nodes[i].Stop)
	}

	c.nodes[0].Must(os.WriteFile(c.secret, []byte("0123456789abcdefghijklmnopqrstuvwxyz"), 0o600))
	return c
}

func (c *trio) choosePorts() {
	c.ports = []string{freeport.Addr(c.T), freeport.Addr(c.T), freeport.Addr(c.T)}
	slices.Sort(c.ports)
}

func (c *trio) launch(i int, verb, flags string) {
	c.nodes[i].Verb, c.nodes[i].Flags = verb, strings.Fields(flags+" --hostname "+machineName(i))
	c.nodes[i].Launch()
}

func (c *trio) founding() string {
	return " --admin admin@test.example --admin-password-file " + c.secret + " --listen " + trioListeners + trioRules
}

func (c *trio) startMember(i int, flags string) {
	c.launch(i, "start", fmt.Sprintf("--members %s --cluster-secret-file %s --cluster-address %s%s%s",
		strings.Join(c.ports, ","), c.secret, c.ports[i], trioName, flags))
}

// join needs --listen, because the machines share the default port for the cluster.
func (c *trio) join(i int, inviter harness.Office) {
	token := inviter.Value(inviter.Run("cluster invite"), "token")
	c.nodes[i].Run("cluster join " + token + " --listen " + trioListeners + ",sql=127.0.0.1:0,cluster=" + c.ports[i])
	c.launch(i, "serve", "")
}

// settle waits until the first nodes vote, and know each other's names.
func (c *trio) settle(count int) {
	for _, n := range c.nodes[:count] {
		n.Wait("one of a healthy cluster", func() bool {
			out, _ := n.Try("", "cluster", "status")
			text := string(out)
			return strings.Count(text, `"ready":true`) == count+1 && strings.Count(text, `"host":`) == count &&
				strings.Contains(text, fmt.Sprintf(`"voters":%d`, count))
		})
	}
}

func (c *trio) wantSettings() {
	c.settle(3)
	for _, n := range c.nodes {
		n.Run("account limit admin@test.example", `"messages":50,"recipients":70`)
		n.Run("policy list", `"720h`, `"9MiB"`)
		n.Run("cluster status", `"service_name":"mail.test.example"`)

		status, err := n.Status()
		n.Must(err)
		if got := fmt.Sprint(slices.Sorted(maps.Keys(status.Listen))); got != "[cluster imap smtp sql]" {
			c.Errorf("%s listens for %s, want cluster, imap, smtp and sql", status.Node, got)
		}

		file, err := os.ReadFile(filepath.Join(n.Data, "node.toml"))
		n.Must(err)
		if !bytes.Contains(file, []byte("heartbeat = '1s'")) || bytes.Contains(file, []byte("message")) {
			c.Errorf("%s has the file %s; want the heartbeat, and no rule for users", status.Node, file)
		}
	}
}

// wipeEach checks the settings at first, and after each node has lost its data and has returned.
func (c *trio) wipeEach(bringBack func(i int)) {
	c.nodes[1].Run("policy set submission-recipients 70")
	c.wantSettings()

	for i, n := range c.nodes {
		n.Stop()
		n.Must(os.RemoveAll(n.Data))
		bringBack(i)
		c.wantSettings()
	}
}

// wipeMembers is wipeEach for a cluster with a description, where the choices for a name outlast its node.
func (c *trio) wipeMembers() {
	c.settle(3)
	for _, n := range c.nodes {
		n.Run("listen sql 127.0.0.1:0")
	}
	c.nodes[0].Run("cluster prefer " + machineName(2))

	c.wipeEach(func(i int) { c.startMember(i, "") })
	last := c.nodes[2]
	last.Until("cluster prefer", `"preferred":"`+last.Value(last.Run("cluster status"), "node"))
}

func TestClustersHaveTheSameSettings(t *testing.T) {
	t.Parallel()
	t.Run("join", func(t *testing.T) {
		t.Parallel()
		c := newTrio(t)
		c.nodes[0].Run("setup admin@test.example --resolver off --listen " + trioListeners + ",sql=127.0.0.1:0,cluster=" + c.ports[0] + trioRules + trioName)
		c.launch(0, "serve", "")
		c.settle(1)
		c.join(1, c.nodes[0])
		c.join(2, c.nodes[0])
		c.settle(3)

		c.wipeEach(func(i int) {
			other := c.nodes[(i+1)%3]
			other.Wait("rid of the wiped node", func() bool {
				_, err := other.Try("", "cluster", "remove", fmt.Sprint("mx", i+1))
				return err == nil
			})
			c.join(i, other)
		})
	})

	t.Run("start", func(t *testing.T) {
		t.Parallel()
		c := newTrio(t)
		c.startMember(0, c.founding())
		c.startMember(1, trioRules) // as from a shared compose file
		c.startMember(2, "")
		c.wipeMembers()
	})

	t.Run("growing", func(t *testing.T) {
		t.Parallel()
		c := newTrio(t)
		first := c.nodes[0]
		c.launch(0, "start", c.founding())
		c.settle(1)
		first.Stop()

		c.startMember(0, "")
		c.settle(1)
		first.Until("status", "this cluster has no node at "+c.ports[1])
		c.startMember(1, "")
		c.startMember(2, "")
		c.wipeMembers()
	})
}

func TestMembersMoveAndAreLost(t *testing.T) {
	t.Parallel()
	c := newTrio(t)
	first := c.nodes[0]
	c.startMember(0, c.founding())
	c.startMember(1, "")
	c.startMember(2, "")
	c.settle(3)

	for _, n := range c.nodes {
		n.Stop()
	}
	c.choosePorts()
	for i := range c.nodes {
		c.startMember(i, " --listen cluster="+c.ports[i])
	}
	c.settle(3)

	first.Run("cluster name post.test.example")
	first.Until("status", "mail.test.example is ignored")
	first.Run("backup schedule " + t.TempDir())
	c.nodes[2].Run("backup restore-test --every 24h")

	first.Run("alert set --every 1s")
	c.nodes[2].Stop()
	first.Until("alert show", "Alert: node "+machineName(2))

	c.nodes[1].Stop()
	first.Until("cluster status", `"leader":""`)
	first.Run("spam settings") // it is declared as a change, but writes nothing
	first.Refuses("policy set quota-notice off", "no leader is known to this node")

	first.Stop()
	first.Run("cluster recover --yes-the-other-nodes-are-lost", "its restore tests now run on node mx1-")
}
