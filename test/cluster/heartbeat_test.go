package cluster

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"trivet/internal/testkit/freeport"
	"trivet/test/internal/harness"
)

// heartbeatLine returns the line of a node's node.toml that sets the heartbeat, or "".
func heartbeatLine(n *harness.Node) string {
	text, err := os.ReadFile(filepath.Join(n.Data, "node.toml"))
	if err != nil {
		n.T.Fatal(err)
	}

	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "heartbeat") {
			return strings.TrimSpace(line)
		}
	}
	return ""
}

func TestJoinAndRestoreKeepTheHeartbeatOfSetUp(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		line string // replaces that of set-up
		want string
	}{
		"new cluster":     {"heartbeat = '1s'", "heartbeat = '1s'"},
		"short heartbeat": {"heartbeat = '250ms'", "heartbeat = '250ms'"},
		"absent setting":  {"", "heartbeat = '1s'"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := harness.NewCluster(t, 1)
			first, shelf := c.Nodes[0], t.TempDir()
			if got := heartbeatLine(first); got != "heartbeat = '1s'" {
				t.Fatalf("set-up writes %q, want one second", got)
			}
			c.Restart(c.Nodes, func(n *harness.Node) { replaceHeartbeat(n, test.line) })

			first.BackUp(shelf)
			restored := &harness.Node{T: t, Data: t.TempDir()}
			restored.Plain("restore", shelf)

			joined := &harness.Node{T: t, Data: t.TempDir(), Listen: harness.UsualListeners(t)}
			joined.Listen["cluster"] = freeport.Addr(t)
			c.Join(joined)

			for role, n := range map[string]*harness.Node{"restored": restored, "joined": joined} {
				if got := heartbeatLine(n); got != test.want {
					t.Errorf("the %s node has %q, want %q", role, got, test.want)
				}
			}
		})
	}
}

func replaceHeartbeat(n *harness.Node, line string) {
	path := filepath.Join(n.Data, "node.toml")
	text, err := os.ReadFile(path)
	if err == nil {
		err = os.WriteFile(path, []byte(strings.Replace(string(text), heartbeatLine(n), line, 1)), 0o600)
	}
	if err != nil {
		n.T.Fatal(err)
	}
}
