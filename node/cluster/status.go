package cluster

import (
	"context"
	"errors"
	"time"

	"trivet/node/control"
	"trivet/node/replica"
	"trivet/raft"
	"trivet/storage"
)

// Status describes the cluster as this node sees it. It is the JSON output of `trivet cluster
// status`.
type Status struct {
	Node    string `json:"node"`
	Leader  string `json:"leader"` // empty: none is known
	Ready   bool   `json:"ready"`
	Problem string `json:"problem,omitempty"` // why it is not ready
	// NoMail says why the node accepts no mail although it is ready.
	NoMail       string            `json:"no_mail,omitempty"`
	Term         uint64            `json:"term"`
	AppliedIndex uint64            `json:"applied_index"`
	CommitIndex  uint64            `json:"commit_index"`
	Quorum       Quorum            `json:"quorum"`
	Listen       map[string]string `json:"listen"`
	Nodes        []NodeStatus      `json:"nodes"`
	Version      string            `json:"version"`
	ServiceName  string            `json:"service_name,omitempty"`
	// feature level of the state: every node's release has at least that
	Level int `json:"level"`
}

// NodeStatus is one node as the leader sees it, or as this node does when no leader answers.
type NodeStatus struct {
	ID           string  `json:"id"`
	Role         string  `json:"role"` // leader, voter or learner
	Replica      bool    `json:"replica,omitempty"`
	Address      string  `json:"address"`
	Ready        bool    `json:"ready"`
	InContact    bool    `json:"in_contact"`
	Full         bool    `json:"disk_full,omitempty"` // the node's disk is full, so it accepts no mail
	Problem      string  `json:"problem,omitempty"`
	AppliedIndex uint64  `json:"applied_index"`
	LagEntries   uint64  `json:"lag_entries"`
	LagSeconds   float64 `json:"lag_seconds"`
	LastContact  int64   `json:"last_contact_ms"` // -1: never
	Version      string  `json:"version"`
	Level        int     `json:"level"` // feature level of its release
	FreeBytes    uint64  `json:"free_bytes"`
	ClockSkew    int64   `json:"clock_skew_ms"`
	Host         string  `json:"host,omitempty"` // public host name
}

func (m *Membership) Status(ctx context.Context, _ control.Nothing) (Status, error) {
	s := m.Raft.Status()
	status := Status{
		Node:         s.ID,
		Leader:       s.Leader,
		Ready:        true,
		Term:         s.Term,
		AppliedIndex: s.Applied,
		CommitIndex:  s.Commit,
		Listen:       m.Listening().Addresses(),
		ServiceName:  m.ServiceName(),
		Version:      m.Version,
		Level:        m.Store.Level(),
	}
	problem, held := m.serving(), false
	if !errors.Is(problem, raft.ErrRemoved) {
		if err := m.MinLevelProblem(ctx); err != nil {
			problem, held = err, true
		}
	}
	if problem != nil {
		status.Ready, status.Problem = false, problem.Error()
		if err := m.CheckAddress(ctx); err != nil {
			status.Problem += "; " + err.Error()
		}
	} else if err := m.Room(); err != nil {
		status.NoMail = err.Error()
	}
	ctx, cancel := context.WithTimeout(ctx, replica.StatusTimeout)
	defer cancel()
	members, err := m.Raft.Members(ctx)
	if errors.Is(problem, raft.ErrRemoved) {
		members = nil // this node's view of the others is out of date
	}
	status.Quorum = QuorumOf(members)
	for _, member := range members {
		shown := newNodeStatus(member)
		if member.ID == s.ID { // a node does not announce itself to itself
			shown.Version, shown.Level = m.Version, storage.Level
		}
		if held && shown.Ready && shown.Version == m.Version {
			shown.Ready, shown.Problem = false, "waits for the upgrade"
		}
		if h, err := m.host(ctx, member.ID); err == nil {
			shown.Host = h.Name
		}
		status.Nodes = append(status.Nodes, shown)
	}
	if err != nil || len(members) == 0 {
		status.Nodes = []NodeStatus{{
			ID:           s.ID,
			Role:         s.Role,
			Ready:        status.Ready,
			InContact:    true,
			Problem:      status.Problem,
			AppliedIndex: s.Applied,
			Version:      m.Version,
			Level:        storage.Level,
			FreeBytes:    s.FreeBytes,
		}}
	}
	return status, nil
}

func newNodeStatus(m raft.Member) NodeStatus {
	status := NodeStatus{
		ID:           m.ID,
		Role:         m.Role,
		Replica:      m.Replica,
		Address:      m.Address,
		Ready:        m.Ready,
		InContact:    m.InContact(),
		Full:         m.Full,
		Problem:      m.Fault,
		AppliedIndex: m.Applied,
		LagEntries:   m.LagEntries,
		LagSeconds:   m.LagTime.Seconds(),
		LastContact:  m.LastContact.Milliseconds(),
		Version:      m.Version,
		Level:        m.Level,
		FreeBytes:    m.FreeBytes,
		ClockSkew:    m.ClockSkew.Milliseconds(),
	}
	if m.LastContact < 0 {
		status.LastContact = -1
	}
	return status
}

// RoundTrip returns the shortest of several round trip times to a member.
func (m *Membership) RoundTrip(
	ctx context.Context, member raft.Member,
) (shortest time.Duration, err error) {
	for range roundTrips { // the first one may have to connect
		asked := time.Now()
		if _, err := m.askBlocked(ctx, member, 0); err != nil {
			return 0, err
		}
		if took := time.Since(asked); shortest == 0 || took < shortest {
			shortest = took
		}
	}
	return shortest, nil
}

const roundTrips = 3 // the shortest counts
