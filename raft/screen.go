package raft

import (
	"cmp"

	hraft "github.com/hashicorp/raft"
)

// ballot is a request for a vote or a pre-vote.
type ballot struct {
	term    uint64
	log     logEnd // the candidate's
	preVote bool
}

func voteOf(r *hraft.RequestVoteRequest) ballot {
	return ballot{term: r.Term, log: logEnd{r.LastLogTerm, r.LastLogIndex}}
}

func preVoteOf(r *hraft.RequestPreVoteRequest) ballot {
	return ballot{term: r.Term, log: logEnd{r.LastLogTerm, r.LastLogIndex}, preVote: true}
}

// checkCandidacy returns an error if this node must not ask for a vote.
func (n *Node) checkCandidacy(b ballot) error {
	if !n.log.running.Load() {
		return ErrUnavailable
	}
	if err := n.Diverged(); err != nil {
		return err
	}
	if err := n.health.checkCandidacy(); err != nil && b.preVote {
		return err
	}
	return n.copy.check(b)
}

// screen returns an error if the library must not see another node's request.
func (n *Node) screen(request any) error {
	if err := n.Diverged(); err != nil {
		return err
	}

	switch r := request.(type) {
	case *hraft.AppendEntriesRequest:
		//lint:ignore SA1019 the library no longer reads this field, so it carries the history
		return n.checkLeader(r.ID, r.Term, decodeHistory(r.Leader))
	case *hraft.InstallSnapshotRequest:
		return n.screenSnapshot(r)
	case *hraft.RequestPreVoteRequest:
		return n.copy.check(preVoteOf(r))
	case *hraft.RequestVoteRequest:
		return cmp.Or(n.copy.check(voteOf(r)), n.screenCandidate(r))
	case *hraft.TimeoutNowRequest:
		if n.copy.marked.Load() {
			return errCopy
		}
	}
	return nil
}

// screenCandidate refuses a candidate whose log seems new enough, but belongs to another history.
func (n *Node) screenCandidate(r *hraft.RequestVoteRequest) error {
	if voteOf(r).log.before(n.logEnd()) {
		return nil // the library refuses it, and learns its term
	}
	//lint:ignore SA1019 the library no longer reads this field, so it carries the history
	return n.compareHistory(r.ID, r.Term, decodeHistory(r.Candidate))
}

// screenSnapshot checks the sender of a snapshot, and keeps its history for the new marker.
func (n *Node) screenSnapshot(r *hraft.InstallSnapshotRequest) error {
	theirs := decodeHistory(r.Leader)
	if err := n.checkLeader(r.ID, r.Term, theirs); err != nil {
		return err
	}

	theirs.cut(r.LastLogIndex)
	n.log.markers.offered.set(theirs)
	return nil
}
