package test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
)

// lostMailbox is created by a log entry that is never committed.
const lostMailbox = "NeverCommitted"

// TestFollowerKilledWhileItTruncates has a former leader return with an entry that the others
// never got, and kills it at each step of removing that entry.
func TestFollowerKilledWhileItTruncates(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, "ann")
	n, mails := c.divergeLeader()
	diverged := filepath.Join(t.TempDir(), "diverged")
	copyDir(t, n.data, diverged)
	for _, failpoint := range []string{
		"raft.truncate.before=kill",
		"raft.fsync.before=kill@3", // of the segment's index; opening the log takes two
		"raft.list.before=kill",
		"raft.list.after=kill",
		"raft.truncate.after=kill",
		"raft.append.after=kill",
	} {
		t.Log(failpoint)
		copyDir(t, diverged, n.data)
		n.env = []string{"TRIVET_FAILPOINT=" + failpoint}
		n.launch()
		n.wait("killed", n.gone)
		if n.process.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGKILL {
			t.Fatalf("the node ended by itself: %s", n.tail())
		}
		n.env = nil
		n.start()
		c.checkTruncated(n, mails, n.binary)
		n.kill()
	}
}

// copyDir replaces the directory to with a copy of from.
func copyDir(t *testing.T, from, to string) {
	t.Helper()
	if err := os.RemoveAll(to); err != nil {
		t.Fatal(err)
	}
	if err := run("cp", "-a", from, to); err != nil {
		t.Fatal(err)
	}
}

// divergeLeader kills the leader with an uncommitted entry at the end of its log, and has the
// others go on without it. It returns that node and the mail that ann has received.
func (c *cluster) divergeLeader() (former *node, mails []mail) {
	c.t.Helper()
	mails = mailsTo("ann", 10, 2000)
	sendAll(c.t, c.leader().at("smtp"), 2, mails[:5])
	for diverged := false; !diverged; {
		c.settle()
		former = c.leader()
		session := former.rawIMAP("ann")
		for _, n := range c.nodes {
			if n != former {
				n.kill()
			}
		}
		// On a stalled machine the leader may step down first; then it refuses without appending.
		fmt.Fprintf(session, "x CREATE %s\r\n", lostMailbox)
		former.wait("deposed", func() bool { return !former.ready() })
		former.kill()
		session.Close()
		diverged = former.logContains(lostMailbox)
		for _, n := range c.nodes {
			if n != former || !diverged {
				n.launch()
			}
		}
	}
	leader := c.leader()
	leader.wait("ready", leader.ready)
	sendAll(c.t, leader.at("smtp"), 2, mails[5:])
	return former, mails
}

// logContains reports whether text is in a segment of the node's Raft log.
func (n *node) logContains(text string) bool {
	segments, _ := filepath.Glob(filepath.Join(n.data, "raft", "*.wal"))
	return slices.ContainsFunc(segments, func(path string) bool {
		data, err := os.ReadFile(path)
		if err != nil {
			n.t.Fatal(err)
		}
		return bytes.Contains(data, []byte(text))
	})
}

// checkTruncated waits until the former leader n has caught up, and restarts it with a binary,
// which then has to read the truncated segment. It expects the mail and not the lost entry.
func (c *cluster) checkTruncated(n *node, mails []mail, binary string) {
	c.t.Helper()
	c.settle()
	n.kill()
	n.binary = binary
	n.start()
	c.settle()
	n.checkInbox("ann", mails)
	session := n.rawIMAP("ann")
	defer session.Close()
	if list := session.command(`LIST "" *`); bytes.Contains(list, []byte(lostMailbox)) {
		c.t.Errorf("an entry that was not committed was applied: %s", list)
	}
	n.verify()
}
