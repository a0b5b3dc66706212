package cluster

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/freeport"
	"trivet/test/internal/harness"
)

// copyOf restarts a node, and returns a stopped copy of it with ports of its own.
func copyOf(n harness.Office) harness.Office {
	c := &harness.Node{T: n.T, Data: filepath.Join(n.T.TempDir(), "data"), Listen: harness.UsualListeners(n.T)}
	c.Listen["cluster"] = freeport.Addr(n.T)
	c.Flags = append([]string{"--listen", c.ListenFlag()}, quickHousekeeping...)
	n.Stop()
	n.Must(harness.Run(n.T, "cp", "-a", n.Data, c.Data))
	n.Start()
	return harness.Office{Node: c}
}

// cloneOf is like copyOf for a copy that cannot tell that it is one, and starts it.
func cloneOf(n harness.Office) harness.Office {
	c := copyOf(n)
	hideCopy(c.Node)
	c.Start()
	n.T.Cleanup(c.Stop)
	return c
}

func TestCloneAtTheBackups(t *testing.T) {
	to := t.TempDir()
	n := newBackupNode(t)
	n.Run("backup schedule " + to + " --continuous")
	awaitFinding(n, "ok")
	clone := cloneOf(n)
	awaitFinding(clone, "fail a second writer")
	awaitFinding(n, "fail a second writer")
	harness.SendAll(t, n.At("smtp"), 1, harness.MailsTo("ann", 20, 500))
	awaitIdleSchedule(clone) // an interrupted backup would keep its base from being removed
	own, other := n.BackUp(to), clone.BackUp(to)
	clone.Refuses("backup remove "+to+" "+own.ID, "several servers")
	clone.Stop()
	n.Refuses("backup prune "+to+" --days 1", "several servers")
	n.Refuses("backup verify "+to, "several histories")
	_, err := (&harness.Node{T: t, Data: t.TempDir()}).Try("", "restore", to)
	n.Has(fmt.Sprint(err), "history "+own.Lineage+":", "history "+other.Lineage+":")

	admin := n.Visitor("admin@" + domain)
	n.Has(admin.Get("/admin/backups"), "Choose this server")
	n.Has(admin.Post("/admin/backups", "do=backup-claim&sure=1"), "200 OK", "!Choose this server")
	awaitFinding(n, "ok")
	restoredFrom(t, to).Run("verify", `"messages":20,`)
	n.Run("backup remove " + to + " " + other.ID)
}

func TestCloneAtManualBackups(t *testing.T) {
	to := t.TempDir()
	n := newBackupNode(t)
	n.BackUp(to)
	clone := cloneOf(n)
	// The original moves on. Otherwise it might take the clone's backup for a sign of its own rollback.
	harness.SendAll(t, n.At("smtp"), 1, harness.MailsTo("ann", 20, 500))
	if clone.BackUp(to).Lineage == n.BackUp(to).Lineage {
		t.Error("both write one history")
	}
	n.Has(examine(n.Node), "fail a second writer")
	n.Refuses("backup prune "+to+" --days 1", "several servers")
	n.Run("backup claim " + to)
	n.Has(examine(n.Node), "ok ")
	n.Run("backup prune " + to + " --days 1")

	copied := copyOf(n)
	copied.Start()
	defer copied.Stop()
	copied.Refuses("backup "+to, "trivet activate")
	copied.BackUp(t.TempDir())
}

func TestCloneDeletesNoOldMail(t *testing.T) {
	n := newBackupNode(t)
	volume, mails := moveToTier(n, func() {})
	clone := cloneOf(n)
	clone.Run("storage tier --off")
	clone.Until("storage tier", `"messages":0,`)
	clone.Until("storage tier", "a second writer")
	clone.Later(25 * time.Hour)
	// The clone renews its token after five looks, by when it would have deleted the objects.
	n.Wait("seeing the clone", func() bool { return strings.Contains(doctor(n), "trivet storage claim") })
	n.Stop()
	for range 2 {
		tokens := fmt.Sprint(filesIn(volume, 0))
		clone.Wait("renewing", func() bool { return fmt.Sprint(filesIn(volume, 0)) != tokens })
	}
	n.Start()
	n.CheckInbox("ann", mails)
	n.Verify()

	n.Stop()
	clone.Run("storage claim", "!a second writer")
	clone.Wait("done deleting", func() bool { return len(filesIn(volume, 200)) == 0 })
}
