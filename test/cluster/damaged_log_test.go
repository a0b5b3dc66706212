package cluster

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"trivet/test/internal/harness"
)

// damageEntry changes four bytes of the first log entry that contains text.
func damageEntry(n harness.Office, text string) {
	segments, err := filepath.Glob(filepath.Join(n.Data, "raft", "*.wal"))
	n.Must(err)
	data, err := os.ReadFile(segments[0])
	n.Must(err)
	copy(data[bytes.Index(data, []byte(text)):], "####")
	n.Must(os.WriteFile(segments[0], data, 0o600))
}

func TestDamagedLog(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		damage func(harness.Office)
		says   string
	}{
		"entry": {func(n harness.Office) { damageEntry(n, "ann@") }, "nothing is missing"},
		"list of segments": {func(n harness.Office) {
			n.Must(os.WriteFile(filepath.Join(n.Data, "raft", "wal-meta.db"), make([]byte, 1<<15), 0o600))
		}, "nothing is missing"},
		"directory": {func(n harness.Office) { n.Must(os.RemoveAll(filepath.Join(n.Data, "raft"))) }, "any later change"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := harness.Office{Node: harness.NewNode(t, "ann")}
			mails := harness.MailsTo("ann", 4, 500)
			harness.SendAll(t, n.At("smtp"), 1, mails[:3])
			n.Stop()
			c.damage(n)
			for _, command := range []string{"serve --resolver off", "verify", "cluster recover --yes-the-other-nodes-are-lost"} {
				n.Refuses(command, "trivet cluster recover --damaged-log")
			}
			n.Has(string(n.Plain("cluster", "recover", "--damaged-log")), c.says)
			n.Start()
			harness.SendAll(t, n.At("smtp"), 1, mails[3:])
			n.CheckInbox("ann", mails)
			n.Verify()
		})
	}
}

// TestDamagedLogAheadOfTheState puts an earlier state back, as a power cut can.
func TestDamagedLogAheadOfTheState(t *testing.T) {
	t.Parallel()
	n := harness.Office{Node: harness.NewNode(t)}
	state, earlier := filepath.Join(n.Data, "state"), filepath.Join(t.TempDir(), "state")
	n.Stop()
	n.Must(os.CopyFS(earlier, os.DirFS(state)))
	n.Start()
	for _, name := range []string{"first", "second", "third"} {
		n.Run("alias add " + name + "@" + domain + " admin@" + domain)
	}
	n.Kill()
	n.Must(os.RemoveAll(state))
	n.Must(os.Rename(earlier, state))
	damageEntry(n, "second@")

	report := n.Run("cluster recover --damaged-log", `!"entries":0`, `"until":`)
	if kept := n.Value(report, "kept"); !harness.IsDir(kept) {
		t.Errorf("the damaged log is not in %s", kept)
	}
	n.Start()
	n.Run("alias list", "first@", "!second@", "!third@")
	n.Verify()
}

func TestDamagedLogAfterACrash(t *testing.T) {
	t.Parallel()
	n := harness.Office{Node: harness.NewNode(t, "ann")}
	mails := harness.MailsTo("ann", 3, 500)
	harness.SendAll(t, n.At("smtp"), 1, mails)
	n.Run("alias add first@" + domain + " ann@" + domain)
	n.Run("alias add second@" + domain + " ann@" + domain)
	n.Kill()
	damageEntry(n, "first@")
	n.Run("cluster recover --damaged-log", `"entries":0`, `"open_end":false`)
	n.Start()
	n.Run("alias list", "first@", "second@")
	n.CheckInbox("ann", mails)
	n.Verify()
}
