package alerts

import (
	"context"
	"maps"
	"slices"
	"time"

	"trivet/node/health"
	"trivet/raft"
)

const (
	// longestPause is the maximum number of rounds between two attempts to reach a receiver.
	longestPause = 15
	// sendingTime is how long a node of a higher rank gets for a message, besides a round.
	sendingTime = 10 * time.Second
)

// turn describes a node's part in a round.
type turn struct {
	round   time.Duration
	rank    int  // how many nodes send before it
	serving bool // a majority works, so unconfirmed alerts stay unsent
	members []raft.Member
}

// due returns the keys of the alerts to send to a receiver.
func (t turn) due(l ledger, to receiver) []health.Topic {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(l)), func(key health.Topic) bool {
		a := l[key]
		return !a.owed(to) || t.serving && a.firing() && a.Finding.Unconfirmed
	})
}

// attempt holds the retry state of one receiver.
type attempt struct {
	owedSince time.Time
	running   bool
	failures  int // in a row
	next      time.Time
}

// serve sends a receiver its pending alerts, and backs off after a failure. Each receiver is served
// separately, so a slow one delays no other.
func (m *Monitor) serve(ctx context.Context, to receiver, t turn) {
	last, due := m.begin(to, t)
	if !due {
		return
	}
	var outcome attempt
	if err := m.sendOwed(ctx, to, t); err != nil {
		m.Log.Warn("cannot send an alert; will retry", "to", to.name, "error", err)
		pause := t.round * time.Duration(min(last.failures, longestPause))
		outcome = attempt{owedSince: last.owedSince, failures: last.failures + 1, next: time.Now().Add(pause)}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.attempts[to.key()] = outcome
}

// begin reports whether this node should send to a receiver now, and marks the attempt as running if so.
func (m *Monitor) begin(to receiver, t turn) (_ attempt, due bool) {
	m.mu.Lock()
	defer m.mu.Unlock()

	a, now := m.attempts[to.key()], time.Now()
	switch {
	case a.running:
		return a, false
	case len(t.due(m.ledger, to)) == 0:
		delete(m.attempts, to.key())
		return a, false
	case a.owedSince.IsZero():
		a.owedSince = now
	}

	a.running = !now.Before(a.next) && now.Sub(a.owedSince) >= time.Duration(t.rank)*(t.round+sendingTime)
	m.attempts[to.key()] = a
	return a, a.running
}

func (m *Monitor) sendOwed(ctx context.Context, to receiver, t turn) (failed error) {
	for _, topic := range t.due(m.view().Ledger, to) {
		a := m.view().Ledger[topic]
		if !a.owed(to) {
			continue // another node has sent it meanwhile
		}
		if err := to.send(ctx, m.message(topic, a)); err != nil {
			failed = err // keep going: the receiver may refuse only this message
			continue
		}
		m.mu.Lock()
		m.ledger.told(topic, a, to)
		m.mu.Unlock()
		m.working.Go(m.save)
		m.working.Go(func() { m.exchange(ctx, t.members) })
	}
	return failed
}
