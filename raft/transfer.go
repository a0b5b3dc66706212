package raft

import (
	"context"
	"fmt"
	"time"

	hraft "github.com/hashicorp/raft"
)

// Transfer makes the voter id the leader, and returns once it is. An empty id selects the healthy
// voter that has applied most.
func (n *Node) Transfer(ctx context.Context, id string) error {
	return n.members.onLeader(ctx, "transfer", pathTransfer, change{ID: id}, func() error {
		return n.members.transfer(ctx, id)
	})
}

// transfer is the leader's part of [Node.Transfer].
func (ms *membership) transfer(ctx context.Context, id string) error {
	const op = "transfer"
	if !ms.node.isLeader() {
		return &Error{Op: op, Kind: ErrNotLeader}
	}
	if id == ms.node.cfg.NodeID {
		return nil
	}

	if id == "" {
		id = ms.successor(ctx, 0)
	}

	to, known := ms.node.member(id)
	switch {
	case id == "":
		return &Error{Op: op, Kind: ErrUnavailable, Hint: "no other voter answers"}
	case !known:
		return &Error{Op: op, Kind: ErrNotMember, Cause: fmt.Errorf("no node %q", id)}
	case to.Suffrage != hraft.Voter:
		return &Error{Op: op, Kind: ErrUnavailable, Cause: fmt.Errorf("%q has no vote", id)}
	}

	err := ms.node.await(ctx, op, func() error {
		if err := ms.node.raft.LeadershipTransferToServer(to.ID, to.Address).Error(); err != nil {
			return &Error{Op: op, Kind: ErrUnavailable, Cause: err, Hint: "try again"}
		}
		return nil
	})
	if err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()

	if err := ms.node.leader.wait(ctx, func(leader string) bool { return leader != "" && leader != ms.node.cfg.NodeID }); err != nil {
		return &Error{Op: op, Kind: ErrUnknown, Cause: err}
	}
	if leader, _ := ms.node.leader.current(); leader != id {
		return &Error{Op: op, Kind: ErrUnavailable, Cause: fmt.Errorf("node %q was elected instead", leader), Hint: "try again"}
	}
	return nil
}

// successor returns the voter that has applied most among those with no fault and at least free
// bytes of disk space. It returns "" if there is none.
func (ms *membership) successor(ctx context.Context, free uint64) (best string) {
	began := time.Now()
	ms.poll(ctx)

	most := uint64(0)
	for _, s := range ms.node.servers() {
		latest, ok := ms.reports.get(string(s.ID))
		answered := ok && latest.at.After(began)
		healthy := latest.Fault == "" && latest.FreeBytes >= free
		if s.Suffrage == hraft.Voter && answered && healthy && latest.Applied >= most {
			best = string(s.ID)
			most = latest.Applied
		}
	}
	return best
}
