package alerts

import (
	"fmt"
	"slices"
	"time"

	"trivet/node/health"
)

const (
	// confirmations is the number of consecutive rounds that must agree before an alert changes
	// state.
	confirmations = 3
	// resolvedAge is how long a resolution notice is retried before it is dropped.
	resolvedAge = 24 * time.Hour
)

// alert is the latest occurrence of a problem. Its fields are replaced, never modified in place, so
// copies are independent.
type alert struct {
	Version  int             // incremented on each change; the higher version wins a merge
	Finding  *health.Finding `json:",omitempty"` // nil: resolved, and nothing is left to send
	Since    time.Time       `json:",omitzero"`
	Resolved time.Time       `json:",omitzero"`
	Revision int             `json:",omitempty"` // counts the changes of a failure's fix
	Told     []string        `json:",omitempty"` // keys of the receivers notified of the current state
	Warned   []string        `json:",omitempty"` // once resolved: those that were notified while it fired
}

func (a alert) firing() bool { return a.Finding != nil && a.Resolved.IsZero() }

// owed reports whether a receiver has yet to get the alert. An unconfirmed one is withdrawn only from those
// who got it, and a past event is told once.
func (a alert) owed(to receiver) bool {
	switch {
	case a.Finding == nil || slices.Contains(a.Told, to.key()):
		return false
	case a.firing():
		return true
	case a.Finding.Unconfirmed:
		return slices.Contains(a.Warned, to.key())
	case a.Finding.Once:
		return !slices.Contains(a.Warned, to.key())
	}
	return true
}

// event returns an identifier of the alert's current state.
func (a alert) event() string {
	switch {
	case !a.firing():
		return fmt.Sprint(a.Since.UnixMilli(), "/resolved")
	case a.Revision > 0:
		return fmt.Sprint(a.Since.UnixMilli(), "/", a.Finding.Status, "/", a.Revision)
	}
	return fmt.Sprint(a.Since.UnixMilli(), "/", a.Finding.Status)
}

// after returns the alert's next state given a finding (nil if all is well), and whether receivers
// must be notified of it: it has begun, ended or got worse, or its failure now needs another fix.
func (a alert) after(f *health.Finding, now time.Time) (next alert, news bool) {
	switch {
	case f == nil:
		return alert{Finding: a.Finding, Since: a.Since, Resolved: now, Warned: a.Told}, a.firing()
	case a.firing() && f.Unconfirmed:
		return a, false
	case a.firing() && a.Finding.Unconfirmed:
		return alert{Finding: f, Since: a.Since, Revision: a.Revision + 1}, true
	case a.firing() && a.Finding.Status == health.Fail && f.Status == health.Fail:
		return alert{Finding: f, Since: a.Since, Revision: a.Revision + 1}, f.Advice.Key != a.Finding.Advice.Key
	case a.firing():
		return alert{Finding: f, Since: a.Since}, f.Status.Worse(a.Finding.Status)
	}
	return alert{Finding: f, Since: now}, true
}

// ledger holds the alerts by [keyOf].
type ledger map[health.Topic]alert

func (l ledger) put(topic health.Topic, a alert) {
	a.Version = l[topic].Version + 1
	l[topic] = a
}

func (l ledger) merge(other ledger) {
	for topic, a := range other {
		switch own := l[topic]; {
		case a.Finding != nil && own.Finding != nil && a.event() == own.event(): // two nodes may have sent it
			own.Told = slices.Compact(slices.Sorted(slices.Values(slices.Concat(own.Told, a.Told))))
			own.Version = max(own.Version, a.Version)
			l[topic] = own
		case a.Version > own.Version:
			l[topic] = a
		}
	}
}

// streaks counts, for each topic, the consecutive rounds that have seen an unconfirmed change.
type streaks map[health.Topic]int

// count returns the streaks after one more round of checks.
func (l ledger) count(symptoms health.Symptoms, before streaks) streaks {
	running := streaks{}
	for topic, f := range symptoms {
		if _, news := l[topic].after(f, time.Time{}); news {
			running[topic] = before[topic] + 1
		}
	}
	return running
}

// settle changes the alerts on which enough consecutive rounds agree, and ends their streaks.
func (l ledger) settle(symptoms health.Symptoms, running streaks, now time.Time) {
	for topic, rounds := range running {
		if rounds >= confirmations {
			next, _ := l[topic].after(symptoms[topic], l.unusedTime(now))
			l.put(topic, next)
			delete(running, topic)
		}
	}
}

// told records that a receiver got an alert, unless the alert has changed since it was sent.
func (l ledger) told(topic health.Topic, sent alert, to receiver) {
	if a := l[topic]; a.owed(to) && a.event() == sent.event() {
		a.Told = append(slices.Clip(a.Told), to.key())
		l.put(topic, a)
	}
}

// tidy removes muted alerts, and resolved alerts that all receivers have got or that are too old to
// send.
func (l ledger) tidy(muted []string, receivers []receiver, now time.Time) {
	for topic, a := range l {
		kind, _ := topicOf(topic).Split()
		awaited := slices.ContainsFunc(receivers, a.owed) && now.Sub(a.Resolved) < resolvedAge
		if a.Finding != nil && (slices.Contains(muted, kind) || !a.firing() && !awaited) {
			l.put(topic, alert{})
		}
	}
}
