package harness

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"trivet/internal/testkit/freeport"
	"trivet/test/powercut"
)

// Cluster is three nodes that joined by invitation.
type Cluster struct {
	T     testing.TB
	Nodes []*Node
	net   *Network // nil: all on loopback

	forgetful *powercut.Disk // under the last node; nil: there is none
	LostPower func(node int) // is told of a power cut; nil: nobody cares

	guests guests // of the nemesis

	Options ClusterOptions
}

// ClusterStatus is what `trivet cluster status --json` prints, as far as tests look.
type ClusterStatus struct {
	Node         string            `json:"node"`
	Leader       string            `json:"leader"`
	Term         uint64            `json:"term"`
	Level        int               `json:"level"`
	Listen       map[string]string `json:"listen"`
	AppliedIndex uint64            `json:"applied_index"`
	Nodes        []ClusterMember   `json:"nodes"`
}

type ClusterMember struct {
	ID           string `json:"id"`
	Role         string `json:"role"`
	Replica      bool   `json:"replica"`
	Address      string `json:"address"`
	Host         string `json:"host"`
	AppliedIndex uint64 `json:"applied_index"`
}

// NewCluster sets up the first node, has size-1 more join it, and waits until all vote.
func NewCluster(t testing.TB, size int, accounts ...string) *Cluster {
	t.Helper()
	return StartCluster(t, size, ClusterOptions{}, accounts...)
}

// ClusterOptions are what a test may want of its nodes beside the usual.
type ClusterOptions struct {
	Net   *Network           // nil: all on loopback
	Data  func(i int) string // where node i keeps its data; nil: in a folder of temporary files
	Dir   func() string      // makes a working directory for each node; nil: that of the tests
	Env   func(i int) []string
	Flags []string // for serve
	// SystemDNS is as in [Node].
	SystemDNS bool
	// Encrypted reports whether node i has a master key; nil: none has.
	Encrypted func(i int) bool
	// RoundTrip is the distance between any two nodes on loopback.
	RoundTrip time.Duration

	Binary string   // empty: the one under test
	Quiet  bool     // nobody reads their logs
	Users  bool     // with the listeners of submission
	More   []string // listeners beside the usual
}

// StartCluster is NewCluster with options.
func StartCluster(t testing.TB, size int, o ClusterOptions, accounts ...string) *Cluster {
	t.Helper()
	c := &Cluster{T: t, net: o.Net, Options: o}
	for range size {
		c.Add()
	}
	for _, a := range accounts {
		c.Nodes[0].Command(Password, "account", "add", a+"@"+Domain, "--password-stdin")
	}
	c.Settle()
	return c
}

// Add starts one more node: the first is set up, the others join it. invite are flags of the invitation.
func (c *Cluster) Add(invite ...string) *Node {
	c.T.Helper()
	i := len(c.Nodes)
	n := c.newNode(i)
	if i == 0 {
		n.SetUp()
	} else {
		c.Join(n, invite...)
	}
	c.Nodes = append(c.Nodes, n)
	n.Start()
	c.T.Cleanup(n.Stop)
	return n
}

// newNode describes the node at place i.
func (c *Cluster) newNode(i int) *Node {
	n := &Node{T: c.T, Binary: c.Options.Binary, Quiet: c.Options.Quiet, Flags: c.Options.Flags, SystemDNS: c.Options.SystemDNS,
		Listen: map[string]string{"smtp": freeport.Addr(c.T), "imap": freeport.Addr(c.T), "http": freeport.Addr(c.T), "cluster": freeport.Addr(c.T)}}
	if c.Options.Users {
		n.Listen["submission"], n.Listen["submissions"] = freeport.Addr(c.T), freeport.Addr(c.T)
	}
	n.Data = filepath.Join(c.T.TempDir(), "data")
	if c.Options.Data != nil {
		n.Data = c.Options.Data(i)
	}
	if c.Options.Dir != nil {
		n.Dir = c.Options.Dir()
	}
	if c.Options.Env != nil {
		n.Env = c.Options.Env(i)
	}
	if c.net != nil {
		n.Netns = c.net.Namespace(i)
		// Clients are on the node's own side of the cable, on its loopback.
		n.Listen = map[string]string{"smtp": "127.0.0.1:2525", "imap": "127.0.0.1:1143", "http": "127.0.0.1:8080", "cluster": c.net.Addr(i) + ":7000"}
		if c.Options.Users {
			n.Listen["submission"], n.Listen["submissions"] = "127.0.0.1:1587", "127.0.0.1:1465"
		}
	}
	for _, name := range c.Options.More {
		n.Listen[name] = freeport.Addr(c.T)
	}
	if c.Options.RoundTrip > 0 {
		n.relay = Distant(c.T, n.Listen["cluster"], c.Options.RoundTrip)
	}
	if c.Options.Encrypted != nil && c.Options.Encrypted(i) {
		n.KeyFile = NewKeyFile(c.T)
	}
	return n
}

