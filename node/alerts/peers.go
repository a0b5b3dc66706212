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
	queryServing    = "serving" // marks the request of a node that serves
	exchangeTimeout = 5 * time.Second
)

// view holds one node's record of alerts (its ledger) and its current findings.
type view struct {
	Ledger   ledger
	Symptoms health.Symptoms  // nil before the node's first check, and while its checks hang
	Problems []health.Finding // each has its own alert
	Serving  bool             // it is part of a majority that works

	members map[string]view // of a gathered view, by ID; empty for a member that has not answered
}

// outranks reports whether the node id, which has this view, sends alerts before another.
func (v view) outranks(id string, other view, otherID string) bool {
	if v.Symptoms == nil {
		return false
	}
	if v.Serving != other.Serving {
		return v.Serving
	}
	return id < otherID
}

// add adds another node's findings.
func (v *view) add(other view) {
	v.Symptoms.Add(other.Symptoms)
	v.Problems = append(v.Problems, other.Problems...)
	v.Serving = v.Serving || other.Serving
}

// learn merges another node's record of alerts into this node's, and returns the result.
func (m *Monitor) learn(theirs ledger) view {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.ledger.merge(theirs)
	if time.Now().After(m.checksExpire) {
		return view{Ledger: maps.Clone(m.ledger)}
	}
	return view{Ledger: maps.Clone(m.ledger), Symptoms: m.symptoms, Problems: m.problems, Serving: m.serving()}
}

func (m *Monitor) view() view { return m.learn(nil) }

func (m *Monitor) serving() bool { return m.Raft.Serving() == nil }

// PeerHandlers returns the handler through which other nodes exchange ledgers.
func (m *Monitor) PeerHandlers() map[string]http.Handler {
	return map[string]http.Handler{pathExchange: control.PeerHandler(m.serveExchange)}
}

func (m *Monitor) serveExchange(r *http.Request, theirs ledger) (view, error) {
	if r.URL.Query().Has(queryServing) {
		m.askedAt.Store(new(time.Now()))
	}
	return m.learn(theirs), nil
}

// exchange swaps ledgers with the other nodes. It returns the view of this node and that of each member,
// which is empty if the member has not answered.
func (m *Monitor) exchange(ctx context.Context, members []raft.Member) (own view, others []view) {
	ctx, cancel := context.WithTimeout(ctx, exchangeTimeout)
	defer cancel()

	own, others = m.view(), make([]view, len(members))
	path := pathExchange
	if own.Serving {
		path += "?" + queryServing
	}

	var asking sync.WaitGroup
	for i, peer := range members {
		if client := m.Raft.Client(); client != nil && peer.ID != m.ID() {
			asking.Go(func() {
				_ = control.AskPeer(ctx, client, m.Raft.PeerURL(peer.ID, path), own.Ledger, &others[i])
				m.learn(others[i].Ledger)
			})
		}
	}
	asking.Wait()
	return own, others
}

// gather returns the findings that count, and how many nodes outrank this one.
func (m *Monitor) gather(ctx context.Context, round time.Duration, members []raft.Member) (all view, rank int) {
	own, others := m.exchange(ctx, members)

	all.Symptoms = health.Symptoms{}
	all.members = map[string]view{}
	all.add(own)
	for i, v := range others {
		all.add(v)
		all.members[members[i].ID] = v
		if v.outranks(members[i].ID, own, m.ID()) {
			rank++
		}
	}

	all.members[m.ID()] = own

	// A node that cannot connect to the others may still be asked by them.
	if asked := m.askedAt.Load(); !all.Serving && asked != nil && time.Since(*asked) < round+2*exchangeTimeout {
		all.Serving = true
		rank++
	}

	if all.Serving {
		all.Problems = slices.DeleteFunc(all.Problems, func(f health.Finding) bool { return f.Unconfirmed })
	}
	return all, rank
}
