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
	first.Run("setup admin@" + domain + " --password-stdin --heartbeat 1s")
	start(first)
	first.Run("database create shop --owner admin@" + domain)
	page := first.Caller(t)
	page.URL = "http://localhost"
	page.Client.Transport = first.Transport()
	page.Enter("admin", harness.Password)

	shown := page.Showing(http.StatusOK, "is now open", "/admin/cluster", "do", "invite")
	join := regexp.MustCompile(`cluster join [^<\s]+`).FindString(shown) + " --hostname mx2." + domain
	second := defaultMachine(t, network, 1)
	for i := range 2 {
		firewall("add", i)
		second.Refuses(join, "the firewall of "+network.Addr(i)+" allows TCP port 7000")
		firewall("del", i)
	}
	second.Run(join)
	start(second)

	page.Showing(http.StatusOK, "It is open on", "/admin/cluster", "do", "listen", "name", "sql")
	third := defaultMachine(t, network, 2)
	firewall("add", 2)
	third.Run("cluster join " + second.Value(second.Run("cluster invite"), "token") +
		" --skip-check --hostname mx3." + domain)
	firewall("del", 2)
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

	first.Stop()
	second.Run("domain add other.example")
	first.Start() // with the listeners that it has saved
	c.Settle()
	connectAll()
}
