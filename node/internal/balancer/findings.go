package balancer

import (
	"net/netip"
	"time"

	"trivet/egress"
	"trivet/node/health"
)

const (
	sessionMemory = 24 * time.Hour
	refusalMemory = 10 * time.Minute
	// longestSilence exceeds the 30 seconds between the checks of the slowest common balancers.
	longestSilence = 45 * time.Second
	// leastSenders is how many SMTP connections it takes to suspect an address that makes no checks.
	leastSenders = 10
)

// Findings reports on the balancers. isDevice reports whether an address may send without a login.
func (f *Front) Findings(isDevice func(netip.Addr) bool) []health.Finding {
	var findings []health.Finding
	add := func(status health.Status, found, advice health.Phrase) {
		findings = append(findings, health.Finding{ID: health.IDOf(found), Check: health.Say("balancer"), Status: status,
			Found: found, Advice: advice})
	}
	f.mu.Lock()
	suspect, checks := f.suspect()
	senders := f.senders.within(sessionMemory)
	refused := f.refused
	silence := time.Since(f.contact)
	f.mu.Unlock()

	relay := senders.relay(f.relays())
	if checks && isDevice(suspect) {
		add(health.Fail, health.Say("balancer-relays", suspect.String()),
			health.Say("balancer-relays-advice"))
	} else if !checks && relay.IsValid() {
		findings = append(findings, containerFinding(relay, isDevice(relay)))
	} else if suspect.IsValid() {
		add(health.Warn, health.Say("balancer-hides", suspect.String()),
			health.Say("balancer-hides-advice"))
	}
	if time.Since(refused.at) < refusalMemory {
		add(health.Warn, health.Say("balancer-no-header", refused.from.String(), refused.listener),
			health.Say("balancer-no-header-advice"))
	}
	for _, network := range f.balancers {
		if network.Bits() == 0 {
			add(health.Warn, health.Say("balancer-anyone", network.String()),
				health.Say("balancer-anyone-advice"))
		}
	}
	if len(f.balancers) > 0 && silence > longestSilence {
		add(health.Warn, health.Say("balancer-silent", f.balancers.String()), health.Say("balancer-silent-advice"))
	}
	if len(findings) == 0 && len(f.balancers) > 0 {
		return []health.Finding{{Check: health.Say("balancer"), Status: health.OK,
			Found: health.Say("balancer-well", f.balancers.String())}}
	}
	return findings
}

// suspect returns the address, if any, that seems to hide clients. Either it checks readiness as a
// balancer does and opens most sessions, or it is private and brings nearly all mail. The caller
// holds mu.
func (f *Front) suspect() (from netip.Addr, checks bool) {
	from, count, total := f.sessions.within(sessionMemory).commonest()
	if 2*count > total && f.checks.within(steadyPeriod)[from] >= steadyChecks {
		return from, true
	}
	from, count, total = f.senders.within(sessionMemory).commonest()
	if count >= leastSenders && 10*count >= 9*total && !egress.IsPublic(from) && !from.IsLoopback() {
		return from, false
	}
	return netip.Addr{}, false
}
