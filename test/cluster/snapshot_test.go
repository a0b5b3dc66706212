package cluster

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/emersion/go-imap/v2"

	"trivet/test/internal/harness"
)

// hideCopy makes a copy of a data directory look like a snapshot of the file system, which a node
// cannot tell from the original.
func hideCopy(n *harness.Node) {
	n.T.Helper()
	if err := os.RemoveAll(filepath.Join(n.Data, "stamp")); err != nil {
		n.T.Fatal(err)
	}
}

// deliverOne sends a message to ann, and returns the highest UID and modification sequence then.
func deliverOne(n *harness.Node, seed uint64) (imap.UID, uint64) {
	n.T.Helper()
	harness.SendAll(n.T, n.At("smtp"), 1, []harness.Mail{harness.NewMail(seed, 1000, "ann@"+domain)})
	c := n.DialIMAP("ann")
	defer c.Close()
	box, err := c.Select("INBOX", &imap.SelectOptions{CondStore: true}).Wait()
	if err != nil {
		n.T.Fatal(err)
	}
	return box.UIDNext - 1, box.HighestModSeq
}

// TestSnapshotPutBack has a node go on after a snapshot, which is then put back in some way. The
// next message gets no number that a client has seen.
func TestSnapshotPutBack(t *testing.T) {
	t.Parallel()
	for name, putBack := range map[string]func(n *harness.Node, snapshot string) error{
		"a copy is noticed": func(n *harness.Node, snapshot string) error {
			return harness.Run(t, "sh", "-c", `rm -r "$2" && mv "$1" "$2"`, "sh", snapshot, n.Data)
		},
		"so is one over the files": func(n *harness.Node, snapshot string) error {
			return harness.Run(t, "sh", "-c", `rm -r "$2"/raft "$2"/state && cp -a "$1"/. "$2"`, "sh", snapshot,
				n.Data)
		},
		"the doctor sees a backup that is ahead": func(n *harness.Node, snapshot string) error {
			n.Data = snapshot
			hideCopy(n)
			n.Start()
			n.Wait("the finding", func() bool { return strings.Contains(examine(n), "a snapshot") })
			n.Stop()
			_, err := n.Try("", "cluster", "recover", "--after-snapshot")
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n, backups := harness.NewNode(t, "ann"), t.TempDir()
			n.BackUp(backups)
			n.Stop()
			snapshot := filepath.Join(t.TempDir(), "data")
			if err := harness.Run(t, "cp", "-a", n.Data, snapshot); err != nil {
				t.Fatal(err)
			}
			n.Start()
			var seenUID imap.UID
			var seenModSeq uint64
			for seed := range uint64(20) {
				seenUID, seenModSeq = deliverOne(n, seed)
			}
			n.BackUp(backups)
			n.Stop()
			if err := putBack(n, snapshot); err != nil {
				t.Fatal(err)
			}
			n.Start()
			defer n.Stop()
			uid, modSeq := deliverOne(n, 100)
			if uid <= seenUID || modSeq <= seenModSeq {
				t.Errorf("UID %d and modseq %d; clients saw %d and %d", uid, modSeq, seenUID, seenModSeq)
			}
			if found := examine(n); strings.Contains(found, "a snapshot") {
				t.Errorf("the doctor still says: %s", found)
			}
		})
	}
}

// TestMemberIsNotRecoveredAsASnapshot: that would split the cluster.
func TestMemberIsNotRecoveredAsASnapshot(t *testing.T) {
	t.Parallel()
	member := harness.NewCluster(t, 2).Nodes[1]
	member.Stop()
	for range 2 {
		_, err := member.Try("", "cluster", "recover", "--after-snapshot")
		if err == nil || !strings.Contains(err.Error(), "remove this node and join it again") {
			t.Errorf("%v", err)
		}
		if err := os.RemoveAll(filepath.Join(member.Data, "cluster", "peers")); err != nil {
			t.Fatal(err)
		}
	}
}
