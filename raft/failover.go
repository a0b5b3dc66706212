package raft

import (
	"context"
	"errors"
	"net"
	"slices"
	"syscall"
	"time"

	hraft "github.com/hashicorp/raft"
)

// failover replaces a leader whose process has ended, without waiting for the election timeout.
type failover struct {
	node     *Node
	suspects chan string // leaders whose connection has closed
}

const (
	// probeTimeout limits one probe of the leader's port.
	probeTimeout = 200 * time.Millisecond
	// An exiting process may close its listener after its connections, so the port is probed
	// several times.
	probes     = 4
	probePause = 20 * time.Millisecond
	// successionStep staggers the voters' elections, so that they do not split the vote.
	successionStep = 100 * time.Millisecond
)

// lost is called when a connection from a node has closed. If that node is the leader, it asks run to
// probe it.
func (f *failover) lost(peer string) {
	if leader, _ := f.node.leader.current(); leader != peer {
		return
	}

	select {
	case f.suspects <- peer:
	default:
	}
}

// run starts an election at once when the leader's process has exited: its connections are closed
// and its port refuses new ones. If the whole machine is down or unreachable, the election timeout
// applies.
func (f *failover) run() {
	for {
		select {
		case <-f.node.stop.Done():
			return
		case leader := <-f.suspects:
			if !f.exited(leader) {
				continue
			}

			rank := f.rankAfter(leader)
			if rank < 0 || f.node.copy.marked.Load() || !f.stillLeaderless(leader, time.Duration(rank)*successionStep) || f.node.Fault() != nil {
				continue
			}

			f.node.cfg.Logger.Info("the leader's process has exited; starting an election", "leader", leader)
			f.node.transport.electNow()
		}
	}
}

// exited reports whether the leader's process has exited.
func (f *failover) exited(leader string) bool {
	for range probes {
		if f.refused(leader) {
			return true
		}
		f.node.transport.pause(probePause)
	}
	return false
}

// refused reports whether a connection to the node's address is refused.
func (f *failover) refused(id string) bool {
	address, known := f.node.addressOf(id)
	if !known {
		return false
	}

	ctx, cancel := context.WithTimeout(f.node.stop, probeTimeout)
	defer cancel()

	conn, err := f.node.cfg.dial(ctx, "tcp", address)
	if err == nil {
		_ = conn.Close()
	}

	var op *net.OpError
	return errors.As(err, &op) && errors.Is(err, syscall.ECONNREFUSED)
}

// rankAfter returns this node's rank among the voters other than the leader, or -1 if it is not a
// voter.
func (f *failover) rankAfter(leader string) int {
	voters := slices.DeleteFunc(f.node.voters(), func(id string) bool { return id == leader })
	slices.Sort(voters)
	return slices.Index(voters, f.node.cfg.NodeID)
}

// stillLeaderless waits for d, and reports whether no successor was elected meanwhile.
func (f *failover) stillLeaderless(leader string, d time.Duration) bool {
	ctx, cancel := context.WithTimeout(f.node.stop, d)
	defer cancel()
	waitErr := f.node.leader.wait(ctx, func(id string) bool { return id != "" && id != leader })
	return waitErr != nil && f.node.stop.Err() == nil && f.node.raft.State() == hraft.Follower
}

// AwaitLeader returns when a new leader is elected or ctx ends.
func (n *Node) AwaitLeader(ctx context.Context) {
	before, _ := n.leader.current()
	_ = n.leader.wait(ctx, func(id string) bool { return id != "" && id != before })
}
