package metrics

import (
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"trivet/auth"
	"trivet/node/replica"
	"trivet/smtp"
	"trivet/smtp/queue"
	"trivet/storage"
)

// Metrics holds a node's counters and histograms; docs/reference.md lists them.
type Metrics struct {
	smtpSessions prometheus.Gauge
	smtpRefused  prometheus.Counter
	smtpMessages *prometheus.CounterVec // by the code of the reply
	smtpBytes    *prometheus.CounterVec // by the code of the reply
	smtpSeconds  prometheus.Histogram
	proposals    *prometheus.HistogramVec  // by outcome
	logins       *prometheus.CounterVec    // by outcome
	jmapCalls    *prometheus.CounterVec    // by method and result
	results      *prometheus.CounterVec    // delivery attempts to remote recipients, by outcome
	queueEnds    *prometheus.CounterVec    // finished remote recipients, by final outcome
	connections  *prometheus.CounterVec    // outgoing SMTP connections, by outcome
	transactions prometheus.Histogram      // outgoing SMTP transactions
	statements   *prometheus.CounterVec    // SQL statements, by SQLSTATE
	succeeded    func() prometheus.Counter // the success counter of statements, looked up once
	sqlSeconds   prometheus.Histogram
	sqlEffects   prometheus.Counter // bytes
	Spam         *Spam
	activity     activity
	Collectors   []prometheus.Collector
}

var _ smtp.Metrics = (*Metrics)(nil)

// latencies returns the histogram buckets in seconds, from a fast disk write to beyond a client's
// timeout.
func latencies() []float64 {
	return []float64{.0005, .001, .002, .005, .01, .02, .05, .1, .2, .5, 1, 2, 5, 10, 60}
}

// New returns metrics that are not registered yet.
func New(version string) *Metrics {
	m := &Metrics{
		smtpSessions: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "trivet_smtp_sessions",
			Help: "Open SMTP sessions.",
		}),
		smtpRefused: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "trivet_smtp_refused_connections_total",
			Help: "SMTP connections refused because there were too many.",
		}),
		smtpMessages: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "trivet_smtp_messages_total",
			Help: "Messages that came by SMTP, by the code of the reply; 250 is accepted.",
		}, []string{"code"}),
		smtpBytes: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "trivet_smtp_message_bytes_total",
			Help: "Bytes of the messages that came by SMTP, by the code of the reply.",
		}, []string{"code"}),
		smtpSeconds: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name:    "trivet_smtp_message_seconds",
			Help:    "Time from DATA to the reply.",
			Buckets: latencies(),
		}),
		proposals: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "trivet_propose_seconds",
			Help:    "Time of a change through the log. The outcome is done, or the kind of the error.",
			Buckets: latencies(),
		}, []string{"outcome"}),
		jmapCalls: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "trivet_jmap_calls_total", Help: "JMAP method calls. The result is ok, or the type of the error.",
		}, []string{"method", "result"}),
		logins: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "trivet_logins_total",
			Help: "Attempts to log in: success, credentials, needs-tls, needs-app-password, throttled, disabled, unavailable or malformed.",
		}, []string{"outcome"}),
	}
	m.results = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "trivet_queue_results_total",
		Help: "Attempts to send to a remote recipient: sent, deferred, failed, or released without an attempt.",
	}, []string{"outcome"})
	m.queueEnds = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "trivet_queue_ended_total",
		Help: "Finished recipients: sent, reported (bounced), postmaster (bounced there), " +
			"untold (the bounce failed), not-wanted (no bounce was requested) or null-sender.",
	}, []string{"end"})
	m.Ended(queue.EndUntold, 0) // alert rules see no increase in a series that starts at 1
	m.connections = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "trivet_queue_connections_total",
		Help: "Connections to other mail servers: connected or failed.",
	}, []string{"outcome"})
	m.transactions = prometheus.NewHistogram(prometheus.HistogramOpts{
		Name:    "trivet_queue_transaction_seconds",
		Help:    "Time of sending one message to some recipients over a connection.",
		Buckets: latencies(),
	})
	m.statements = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "trivet_sql_statements_total",
		Help: "SQL statements, by SQLSTATE; 00000 is success.",
	}, []string{"sqlstate"})
	m.succeeded = sync.OnceValue(func() prometheus.Counter {
		return m.statements.WithLabelValues(sqlDone)
	})
	m.sqlSeconds = prometheus.NewHistogram(prometheus.HistogramOpts{
		Name:    "trivet_sql_statement_seconds",
		Help:    "Time of an SQL statement, or of several in one transaction.",
		Buckets: latencies(),
	})
	m.sqlEffects = prometheus.NewCounter(prometheus.CounterOpts{
		Name: "trivet_sql_effect_bytes_total",
		Help: "Bytes that SQL transactions of this node put into the log.",
	})
	build := prometheus.NewGauge(prometheus.GaugeOpts{
		Name:        "trivet_build_info",
		Help:        "Always 1; the label tells the release.",
		ConstLabels: prometheus.Labels{"version": version},
	})
	build.Set(1)
	m.Spam = newSpamMetrics()
	m.Collectors = append(m.Spam.collectors(), m.smtpSessions, m.smtpRefused, m.smtpMessages,
		m.smtpBytes, m.smtpSeconds, m.proposals, m.logins, m.jmapCalls, build, m.results, m.queueEnds,
		m.connections, m.transactions, m.statements, m.sqlSeconds, m.sqlEffects)
	return m
}

