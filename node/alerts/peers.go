package alerts

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"trivet/node/control"
	"trivet/node/health"
	"trivet/raft"
)

const (
	pathExchange    = "/alerts"
	exchangeTimeout = 5 * time.Second
)

// view holds one node's record of alerts (its ledger) and its current findings.
type view struct {
	Ledger   ledger
	Symptoms health.Symptoms  // nil before the node's first check
	Problems []health.Finding // each has its own alert from identityLevel
}

// learn merges another node's record of alerts into this node's, and returns the result.
func (m *Monitor) learn(theirs ledger) view {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.ledger.merge(theirs)
	return view{maps.Clone(m.ledger), m.symptoms, m.problems}
}

func (m *Monitor) view() view { return m.learn(nil) }

// PeerHandlers returns the handler through which other nodes exchange ledgers.
func (m *Monitor) PeerHandlers() map[string]http.Handler {
	return map[string]http.Handler{pathExchange: control.PeerHandler(
		func(_ *http.Request, theirs ledger) (view, error) { return m.learn(theirs), nil })}
}

// exchange swaps ledgers with the other nodes. It returns the combined findings of the nodes that
// answered, and whether this node's name sorts first among them.
func (m *Monitor) exchange(ctx context.Context, members []raft.Member) (view, bool) {
	ctx, cancel := context.WithTimeout(ctx, exchangeTimeout)
	defer cancel()
	own, views := m.view(), make([]view, len(members))
	var asking sync.WaitGroup
	for i, peer := range members {
		if client := m.Raft.Client(); client != nil && peer.ID != m.ID() {
			asking.Go(func() { // a node that is down or too old leaves its view empty
				_ = control.AskPeer(ctx, client, m.Raft.PeerURL(peer.ID, pathExchange), own.Ledger,
					&views[i])
			})
		}
	}
	asking.Wait()

	all := view{Symptoms: maps.Clone(own.Symptoms), Problems: slices.Clone(own.Problems)}
	first := true
	for i, v := range views {
		m.learn(v.Ledger)
		all.Symptoms.Add(v.Symptoms)
		all.Problems = append(all.Problems, v.Problems...)
		first = first && (v.Symptoms == nil || m.ID() < members[i].ID)
	}
	return all, first
}
