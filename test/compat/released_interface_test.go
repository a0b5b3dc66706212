package compat

import (
	"fmt"
	"testing"

	"trivet/internal/testkit/freeport"
	"trivet/test/internal/harness"
)

// promised leads from a release's directory to the transcripts of the last release's interface.
const promised = "../interface/"

// TestReleasedCommands finds every command, flag and default of the last release.
func TestReleasedCommands(t *testing.T) {
	t.Parallel()
	(&probe{t: t, release: lastRelease}).play(promised + "commands.txt")
}

// TestReleasedInterface finds the last release's SQL views, capabilities, HTTP routes, exit statuses,
// JSON keys and metrics.
func TestReleasedInterface(t *testing.T) {
	t.Parallel()
	r := lastRelease
	r.mountBackups(t)
	r.mountRoot(t)

	p := r.newProbe(t, r.unpack(t, "data"), "data")
	p.node.Start()
	p.play(promised+"views.txt", promised+"capabilities.txt", promised+"routes.txt", promised+"json.txt")

	// Many metrics appear only once they have counted something.
	w := harness.NewWorld(t)
	w.Sink("counted.test", func(s *harness.Sink) {
		s.Behave = func(line string) string {
			return map[string]string{
				"RCPT TO:<nobody@counted.test>": "550 5.1.1 No such mailbox",
				"RCPT TO:<later@counted.test>":  "451 4.2.1 Try later",
			}[line]
		}
	})
	p.vars["sink"], p.vars["closed"] = fmt.Sprintf("127.0.0.%d:%s", w.Last, w.Port), freeport.Addr(t)
	p.node.Stop()
	p.node.Flags = append(p.node.Flags, "--queue-connections", "5")
	p.node.Start()
	p.play(promised + "metrics.txt")
}
