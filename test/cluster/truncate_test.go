package cluster

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"trivet/test/internal/harness"
)

// TestFollowerKilledWhileItTruncates has a former leader return with an entry that the others
// never got, and kills it at each step of removing that entry.
func TestFollowerKilledWhileItTruncates(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3, "ann")
	n, mails := c.DivergeLeader()
	diverged := filepath.Join(t.TempDir(), "diverged")
	copyDir(t, n.Data, diverged)
	for _, failpoint := range []string{
		"raft.truncate.before=kill",
		"raft.fsync.before=kill@3", // of the segment's index; opening the log takes two
		"raft.list.before=kill",
		"raft.list.after=kill",
		"raft.truncate.after=kill",
		"raft.append.after=kill",
	} {
		t.Log(failpoint)
		copyDir(t, diverged, n.Data)
		n.Env = []string{"TRIVET_FAILPOINT=" + failpoint}
		n.Launch()
		n.Wait("killed", n.Gone)
		if n.Process.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGKILL {
			t.Fatalf("the node ended by itself: %s", n.Tail())
		}
		n.Env = nil
		n.Start()
		c.CheckTruncated(n, mails, n.Binary)
		n.Kill()
	}
}

// copyDir replaces the directory to with a copy of from.
func copyDir(t *testing.T, from, to string) {
	t.Helper()
	if err := os.RemoveAll(to); err != nil {
		t.Fatal(err)
	}
	if err := harness.Run(t, "cp", "-a", from, to); err != nil {
		t.Fatal(err)
	}
}
