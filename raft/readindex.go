package raft

import (
	"context"

	hraft "github.com/hashicorp/raft"
)

// ReadIndex confirms the leader with a majority, and returns an index that covers every write
// acknowledged before the call. This node has applied that index when ReadIndex returns. No entry
// is appended.
func (n *Node) ReadIndex(ctx context.Context) (index uint64, err error) {
	if err := n.Ready(); err != nil {
		return 0, err
	}

	if leader, _ := n.remoteLeader(); leader != "" {
		index, err = n.leaderIndex(ctx)
	} else {
		index, err = n.confirmedIndex(ctx)
	}
	if err != nil {
		return 0, err
	}
	return index, n.WaitApplied(ctx, index)
}

// KnowsAllWrites reports whether a read needs no [Node.ReadIndex], because no other node can commit. A node
// with a fault applies nothing more, so its state is final too. It does not wait.
func (n *Node) KnowsAllWrites() bool {
	if !n.onlyVoter() {
		return false
	}

	term := n.leaderTerm()
	return term != 0 && term == n.settledTerm.Load() || n.checkAccepting("read") != nil
}

// confirmedIndex returns the read index of this node, which must be the leader.
func (n *Node) confirmedIndex(ctx context.Context) (uint64, error) {
	const op = "read index"
	if err := n.checkAccepting(op); err != nil {
		return 0, err
	}

	term := n.leaderTerm()
	if term == 0 {
		return 0, n.proposalError(op, hraft.ErrNotLeader)
	}
	if n.settledTerm.Load() != term {
		return 0, &Error{Op: op, Kind: ErrUnavailable, Hint: "a leader has just been elected"}
	}

	// Every acknowledged entry was either appended here in this term, or applied before the term
	// settled.
	index := max(n.log.lastCommand.Load(), n.applier.applied.Load())
	err := n.await(ctx, op, func() error {
		if err := n.confirmLeader(ctx, term); err != nil {
			return n.proposalError(op, err)
		}
		return nil
	})
	return index, err
}

// WaitApplied returns once this node has applied the entry at index. A session uses it to read what
// it wrote through another node.
func (n *Node) WaitApplied(ctx context.Context, index uint64) error {
	for {
		changed := n.applier.progress.next()
		if n.applier.applied.Load() >= index {
			return nil
		}
		if err := n.checkAccepting("wait"); err != nil {
			return err
		}

		select {
		case <-changed:
		case <-n.faults.watch():
		case <-n.stop.Done():
		case <-ctx.Done():
			return &Error{Op: "wait", Kind: ErrUnavailable, Cause: ctx.Err()}
		}
	}
}
