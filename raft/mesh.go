package raft

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"
)

// meshInterval is how often a working link to another member is tested.
const meshInterval = 2 * time.Second

// mesh tests whether this node can connect and authenticate to each other member, as it must after
// a failover. Open connections prove nothing: they outlast a certificate and a firewall's rules.
// It is safe for concurrent use. mu protects links.
type mesh struct {
	node *Node

	mu    sync.Mutex
	links map[string]meshLink // by member
}

type meshLink struct {
	testing bool
	broken  bool
	tested  time.Time
}

func (m *mesh) run() {
	ticker := time.NewTicker(maintenanceInterval)
	defer ticker.Stop()

	for {
		select {
		case <-m.node.stop.Done():
			return
		case <-ticker.C:
		}

		for _, s := range m.node.servers() {
			if id := string(s.ID); id != m.node.cfg.NodeID && m.begin(id) {
				m.node.background.Go(func() { m.finish(id, m.test(id)) })
			}
		}
	}
}

// begin reports whether a test of the link to id is due, and marks it as running if so.
func (m *mesh) begin(id string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()

	l := m.links[id]
	if l.testing || !l.broken && time.Since(l.tested) < meshInterval {
		return false
	}

	l.testing = true
	m.links[id] = l
	return true
}

// test makes a request on a new connection. A handshake would not do: in TLS 1.3 it ends before the
// server has checked the client's certificate.
func (m *mesh) test(id string) error {
	ctx, cancel := context.WithTimeout(m.node.stop, 2*m.node.health.stallTime())
	defer cancel()

	_, err := m.node.rpc.unpooled().call(ctx, nodeURL(id, pathReport), nil, maxControlBody)
	if errors.Is(err, ErrNotMember) {
		return nil // the other node has yet to learn that this one has joined
	}
	return err
}

// finish records the result of the test that begin has marked, and warns if the link has just broken.
func (m *mesh) finish(id string, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err != nil && !m.links[id].broken && m.node.stop.Err() == nil {
		m.node.cfg.Logger.Warn("cannot connect to another node", "node", id, "error", err)
	}
	m.links[id] = meshLink{broken: err != nil, tested: time.Now()}
}

// unreachable returns the value of [Member.Unreachable] for this node.
func (m *mesh) unreachable() string {
	m.mu.Lock()
	defer m.mu.Unlock()

	var ids []string
	for _, s := range m.node.servers() {
		if m.links[string(s.ID)].broken {
			ids = append(ids, string(s.ID))
		}
	}
	return strings.Join(ids, " ")
}
