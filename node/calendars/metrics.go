package calendars

import (
	"context"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"trivet/node/replica"
)

var totals = [...]*prometheus.Desc{
	byKind("trivet_collections", "Calendars, task lists and address books."),
	byKind("trivet_collection_objects", "Events, tasks and cards."),
	byKind("trivet_collection_bytes", "Bytes of events, tasks and cards."),
}

func byKind(name, help string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, []string{"kind"}, nil)
}

// Metrics is a [prometheus.Collector].
type Metrics struct {
	replica  *replica.Replica
	requests *prometheus.CounterVec
}

func newMetrics(r *replica.Replica) *Metrics {
	return &Metrics{r, prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "trivet_dav_requests_total", Help: "CalDAV and CardDAV requests.",
	}, []string{"method", "code"})}
}

// Request counts a DAV request.
func (m *Metrics) Request(method string, status int) {
	m.requests.WithLabelValues(method, strconv.Itoa(status)).Inc()
}

// Describe implements [prometheus.Collector].
func (m *Metrics) Describe(to chan<- *prometheus.Desc) {
	m.requests.Describe(to)
	for _, d := range totals {
		to <- d
	}
}

// Collect implements [prometheus.Collector].
func (m *Metrics) Collect(to chan<- prometheus.Metric) {
	m.requests.Collect(to)
	ctx, cancel := context.WithTimeout(context.Background(), replica.StatusTimeout)
	defer cancel()
	all, _ := m.replica.Store.Collections.Totals(ctx) // none while the state cannot be read
	for _, t := range all {
		for i, n := range [...]int64{t.Collections, t.Objects, t.Size} {
			to <- prometheus.MustNewConstMetric(totals[i], prometheus.GaugeValue, float64(n),
				t.Kind.String())
		}
	}
}
