package raft

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	hraft "github.com/hashicorp/raft"
)

// membership polls the members for their status, and changes the configuration and the leader.
// It is safe for concurrent use: expelled is fixed at start-up, and the other fields guard themselves.
type membership struct {
	node     *Node
	reports  reports
	former   formerMembers
	expelled expelled
	removed  atomic.Bool // other nodes say that this one was removed, and no leader is known
}

func newMembership(n *Node) *membership {
	ms := &membership{node: n}
	ms.reports.last = map[string]receivedReport{}
	ms.former.seen = map[string]bool{}
	ms.former.spared = map[string]int{}
	ms.former.changed = make(chan struct{}, 1)
	ms.former.changed <- struct{}{}
	return ms
}

const (
	// reportTimeout limits the wait for a member's status report.
	reportTimeout = 500 * time.Millisecond
	// changeTimeout limits the wait for a configuration change to commit.
	changeTimeout = 10 * time.Second
)

// Roles of a Member.
const (
	RoleLeader  = "leader"
	RoleVoter   = "voter"
	RoleLearner = "learner" // receives every entry but has no vote
)

// Member describes one node of the cluster, as seen by the node that was asked.
type Member struct {
	ID          string
	Address     string
	Role        string
	Replica     bool // a learner that is never promoted
	Ready       bool // whether its Node.Serving returns nil
	Fault       string
	Applied     uint64        // index of the member's newest applied proposal
	Commit      uint64        // the newest entry it knows to be committed
	LastContact time.Duration // since it last answered; negative if it never has
	LagEntries  uint64        // approximate number of entries it has yet to apply
	LagTime     time.Duration // approximate age of the oldest of those entries
	Version     string
	Level       int // the member's Config.Level
	FreeBytes   uint64
	Full        bool          // the member's disk is full: it accepts only proposals that free space
	ClockSkew   time.Duration // the member's clock minus this node's, accurate to half a round trip
	// Unreachable has the IDs of the members to which it cannot open an authenticated connection,
	// separated by spaces.
	Unreachable string
	LinkFault   string // why it cannot connect to them

	SlowDisk time.Duration // the least time that its recent appends took, if that is long; otherwise 0
	Copy     bool          // see [MarkCopy]
	Diverged bool          // see [Node.Diverged]
	Foreign  bool          // it answers with a certificate of another cluster, as after a recovery
	OneWay   bool          // it connects to the node that was asked, which cannot connect to it
}

func (ms *membership) serveMembers(w http.ResponseWriter, r *http.Request) {
	answerJSON(w, ms.view(r.Context()))
}

func answerJSON(w http.ResponseWriter, value any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(value) // fails only if the client is gone
}

// Members returns the members of the cluster: the leader's view if there is a leader that answers, else this node's.
func (n *Node) Members(ctx context.Context) ([]Member, error) {
	if n.stop.Err() != nil {
		return nil, &Error{Op: "members", Kind: ErrClosed}
	}

	if leader, tenure := n.remoteLeader(); leader != "" {
		short, cancel := context.WithTimeout(ctx, 2*reportTimeout)
		defer cancel()
		var members []Member
		raw, err := n.callLeader(short, leader, tenure, pathMembers, nil, maxControlBody<<4)
		if err == nil && json.Unmarshal(raw, &members) == nil {
			return members, nil
		}
	}
	return n.members.view(ctx), nil
}

// view polls the other members, and returns all as this node then sees them.
func (ms *membership) view(ctx context.Context) []Member {
	ms.poll(ctx)
	_, leader := ms.node.raft.LeaderWithID()
	var members []Member
	newest := uint64(0)

	for _, s := range ms.node.servers() {
		m := Member{ID: string(s.ID), Address: string(s.Address), Role: RoleVoter, LastContact: -1}
		if s.Suffrage != hraft.Voter {
			m.Role = RoleLearner
		} else if s.ID == leader {
			m.Role = RoleLeader
		}

		if m.ID == ms.node.cfg.NodeID {
			m.fill(receivedReport{report: ms.report(), at: time.Now()})
		} else if latest, ok := ms.reports.get(m.ID); ok {
			m.fill(latest)
		}

		ms.node.mesh.describe(&m)
		newest = max(newest, m.Applied)
		members = append(members, m)
	}

	for i := range members {
		members[i].LagEntries = newest - members[i].Applied
		members[i].LagTime = ms.ageBehind(members[i].Applied, newest)
	}
	return expireReadiness(members)
}

func (m *Member) fill(latest receivedReport) {
	m.Replica = latest.Replica
	m.Ready = latest.Ready
	m.Fault = latest.Fault
	m.Applied = latest.Applied
	m.Commit = latest.Commit
	m.Version = latest.Version
	m.Level = latest.Level
	m.FreeBytes = latest.FreeBytes
	m.Full = latest.Full
	m.ClockSkew = latest.skew
	m.Unreachable = latest.Unreachable
	m.LinkFault = latest.LinkFault
	m.SlowDisk = latest.Disk.Slow
	m.Copy = latest.Copy
	m.Diverged = latest.Diverged
	m.LastContact = time.Since(latest.at)
}

// ageBehind returns the age of the first proposal after applied, or of the oldest one left in the
// log.
func (ms *membership) ageBehind(applied, newest uint64) time.Duration {
	first, err := ms.node.log.FirstIndex()
	if err != nil || first == 0 || applied >= newest {
		return 0
	}

	var entry hraft.Log
	for i := max(first, applied+1); i <= newest; i++ {
		err = ms.node.log.withWAL(func(w writeAheadLog) error { return w.GetLog(i, &entry) })
		if err != nil || entry.Type == hraft.LogCommand {
			break
		}
	}

	if err != nil || entry.AppendedAt.IsZero() {
		return 0
	}
	return max(time.Since(entry.AppendedAt), 0)
}

