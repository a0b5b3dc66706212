package zone

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"trivet/node/control"
	"trivet/node/health"
	"trivet/storage"
)

// Limits of the DNS check of the cluster page, which reloads itself every few seconds.
const (
	missingTimeout = 2 * time.Second
	missingLife    = 30 * time.Second
	missingDomains = 10
)

// missingRecords lists the records of the nodes and the service name that are absent or wrong.
type missingRecords struct {
	Findings  []health.Result `json:"findings"`
	Unchecked int             `json:"unchecked"` // domains beyond the limits
}

// missingCache holds the last result of [Zones.missingRecords].
type missingCache struct {
	sync.Mutex
	input  string // the nodes, names and domains for which it holds
	at     time.Time
	result missingRecords
}

// missingRecords checks the records that change when a node joins or the service is named.
func (z *Zones) missingRecords(ctx context.Context, _ control.Nothing) (missingRecords, error) {
	hosts, err := z.cluster.Hosts(ctx)
	if err != nil {
		return missingRecords{}, err
	}
	domains, err := z.Store.Domains(ctx)
	if err != nil {
		return missingRecords{}, err
	}
	cache := &z.lastMissing
	cache.Lock()
	defer cache.Unlock()
	input := fmt.Sprint(hosts, z.ServiceName(), len(domains))
	if input == cache.input && time.Since(cache.at) < missingLife {
		return cache.result, nil
	}
	result, err := z.checkNodeRecords(ctx, domains)
	if err == nil {
		cache.input = input
		cache.at = time.Now()
		cache.result = result
	}
	return result, err
}

func (z *Zones) checkNodeRecords(ctx context.Context, domains []storage.Domain) (missingRecords, error) {
	limited, cancel := context.WithTimeout(ctx, missingTimeout)
	defer cancel()
	out := missingRecords{Unchecked: len(domains)}
	seen := map[string]bool{} // the nodes' own records recur for each domain
	for _, d := range domains[:min(len(domains), missingDomains)] {
		p, err := z.advice(ctx, d.Name)
		if err != nil {
			return out, err
		}
		findings, err := z.checkLive(limited, p, slices.DeleteFunc(p.records(), Record.notForNodes))
		if err != nil {
			return out, err
		}
		for _, f := range findings {
			if r := health.ResultOf(f); r.Status != health.OK && !seen[r.Check] {
				seen[r.Check] = true
				out.Findings = append(out.Findings, r)
			}
		}
		out.Unchecked--
		if limited.Err() != nil {
			break
		}
	}
	return out, ctx.Err()
}

// notForNodes reports whether a new node can do without a check of the record. TLSA records are
// optional, and must not be pasted unseen: a stale one stops mail.
func (r Record) notForNodes() bool {
	purpose := purposeOf(r.plain())
	return r.Type == "TLSA" || r.Type == "TXT" && purpose != purposeSPF && purpose != purposeSTS
}
