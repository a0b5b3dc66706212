package harness

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"trivet/internal/testkit/freeport"
)

var AllowLoopback = []string{"--egress-allow", "127.0.0.1"}

// WantAll checks that a text has all the parts, and no secret.
func WantAll(t testing.TB, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) || strings.Contains(text, "canary") {
			t.Fatalf("a secret, or no %q in\n%s", part, text)
		}
	}
}

// Outcome runs a command with Dovecot's password as its input, and returns its output and its error.
func (n *Node) Outcome(args ...string) string {
	out, err := n.Try("bench", args...)
	return fmt.Sprint(string(out), err)
}

func (n *Node) FirstSource() string {
	var list []struct{ ID json.Number }
	if err := json.Unmarshal(n.Command("", "fetch", "list"), &list); err != nil || len(list) == 0 {
		n.T.Fatalf("sources: %v, %v", list, err)
	}
	return list[0].ID.String()
}

func FetchingNode(t *testing.T) *Node {
	n := SetUp(t, t.TempDir())
	n.Flags, n.Listen["https"] = AllowLoopback, freeport.Addr(t)
	n.Flags = append(n.Flags, "--listen", n.ListenFlag())
	n.Start()
	t.Cleanup(n.Stop)
	n.Command(Password, "account", "add", "ann@"+Domain, "--password-stdin")
	return n
}

const MovingPage = "/mail/settings/moving"

// Moved waits for the end of an import and returns the page, which says something.
func (v *Caller) Moved(n *Node, want string) string {
	v.T.Helper()
	var page string
	n.Wait("done with the import", func() bool {
		_, page, _ = v.Ask(MovingPage)
		return !strings.Contains(page, "/mail/import/stop")
	})
	if !strings.Contains(page, want) {
		v.T.Fatalf("no %q in\n%s", want, page)
	}
	return page
}
