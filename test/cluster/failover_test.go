package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"trivet/internal/testkit/await"
	"trivet/internal/testkit/knot"
	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// readmeName is the service name in the README.
const readmeName = "mail.example.org"

// installation is three nodes in an enclave, and a fourth machine for a balancer.
type installation struct {
	*harness.Cluster
	t   *testing.T
	net *harness.Network
	dns *knot.Server

	sharesName bool // the first node's host name is the service name
}

// outage is a fault of one node.
type outage struct {
	name  string
	cause func(in *installation, node int) (undo func())
}

var outages = []outage{
	{"killed", func(in *installation, i int) func() {
		in.Nodes[i].Kill()
		return in.Nodes[i].Start
	}},
	{"unplugged", func(in *installation, i int) func() { return in.net.Unplug(i) }},
	{"partitioned", func(in *installation, i int) func() {
		undo := in.net.Separate(i, (i+1)%3, (i+2)%3)
		began := time.Now()
		await.True(in.t, "the node to notice", func() bool { return !in.Nodes[i].Ready() })
		in.t.Logf("node %d is not ready after %.1f s", i+1, time.Since(began).Seconds())
		return undo
	}},
	{"frozen", func(in *installation, i int) func() {
		in.Nodes[i].Signal(syscall.SIGSTOP)
		return func() { in.Nodes[i].Signal(syscall.SIGCONT) }
	}},
	{"stopped", func(in *installation, i int) func() {
		in.Nodes[i].Stop()
		return in.Nodes[i].Start
	}},
}

// TestFailover installs three nodes as the README says, puts HAProxy in front of them, and kills the
// leader. Clients that know only the service name work again during the fault, and nothing acknowledged
// is lost or doubled. 'make failover' sets up each way of docs/howto/failover.md, gives every node every
// fault, and is the benchmark of the gaps.
func TestFailover(t *testing.T) {
	t.Parallel()
	ways := map[string]func(*installation) way{"haproxy": withHAProxy}
	if need.IsLong() {
		ways["keepalived"] = withKeepalived
		ways["dns"] = withDNS
	}

	for name, setUp := range ways {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			harness.Enclave(t, 4, func(network *harness.Network) {
				in := &installation{Cluster: &harness.Cluster{T: t}, t: t, net: network}
				in.survive(setUp(in))
			})
		})
	}
}

func (in *installation) survive(w way) {
	users := startUsers(in)
	var worst string
	for _, o := range outages[:harness.Size(1, len(outages))] {
		for node := range harness.Size(1, len(in.Nodes)) {
			worst = in.fail(w, users, o, node)
		}
	}
	users.stop()
	w.attract(0)
	in.Settle()
	users.verify()
	in.t.Logf("longest gaps: %s", worst)
}

// fail causes an outage of a node that leads and has clients, and ends it once all clients work without it.
func (in *installation) fail(w way, users serviceUsers, o outage, node int) (worstGaps string) {
	w.attract(node)
	in.lead(in.Nodes[node])
	users.awaitSuccess()
	users.resetGaps()
	began := time.Now()
	undo := o.cause(in, node)
	await.True(in.t, "clients to be diverted", func() bool { return w.avoids(node) })
	diverted := time.Since(began)
	users.awaitSuccess()
	latest, worst := users.gaps()
	in.t.Logf("node %d %-11s diverted after %4.1f s; gaps: %s", node+1, o.name, diverted.Seconds(), latest)
	if w.inspect != nil && o.name == "killed" {
		w.inspect(harness.Office{Node: in.Nodes[(node+1)%3]})
	}
	undo()
	in.Nodes[node].Wait("ready", in.Nodes[node].Ready)
	return worst
}

// lead makes a node the leader. Unlike HandOver, it does not wait for writes to cease.
func (in *installation) lead(n *harness.Node) {
	await.Success(in.t, "the transfer", func() error {
		s, err := n.Status()
		if err == nil {
			_, err = n.Try("", "cluster", "transfer", s.Node)
		}
		return err
	})
}

