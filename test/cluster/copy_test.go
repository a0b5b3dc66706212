package cluster

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/freeport"
	"trivet/test/internal/harness"
)

// beside returns a node that has its own ports and no data yet.
func beside(t *testing.T) harness.Office {
	n := &harness.Node{T: t, Data: filepath.Join(t.TempDir(), "data"), Listen: harness.UsualListeners(t)}
	n.Listen["submission"] = freeport.Addr(t)
	n.Listen["proxy"] = freeport.Addr(t)
	n.Flags = []string{"--listen", n.ListenFlag(), "--housekeeping", "100ms"}
	t.Cleanup(n.Stop)
	return harness.Office{Node: n}
}

func TestCopyLeavesTheBackups(t *testing.T) {
	t.Parallel()
	n, shelf := harness.Office{Node: harness.NewNode(t, "ann")}, t.TempDir()
	smarthost := newListener(t)
	n.Run("route set * " + smarthost.address + " --tls none")
	n.Run("backup schedule " + shelf + " --continuous")
	n.ShippedSecond()
	n.Stop()
	before := harness.DiskUse(shelf)

	copied := beside(t)
	n.Must(os.CopyFS(copied.Data, os.DirFS(n.Data)))
	copied.Start()
	copied.Kill() // the next start finds a stamp of its own
	copied.Start()
	copied.Mail("ann@"+domain, "new mail flows", "far@elsewhere.example")
	copied.Wait("sending", smarthost.called.Load)
	copied.Has(doctor(copied), "copied data directory", "trivet activate")
	copied.Has(copied.Visitor("").Get("/login"), "copied data directory")
	copied.Refuses("backup schedule "+shelf, "trivet activate")
	if after := harness.DiskUse(shelf); after != before {
		t.Errorf("the copy has changed the destination from %d to %d bytes", before, after)
	}

	n.Start()
	mails := harness.MailsTo("ann", 20, 500)
	harness.SendAll(t, n.At("smtp"), 1, mails)
	n.ShippedSecond()
	n.Stop()
	restored := beside(t)
	restored.Run("restore " + shelf)
	restored.Start()
	restored.CheckInbox("ann", mails)
	restored.Run("activate", `"was":"active"`)

	copied.Run("activate", `"was":"copy"`)
	copied.Has(doctor(copied), "!trivet activate")
}

// moveFiles gives a stopped node a copy of its data directory.
func moveFiles(n *harness.Node) {
	to := filepath.Join(n.T.TempDir(), "moved")
	harness.Office{Node: n}.Must(os.CopyFS(to, os.DirFS(n.Data)))
	n.Data = to
}

func TestMovedNode(t *testing.T) {
	t.Parallel()
	const admin = "admin@" + domain
	n := harness.Office{Node: harness.NewNode(t)}
	defer n.Stop()
	awaitMail := func(text string) {
		t.Helper()
		n.Wait("mailing "+text, func() bool {
			return strings.Contains(n.IMAP(admin, password, "SELECT INBOX", "FETCH 1:* BODY[]"), text)
		})
	}
	n.Run("backup schedule " + t.TempDir() + " --continuous")
	n.Run("database add --dialect auto shop --owner " + admin)
	n.Run("database outbox shop --send-from " + admin)

	n.Stop()
	mounted := filepath.Join(t.TempDir(), "mounted") // the same files under another path are no copy
	n.Must(os.Rename(n.Data, mounted))
	n.Data = mounted
	n.Start()
	n.ShippedSecond()

	n.Stop()
	moveFiles(n.Node)
	n.Start()
	n.Run("alert set --mail " + admin + " --every 100ms")
	awaitMail("copied")
	n.Run("database outbox shop --send-from " + admin)
	inDatabase(n, "shop", "INSERT INTO mail_outbox (recipient, subject, text) VALUES ('"+admin+"', 'invoice', 'Pay.')")
	awaitMail("invoice")
	n.Run("activate")
	n.ShippedSecond()
}

func TestCopiedMembers(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, harness.ClusterOptions{Users: true})
	move := func(nodes ...*harness.Node) {
		for _, n := range nodes {
			n.Stop()
		}
		for _, n := range nodes {
			harness.Office{Node: n}.Refuses("cluster recover --damaged-log", "join it again")
			moveFiles(n)
			n.Launch()
			t.Cleanup(n.Stop)
		}
		for _, n := range nodes {
			n.Wait("ready", n.Ready)
			n.Wait("settled", func() bool {
				_, err := os.Stat(filepath.Join(n.Data, "copied"))
				return err != nil
			})
		}
	}
	allSay := func(isCopy bool) {
		t.Helper()
		for _, n := range c.Nodes {
			n.Wait("in that mode", func() bool {
				return strings.Contains(doctor(harness.Office{Node: n}), "trivet activate") == isCopy
			})
		}
	}
	first := harness.Office{Node: c.Nodes[0]}
	first.Run("route set * " + newListener(t).address + " --tls none")
	first.Mail("admin@"+domain, "old", "old@elsewhere.example")
	first.Until("queue list", `"attempts":1`)
	move(c.Nodes[2])
	allSay(false)
	first.Run("queue list --state held", "!old@")

	for _, n := range c.Nodes { // makes the next attempt due
		n.Env = []string{"TRIVET_CLOCK_FILE=" + harness.SiteFiles{"clock": "1h"}.Folder(t) + "/clock"}
	}
	move(c.Nodes...)
	allSay(true)
	first.Run("queue list --state held", "old@")
	attempted, err := time.Parse(time.RFC3339, first.Value(first.Run("queue list"), "attempted"))
	if err != nil || attempted.After(time.Now()) {
		t.Errorf("the copy has made an attempt at %v (%v)", attempted, err)
	}
	smarthost := newListener(t)
	first.Run("route set * " + smarthost.address + " --tls none")
	first.Mail("admin@"+domain, "new", "new@far.example")
	first.Wait("sending", smarthost.called.Load)
	c.Nodes[1].Command("", "activate", "--release")
	allSay(false)
}
