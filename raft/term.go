package raft

import (
	"context"
	"time"

	hraft "github.com/hashicorp/raft"
)

// settlePoll is how often WaitSettled looks at a new leader's progress.
const settlePoll = 2 * time.Millisecond

// Term returns the current term, and whether this node is its leader. It does not wait.
func (n *Node) Term() (term uint64, leads bool) {
	if term := n.leaderTerm(); term != 0 {
		return term, true
	}
	return n.raft.CurrentTerm(), false
}

// WaitSettled waits while this node is a new leader that has not yet applied the entries of earlier
// terms. A node with a fault does not wait, because it may never apply them.
func (n *Node) WaitSettled(ctx context.Context) error {
	for {
		term := n.leaderTerm()
		if term == 0 || term == n.settledTerm.Load() || n.checkAccepting("wait") != nil {
			return nil
		}

		select {
		case <-time.After(settlePoll):
		case <-ctx.Done():
			return &Error{Op: "wait", Kind: ErrUnavailable, Cause: ctx.Err()}
		}
	}
}

// ProposeInTerm is like [Node.Propose], but appends data only while this node is the leader of term,
// and never forwards it. So the entry cannot follow one of a later leader.
func (n *Node) ProposeInTerm(ctx context.Context, term uint64, data []byte) (Result, error) {
	if n.leaderTerm() != term {
		return Result{}, n.concludeTerm(ctx, term)
	}

	return n.proposeWith(ctx, data, func(p proposal) {
		p.term = term
		n.groups.add(p)
	})
}

// concludeTerm returns ErrTermEnded once this node has applied all that was committed in term. It
// returns ErrNoQuorum while that is still undecided.
func (n *Node) concludeTerm(ctx context.Context, term uint64) error {
	undecided := &Error{Op: opPropose, Kind: ErrNoQuorum, Cause: errDeposed}

	var committed hraft.Log
	if n.log.read(n.raft.CommitIndex(), &committed) != nil || committed.Term <= term {
		return undecided
	}

	ctx, cancel := context.WithTimeout(ctx, followTimeout)
	defer cancel()
	if _, err := n.ReadIndex(ctx); err != nil {
		return undecided
	}
	return &Error{Op: opPropose, Kind: ErrTermEnded}
}
