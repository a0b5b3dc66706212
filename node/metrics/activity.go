package metrics

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"trivet/node/clock"
	"trivet/web/admin"
)

// activityMinutes is the number of per-minute samples kept for the charts of the administration
// pages.
const activityMinutes = 180

// activity holds the increase of the counters in each recent minute.
type activity struct {
	mu      sync.Mutex
	minutes []admin.Sample
	last    admin.Sample // counter values at the last sample
}

// WatchActivity samples the counters every minute until ctx ends.
func (m *Metrics) WatchActivity(ctx context.Context, now func() time.Time) {
	sample := func(context.Context) { m.activity.add(m.counters(now())) }
	sample(ctx)
	clock.Every(ctx, time.Minute, sample)
}

// Activity returns the samples of the last minutes, ending with the current one.
func (m *Metrics) Activity(now time.Time) []admin.Sample { return m.activity.list(m.counters(now)) }

func (a *activity) add(now admin.Sample) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.last.At.IsZero() {
		a.minutes = append(a.minutes, admin.Sample{
			At:         now.At,
			Received:   now.Received - a.last.Received,
			Refused:    now.Refused - a.last.Refused,
			Sent:       now.Sent - a.last.Sent,
			Statements: now.Statements - a.last.Statements,
		})
		a.minutes = a.minutes[max(0, len(a.minutes)-activityMinutes):]
	}
	a.last = now
}

// list returns the samples, oldest first, ending with the current, incomplete minute.
func (a *activity) list(now admin.Sample) []admin.Sample {
	a.mu.Lock()
	defer a.mu.Unlock()
	running := admin.Sample{
		At:         now.At,
		Received:   now.Received - a.last.Received,
		Refused:    now.Refused - a.last.Refused,
		Sent:       now.Sent - a.last.Sent,
		Statements: now.Statements - a.last.Statements,
	}
	return append(append([]admin.Sample{}, a.minutes...), running)
}

// counters returns the current values of the counters that activity tracks.
func (m *Metrics) counters(at time.Time) admin.Sample {
	is := func(label string) func(string) bool {
		return func(value string) bool { return value == label }
	}
	return admin.Sample{
		At:       at,
		Received: total(m.smtpMessages, is("250")),
		Refused: total(m.smtpMessages, func(code string) bool {
			return !strings.HasPrefix(code, "2")
		}),
		Sent:       total(m.results, is("sent")),
		Statements: total(m.statements, func(string) bool { return true }),
	}
}

// total sums the counters of a single-label vector whose label value satisfies with.
func total(c prometheus.Collector, with func(label string) bool) (sum float64) {
	found := make(chan prometheus.Metric, 64)
	go func() { defer close(found); c.Collect(found) }()
	for metric := range found {
		var m dto.Metric
		if metric.Write(&m) == nil && len(m.GetLabel()) > 0 && with(m.GetLabel()[0].GetValue()) {
			sum += m.GetCounter().GetValue()
		}
	}
	return sum
}
