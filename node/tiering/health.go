package tiering

import (
	"cmp"
	"context"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"trivet/node/config"
	"trivet/node/health"
	"trivet/node/replica"
)

// probeTimeout is short, because pages and alerts wait for the probe.
const probeTimeout = 5 * time.Second

// Findings checks tiered storage from this node. It returns nothing if that is not in use.
func (s *Service) Findings(ctx context.Context) []health.Finding {
	if used, err := s.tier.Used(ctx); err != nil || !used {
		return nil // other checks report an unreadable state
	}
	limited, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	var failure string
	usage, err := s.tier.Usage(ctx)
	disputed, disputeErr := s.claims.disputed(ctx)
	err = cmp.Or(err, disputeErr, s.node.LoadSetting(ctx, settingFailure, &failure), s.tier.Probe(limited))
	f := health.Finding{Check: health.Say("tier"), Status: health.Fail}
	switch {
	case err != nil:
		f.Found, f.Advice = health.Say("tier-down", s.node.ID(), err.Error()), health.Say("tier-down-advice")
	case usage.Lost > 0:
		names, _ := s.tier.LostMessages(limited) // the number alone raises the alert
		f.Found = health.Say("tier-lost", strconv.FormatInt(usage.Lost, 10), health.Listed(names))
		f.Advice = health.Say("tier-lost-advice")
	case len(disputed) > 0:
		f.Found, f.Advice = health.Say("tier-rival", health.Listed(disputed)), health.Say("tier-rival-advice")
	case failure != "":
		f.Status, f.Found, f.Advice = health.Warn, health.Say("tier-stuck", failure), health.Say("tier-stuck-advice")
	default:
		f.Status = health.OK
		f.Found = health.Say("tier-holds", strconv.FormatInt(usage.Messages, 10), config.Size(usage.Bytes).Rounded())
	}
	return []health.Finding{f}
}

// Collector returns the metrics of tiered storage.
func (s *Service) Collector() prometheus.Collector {
	return prometheus.CollectorFunc(func(out chan<- prometheus.Metric) {
		ctx, cancel := context.WithTimeout(context.Background(), replica.StatusTimeout)
		defer cancel()
		usage, _ := s.tier.Usage(ctx) // trivet_ready reports an unreadable state
		cache := s.tier.CacheStats()
		const gauge, counter = prometheus.GaugeValue, prometheus.CounterValue
		add := func(name, help string, kind prometheus.ValueType, value int64) {
			out <- prometheus.MustNewConstMetric(prometheus.NewDesc(name, help, nil, nil), kind, float64(value))
		}
		add("trivet_tier_messages", "Messages whose bodies are in tiered storage.", gauge, usage.Messages)
		add("trivet_tier_bytes", "Size of the objects in tiered storage.", gauge, usage.Stored)
		add("trivet_tier_lost_messages", "Messages in missing or damaged objects.", gauge, usage.Lost)
		add("trivet_tier_cache_bytes", "Size of this node's cache of moved bodies.", gauge, cache.Bytes)
		add("trivet_tier_cache_hits_total", "Reads of moved bodies from the cache.", counter, cache.Hits)
		add("trivet_tier_fetches_total", "Reads of moved bodies from their destination.", counter, cache.Misses)
		add("trivet_tier_fetch_failures_total", "Failed reads of moved bodies.", counter, cache.Failures)
	})
}
