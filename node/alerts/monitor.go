package alerts

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"trivet/internal/base/work"
	"trivet/node/doctor"
	"trivet/node/health"
	"trivet/node/notify"
	"trivet/node/outbound"
	"trivet/node/replica"
	"trivet/raft"
)

const (
	slowRounds   = 30          // rounds between two runs of the slow checks
	settingsPoll = time.Second // how soon a changed interval takes effect
	// longestChecks is how long the checks of a round may take before the other nodes pass this one over.
	longestChecks = 2 * time.Minute
)

// Monitor raises and resolves alerts.
type Monitor struct {
	*replica.Replica
	// HostNames, if set, replaces the IDs of nodes in the text of an alert.
	HostNames func(text string) string

	doctor  *doctor.Node
	mail    *outbound.Sender
	push    *notify.Notifier
	hooks   http.RoundTripper
	working sync.WaitGroup            // sends and saves
	askedAt atomic.Pointer[time.Time] // when a serving node last exchanged ledgers with this one

	// Only Run uses the following fields.
	rounds  int
	leading int // consecutive rounds in which this node ranked first
	slow    []health.Finding
	streaks streaks

	mu       sync.Mutex
	ledger   ledger
	symptoms health.Symptoms    // this node's; nil before the first check
	problems []health.Finding   // this node's
	attempts map[string]attempt // by the key of the receiver

	checksExpire time.Time // when symptoms and problems are too old to count

	file ledgerFile
}

// New returns a monitor. Call [Monitor.Run] to start it.
func New(
	r *replica.Replica, d *doctor.Node, mail *outbound.Sender, push *notify.Notifier,
) *Monitor {
	return &Monitor{Replica: r, doctor: d, mail: mail, push: push,
		hooks: r.Egress().Client().Transport, ledger: ledger{}, attempts: map[string]attempt{}}
}

// Run checks for problems and sends alerts until ctx ends.
func (m *Monitor) Run(ctx context.Context) {
	m.load()
	defer m.save()
	defer m.working.Wait()

	s, last := m.settingsOr(ctx, defaults()), time.Now()
	crash := m.raiseCrash(ctx, s)
	crash.send(ctx, s)

	for work.Rest(ctx, min(s.Every, settingsPoll)) {
		s = m.settingsOr(ctx, s)
		crash.send(ctx, s)
		if time.Since(last) >= s.Every-min(s.Every, settingsPoll)/2 { // the nearest poll
			m.round(ctx, s)
			last = time.Now()
		}
	}
}

// settingsOr returns the settings, or the last ones if they are unreadable, so that alerting goes on.
func (m *Monitor) settingsOr(ctx context.Context, last settings) settings {
	if current, err := m.settings(ctx); err == nil {
		return current
	}
	return last
}

func (m *Monitor) round(ctx context.Context, s settings) {
	members, err := m.Raft.Members(ctx)
	if err != nil || errors.Is(m.Raft.Ready(), raft.ErrRemoved) {
		return
	}
	m.look(ctx, s, members)
	seen, rank := m.gather(ctx, s.Every, members)
	if ctx.Err() != nil {
		return
	}

	m.leading++
	if rank > 0 {
		m.leading = 0
	} else if m.leading == 1 {
		rank = 1 // a node that takes over waits one round, so that the previous one can finish
	}

	receivers := m.receivers(ctx, s)
	m.judge(s, seen, members, receivers, rank == 0)
	for _, to := range receivers {
		m.working.Go(func() { m.serve(ctx, to, turn{s.Every, rank, seen.Serving, members}) })
	}
	m.working.Go(m.save)
}

// look runs this node's checks and stores what they find.
func (m *Monitor) look(ctx context.Context, s settings, members []raft.Member) {
	if slow, err := m.lookSlowly(ctx, s); err == nil {
		m.slow = slow
	} else if ctx.Err() == nil {
		m.Log.Warn("the slow checks cannot be made", "error", err)
	}
	m.rounds++

	found := m.doctor.Observe(ctx, members)
	ready := m.Raft.Ready() == nil
	for _, f := range m.slow {
		if ready || f.Node != "" { // as in Observe, a state that may be old changes no alert
			found = append(found, f)
		}
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	m.checksExpire = time.Now().Add(s.Every + longestChecks)
	m.symptoms = health.SymptomsOf(found)
	m.problems = m.ledger.problemsAmong(found)
}

// lookSlowly returns the findings of the slow checks. In most rounds it repeats only those with a problem.
func (m *Monitor) lookSlowly(ctx context.Context, s settings) ([]health.Finding, error) {
	in := doctor.Options{Offline: !s.Network, NTP: s.NTP, NoBlocklists: !s.Online || slices.Contains(s.Mute, health.Blocklist)}
	if m.rounds%slowRounds == 0 || m.slow == nil {
		return m.doctor.ObserveSlowly(ctx, in)
	}
	return m.doctor.Recheck(ctx, in, m.slow)
}

// judge counts the rounds that have seen a change. Only the node that decides changes alerts, but all count, so
// that a takeover loses no time.
func (m *Monitor) judge(s settings, seen view, members []raft.Member, receivers []receiver, decides bool) {
	m.mu.Lock()
	defer m.mu.Unlock()

	symptoms := m.ledger.byIdentity(seen)
	for topic := range m.ledger {
		kind, node := topicOf(topic).Split()
		if kind != health.Blocklist && node != "" &&
			!slices.ContainsFunc(members, func(m raft.Member) bool { return m.ID == node }) {
			symptoms[topic] = nil // the node was removed
		}
	}
	for topic := range symptoms {
		if kind, _ := topicOf(topic).Split(); slices.Contains(s.Mute, kind) {
			delete(symptoms, topic)
		}
	}

	m.streaks = m.ledger.count(symptoms, m.streaks)
	if decides {
		m.ledger.settle(symptoms, m.streaks, m.Now().UTC())
		m.ledger.tidy(s.Mute, receivers, m.Now())
	}
}
