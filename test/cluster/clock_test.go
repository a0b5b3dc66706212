package cluster

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

// leaveExpiringData stores one of each kind that checkExpiringData looks for.
func leaveExpiringData(n harness.Office) {
	n.Run("archive retain a.example 365")
	n.Mail(harness.Stranger, "evidence", "ann@a.example")
	n.Run("account remove bob@b.example")
	n.Run("database add ledger")
	n.Run("database drop ledger --yes")
	n.Run("site add shop --host shop.example")
	n.Run("site remove shop")
	n.Run("domain add gone.example")
	n.Run("domain remove gone.example")
}

// checkExpiringData checks that all of the data is there or, if prefix is "!", none.
func checkExpiringData(n harness.Office, prefix string) {
	n.T.Helper()
	awaitHousekeeping(n)
	n.Run("archive search a.example", prefix+"evidence")
	n.Run("trace evidence", prefix+"ann@a.example")
	n.Run("account list --removed", prefix+"bob@")
	n.Run("database list --dropped", prefix+"ledger")
	n.Run("site list --removed", prefix+"shop")
	n.Run("domain list --removed", prefix+"gone.example")
}

// awaitHousekeeping waits for a whole round. Each round purges the databases of erased accounts,
// whatever the clock says.
func awaitHousekeeping(n harness.Office) {
	n.T.Helper()
	for range 2 {
		n.Run("account add marker@" + domain + " --password-stdin")
		n.Run("database add marker --owner marker@" + domain)
		n.Run("database drop marker --yes")
		n.Run("account erase marker@" + domain)
		n.Wait("housekeeping", func() bool { return !strings.Contains(n.Run("database list --dropped"), "marker") })
	}
}

func TestClockAheadDeletesNothing(t *testing.T) {
	t.Parallel()
	n := harness.NewOffice(t, "ann@a.example", "bob@b.example")
	setClock := n.WithClock()
	leaveExpiringData(n)
	for range 2 { // the second start finds the wrong time in the log
		n.Stop()
		setClock("17520h")
		n.Start()
		n.Mail(harness.Stranger, "meanwhile", "ann@a.example")
	}
	checkExpiringData(n, "")
	n.Has(doctor(n), "trivet clock confirm")
	n.Run("alert set --mail admin@" + domain + " --every 100ms")
	n.Until("alert show", "nothing expires")

	n.Mail("ann@a.example", "deferred", "far@elsewhere.example")
	n.Until("queue list", `"attempts":1`)

	setClock("0s")
	n.Until("queue list", `"attempts":2`)
	n.Run("clock show", `"trusted":true`)
	n.Has(doctor(n), "!trivet clock confirm")

	setClock("17520h")
	n.Has(n.Visitor("ann@a.example").Post("/clock/confirm", ""), "403 ", "!Nothing expires")
	admin := n.Visitor("admin@" + domain)
	n.Has(admin.Get("/admin"), "Nothing expires", "/clock/confirm")
	n.Has(admin.Post("/clock/confirm", ""), "200 OK", "!Nothing expires")
	checkExpiringData(n, "!")
	n.Kill()
	n.Has(n.Log.String(), "trivet clock confirm")
	n.Start()
	n.Run("clock show", `"trusted":true`)
}

func TestClockBehindDeletesNothingOnceCorrected(t *testing.T) {
	t.Parallel()
	n := harness.NewOffice(t, "ann@a.example", "bob@b.example")
	setClock := n.WithClock()
	n.Stop()
	setClock("-17520h")
	n.Start()
	leaveExpiringData(n)
	n.Stop()
	setClock("0s")
	n.Start()
	checkExpiringData(n, "")
	n.Run("clock show", `"trusted":true`)
}

func TestClocksOfACluster(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := func(i int) string { return filepath.Join(dir, "abc"[i:i+1]) }
	c := harness.StartCluster(t, 3, harness.ClusterOptions{Flags: []string{"--housekeeping", "100ms"},
		Env: func(i int) []string { return []string{"TRIVET_CLOCK_FILE=" + file(i)} }}, "bob")
	first, second := harness.Office{Node: c.Nodes[0]}, harness.Office{Node: c.Nodes[1]}
	setClock := func(i int, offset string) { first.Must(os.WriteFile(file(i), []byte(offset), 0o600)) }
	first.Run("account remove bob@" + domain)

	setClock(1, "720h")
	c.HandOver(second.Node)
	awaitHousekeeping(second)
	second.Run("account list --removed", "bob@")
	second.Refuses("clock confirm", "correct the wrong clock")
	first.Until("clock show", `"trusted":true`)

	// All three were off for a month, and one follower is told so.
	setClock(0, "720h")
	setClock(2, "720h")
	awaitHousekeeping(second)
	second.Run("account list --removed", "bob@")
	first.Run("clock confirm")
	second.Wait("expiry", func() bool { return !strings.Contains(second.Run("account list --removed"), "bob@") })
}

func TestClockAheadPrunesNoBackup(t *testing.T) {
	t.Parallel()
	n, shelf := harness.Office{Node: harness.NewNode(t)}, t.TempDir()
	setClock := n.WithClock()
	setClock("17520h")
	n.Run("backup schedule " + shelf + " --days 1 --weeks 0 --months 0")
	n.Wait("a backup", func() bool { return schedule(n.Node).Last.Backup.ID != "" })
	first := schedule(n.Node).Last.Backup.ID
	setClock("17600h")
	n.Wait("the next backup", func() bool { return schedule(n.Node).Last.Backup.ID != first })
	n.Until("backup status", `"count":2`) // counted after pruning
	n.Refuses("backup prune "+shelf+" --hours 1", "trivet clock show")
	n.Stop()
	n.Has(n.Log.String(), "old backups are not removed")
}
