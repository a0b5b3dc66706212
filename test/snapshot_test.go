package test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/emersion/go-imap/v2"
)

// hideCopy makes a copy of a data directory look like a snapshot of the file system, which a node
// cannot tell from the original.
func (n *node) hideCopy() {
	n.t.Helper()
	if err := os.RemoveAll(filepath.Join(n.data, "stamp")); err != nil {
		n.t.Fatal(err)
	}
}

// deliverOne sends a message to ann, and returns the highest UID and modification sequence then.
func (n *node) deliverOne(seed uint64) (imap.UID, uint64) {
	n.t.Helper()
	sendAll(n.t, n.at("smtp"), 1, []mail{newMail(seed, 1000, "ann@"+domain)})
	c := n.dialIMAP("ann")
	defer c.Close()
	box, err := c.Select("INBOX", &imap.SelectOptions{CondStore: true}).Wait()
	if err != nil {
		n.t.Fatal(err)
	}
	return box.UIDNext - 1, box.HighestModSeq
}

// TestSnapshotPutBack has a node go on after a snapshot, which is then put back in some way. The
// next message gets no number that a client has seen.
func TestSnapshotPutBack(t *testing.T) {
	t.Parallel()
	for name, putBack := range map[string]func(n *node, snapshot string) error{
		"a copy is noticed": func(n *node, snapshot string) error {
			return run("sh", "-c", `rm -r "$2" && mv "$1" "$2"`, "sh", snapshot, n.data)
		},
		"so is one over the files": func(n *node, snapshot string) error {
			return run("sh", "-c", `rm -r "$2"/raft "$2"/state && cp -a "$1"/. "$2"`, "sh", snapshot,
				n.data)
		},
		"the doctor sees a backup that is ahead": func(n *node, snapshot string) error {
			n.data = snapshot
			n.hideCopy()
			n.start()
			n.wait("the finding", func() bool { return strings.Contains(n.examined(), "a snapshot") })
			n.stop()
			_, err := n.try("", "cluster", "recover", "--after-snapshot")
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n, backups := newNode(t, "ann"), t.TempDir()
			n.backUp(backups)
			n.stop()
			snapshot := filepath.Join(t.TempDir(), "data")
			if err := run("cp", "-a", n.data, snapshot); err != nil {
				t.Fatal(err)
			}
			n.start()
			var seenUID imap.UID
			var seenModSeq uint64
			for seed := range uint64(20) {
				seenUID, seenModSeq = n.deliverOne(seed)
			}
			if seenUID != 20 {
				t.Errorf("after a plain restart the UID is %d", seenUID)
			}
			n.backUp(backups)
			n.stop()
			if err := putBack(n, snapshot); err != nil {
				t.Fatal(err)
			}
			n.start()
			defer n.stop()
			uid, modSeq := n.deliverOne(100)
			if uid <= seenUID || modSeq <= seenModSeq {
				t.Errorf("UID %d and modseq %d; clients saw %d and %d", uid, modSeq, seenUID, seenModSeq)
			}
			if found := n.examined(); strings.Contains(found, "a snapshot") {
				t.Errorf("the doctor still says: %s", found)
			}
			n.stop()
			n.start()
			if next, _ := n.deliverOne(101); next != uid+1 {
				t.Errorf("after another restart, UID %d follows %d", next, uid)
			}
		})
	}
}

// TestMemberIsNotRecoveredAsASnapshot: that would split the cluster.
func TestMemberIsNotRecoveredAsASnapshot(t *testing.T) {
	t.Parallel()
	member := newCluster(t, 2).nodes[1]
	member.stop()
	for range 2 {
		_, err := member.try("", "cluster", "recover", "--after-snapshot")
		if err == nil || !strings.Contains(err.Error(), "remove this node and join it again") {
			t.Errorf("%v", err)
		}
		if err := os.RemoveAll(filepath.Join(member.data, "cluster", "peers")); err != nil {
			t.Fatal(err)
		}
	}
}
