package cluster

import (
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"trivet/test/internal/harness"
)

// defaultMachine returns a machine of the network whose node will listen on the default ports.
func defaultMachine(t *testing.T, network *harness.Network, i int) harness.Office {
	return harness.Office{Node: &harness.Node{T: t, Data: t.TempDir(), Netns: network.Namespace(i),
		Listen: map[string]string{"smtp": "127.0.0.1:25", "imap": "127.0.0.1:143",
			"http": "127.0.0.1:80", "sql": "127.0.0.1:5432"}}}
}

func TestDefaultSetupGrowsWithoutRestart(t *testing.T) {
	t.Parallel()
	network := harness.NewNetwork(t, 3)
	c := &harness.Cluster{T: t}
	start := func(n harness.Office) {
		n.Start()
		t.Cleanup(n.Stop)
		c.Nodes = append(c.Nodes, n.Node)
		c.Settle()
	}
	firewall := func(verb string, i int) {
		network.Must("-n " + network.Namespace(i) + " rule " + verb + " sport 7000 blackhole")
	}
	first := defaultMachine(t, network, 0)
	first.Run("setup admin@" + domain + " --password-stdin")
	start(first)
	first.Run("database add --dialect auto shop --owner admin@" + domain)
	page := first.Caller(t)
	page.URL = "http://localhost"
	page.Client.Transport = first.Transport()
	page.Enter("admin", harness.Password)

	shown := page.Showing(http.StatusOK, "is now open", "/admin/cluster", "do", "invite")
	join := regexp.MustCompile(`cluster join [^<\s]+`).FindString(shown) + " --hostname mx2." + domain
	second := defaultMachine(t, network, 1)
	blocked := func(i int) string { return "the firewall of " + network.Addr(i) + " allows TCP port 7000" }
	firewall("add", 0)
	second.Refuses(join, blocked(0))
	firewall("del", 0)
	firewall("add", 1)
	second.Run(join, blocked(1)) // only a warning
	firewall("del", 1)
	start(second)

	page.Showing(http.StatusOK, "It is open on", "/admin/cluster", "do", "listen", "name", "sql")
	third := defaultMachine(t, network, 2)
	third.Run("cluster join " + second.Value(second.Run("cluster invite"), "token") +
		" --strict --hostname mx3." + domain)
	start(third)
	settings, err := os.ReadFile(filepath.Join(third.Data, "node.toml"))
	third.Must(err)
	third.Has(string(settings), "heartbeat = '1s'")
	connectAll := func() {
		for _, n := range c.Nodes {
			conn, err := n.ConnectWhenThere("shop")
			first.Must(err)
			conn.Close(t.Context())
		}
	}
	connectAll()
	page.Until("/admin/cluster", "IN MX 10 mx3."+domain)
	first.Has(page.Until("/admin/cluster", "1 more may fail"), `"row">mx2.`+domain, ">leader<", ">Lag<")
	page.Showing(http.StatusOK, network.Addr(2)+":5432 track", "/admin/cluster", "do", "failover-haproxy")
	page.Showing(http.StatusOK, network.Addr(9)+" dev ", "/admin/cluster", "do", "failover-keepalived", "address", network.Addr(9))
	first.Run("cluster name mail." + domain)
	page.Showing(http.StatusOK, "unknown · TTL 60", "/admin/cluster", "do", "failover-dns")

	first.Stop()
	second.Run("domain add other.example")
	first.Start() // with the listeners that it has saved
	c.Settle()
	connectAll()
}

func TestFirstNodeKnowsItsPeersAfterACrash(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, harness.ClusterOptions{})
	first := harness.Office{Node: c.Nodes[0]}
	for _, n := range c.Nodes {
		n.Kill()
	}
	first.Refuses("cluster recover --damaged-log", "join it again")
	first.Run("cluster recover --damaged-log --yes-the-other-nodes-are-lost")
	first.Run("cluster recover --damaged-log")
}
