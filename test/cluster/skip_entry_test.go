package cluster

import (
	"regexp"
	"strconv"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

var blockedEntry = regexp.MustCompile(`entry (\d+) of the log \(annotate\) cannot be applied`)

// TestSkipEntry has a change that no node can apply: mail waits until an operator has it left out, and
// all before and behind it is there.
func TestSkipEntry(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, harness.ClusterOptions{Env: func(int) []string { return []string{"TRIVET_FAILPOINT=storage.annotate=eio"} }}, "ann")
	backups := t.TempDir()
	c.Nodes[0].Command("", "backup", "schedule", backups, "--continuous")
	harness.Office{Node: c.Leader()}.Until("backup schedule", `"from"`)
	before := harness.MailsTo("ann", 3, 2000)
	harness.SendAll(t, c.Nodes[0].At("smtp"), 1, before)
	ann := c.Nodes[0].RawIMAP("ann")
	if reply := ann.Command(`SETMETADATA INBOX (/private/comment "x")`); ann.Succeeded(reply) {
		t.Fatalf("it was applied: %s", reply)
	}
	waiting := harness.MailsTo("ann", 2, 2000)
	refusesForNow(c.Nodes[1], waiting[0])

	index := ""
	c.Nodes[0].Wait("saying which entry it is", func() bool {
		out, _ := c.Nodes[0].Try("", "cluster", "status")
		if found := blockedEntry.FindSubmatch(out); found != nil {
			index = string(found[1])
		}
		return index != ""
	})
	number, _ := strconv.Atoi(index)
	refused := func(entry, why string) {
		t.Helper()
		if out, err := c.Nodes[0].Try("", "cluster", "skip", entry); err == nil || !strings.Contains(err.Error(), why) {
			t.Errorf("skip %s: %s %v, want %q", entry, out, err, why)
		}
	}
	refused(strconv.Itoa(number+1), "not held up by this entry")
	c.Nodes[2].Kill()
	refused(index, "every node has to be in contact")
	c.Nodes[2].Launch()
	c.Nodes[2].Wait("held up again", func() bool {
		_, err := c.Nodes[0].Try("", "cluster", "skip", index)
		return err == nil
	})
	harness.SendAll(t, c.Nodes[1].At("smtp"), 1, waiting)
	c.Settle()
	for _, n := range c.Nodes { // their logs still have the entry
		n.Kill()
		n.Launch()
	}
	c.Agree()
	for _, n := range c.Nodes {
		n.CheckInbox("ann", append(before, waiting...))
	}

	harness.Office{Node: c.Leader()}.ShippedSecond()
	n := replace(c) // the restore could apply the entry, but must skip it too
	n.Run("restore " + backups + " --listen " + n.ListenFlag())
	n.Start()
	t.Cleanup(n.Stop)
	n.Has(n.IMAP("ann@"+domain, password, "SELECT INBOX", "GETMETADATA INBOX /private/comment"), "5 EXISTS", `!"x"`)
}
