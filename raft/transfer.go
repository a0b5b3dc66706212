package raft

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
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
		id = ms.successor(ctx, func(report) bool { return true })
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

// makeWay transfers leadership to a voter that suits and can connect to this node. It reports whether it tried.
func (ms *membership) makeWay(ctx context.Context, reason string, suits func(report) bool) bool {
	to := ms.successor(ctx, func(r report) bool {
		return suits(r) && !slices.Contains(strings.Fields(r.Unreachable), ms.node.cfg.NodeID)
	})
	if to == "" {
		return false
	}

	ms.node.cfg.Logger.Warn(reason+"; transferring leadership", "node", to)
	if err := ms.transfer(ctx, to); err != nil {
		ms.node.cfg.Logger.Warn("leadership transfer failed", "error", err)
	}
	return true
}

// successor returns the best of the healthy voters that suit, or "" if there is none. It avoids a slow disk,
// and otherwise takes the voter that has applied most.
func (ms *membership) successor(ctx context.Context, suits func(report) bool) (id string) {
	began := time.Now()
	ms.poll(ctx)

	var best report
	for _, voter := range ms.node.voters() {
		latest, _ := ms.reports.get(voter)
		if !latest.at.After(began) || latest.Fault != "" || latest.Copy || !suits(latest.report) {
			continue
		}
		if id == "" || cmp.Or(cmp.Compare(best.Disk.Slow, latest.Disk.Slow), cmp.Compare(latest.Applied, best.Applied)) >= 0 {
			id, best = voter, latest.report
		}
	}
	return id
}
