package raft

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
)

// divergedName is the file that describes a conflict with a leader's history.
const divergedName = "diverged"

// Diverged returns an error if this node's history conflicts with a leader's. The node then takes no part in
// its cluster, and its state must not be served.
func (n *Node) Diverged() error {
	if cause := n.diverged.Load(); cause != nil {
		return *cause
	}
	return nil
}

// loadAppliedEarlier asks a state that consists of several files for its newest entry. Applied is the oldest.
func (n *Node) loadAppliedEarlier(sm StateMachine) {
	if files, ok := sm.(interface{ Newest() uint64 }); ok && n.states.damaged() == nil {
		n.appliedEarlier = min(files.Newest(), n.log.last.Load())
	}
}

// history returns this node's history.
func (n *Node) history() history {
	mark := n.log.markers.last()
	committed := mark.Index
	// A state from another node can be ahead of the log, whose entries there may be uncommitted ones.
	if applied := max(n.applier.applied.Load(), n.appliedEarlier); applied > mark.State {
		committed = max(committed, applied)
	}

	h := n.log.markers.history.through(math.MaxUint64)
	h.committed = committed
	return h
}

// compareHistory returns an error if the history of a leader or candidate in term conflicts with this node's.
func (n *Node) compareHistory(id []byte, term uint64, theirs history) error {
	if len(theirs.spans) == 0 {
		return nil
	}

	own := n.history()
	required := own.committed
	// The request may be older than the entries that this node has from the same or a later term.
	if term < n.raft.CurrentTerm() || term <= n.logEnd().Term {
		required = min(required, theirs.committed)
	}

	if index := own.conflict(theirs, required); index != 0 {
		return fmt.Errorf("the histories of %s and %s differ from entry %d on", n.cfg.NodeID, id, index)
	}
	return nil
}

// checkLeader ends this node's part in the cluster if a leader's history conflicts with its own.
func (n *Node) checkLeader(id []byte, term uint64, theirs history) error {
	conflict := n.compareHistory(id, term, theirs)
	if conflict == nil || term < n.raft.CurrentTerm() { // the library refuses and deposes a stale leader
		return nil
	}

	// Of two leaders in one term, the one without a majority steps down, and then stops.
	if _, leader := n.raft.LeaderWithID(); term == n.raft.CurrentTerm() && leader != "" && string(leader) != string(id) {
		return conflict
	}

	n.diverge(conflict)
	if err := replaceFile(filepath.Join(n.cfg.Dir, divergedName), []byte(conflict.Error()), noFailpoint); err != nil {
		n.cfg.Logger.Warn("cannot record the conflict; after a restart, this node serves until it hears a leader", "error", err)
	}
	return conflict
}

func (n *Node) diverge(cause error) {
	n.diverged.Store(&cause)
	n.faults.set(partHistory, cause)
}

// loadConflict restores the conflict that an earlier process has found.
func (n *Node) loadConflict() error {
	cause, err := os.ReadFile(filepath.Join(n.cfg.Dir, divergedName))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err == nil {
		n.diverge(errors.New(string(cause)))
	}
	return err
}
