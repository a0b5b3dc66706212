package cluster

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"trivet/internal/testkit/freeport"
	"trivet/test/internal/harness"
)

// followManual runs the commands of a section of the page on moving. The commands before "cluster join"
// or the start of the service run on old, and the others on fresh. It returns their output.
func followManual(section string, old, fresh harness.Office, afterFirstPass func()) (output string) {
	old.T.Helper()

	page, err := os.ReadFile("../../docs/howto/move.md")
	old.Must(err)
	_, text, _ := strings.Cut(string(page), "## "+section+"\n")
	text, _, _ = strings.Cut(text, "\n## ")

	on := old
	for _, step := range regexp.MustCompile(`(?m)^    (\w+) (.*)$`).FindAllStringSubmatch(text, -1) {
		switch program, args := step[1], step[2]; {
		case program == "rsync": // as if --delete were forgotten
			err := harness.Run(old.T, "cp", "-aT", "--remove-destination", old.Data, fresh.Data)
			if old.Gone() {
				old.Must(err)
			} else {
				afterFirstPass()
			}
		case args == "disable --now trivet":
			old.Stop()
		case args == "enable --now trivet":
			on = fresh
			fresh.Start()
		case args == "doctor":
			output += doctor(on)
		case strings.HasPrefix(args, "cluster join"):
			output += fresh.Run(strings.Replace(args, "TOKEN", old.Value(output, "token"), 1) + " --listen " + fresh.ListenFlag())
		default:
			output += on.Run(args)
		}
	}
	return output
}

func TestMoveByTheManual(t *testing.T) {
	t.Parallel()
	old, fresh := harness.Office{Node: harness.NewNode(t, "ann")}, beside(t)
	mails := harness.MailsTo("ann", 8, 2000)
	harness.SendAll(t, old.At("smtp"), 1, mails[:3])

	output := followManual("Move a single server", old, fresh, func() { harness.SendAll(t, old.At("smtp"), 1, mails[3:]) })
	fresh.Has(output, "automatic work, such as backups", `"was":"copy"`, `!"status":"fail"`)
	fresh.CheckInbox("ann", mails)
	fresh.Verify()

	if wal, err := os.ReadFile(filepath.Join(old.Data, "state/mail.db-wal")); err != nil || len(wal) > 0 {
		t.Errorf("a clean stop has left a log of %d bytes (%v), want an empty one", len(wal), err)
	}
}

// newMember returns a machine for a node of a cluster.
func newMember(t *testing.T) harness.Office {
	n := beside(t)
	n.Listen["cluster"] = freeport.Addr(t)
	n.Flags = nil
	return n
}

func TestReplaceAndRemoveByTheManual(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 1)
	mx1, mx2, mx3, mx4 := harness.Office{Node: c.Nodes[0]}, newMember(t), newMember(t), newMember(t)
	for name, n := range map[string]harness.Office{"mx2": mx2, "mx3": mx3} {
		n.Run("cluster join " + n.Value(mx1.Run("cluster invite"), "token") + " --node " + name + " --listen " + n.ListenFlag())
		n.Start()
		c.Nodes = append(c.Nodes, n.Node)
	}
	c.Settle()

	backups := t.TempDir()
	mx2.Run("backup schedule " + backups)
	mx2.Run("backup restore-test --every 24h")
	c.HandOver(mx1.Node)
	mx2.Kill()
	mx4.Flags = []string{"--proxy-protocol", "192.0.2.10"}
	mx1.Has(followManual("Replace a node", mx1, mx4, nil), "restore tests now run on", "delete its data", "MX, SPF")

	c.Nodes = []*harness.Node{mx1.Node, mx3.Node, mx4.Node}
	c.Settle()
	mx1.Has(doctor(mx1), `"finding":"balancer-silent","node":"mx4"`)

	mx1.Must(os.Rename(backups, backups+".unmounted"))
	mx1.Has(doctor(mx1), "node mx4 cannot use")

	// mx3 moves to another port, and keeps its cluster-address.
	mx3.Stop()
	former := mx3.Listen["cluster"]
	mx3.Listen["cluster"] = freeport.Addr(t)
	mx3.Flags = []string{"--listen", mx3.ListenFlag(), "--cluster-address", former}
	mx3.Launch()
	mx3.Wait("naming its address", func() bool { return strings.Contains(doctor(mx3), "its cluster-address "+former) })

	mx1.Has(followManual("Remove a node", mx1, mx1, nil), `"removed":"mx3"`, `!"id":"mx3"`)
}