// Session implements smtp.Metrics.
func (m *Metrics) Session(delta int) { m.smtpSessions.Add(float64(delta)) }

// Refused implements smtp.Metrics.
func (m *Metrics) Refused() { m.smtpRefused.Inc() }

// Message implements smtp.Metrics.
func (m *Metrics) Message(code int, size int64, took time.Duration) {
	label := strconv.Itoa(code)
	m.smtpMessages.WithLabelValues(label).Inc()
	m.smtpBytes.WithLabelValues(label).Add(float64(size))
	m.smtpSeconds.Observe(took.Seconds())
}

// Proposal records the duration and the outcome of a write through the Raft log.
func (m *Metrics) Proposal(took time.Duration, err error) {
	outcome := "done"
	if err != nil {
		outcome = storage.KindOf(replica.StorageError(err)).String()
	}
	m.proposals.WithLabelValues(outcome).Observe(took.Seconds())
}

// sqlDone is the SQLSTATE of success.
const sqlDone = "00000"

// Statement implements [storage.SQLObserver].
func (m *Metrics) Statement(state string, took time.Duration) {
	if state == "" {
		m.succeeded().Inc()
	} else {
		m.statements.WithLabelValues(state).Inc()
	}
	m.sqlSeconds.Observe(took.Seconds())
}

// Effect implements [storage.SQLObserver].
func (m *Metrics) Effect(byteCount int) { m.sqlEffects.Add(float64(byteCount)) }

// JMAPCall counts a JMAP method call.
func (m *Metrics) JMAPCall(method, result string) { m.jmapCalls.WithLabelValues(method, result).Inc() }

// Login counts an attempt to log in.
func (m *Metrics) Login(outcome auth.Outcome) { m.logins.WithLabelValues(string(outcome)).Inc() }

var _ queue.Observer = (*Metrics)(nil)

// Ended counts recipients in the queue by how they ended.
func (m *Metrics) Ended(end string, recipients int) {
	m.queueEnds.WithLabelValues(end).Add(float64(recipients))
}

// Result implements queue.Observer.
func (m *Metrics) Result(outcome string) { m.results.WithLabelValues(outcome).Inc() }

// Connection implements queue.Observer.
func (m *Metrics) Connection(outcome string) { m.connections.WithLabelValues(outcome).Inc() }

// Transaction implements queue.Observer.
func (m *Metrics) Transaction(took time.Duration) { m.transactions.Observe(took.Seconds()) }