// change is a request to change the membership.
type change struct{ ID, Address string }

// control returns the handler for a change that only the leader can make.
func (ms *membership) control(op string,
	do func(ctx context.Context, peer string, c change) error) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		raw, err := readBody(r.Body, r.ContentLength, maxControlBody)
		var c change
		if err == nil {
			err = json.Unmarshal(raw, &c)
		}
		if err != nil {
			err = &Error{Op: op, Kind: ErrUnavailable, Cause: err}
		} else {
			defer ms.former.spare(PeerID(r))() // a node that removes itself must still get the response
			err = do(r.Context(), PeerID(r), c)
		}
		if err != nil {
			encodeError(w, err)
		} else {
			w.Header().Set("Content-Length", "0")
		}

		// Send the response before the connection may be closed. An error means that the client is
		// gone.
		_ = http.NewResponseController(w).Flush()
	})
}

// onLeader calls here if this node is the leader, and otherwise forwards the change to the leader.
func (ms *membership) onLeader(ctx context.Context, op, path string, c change,
	here func() error) error {
	if ms.node.stop.Err() != nil {
		return &Error{Op: op, Kind: ErrClosed}
	}
	if ms.node.isLeader() {
		return here()
	}

	leader, tenure := ms.node.remoteLeader()
	if leader == "" {
		return &Error{Op: op, Kind: ErrNoQuorum}
	}

	if path == pathTransfer || path == pathRemove && c.ID == leader {
		tenure = context.Background() // this request replaces the leader, which must not cancel it
	}

	raw, err := json.Marshal(c)
	if err != nil {
		return &Error{Op: op, Kind: ErrUnavailable, Cause: err}
	}
	if _, err := ms.node.callLeader(ctx, leader, tenure, path, raw, maxControlBody); err != nil {
		return forwardError(op, err, ErrUnknown)
	}
	return nil
}

// AddLearner adds a node that replicates the log without a vote, or changes a member's address. Unless it is a replica, the
// leader makes it a voter once it has caught up.
func (n *Node) AddLearner(ctx context.Context, id, address string) error {
	return n.members.onLeader(ctx, "add learner", pathLearner, change{id, address}, func() error {
		return n.members.addLearner(ctx, id, address)
	})
}

// addLearner is the leader's part of [Node.AddLearner]. It refuses a former member.
func (ms *membership) addLearner(ctx context.Context, id, address string) error {
	const op = "add learner"
	if id == "" || address == "" {
		return &Error{Op: op, Kind: ErrUnavailable, Cause: errors.New("ID and address are required")}
	}
	if ms.refuses(id) {
		return &Error{Op: op, Kind: ErrUnavailable, Cause: fmt.Errorf("node %q was removed or expelled by a recovery", id), Hint: "join with an empty data folder"}
	}
	if have, known := ms.node.member(id); known && string(have.Address) == address {
		return nil
	}

	return ms.change(ctx, op, func() hraft.IndexFuture {
		return ms.node.raft.AddNonvoter(hraft.ServerID(id), hraft.ServerAddress(address), 0, changeTimeout)
	})
}

// serveLearner handles AddLearner from another node. A node that is not yet a member may add only
// itself, and may have asked a follower.
func (ms *membership) serveLearner(ctx context.Context, peer string, c change) error {
	if _, known := ms.node.member(peer); !known && peer != c.ID {
		return &Error{Op: "add learner", Kind: ErrNotMember, Hint: "a node that is not a member can add only itself"}
	}
	if peer != c.ID {
		return ms.addLearner(ctx, c.ID, c.Address) // already forwarded once
	}

	ms.node.port.addressBook.announce(peer, c.Address)
	return ms.node.AddLearner(ctx, c.ID, c.Address)
}

// Remove permanently removes a node from the cluster; its ID must not be reused. Dead nodes are
// never removed automatically. Remove returns ErrNotMember for an unknown ID.
func (n *Node) Remove(ctx context.Context, id string) error {
	return n.members.onLeader(ctx, "remove", pathRemove, change{ID: id}, func() error {
		return n.members.remove(ctx, id)
	})
}

// remove is the leader's part of [Node.Remove]. A leader that is to be removed asks its successor to
// do that.
func (ms *membership) remove(ctx context.Context, id string) error {
	const op = "remove"
	if !ms.node.isLeader() {
		return &Error{Op: op, Kind: ErrNotLeader}
	}
	if _, known := ms.node.member(id); !known {
		return &Error{Op: op, Kind: ErrNotMember, Cause: fmt.Errorf("no node %q", id)}
	}

	if id == ms.node.cfg.NodeID {
		// Transfer leadership first, so that the cluster need not wait for an election timeout.
		if err := ms.transfer(ctx, ""); err != nil {
			return err
		}
		return ms.node.Remove(ctx, id)
	}

	return ms.change(ctx, op, func() hraft.IndexFuture { return ms.node.raft.RemoveServer(hraft.ServerID(id), 0, changeTimeout) })
}

// change starts a configuration change and waits for it to commit.
func (ms *membership) change(ctx context.Context, op string, begin func() hraft.IndexFuture) error {
	return ms.node.await(ctx, op, func() error {
		err := begin().Error()
		switch {
		case err == nil:
			return nil
		case errors.Is(err, hraft.ErrLeadershipLost), errors.Is(err, hraft.ErrNotLeader), errors.Is(err, hraft.ErrRaftShutdown),
			errors.Is(err, hraft.ErrLeadershipTransferInProgress):
			return ms.node.proposalError(op, err)
		}

		return &Error{Op: op, Kind: ErrUnavailable, Cause: err}
	})
}
