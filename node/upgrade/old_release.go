package upgrade

import (
	"fmt"
	"slices"

	"trivet/node/cluster"
	"trivet/node/datadir"
	"trivet/storage/engine"
)

// allNodesStop is the advice for a cluster below [engine.MinLevel].
var allNodesStop = fmt.Sprintf("a cluster from before %s cannot be upgraded to this release node by node; "+
	"stop all nodes, install it on each, and start them, or upgrade node by node to %[1]s first", engine.MinRelease)

// oldRelease says what a state from before [engine.MinRelease] needs. The `trivet upgrade` of such a release would go
// node by node, and prints nothing of this one but these lines.
func (t *trial) oldRelease(restored, original datadir.Dir) error {
	level, err := restored.RestoredLevel()
	if err != nil || level == 0 || level >= engine.MinLevel {
		return err
	}

	peers, err := original.Peers()
	if len(peers) > 0 {
		t.lines = append(t.lines, allNodesStop)
	}

	t.lines = append(t.lines, fmt.Sprintf("this check names what changes since %s; for the earlier changes, "+
		"run 'upgrade --check' with the binary of %[1]s too", engine.MinRelease))
	return err
}

// needsAllStopped reports whether a cluster has several nodes, and one runs a release before [engine.MinRelease].
func needsAllStopped(s cluster.Status) bool {
	isOld := func(n cluster.NodeStatus) bool { return n.Level > 0 && n.Level < engine.MinLevel } // 0: not in contact
	return len(s.Nodes) > 1 && slices.ContainsFunc(s.Nodes, isOld)
}
