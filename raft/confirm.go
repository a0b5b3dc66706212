package raft

import (
	"context"
	"sync"
	"sync/atomic"

	hraft "github.com/hashicorp/raft"
)

// confirmations records which heartbeats each member has accepted. It is safe for concurrent use.
type confirmations struct {
	sent    atomic.Uint64 // numbers the heartbeats to all members
	arrived broadcaster

	mu     sync.Mutex
	latest map[hraft.ServerID]confirmation
}

// confirmation is a heartbeat that a member has accepted.
type confirmation struct{ term, number uint64 }

func (c *confirmations) add(id hraft.ServerID, accepted confirmation) {
	c.mu.Lock()
	if c.latest == nil {
		c.latest = map[hraft.ServerID]confirmation{}
	}
	c.latest[id] = accepted
	c.mu.Unlock()

	c.arrived.wake()
}

// fromMajority reports whether a majority of the voters has accepted a heartbeat that leader sent in
// term, with a number above after.
func (c *confirmations) fromMajority(servers []hraft.Server, leader string, term, after uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()

	var voters, confirming int
	for _, s := range servers {
		if s.Suffrage != hraft.Voter {
			continue
		}
		voters++

		latest := c.latest[s.ID]
		if string(s.ID) == leader || latest.term == term && latest.number > after {
			confirming++
		}
	}
	return confirming > voters/2
}

// confirmLeader returns nil if this node was still the leader of term after the call began.
//
// The library's VerifyLeader sends the heartbeats, but its success proves nothing: it counts nodes
// without a vote, and responses to earlier requests.
func (n *Node) confirmLeader(ctx context.Context, term uint64) error {
	if n.transport == nil {
		return n.raft.VerifyLeader().Error()
	}

	confirmed := &n.transport.confirmations
	after := confirmed.sent.Load()
	if err := n.raft.VerifyLeader().Error(); err != nil {
		return err
	}

	for {
		arrived := confirmed.arrived.next()
		changed := n.leader.changed.next()
		if n.leaderTerm() != term {
			return hraft.ErrNotLeader
		}
		if confirmed.fromMajority(n.servers(), n.cfg.NodeID, term, after) {
			return nil
		}

		select {
		case <-arrived:
		case <-changed:
		case <-n.stop.Done():
			return ErrClosed
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
