package mail

import (
	"path/filepath"
	"slices"
	"testing"

	"trivet/test/internal/harness"
)

// TestThreadIDsLast: a chain has one THREADID on all nodes, in a restored account and in a restored
// server, where the next reply joins it.
func TestThreadIDsLast(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3, "ann")
	for i, n := range c.Nodes {
		n.AppendReply("INBOX", i+1)
	}
	c.Settle()
	want := slices.Repeat(c.Nodes[0].ThreadIDs("INBOX")[:1], 3)
	check := func(n *harness.Node, mailbox string, want []string) {
		t.Helper()
		if got := n.ThreadIDs(mailbox); !slices.Equal(got, want) {
			t.Errorf("%s has %v, want %v", mailbox, got, want)
		}
	}
	for _, n := range c.Nodes {
		check(n, "INBOX", want)
	}
	backup := filepath.Join(t.TempDir(), "backup")
	c.Nodes[0].Command("", "backup", backup)
	c.Nodes[0].Command("", "restore", backup, "--account", "ann@"+domain, "--into", "Old")
	check(c.Nodes[0], "Old/INBOX", want)
	c.Agree()

	n := &harness.Node{T: t, Data: filepath.Join(t.TempDir(), "restored"), Listen: harness.UsualListeners(t)}
	n.Command("", "restore", backup, "--listen", n.ListenFlag())
	n.Start()
	t.Cleanup(n.Stop)
	n.AppendReply("Sent", 4)
	check(n, "INBOX", want)
	check(n, "Sent", want[:1])
	n.Verify()
}