// install starts a name server in which the service has an address, and follows the README. setting is
// a line for each node.toml.
func (in *installation) install(address, setting string) {
	in.dns = knot.StartAt(in.t, harness.EnclaveHost+":53", map[string][]string{
		"example.org": {"mail A " + address, "mx1 A " + in.net.Addr(0), "mx2 A " + in.net.Addr(1), "mx3 A " + in.net.Addr(2)},
		// Postfix's mail passes only if a node sees Postfix's own address.
		"example": {"elsewhere A " + harness.EnclaveHost, "mx.post A " + harness.EnclaveHost,
			`elsewhere TXT "v=spf1 a -all"`, `_dmarc.elsewhere TXT "v=DMARC1; p=reject"`},
		"in-addr.arpa": {"100.113.0.203 PTR mx.post.example."},
	})
	first := in.addMachine()
	in.follow("Host a domain", first, setting)
	first.Command("", "listen", "sql")
	in.follow("Make it three", in.addMachine(), setting)
	in.follow("Make it three", in.addMachine(), setting)
	first.Command("", "domain", "add", domain)
	first.Command(password, "account", "add", "ann@"+domain, "--password-stdin")
	first.Command("", "database", "add", "shop", "--dialect", "auto", "--owner", "ann@"+domain)
	first.Command("", "sql", "-d", "shop", "-c", "CREATE TABLE sale (n INTEGER)")
	in.Settle()
}

func (in *installation) addMachine() *harness.Node {
	n := &harness.Node{T: in.t, Netns: in.net.Namespace(len(in.Nodes)), Data: filepath.Join(in.t.TempDir(), "data"),
		Listen: map[string]string{"smtp": "127.0.0.1:25", "imap": "127.0.0.1:143", "http": "127.0.0.1:80"},
		// All clients have one address, and they connect far more often than people do.
		Flags: []string{"--resolver", harness.EnclaveHost, "--connection-rate=0", "--command-rate=0"}}
	in.Nodes = append(in.Nodes, n)
	return n
}

var joinToken = regexp.MustCompile(`trivet-join-1\.\S+`)

// follow runs the commands under a heading of the README, up to the start of the service on the machine n.
func (in *installation) follow(heading string, n *harness.Node, setting string) {
	_, section, _ := strings.Cut(in.read("../../README.md"), "## "+heading+"\n")
	at, printed := in.Nodes[0], ""
	for _, match := range regexp.MustCompile(`(?m)^    (?:trivet|systemctl) ([^#\n]+)`).FindAllStringSubmatch(section, -1) {
		line := strings.Replace(match[1], "mx2.", fmt.Sprintf("mx%d.", len(in.Nodes)), 1)
		if in.sharesName {
			line = strings.Replace(line, "mx1.example.org", readmeName, 1)
		}
		args := strings.Fields(joinToken.ReplaceAllLiteralString(line, joinToken.FindString(printed)))
		if slices.Equal(args, []string{"enable", "--now", "trivet"}) {
			in.serve(n, setting)
			return
		}
		if slices.Contains(args, "join") {
			at = n
		}
		printed = in.run(at, args...)
	}
	in.t.Fatalf("the README starts no server under %q", heading)
}

func (in *installation) serve(n *harness.Node, setting string) {
	file := in.read(filepath.Join(n.Data, "node.toml"))
	if key, _, _ := strings.Cut(setting, " "); !strings.Contains(file, key) { // joining nodes inherit it
		harness.Client{T: in.t, Home: n.Data}.Write("node.toml", setting+"\n"+file)
	}
	n.Start()
	in.t.Cleanup(n.Kill)
}

// run runs trivet on a machine as a person does, and returns its standard output.
func (in *installation) run(n *harness.Node, args ...string) string {
	cmd := n.Exec(in.t.Context(), args...)
	cmd.Env = append(os.Environ(), "TRIVET_DATA="+n.Data)
	cmd.Stderr = in.t.Output()
	out, err := cmd.Output()
	if err != nil {
		in.t.Fatalf("trivet %s: %v\n%s", args, err, out)
	}
	return string(out)
}

func (in *installation) read(file string) string {
	text, err := os.ReadFile(file)
	if err != nil {
		in.t.Fatal(err)
	}
	return string(text)
}
