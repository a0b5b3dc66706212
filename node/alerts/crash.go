package alerts

import (
	"context"
	"slices"
	"time"

	"trivet/internal/node/crashes"
	"trivet/node/health"
	"trivet/raft"
)

// crashFindings reports this node's crashes of the last day.
func (m *Monitor) crashFindings(context.Context) []health.Finding {
	times := crashes.Recent(m.Dir, m.Now())
	if len(times) == 0 {
		return nil
	}

	return []health.Finding{{
		Check:  health.Say("crashes"),
		Status: health.Warn,
		Found:  health.Say("crashes-found", len(times), times[len(times)-1].Format(time.RFC822)),
		Advice: health.Say("crashes-advice"),
		Topic:  health.About(health.Crash, m.ID()),
		Once:   true,
	}}
}

// crashNotice sends the alert about a crash before the first round, which the node may not live to see.
type crashNotice struct {
	*Monitor
	members []raft.Member
}

// raiseCrash puts a recent crash into the ledger, unless the one before was told within a day. It returns nil if
// there is nothing to send.
func (m *Monitor) raiseCrash(ctx context.Context, s settings) *crashNotice {
	found := m.crashFindings(ctx)
	if len(found) == 0 || slices.Contains(s.Mute, health.Crash) {
		return nil
	}

	members, _ := m.Raft.Members(ctx) // without them, this node's ledger decides
	m.exchange(ctx, members)

	f := found[0]
	if len(members) > 1 {
		f.Node = m.ID()
	}
	key := keyOf(f)

	m.mu.Lock()
	if a, now := m.ledger[key], m.Now().UTC(); !a.firing() || now.Sub(a.Since).Abs() >= crashes.Remembered {
		m.ledger.put(key, alert{Finding: &f, Since: m.ledger.unusedTime(now)})
	}
	m.mu.Unlock()

	m.save() // after another crash, the message must have the same ID
	return &crashNotice{m, members}
}

// send tries the receivers that lack the alert. n may be nil.
func (n *crashNotice) send(ctx context.Context, s settings) {
	if n == nil || n.rounds > 0 {
		return
	}

	for _, to := range n.receivers(ctx, s) {
		n.working.Go(func() { n.serve(ctx, to, turn{round: settingsPoll, serving: n.serving(), members: n.members}) })
	}
}
