package alerts

import (
	"context"
	"maps"
	"slices"
	"time"

	"trivet/raft"
)

// longestPause is the maximum number of rounds between two attempts to reach a receiver.
const longestPause = 15

// attempt holds the retry state of one receiver.
type attempt struct {
	running  bool
	failures int // in a row
	next     time.Time
}

// serve sends a receiver its pending alerts, and backs off after a failure. Each receiver is served
// separately, so a slow one delays no other.
func (m *Monitor) serve(ctx context.Context, to receiver, round time.Duration, all []raft.Member) {
	failures, due := m.begin(to)
	if !due {
		return
	}
	var outcome attempt
	if err := m.sendOwed(ctx, to, all); err != nil {
		m.Log.Warn("cannot send an alert; will retry", "to", to.name, "error", err)
		pause := round * time.Duration(min(failures, longestPause))
		outcome = attempt{failures: failures + 1, next: time.Now().Add(pause)}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.attempts[to.key()] = outcome
}

func (m *Monitor) begin(to receiver) (failures int, due bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	last := m.attempts[to.key()]
	if last.running || time.Now().Before(last.next) {
		return 0, false
	}
	m.attempts[to.key()] = attempt{running: true}
	return last.failures, true
}

func (m *Monitor) sendOwed(ctx context.Context, to receiver, members []raft.Member) (failed error) {
	for _, topic := range slices.Sorted(maps.Keys(m.view().Ledger)) {
		a := m.view().Ledger[topic]
		if !a.owed(to) {
			continue
		}
		if err := to.send(ctx, m.message(topic, a)); err != nil {
			failed = err // keep going: the receiver may refuse only this message
			continue
		}
		m.mu.Lock()
		m.ledger.told(topic, a, to)
		m.mu.Unlock()
		m.save()
		m.exchange(ctx, members)
	}
	return failed
}