// Join prepares a node by an invitation from the first.
func (c *Cluster) Join(n *Node, invite ...string) {
	c.T.Helper()
	var invitation struct {
		Token string `json:"token"`
	}
	if err := json.Unmarshal(c.Nodes[0].Command("", append([]string{"cluster", "invite"}, invite...)...), &invitation); err != nil || invitation.Token == "" {
		c.T.Fatalf("cluster invite gives no token: %v", err)
	}

	args := append([]string{"cluster", "join", invitation.Token}, n.setupFlags()...)
	if c.Options.Encrypted != nil && n.KeyFile == "" {
		args = append(args, "--plain")
	}
	n.Command("", args...)
}

func (n *Node) Status() (ClusterStatus, error) {
	var s ClusterStatus
	out, err := n.Try("", "cluster", "status")
	if err == nil {
		err = json.Unmarshal(out, &s)
	}
	return s, err
}

// Settle waits until all nodes run, vote, and have applied the same commands.
func (c *Cluster) Settle() {
	c.T.Helper()
	var last string
	for begun := time.Now(); time.Since(begun) < 2*patience(); time.Sleep(Backoff(begun)) {
		if last = c.Unsettled(); last == "" {
			return
		}
	}
	for i, n := range c.Nodes {
		c.T.Logf("node %d: %s", i, n.Tail())
	}
	c.T.Fatalf("the cluster does not settle: %s", last)
}

// Unsettled says what is missing, or nothing.
func (c *Cluster) Unsettled() string {
	applied := uint64(0)
	for i, n := range c.Nodes {
		s, err := n.Status()
		switch {
		case err != nil:
			return err.Error()
		case s.Leader == "":
			return fmt.Sprintf("node %d knows no leader", i)
		case len(s.Nodes) != len(c.Nodes):
			return fmt.Sprintf("node %d sees %d nodes", i, len(s.Nodes))
		case i > 0 && s.AppliedIndex != applied:
			return fmt.Sprintf("node %d has applied %d, node 0 %d", i, s.AppliedIndex, applied)
		case !n.Ready():
			return fmt.Sprintf("node %d is not ready", i)
		}
		for _, m := range s.Nodes {
			if m.Role == "learner" && !m.Replica {
				return m.ID + " does not vote yet"
			}
		}
		applied = s.AppliedIndex
	}
	return ""
}

// Leader returns the node that leads.
func (c *Cluster) Leader() *Node {
	c.T.Helper()
	for begun := time.Now(); time.Since(begun) < patience(); time.Sleep(Backoff(begun)) {
		for _, n := range c.Nodes {
			if n.Gone() {
				continue
			}
			if s, err := n.Status(); err == nil && s.Leader != "" && s.Leader == s.Node {
				return n
			}
		}
	}
	c.T.Fatal("nobody leads")
	return nil
}

// Agree fails the test unless all nodes are sound and hold the same state.
func (c *Cluster) Agree() {
	c.T.Helper()
	c.Settle()
	want := ""
	for i, n := range c.Nodes {
		sum := ""
		for range 20 { // housekeeping may add a command between two of them
			v := n.Verify()
			sum = v.Checksum
			if i == 0 || sum == want {
				break
			}
			want = c.Nodes[0].Verify().Checksum
		}
		if i > 0 && sum != want {
			c.T.Errorf("node %d holds another state than node 0", i)
		}
		want = sum
	}
}

// Restart stops nodes, does something to each, and starts them together: they may need each other.
func (c *Cluster) Restart(nodes []*Node, meanwhile func(*Node)) {
	c.T.Helper()
	for _, n := range nodes {
		n.Stop()
		meanwhile(n)
	}
	for _, n := range nodes {
		n.Launch()
	}
	for _, n := range nodes {
		n.Wait("ready", n.Ready)
	}
	c.Settle()
}

// CreateDatabase makes a database, and waits until each node has it.
func (c *Cluster) CreateDatabase(name string) {
	c.T.Helper()
	c.Nodes[0].Command("", "database", "add", name, "--dialect", "auto")
	c.Settle()
}

// Alive are the nodes that run.
func (c *Cluster) Alive() (nodes []*Node) {
	for _, n := range c.Nodes {
		if !n.Gone() {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// HandOver makes a node the leader.
func (c *Cluster) HandOver(to *Node) {
	c.T.Helper()
	to.Wait("the leader", func() bool {
		s, err := to.Status()
		if err == nil && s.Leader != s.Node {
			_, _ = to.Try("", "cluster", "transfer", s.Node) // asked again if it fails
		}
		return err == nil && s.Leader == s.Node
	})
	c.Settle()
}
