package node

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"trivet/node/backups"
	"trivet/node/health"
	"trivet/node/replica"
	"trivet/storage"
)

// queueTotals returns the queue's counts, or zeros if they cannot be read.
func (n *Node) queueTotals() storage.QueueTotals {
	ctx, cancel := context.WithTimeout(context.Background(), replica.StatusTimeout)
	defer cancel()

	totals, err := n.Store.QueueTotals(ctx)
	if err != nil {
		return storage.QueueTotals{}
	}
	return totals
}

// gauges returns the metrics that are read from the node's parts at each scrape.
func (n *Node) gauges() (all []prometheus.Collector) {
	gauge := func(name, help string, value func() float64) {
		all = append(all,
			prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, value))
	}
	gauge("trivet_ready", "1 when the node can do its work.", func() float64 {
		if n.ready() != nil {
			return 0
		}
		return 1
	})
	gauge("trivet_raft_leader", "1 when this node leads.", func() float64 {
		if !n.Leads() {
			return 0
		}
		return 1
	})
	gauge("trivet_certificate_remaining_ratio",
		"Remaining fraction of the lifetime of this host's certificate.",
		func() float64 { return n.certs.Keyring.LifeLeft(n.Now()) })
	all = append(all, n.cluster.QuorumCollector(), n.calendars.Metrics, n.tiering.Collector())
	all = append(all, n.sso.Collectors()...)
	for _, kind := range health.Kinds {
		all = append(all, prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "trivet_alerts",
			Help: "Alerts that are firing.", ConstLabels: prometheus.Labels{"kind": kind}},
			func() float64 { return float64(n.alerts.Firing(kind)) }))
	}
	gauge("trivet_imap_sessions", "Open IMAP sessions.", sessionGauge(n.imap.Load))
	gauge("trivet_pop3_sessions", "Open POP3 sessions.", sessionGauge(n.pop3.Load))
	gauge("trivet_sieve_sessions", "Open ManageSieve sessions.", sessionGauge(n.manageSieve.Load))
	gauge("trivet_request_memory_bytes", "Part of request-memory that is reserved.", func() float64 {
		bytes, _ := n.Memory.Usage()
		return float64(bytes)
	})
	gauge("trivet_request_memory_waiting", "Requests that wait for memory.", func() float64 {
		_, waiting := n.Memory.Usage()
		return float64(waiting)
	})
	gauge("trivet_queue_due", "Remote recipients that wait in the cluster's queue.",
		func() float64 { return float64(n.queueTotals().Due) })
	gauge("trivet_queue_leased", "Queued recipients that are being tried.",
		func() float64 { return float64(n.queueTotals().Leased) })
	gauge("trivet_queue_held", "Queued recipients that are on hold.",
		func() float64 { return float64(n.queueTotals().Held) })
	gauge("trivet_queue_reports", "Queued recipients whose report is not sent yet.",
		func() float64 { return float64(n.queueTotals().Reports) })
	gauge("trivet_queue_maybe_duplicate", "Recipients that may have got a message twice.",
		func() float64 { return float64(n.queueTotals().MaybeDuplicate) })
	gauge("trivet_queue_oldest_seconds", "Age of the oldest message in the queue.", func() float64 {
		if oldest := n.queueTotals().Oldest; !oldest.IsZero() {
			return n.Now().Sub(oldest).Seconds()
		}
		return 0
	})
	gauge("trivet_search_waiting_messages",
		"Messages that are not in this node's search index yet; searches read them.",
		func() float64 {
			return float64(n.doctor.SearchStatus().Waiting)
		})
	gauge("trivet_search_lag_seconds", "How long the oldest unindexed message has waited, up to an hour.",
		func() float64 { return n.doctor.SearchLag(n.doctor.SearchStatus()).Seconds() })
	gauge("trivet_raft_applied_index", "Last change applied on this node.", func() float64 {
		return float64(n.Raft.Status().Applied)
	})
	gauge("trivet_raft_commit_index", "Last entry known to be on a majority.", func() float64 {
		return float64(n.Raft.Status().Commit)
	})
	gauge("trivet_raft_term", "Current term.", func() float64 {
		return float64(n.Raft.Status().Term)
	})
	gauge("trivet_raft_log_bytes", "Bytes of entries in the log, roughly.", func() float64 {
		return float64(n.Raft.Status().LogBytes)
	})
	all = append(all, prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "trivet_raft_leader_calls_total",
		Help: "Reads and writes for which this node has asked the leader. Each takes a round trip.",
	}, func() float64 { return float64(n.Raft.Status().LeaderCalls) }))
	backupTime := func(name, help string, of func(backups.Status) time.Time) {
		gauge(name, help+", as Unix time; 0: there is none.", func() float64 {
			status, err := n.backups.Status(context.Background())
			if err != nil || of(status).IsZero() {
				return 0
			}
			return float64(of(status).Unix())
		})
	}
	backupTime("trivet_backup_last_timestamp_seconds", "Start of the last successful backup",
		func(s backups.Status) time.Time { return s.Last.Backup.Time })
	backupTime("trivet_backup_restorable_from_timestamp_seconds", "First second of the continuous backup",
		func(s backups.Status) time.Time { return s.Restorable.From })
	backupTime("trivet_backup_restorable_until_timestamp_seconds", "Last second of the continuous backup",
		func(s backups.Status) time.Time { return s.Restorable.Until })
	gauge("trivet_databases_quarantined", "Databases that nobody may use until they are restored.",
		func() float64 {
			// 0 while the state cannot be read
			count, _ := n.Store.QuarantinedDatabases(context.Background())
			return float64(count)
		})
	gauge("trivet_databases_behind", "Databases that this node is copying from another node.",
		func() float64 { return float64(n.Store.BehindDatabases()) })

	gauge("trivet_spam_signatures_timestamp_seconds",
		"When the newest signatures of clamd were made, as Unix time; 0: there is no clamd, "+
			"or it reports no date.", n.spam.SignatureTime)
	gauge("trivet_disk_free_bytes", "Free space on the disk of the data directory.",
		func() float64 {
			free, _ := n.Disk.Free(time.Now())
			return float64(free)
		})
	return all
}
