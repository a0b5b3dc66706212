package cluster

import (
	"testing"

	"trivet/test/internal/harness"
)

// TestNemesis changes mail, mailboxes and accounts on all nodes while a nemesis
// does one bad thing after another to one node at a time, always leaving a
// majority, and sets clocks. In the end: what was acknowledged is there, once, on
// every node; what was refused is nowhere; no UID was used twice; whoever read
// what he had written saw it; the nodes agree, and stop when they are told to.
func TestNemesis(t *testing.T) {
	t.Parallel()
	long := harness.NemesisTime(t)
	c, clocks := harness.NewTormented(t, long)
	tr := newTrial(c, long)
	tr.start()
	did := c.Torment(long, clocks)
	tr.finish()
	c.Heal(clocks)
	tr.judge()
	c.Agree()
	for _, n := range c.Nodes {
		n.Stop()
	}
	t.Logf("%v; %s", did, tr.summary())
}
