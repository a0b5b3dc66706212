package cluster

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"trivet/internal/testkit/freeport"
	"trivet/test/internal/harness"
)

// TestNodesWithNewAddresses: nodes that have all moved find each other again by a file of addresses, and by the names of their hosts.
func TestNodesWithNewAddresses(t *testing.T) {
	t.Parallel()
	w := harness.NewWorld(t)
	c := harness.NewCluster(t, 3, "ann")
	var mails []harness.Mail
	for _, move := range []struct {
		name string
		do   func()
	}{
		{"a file", func() {
			var addresses []string
			for _, n := range c.Nodes {
				n.Listen["cluster"] = freeport.Addr(t)
				addresses = append(addresses, n.Listen["cluster"])
			}
			for _, n := range c.Nodes {
				if err := os.WriteFile(filepath.Join(n.Data, "cluster", "peers"), []byte(strings.Join(addresses, "\n")+"\n"), 0o600); err != nil {
					t.Fatal(err)
				}
			}
		}},
		{"names", func() {
			for i, n := range c.Nodes {
				ip := fmt.Sprintf("127.0.1.%d", i+1)
				w.Record(hostName(i) + ". 1 IN A " + ip)
				n.Listen["cluster"] = net.JoinHostPort(ip, harness.Port(n.Listen["cluster"]))
			}
		}},
	} {
		for _, n := range c.Nodes {
			n.Stop()
		}
		move.do()
		for i, n := range c.Nodes {
			n.Flags = []string{"--resolver", w.DNS, "--hostname", hostName(i), "--listen", n.ListenFlag()}
			n.Launch()
		}
		for _, n := range c.Nodes {
			n.Wait("in contact again by "+move.name, n.Ready)
		}
		some := harness.MailsTo("ann", 6, 1000)
		mails = append(mails, some...)
		for i, n := range c.Nodes {
			harness.SendAll(t, n.At("smtp"), 1, some[2*i:2*i+2])
		}
		c.Settle()
		for i, n := range c.Nodes {
			n.CheckInbox("ann", mails)
			n.Wait("known at its new address by its name", func() bool {
				s, err := n.Status()
				return err == nil && slices.ContainsFunc(s.Nodes, func(m harness.ClusterMember) bool {
					return m.ID == s.Node && m.Address == n.Listen["cluster"] && m.Host == hostName(i)
				})
			})
		}
	}
}

func hostName(i int) string { return fmt.Sprintf("mx%d.%s", i, domain) }
