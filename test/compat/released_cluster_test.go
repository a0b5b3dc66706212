package compat

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

// TestReleasedClusterStarts starts three nodes that the release stopped one after the other. They
// reach today's feature level.
func TestReleasedClusterStarts(t *testing.T) {
	forEachRelease(t, func(t *testing.T, r release) {
		dir, c := r.unpack(t, "three"), &harness.Cluster{T: t}
		var probes []*probe
		for i := range 3 {
			p := r.newProbe(t, dir, fmt.Sprintf("three/n%d", i+1), "cluster="+r.address(i))
			if r.founded {
				r.describeMember(p.node, i)
			}
			p.node.Launch()
			probes, c.Nodes = append(probes, p), append(c.Nodes, p.node)
		}

		c.Settle()
		awaitNewestLevel(c)
		if r.founded {
			preferred := c.Nodes[1]
			preferred.Wait("the leader", func() bool { return preferred.Role() == "leader" })
			c.Settle()
		}

		for _, p := range probes {
			p.play("cluster.txt")
		}
		c.Nodes[2].Command("", "sql", "-d", "shop", "-c", "INSERT INTO t VALUES (9, 9)")
		c.Agree()
	})
}

// describeMember makes a node run `trivet start` with the variables that founded its cluster.
func (r release) describeMember(n *harness.Node, index int) {
	files := harness.SiteFiles{
		"password": "three-made-up",
		"secret":   fmt.Sprintf("%x", sha256.Sum256([]byte("made up"))),
	}.Folder(n.T)

	n.Verb = "start"
	n.Env = append(n.Env,
		"TRIVET_MEMBERS="+strings.Join([]string{r.address(0), r.address(1), r.address(2)}, ","),
		"TRIVET_CLUSTER_ADDRESS="+r.address(index),
		"TRIVET_CLUSTER_SECRET_FILE="+files+"/secret",
		"TRIVET_ADMIN=ann@three.nodes.test",
		"TRIVET_ADMIN_PASSWORD_FILE="+files+"/password")
}
