package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"trivet/internal/testkit/await"
	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// shortHeartbeats is the last release in which an absent heartbeat meant 250 ms. It now means one second.
const shortHeartbeats = "6eea31f"

// removeHeartbeat makes the node.toml of a stopped node like one that 0.6.0 or an earlier release wrote.
func removeHeartbeat(n *harness.Node) {
	n.T.Helper()
	file := filepath.Join(n.Data, "node.toml")
	text, err := os.ReadFile(file)
	if err != nil {
		n.T.Fatal(err)
	}

	text = regexp.MustCompile(`(?m)^heartbeat *=.*\n`).ReplaceAll(text, nil)
	if err := os.WriteFile(file, text, 0o600); err != nil {
		n.T.Fatal(err)
	}
}

// lead makes n the leader. Unlike [harness.Cluster.HandOver], it does not wait for writes to cease.
func lead(n *harness.Node) {
	n.T.Helper()
	await.Success(n.T, "the transfer", func() error {
		s := statusOf(n)
		if s.Leader == s.Node {
			return nil
		}

		_, err := n.Try("", "cluster", "transfer", s.Node)
		return err
	})
}

// TestUpgradeWithDifferingHeartbeats upgrades nodes without a heartbeat in node.toml, while clients write
// at all of them. One node leads again after each restart, so that a leader of either release gets one
// and two followers of the other. It is not parallel: other tests would stall a node for over 250 ms.
func TestUpgradeWithDifferingHeartbeats(t *testing.T) {
	old := earlierBinary(t, shortHeartbeats)
	for turn, name := range []string{"leader first", "leader in the middle", "leader last"} {
		t.Run(name, func(t *testing.T) {
			c := startOldCluster(t, old)
			c.Restart(c.Nodes, removeHeartbeat)
			leader := c.Nodes[turn]
			c.HandOver(leader)
			load := startLoad(c, c.Nodes, allWriters...)

			for _, n := range c.Nodes {
				load.avoiding(n, func() { upgradeInPlace(n) })
				lead(leader)
				load.advance(20)
			}
			load.finish()
		})
	}
}

// virtualAddress is three machines with keepalived, and a fourth for clients.
type virtualAddress struct {
	*harness.Cluster
	t       *testing.T
	net     *harness.Network
	address string
}

// TestUpgradeBehindKeepalived keeps the configuration that was generated for a heartbeat of 250 ms.
// The address stays where it is while another node is upgraded, and no write to it is refused. Later it
// still follows a leader that goes silent, although the election now outlasts the health checks.
// It is not parallel: other tests would stall a node for over 250 ms.
func TestUpgradeBehindKeepalived(t *testing.T) {
	need.Program(t, "curl")
	network := harness.NewNetwork(t, 4)
	v := &virtualAddress{Cluster: &harness.Cluster{T: t}, t: t, net: network, address: network.Addr(9)}
	v.install(earlierBinary(t, shortHeartbeats))

	clients := &harness.Node{T: t, Netns: network.Namespace(3), Listen: map[string]string{"smtp": v.address + ":25"}}
	holder := v.awaitHolder(clients)
	load := startLoad(v.Cluster, []*harness.Node{clients}, delivering)

	for _, n := range v.Nodes {
		if n == holder {
			continue
		}

		lead(n)
		upgradeInPlace(n)
		lead(n)
		load.advance(60) // longer than two failed checks
		if holders := v.holders(); !slices.Equal(holders, []*harness.Node{holder}) {
			t.Fatalf("the address has left a node that stayed up; %d nodes have it", len(holders))
		}
	}

	load.avoiding(clients, func() {
		holder.Stop()
		v.awaitHolder(clients, holder)
		holder.Binary = ""
	})
	holder.Start()
	v.configuration(holder, "fall 4") // the heartbeat has changed, and the running configuration is outdated
	load.advance(20)

	var plugIn func()
	load.avoiding(clients, func() {
		silent := v.awaitHolder(clients)
		lead(silent)
		plugIn = network.Unplug(slices.Index(v.Nodes, silent))
		v.awaitHolder(clients, silent)
	})
	load.advance(20)

	load.stop()
	plugIn()
	load.finish()
}

// install sets up three nodes of the binary old without a heartbeat, and starts keepalived beside each.
func (v *virtualAddress) install(old string) {
	for i := range 3 {
		n := &harness.Node{T: v.t, Binary: old, Netns: v.net.Namespace(i), Data: filepath.Join(v.t.TempDir(), "data"),
			Listen: map[string]string{"smtp": ":25", "imap": ":143", "http": ":80", "cluster": v.net.Addr(i) + ":7000"},
			// All clients have one address, and they connect far more often than people do.
			Flags: []string{"--connection-rate=0", "--command-rate=0", "--greeting-delay=0", "--virtual-address", v.address}}
		if i == 0 {
			n.SetUp()
		} else {
			v.Join(n)
		}

		removeHeartbeat(n)
		v.Nodes = append(v.Nodes, n)
		n.Start()
		v.t.Cleanup(n.Stop)
	}
	prepareForLoad(v.Cluster)

	home := harness.NewClient(v.t, "keepalived")
	for i, n := range v.Nodes {
		file := home.Write(fmt.Sprint(i), v.configuration(n, "fall 2"))
		daemon := home.Start("ip", "netns", "exec", n.Netns, "keepalived", "--dont-fork", "--log-console", "--no-syslog",
			"--vrrp", "--use-file", file, "--pid", file+".pid", "--vrrp_pid", file+".vrrp")
		v.t.Cleanup(func() {
			daemon.End(syscall.SIGTERM)
			if v.t.Failed() {
				v.t.Logf("keepalived on machine %d:\n%s", i+1, daemon.Printed())
			}
		})
	}
}

// configuration returns the keepalived.conf that a node generates, which must have the text want.
func (v *virtualAddress) configuration(n *harness.Node, want string) string {
	v.t.Helper()
	recipe := decode[struct{ Configuration string }](v.t, n.Command("", "cluster", "failover", "keepalived", v.address))
	harness.WantAll(v.t, recipe.Configuration, want)
	return recipe.Configuration
}

// holders returns the nodes whose machines have the address.
func (v *virtualAddress) holders() []*harness.Node {
	return slices.DeleteFunc(slices.Clone(v.Nodes), func(n *harness.Node) bool {
		addresses := harness.Client{T: v.t}.Run("ip", "-n", n.Netns, "address")
		return !strings.Contains(string(addresses), v.address+"/")
	})
}

// awaitHolder waits until the clients reach one ready node at the address, which is none of except.
func (v *virtualAddress) awaitHolder(clients *harness.Node, except ...*harness.Node) (holder *harness.Node) {
	v.t.Helper()
	await.True(v.t, "one node with the address", func() bool {
		holders := v.holders()
		if len(holders) != 1 || slices.Contains(except, holders[0]) {
			return false
		}

		holder = holders[0]
		return holder.Ready() && harness.Answers(clients.At("smtp"))
	})
	return holder
}
