package cluster

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"mime/quotedprintable"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"

	"trivet/internal/base/work"
	"trivet/test/internal/harness"
)

// ward is a cluster under load. Each node has its own disk and network. A fourth machine has the DNS and the
// administrator's outside mailbox.
type ward struct {
	*harness.Cluster
	t        *testing.T
	net      *harness.Network
	outside  *harness.Sink
	stopLoad func()
	numbers  atomic.Int64

	mu          sync.Mutex
	mails, rows []string // the ledger of acknowledged writes
}

func newWard(t *testing.T) *ward {
	w := &ward{t: t, net: harness.NewNetwork(t, 4)}
	w.serveOutside()

	disks := harness.SmallDisks(t, 3, "2g")
	w.Cluster = harness.StartCluster(t, 0, harness.ClusterOptions{Net: w.net, Quiet: true,
		Data: func(i int) string { return filepath.Join(disks[i], "data") }})
	for i := range disks {
		w.Options.Flags = []string{"--hostname", wardHost(i), "--resolver", w.net.Addr(3) + ":53",
			"--deliver-to-private", "on", "--disk-reserve", "32MiB"}
		w.Add()
	}
	w.Settle()

	first := harness.Office{Node: w.Nodes[0]}
	first.Command(password, "account", "add", "ann@"+domain, "--password-stdin")
	w.CreateDatabase("shop")
	first.MustSQL("CREATE TABLE ledger (token TEXT)")
	first.Run("alert set --administrators --mail me@pager.example --every 1s --mute backup --mute setup --mute blocklist --mute failover")
	return w
}

func wardHost(i int) string { return fmt.Sprintf("mx%d.%s", i+1, domain) }

func (w *ward) place(n *harness.Node) int   { return slices.Index(w.Nodes, n) }
func (w *ward) host(n *harness.Node) string { return wardHost(w.place(n)) }

// byName returns the nodes in the order of their IDs.
func (w *ward) byName() []*harness.Node {
	ids := map[*harness.Node]string{}
	for _, n := range w.Nodes {
		status, err := n.Status()
		w.must(err)
		ids[n] = status.Node
	}
	return slices.SortedFunc(slices.Values(w.Nodes), func(a, b *harness.Node) int { return cmp.Compare(ids[a], ids[b]) })
}

func (w *ward) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *ward) serveOutside() {
	world := harness.NewWorld(w.t)
	world.Record("pager.example. 1 IN A " + w.net.Addr(3))
	w.outside = world.Sink("unused.example")

	packets, err := harness.InNamespace(w.net.Namespace(3), func() (net.PacketConn, error) {
		return net.ListenPacket("udp", w.net.Addr(3)+":53")
	})
	w.must(err)
	w.t.Cleanup(func() { packets.Close() })
	go dns.ActivateAndServe(nil, packets, world)

	smtp, err := harness.InNamespace(w.net.Namespace(3), func() (net.Listener, error) {
		return net.Listen("tcp", w.net.Addr(3)+":25")
	})
	w.must(err)
	w.t.Cleanup(func() { smtp.Close() })
	go w.outside.Accept(smtp)
}

// startLoad writes mail and rows through every node.
func (w *ward) startLoad() {
	ctx, cancel := context.WithCancel(w.t.Context())
	var writers sync.WaitGroup
	for _, n := range w.Nodes {
		writers.Go(func() {
			for ; ctx.Err() == nil; work.Sleep(ctx, 200*time.Millisecond) {
				w.write(n, fmt.Sprintf("token%dx", w.numbers.Add(1)))
			}
		})
	}

	w.stopLoad = func() { cancel(); writers.Wait() }
	w.t.Cleanup(w.stopLoad)
	w.awaitWrites(w.Nodes[0])
}

func (w *ward) write(n *harness.Node, token string) {
	record := func(list *[]string) {
		w.mu.Lock()
		defer w.mu.Unlock()
		*list = append(*list, token)
	}

	from, to := "sender@"+token+".example", "ann@"+domain // a new domain needs the DNS
	if n.Inbound(from, to, harness.PlainMessage(from, to, token)) == nil {
		record(&w.mails)
	}
	if answer, err := n.SQL("INSERT INTO ledger VALUES ('" + token + "')"); err == nil && len(answer.Results) == 1 && answer.Error == nil {
		record(&w.rows)
	}
}

// awaitWrites waits until more mail and rows are acknowledged than can have been under way.
func (w *ward) awaitWrites(running *harness.Node) {
	w.t.Helper()
	counts := func() (int, int) {
		w.mu.Lock()
		defer w.mu.Unlock()
		return len(w.mails), len(w.rows)
	}

	mails, rows := counts()
	running.Wait("taking writes", func() bool {
		m, r := counts()
		return min(m-mails, r-rows) > 2*len(w.Nodes)
	})
}

// checkLedger fails unless a node has all acknowledged mail, and each row is in one of the databases.
func (w *ward) checkLedger(n *harness.Node, databases ...string) {
	w.t.Helper()
	check := func(kind string, tokens []string, stored []byte) {
		lost := slices.DeleteFunc(slices.Clone(tokens), func(token string) bool { return strings.Contains(string(stored), token) })
		if len(lost) > 0 {
			w.t.Errorf("%s lacks %d of %d acknowledged %s: %v", w.host(n), len(lost), len(tokens), kind, lost)
		}
	}

	var rows []byte
	for _, name := range databases {
		rows = append(rows, n.Command("", "sql", "-d", name, "-c", "SELECT token FROM ledger")...)
	}
	check("rows", w.rows, rows)
	check("messages", w.mails, n.Command("", "sql", "-d", "mail", "-c", "SELECT subject FROM message"))
}

// alertsAmong returns the decoded messages that raise an alert.
func alertsAmong(messages []string) (alerts []string) {
	for _, message := range messages {
		if header, body, _ := strings.Cut(message, "\r\n\r\n"); strings.Contains(header, "Subject: Alert: ") {
			text, _ := io.ReadAll(quotedprintable.NewReader(strings.NewReader(body))) // a cut text matches nothing
			alerts = append(alerts, string(text))
		}
	}
	return alerts
}

func (w *ward) outsideAlerts() []string {
	var messages []string
	for _, m := range w.outside.Got() {
		messages = append(messages, m.Data)
	}
	return alertsAmong(messages)
}

func insideAlerts(n *harness.Node) []string { return alertsAmong(n.InboxOf("admin@" + domain)) }

// anySays reports whether one of the alerts has all parts.
func anySays(alerts []string, parts ...string) bool {
	return slices.ContainsFunc(alerts, func(text string) bool {
		return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(text, part) })
	})
}

// awaitAlert waits until both mailboxes of the administrator have an alert with all parts.
func (w *ward) awaitAlert(healthy *harness.Node, parts ...string) {
	w.t.Helper()
	healthy.Wait(fmt.Sprintf("holding an alert with %q", parts), func() bool { return anySays(insideAlerts(healthy), parts...) })
	healthy.Wait(fmt.Sprintf("sending an alert with %q", parts), func() bool { return anySays(w.outsideAlerts(), parts...) })
}
