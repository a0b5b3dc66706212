package queue

import (
	"slices"
	"strings"
	"sync"
	"time"

	"trivet/storage"
)

// The policy types of RFC 8460 section 4.4.
const (
	policyTLSA = "tlsa"
	policySTS  = "sts"
	policyNone = "no-policy-found"
)

// policy describes the TLS policy applied to a session, for reporting. Sessions are not counted if
// domain is empty.
type policy struct {
	domain string
	kind   string
	text   string // the policy's strings, one per line; MX patterns have the prefix "mx:"
}

// stsReported returns an MTA-STS policy in the form in which TLS reports name it.
func stsReported(domain string, p stsPolicy) policy {
	var lines []string
	for line := range strings.Lines(p.text) {
		if line = strings.TrimSpace(line); line != "" && len(lines) < maxPolicyMX {
			lines = append(lines, printable(line))
		}
	}
	return policy{domain, policySTS, strings.Join(lines, "\n")}
}

// daneReported returns the policy for a DANE route: all hosts' TLSA records, sorted.
func daneReported(r *route) policy {
	var lines []string
	for _, h := range r.hosts {
		for _, t := range h.tlsa {
			lines = append(lines, t.String())
		}
	}

	slices.Sort(lines)
	lines = slices.Compact(lines)
	return policy{r.domain, policyTLSA, strings.Join(lines[:min(len(lines), maxPolicyTLSA)], "\n")}
}

// maxPolicyTLSA bounds the records that a report names.
const maxPolicyTLSA = 20

// maxTLSKinds bounds the different results that wait to be counted.
const maxTLSKinds = 5000

// tlsCounts buffers session counts until they are added to the replicated state. It is safe for
// concurrent use.
type tlsCounts struct {
	now func() time.Time

	mu     sync.Mutex                 // protects counts
	counts map[storage.TLSCount]int64 // by all but Count
}

func newTLSCounts(now func() time.Time) *tlsCounts {
	return &tlsCounts{now: now, counts: map[storage.TLSCount]int64{}}
}

const secondsOfDay = 24 * 60 * 60

func dayOf(t time.Time) int64 { return t.Unix() / secondsOfDay }

// count adds one session.
func (c *tlsCounts) count(p policy, result tlsResult, host, address string) {
	if p.domain == "" {
		return
	}

	key := storage.TLSCount{Day: dayOf(c.now()), Domain: p.domain, PolicyType: p.kind, Policy: p.text, Result: string(result), Host: host, Address: address}
	c.mu.Lock()
	defer c.mu.Unlock()

	if _, known := c.counts[key]; known || len(c.counts) < maxTLSKinds {
		c.counts[key]++
	}
}

// take returns what was counted since the last time.
func (c *tlsCounts) take() []storage.TLSCount {
	c.mu.Lock()
	defer c.mu.Unlock()

	all := make([]storage.TLSCount, 0, len(c.counts))
	for key, n := range c.counts {
		key.Count = n
		all = append(all, key)
	}

	clear(c.counts)
	return all
}
