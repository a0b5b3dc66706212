package compat

import (
	"fmt"
	"testing"

	"trivet/test/internal/harness"
)

// newestLevel is storage.Level.
const newestLevel = 21

// TestUpgrade runs nodes of the last release beside nodes of this one.
func TestUpgrade(t *testing.T) {
	t.Parallel()
	old := earlierBinary(t, lastRelease.commit)

	t.Run("mixed", func(t *testing.T) { mixedCluster(t, old) })
	t.Run("rolling, by the old binary", func(t *testing.T) { rollingUpgrade(t, old, old) })
	t.Run("rolling, by the new binary", func(t *testing.T) { rollingUpgrade(t, old, harness.Binary) })
	t.Run("schedule", func(t *testing.T) { scheduleSurvivesTheWayBack(t, old) })
	t.Run("quiet", func(t *testing.T) { checkIsQuietAboutWhatStays(t, old) })
	t.Run("answers", func(t *testing.T) { checkComparesAnswers(t, old) })
	t.Run("truncated log", func(t *testing.T) {
		c := harness.StartCluster(t, 3, harness.ClusterOptions{Binary: old}, "ann")
		n, mails := c.DivergeLeader()
		n.Start()
		c.CheckTruncated(n, mails, "")
	})
}

// TestViewThatARenameBrokeIsMended follows the manual for a view of 0.6.0, which did not record what it reads from a function.
func TestViewThatARenameBrokeIsMended(t *testing.T) {
	t.Parallel()
	n := harness.StartCluster(t, 1, harness.ClusterOptions{Binary: earlierBinary(t, "d10c326")}, "ann").Nodes[0]
	defineDatabase(n, "postgresql", `CREATE TABLE bill (id int, note text);
		CREATE FUNCTION owed() RETURNS SETOF bill LANGUAGE sql STABLE AS 'SELECT * FROM bill';
		CREATE VIEW listed AS SELECT * FROM owed(); ALTER TABLE bill RENAME note TO remark`)

	upgradeInPlace(n)
	n.Command("", "sql", "-d", "postgresql", "-c", "ALTER TABLE bill RENAME remark TO note; ALTER TABLE bill RENAME note TO remark; SELECT note FROM listed")
}

// mixedCluster has a new node join two old ones. Under a leader of either release every node
// changes mail, mailboxes, the directory and a database, and all have the same state.
func mixedCluster(t *testing.T, old string) {
	c := harness.StartCluster(t, 2, harness.ClusterOptions{Binary: old}, "ann")
	c.Options.Binary = ""
	c.Add()
	c.Settle()
	c.CreateDatabase("shop")
	c.Nodes[0].MustSQL("CREATE TABLE t (name PRIMARY KEY)")
	var mails []harness.Mail
	for round, leader := range []*harness.Node{c.Nodes[2], c.Nodes[1]} {
		c.HandOver(leader)
		for i, n := range c.Nodes {
			name := fmt.Sprintf("user%d%d", round, i)
			n.Command(password, "account", "add", name+"@"+domain, "--password-stdin")
			some := append(harness.MailsTo("ann", 2, 3000), harness.MailsTo("ann", 1, 700_000)...)
			mails = append(mails, some...)
			harness.SendAll(t, n.At("smtp"), 2, append(some, harness.MailsTo(name, 4, 1000)...))
			r := n.RawIMAP(name)
			r.Must("CREATE Work", "COPY 1 Work", "MOVE 2 Trash", `STORE 1 +FLAGS (\Deleted $Done)`,
				"EXPUNGE", "RENAME Work Done")
			r.Close()
			n.MustSQL("REPLACE INTO t VALUES ('" + name + "')")
		}
		mixedTransactions(c, fmt.Sprint("round", round))
		c.Settle()
	}
	for i, n := range c.Nodes {
		n.CheckInbox("ann", mails)
		if got := fmt.Sprint(n.MustSQL("SELECT count(*) FROM t")); got != "[[6]]" {
			t.Errorf("node %d counts %s rows", i, got)
		}
	}
	// Checksums compare only within one schema, so the new release opens what the old one applied.
	c.Restart(c.Nodes[:2], func(n *harness.Node) { n.Binary = "" })
	c.Agree()
}

// rollingUpgrade replaces the binary of three nodes, as `trivet upgrade` of the binary tool tells it to,
// while clients write at all of them. No write is refused or lost, and the feature level rises only
// once all three run the new release.
func rollingUpgrade(t *testing.T, old, tool string) {
	c := startOldCluster(t, old)
	load := startLoad(c, c.Nodes, allWriters...)

	oldLevel := versionOf(t, old).Level
	next, finish := beginUpgrade(c, tool)
	for upgraded := range c.Nodes {
		n := next()
		if level := statusOf(n).Level; level != oldLevel {
			t.Errorf("with %d of 3 nodes upgraded the level is %d, want %d", upgraded, level, oldLevel)
		}

		load.avoiding(n, func() { upgradeInPlace(n) })
		load.advance(10)
	}

	checkWayBack(t, old, finish())
	awaitNewestLevel(c)
	load.finish()
}

// startOldCluster starts three nodes of the binary old, with the account and the table of [startLoad].
func startOldCluster(t *testing.T, old string) *harness.Cluster {
	c := harness.StartCluster(t, 3, harness.ClusterOptions{Binary: old})
	prepareForLoad(c)
	return c
}

func statusOf(n *harness.Node) harness.ClusterStatus {
	n.T.Helper()
	s, err := n.Status()
	if err != nil {
		n.T.Fatal(err)
	}
	return s
}

func awaitNewestLevel(c *harness.Cluster) {
	for _, n := range c.Nodes {
		n.Wait("at the newest level", func() bool {
			s, err := n.Status()
			return err == nil && s.Level == newestLevel
		})
	}
}
