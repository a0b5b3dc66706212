package cluster

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

// beside returns a node that has its own ports and no data yet.
func beside(t *testing.T) harness.Office {
	n := &harness.Node{T: t, Data: filepath.Join(t.TempDir(), "data"), Listen: harness.UsualListeners(t)}
	n.Listen["submission"] = harness.FreeAddr(t)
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

func TestMovedNodeBacksUpOnceActivated(t *testing.T) {
	t.Parallel()
	n := harness.Office{Node: harness.NewNode(t)}
	n.Run("backup schedule " + t.TempDir() + " --continuous")
	n.ShippedSecond()
	n.Stop()
	moveFiles(n.Node)
	n.Start()
	defer n.Stop()
	n.Run("activate")
	n.ShippedSecond()
}

func TestCopiedMembers(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3)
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
	move(c.Nodes[2])
	allSay(false)
	move(c.Nodes...)
	allSay(true)
	c.Nodes[1].Command("", "activate")
	allSay(false)
}
