package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

// TestReleasedCopy starts a copy of a node. Its own mail waits until it is activated, and the mail that
// came with its data until that is released. It then backs up to the directory with its marker.
func TestReleasedCopy(t *testing.T) {
	hasMoved := func(r release) bool { return r.moved }
	forReleasesThat(t, hasMoved, func(t *testing.T, r release) {
		w := harness.NewWorld(t)
		sink := w.Sink("elsewhere.test")

		dir := r.unpack(t, "moved")
		disk := r.backups + "-moved" // the state has this path
		t.Cleanup(func() { os.RemoveAll(disk) })
		p := r.newProbe(t, dir, "moved/data")
		p.must(os.RemoveAll(disk))
		p.must(os.CopyFS(disk, os.DirFS(filepath.Join(dir, "moved", "disk"))))

		n := harness.Office{Node: p.node}
		n.Flags = append(n.Flags, "--queue-connections", "2")
		n.Start()
		n.Run(fmt.Sprintf("route set elsewhere.test 127.0.0.%d:%s --tls none", w.Last, w.Port))
		n.Run("waiting", `"inactive"`, `"inherited"`)
		awaitSent(p.node, sink)

		n.Run("activate", `"was":"copy"`)
		awaitSent(p.node, sink, "Written in the copy")
		n.Run("waiting", `!"inactive"`, `"inherited"`)

		n.Run("activate --release")
		awaitSent(p.node, sink, "Written in the copy", "Came with the data")
		n.Wait("backed up", func() bool { return strings.Contains(n.Outcome("backup", "list", disk), `"id":`) })
		n.Verify()
	})
}

// awaitSent waits for messages with these subjects, and fails the test if the sink has others.
func awaitSent(n *harness.Node, sink *harness.Sink, subjects ...string) {
	n.T.Helper()
	n.Wait(fmt.Sprintf("sending %q", subjects), func() bool { return len(sink.Got()) >= len(subjects) })

	for i, m := range sink.Got() {
		if i >= len(subjects) || !strings.Contains(m.Data, "Subject: "+subjects[i]) {
			n.T.Fatalf("message %d = %q, want only the subjects %q", i+1, m.Data, subjects)
		}
	}
}