// shop has outboxes, a smarthost that is down, and webhooks whose receiver fails until it is open.
type shop struct {
	harness.Office
	received transcript
	open     atomic.Bool
}

// newShop leaves work of each kind waiting on n.
func newShop(t *testing.T, n *harness.Node) *shop {
	s := &shop{Office: harness.Office{Node: n}}
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !s.open.Load() {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		s.received.ServeHTTP(w, r)
	}))
	t.Cleanup(receiver.Close)

	s.Run("route set * " + freeport.Addr(t) + " --tls none")
	for _, name := range []string{"ann", "eve"} {
		address := name + "@" + domain
		s.Run("database add " + name + " --dialect postgresql --owner " + address)
		s.Run("database outbox " + name + " --send-from " + address)
		s.Run("webhook add ann@" + domain + " " + name + " " + receiver.URL + " --event mail.received")
		s.Mail(address, "queued", name+"@far.example")
		s.Command("", "schedule", "set", address, name, "Stock", "--sql", "SELECT 1", "--cron", "@yearly")
	}

	s.write("old", "'2099-01-01'")
	return s
}

// write causes an outbox row and an event.
func (s *shop) write(name, sendAt string) {
	s.Mail(harness.Stranger, name+"-event", "ann@"+domain)
	inDatabase(s.Office, "ann", fmt.Sprintf(
		"INSERT INTO mail_outbox (recipient, subject, text, send_at) VALUES ('admin@%s', '%s-row', 'Pay.', %s)", domain, name, sendAt))
}

func (s *shop) awaitSent(name string) {
	s.T.Helper()
	s.Arrives("admin@"+domain, name+"-row")
	s.Wait("posting "+name, func() bool { return s.received.has(name + "-event") })
}

func TestActivationLeavesInheritedWork(t *testing.T) {
	t.Parallel()

	for decision, size := range map[string]int{"--release": 1, "--discard": 3} {
		t.Run(decision, func(t *testing.T) {
			t.Parallel()
			c := harness.StartCluster(t, size, harness.ClusterOptions{Users: true, Flags: harness.AllowLoopback}, "ann", "eve")
			s := newShop(t, c.Nodes[0])
			c.Restart(c.Nodes, moveFiles)
			for _, n := range c.Nodes {
				t.Cleanup(n.Stop)
			}

			s.Until("waiting", "recipients in the queue: 2")
			s.open.Store(true)
			s.Refuses("doctor --offline", "rows in the outbox of ann: 1")
			s.Run("account lock eve@" + domain)
			s.Run("webhook set ann@" + domain + " eve --paused")
			inDatabase(s.Office, "ann", "UPDATE mail_outbox SET send_at = NULL")
			s.write("new", "NULL")

			s.Run("activate", "rows in the outbox of ann: 1", "events for webhook ann", `!"inactive"`)
			s.awaitSent("new")
			s.Run("schedule list --account ann@"+domain, `"paused":false`)
			s.Run("schedule list --account eve@"+domain, `"paused":true`)
			s.Run("queue list --state held", "ann@far", "eve@far")
			if s.received.has("old-event") {
				t.Error("an inherited event was sent without a release")
			}

			s.Run("activate "+decision, `!"inherited"`, "the outbox of eve", "webhook eve", "scheduled query")
			s.Run("queue list --state held", "!ann@far", "eve@far")
			if decision == "--release" {
				s.awaitSent("old")
				s.Run("queue list", "ann@far")
			} else {
				inDatabase(s.Office, "ann", "SELECT state FROM mail_outbox WHERE subject = 'old-row'", "held")
				s.Run("queue list", "!ann@far")
				s.Run("waiting", "held rows in the outbox of ann: 1")
			}
			c.Agree()
		})
	}
}
