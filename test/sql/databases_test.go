package sql

import (
	"bytes"
	octets "encoding/binary"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"trivet/node/datadir"
	"trivet/test/internal/harness"
)

// opened has the node start, and returns which of the users' databases were opened until it was ready.
func opened(n *harness.Node) []string {
	n.T.Helper()
	watch, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
	if err == nil {
		_, err = unix.InotifyAddWatch(watch, filepath.Join(n.Data, "state", "databases"), unix.IN_OPEN)
	}
	if err != nil {
		n.T.Fatal(err)
	}
	defer unix.Close(watch)
	n.Start()
	names := map[string]bool{}
	buffer := make([]byte, 1<<20)
	for {
		got, err := unix.Read(watch, buffer)
		if err != nil || got == 0 {
			return slices.Sorted(maps.Keys(names))
		}
		for event := buffer[:got]; len(event) > 0; {
			end := unix.SizeofInotifyEvent + int(octets.NativeEndian.Uint32(event[12:]))
			name := string(bytes.TrimRight(event[unix.SizeofInotifyEvent:end], "\x00"))
			if strings.HasSuffix(name, ".db") {
				names[name] = true
			}
			event = event[end:]
		}
	}
}

// TestStartOpensNoDatabases: however many there are, a start looks only at those that a crash may have taken something from.
func TestStartOpensNoDatabases(t *testing.T) {
	t.Parallel()
	n := harness.NewNode(t)
	for i := range 10 {
		n.Command("", "database", "add", fmt.Sprintf("d%d", i), "--dialect", "auto")
	}
	n.Stop()
	if names := opened(n); len(names) > 0 {
		t.Errorf("after a stop a start opens %v", names)
	}
	n.Command("", "sql", "--database", "d3", "--command", "CREATE TABLE t (a); INSERT INTO t VALUES (1)")
	n.Kill()
	if names := opened(n); len(names) != 1 {
		t.Errorf("one database was changed before the crash, a start opens %v", names)
	}
	if out := n.Command("", "sql", "--database", "d3", "--command", "SELECT count(*) AS n FROM t"); !bytes.Contains(out, []byte("1")) {
		t.Errorf("after the crash: %s", out)
	}

	n.Wait("the note about time zones", func() bool {
		note, _ := os.ReadFile(datadir.Dir(n.Data).ZoneNote())
		return bytes.HasSuffix(note, []byte("}}"))
	})
	n.Stop()
	if names := opened(n); len(names) > 0 {
		t.Errorf("after a change and a stop, a start opens %v", names)
	}
	n.Verify()
}
