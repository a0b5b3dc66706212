package upgrade

import (
	"context"
	"fmt"
	"slices"

	"trivet/node/cluster"
	"trivet/node/control"
	"trivet/node/datadir"
	"trivet/storage/engine"
)

// allNodesStop is the advice for a cluster below [engine.MinLevel].
var allNodesStop = fmt.Sprintf("a cluster from before %s cannot be upgraded to this release node by node; "+
	"stop all nodes, install it on each, and start them, or upgrade node by node to %[1]s first", engine.MinRelease)

// oldRelease says what a state from before [engine.MinRelease] needs. The `trivet upgrade` of such a release would go
// node by node, and prints nothing of this one but these lines.
func (t *trial) oldRelease(ctx context.Context, restored, original datadir.Dir) error {
	level, err := restored.RestoredLevel()
	if err != nil || level == 0 || level >= engine.MinLevel {
		return err
	}

	peers, err := original.Peers()
	if len(peers) > 0 {
		t.lines = append(t.lines, allNodesStop)
		t.silentMembers(ctx, original)
	}

	t.lines = append(t.lines, fmt.Sprintf("this check names what changes since %s; for the earlier changes, "+
		"run 'upgrade --check' with the binary of %[1]s too", engine.MinRelease))
	return err
}

// silentMembers names the members without which the upgraded nodes would serve nothing, if the node runs.
func (t *trial) silentMembers(ctx context.Context, original datadir.Dir) {
	var s cluster.Status
	if control.NewClient(original).Ask(ctx, "status", control.Nothing{}, &s) != nil {
		return
	}

	for _, n := range s.Nodes {
		if !isHeard(n) {
			t.lines = append(t.lines, fmt.Sprintf("node %s does not answer, and the upgraded nodes serve only once all members have; "+
				"before you stop the others, bring it back or run 'trivet cluster remove %[1]s'", n.ID))
		}
	}
}

// needsAllStopped reports whether a cluster has several nodes, and one runs a release before [engine.MinRelease].
func needsAllStopped(s cluster.Status) bool {
	isOld := func(n cluster.NodeStatus) bool { return n.Level > 0 && n.Level < engine.MinLevel } // 0: not in contact
	return len(s.Nodes) > 1 && slices.ContainsFunc(s.Nodes, isOld)
}
