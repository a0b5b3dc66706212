package cluster

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// TestDamagedNodeRebuildsItself damages the files of one node of three in the
// ways that disks and people do. It says so, is not ready, and gets its state
// anew from the others, without anybody's help.
func TestDamagedNodeRebuildsItself(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3, "ann")
	for _, n := range c.Nodes { // the log alone does not bring a state back
		n.Stop()
		n.Flags = []string{"--log-keep", "100K", "--log-snapshot", "100K", "--pack-size", "300K", "--housekeeping", "200ms"}
		n.Start()
	}
	c.Settle()
	var mails []harness.Mail
	more := func() {
		var some []harness.Mail
		for range 20 {
			some = append(some, harness.NewMail(harness.NextSeed.Add(1), 30_000, "ann@"+domain))
		}
		harness.SendAll(t, c.Nodes[0].At("smtp"), 4, some)
		mails = append(mails, some...)
	}
	more()
	n := c.Nodes[2]
	state := func(name string) string { return filepath.Join(n.Data, "state", name) }
	overwrite := func(path string, from int64) {
		t.Helper()
		f, err := os.OpenFile(path, os.O_WRONLY, 0)
		if err == nil {
			_, err = f.WriteAt(bytes.Repeat([]byte{0xa5}, 40_000), from)
			f.Close()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, harm := range []struct {
		name string
		do   func()
	}{
		{"the head of mail.db", func() { overwrite(state("mail.db"), 0) }},
		{"all but the head of mail.db", func() { overwrite(state("mail.db"), 4096) }},
		{"mail.db gone", func() { os.Remove(state("mail.db")); os.Remove(state("mail.db-wal")) }},
		{"a pack gone", func() { os.Remove(state("packs/1.db")) }},
		{"everything gone", func() { os.RemoveAll(filepath.Join(n.Data, "state")) }},
	} {
		t.Log(harm.name)
		c.Settle()
		n.Stop()
		more()
		harm.do()
		n.Start()
		c.Settle()
		n.CheckInbox("ann", mails)
		c.Agree()
	}
	if _, err := os.Stat(filepath.Join(n.Data, "state.damaged", "mail.db")); err != nil {
		t.Errorf("the damaged files are not kept: %v", err)
	}
}

// TestNodeInTheMinorityRebuildsItself changes a row behind one node's back: the
// others agree that it is wrong, and it takes theirs.
func TestNodeInTheMinorityRebuildsItself(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3, "ann")
	harness.SendAll(t, c.Nodes[0].At("smtp"), 1, []harness.Mail{harness.NewMail(1, 1000, "ann@"+domain)})
	c.Settle()
	n := c.Nodes[1]
	changeBehindItsBack(t, n)
	c.Settle()
	if out, err := c.Nodes[0].Try("", "verify", "--compare"); err == nil {
		t.Fatalf("the difference is not noticed: %s", out)
	}
	n.Wait("like the others", func() bool {
		out, err := c.Nodes[0].Try("", "verify", "--compare")
		var v struct {
			OK    bool `json:"ok"`
			Nodes []struct {
				Problem string `json:"problem"`
			} `json:"nodes"`
		}
		if err != nil || json.Unmarshal(out, &v) != nil || !v.OK {
			return false
		}
		for _, other := range v.Nodes {
			if other.Problem != "" {
				return false
			}
		}
		return n.Ready()
	})
	c.Agree()

	first := harness.Office{Node: c.Nodes[0]}
	first.Run("alert set --every 100ms --mute blocklist")
	first.Wait("told of the repair", func() bool { return anySays(insideAlerts(first.Node), "checksum differed", "state.damaged") })
	first.Must(os.RemoveAll(filepath.Join(n.Data, "state.damaged")))
	first.Has(doctor(first), "!state.damaged")
}

// TestDamagedNodeAloneSaysWhatToDo has nowhere to get its state from.
func TestDamagedNodeAloneSaysWhatToDo(t *testing.T) {
	t.Parallel()
	n := harness.NewNode(t, "ann")
	n.Stop()
	if err := os.WriteFile(filepath.Join(n.Data, "state", "mail.db"), bytes.Repeat([]byte("no database "), 9000), 0o600); err != nil {
		t.Fatal(err)
	}
	n.Launch()
	<-n.Exited
	if log := n.Log.String(); !strings.Contains(log, "restore the data directory from a backup") {
		t.Errorf("it says only: %s", log)
	}
	if n.Process.ProcessState.ExitCode() != 1 {
		t.Errorf("exit status %d", n.Process.ProcessState.ExitCode())
	}
}

func changeBehindItsBack(t *testing.T, n *harness.Node) {
	n.Stop()
	out, err := need.Command(t, "python3", "-c", `
import sqlite3, sys
c = sqlite3.connect(sys.argv[1])
c.execute("UPDATE mailbox_message SET flags = flags | 4")
c.commit()
`, filepath.Join(n.Data, "state", "mail.db")).CombinedOutput()
	if err != nil {
		t.Fatalf("python3: %v %s", err, out)
	}
	n.Start()
}

func TestDifferenceWithoutAMajorityIsReported(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 2, "ann")
	first := harness.Office{Node: c.Nodes[0]}
	harness.SendAll(t, first.At("smtp"), 1, harness.MailsTo("ann", 1, 1000))
	c.Settle()
	changeBehindItsBack(t, c.Nodes[1])
	c.Settle()

	first.Refuses("verify --compare", "differs")
	first.Has(doctor(first), "no majority says which is right")
}
