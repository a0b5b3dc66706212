package failover

import (
	"net/netip"
	"slices"
	"time"
)

const (
	// downAfter is how long a node must be unready to count as down. It outlasts an election and a
	// quick restart.
	downAfter = 6 * time.Second
	// upAfter is how long a node must be ready to count as up. It doubles with each further outage,
	// maxDoublings times at most, until the node has been ready for forgetAfter.
	upAfter      = 20 * time.Second
	maxDoublings = 6
	forgetAfter  = time.Hour
)

// Health is the verdict on a node. The values are in order from worst to best.
type Health int

// The verdicts.
const (
	Down       Health = iota // its addresses are withdrawn
	Failing                  // not ready, but not for long
	Recovering               // ready, but not for long
	Up                       // its addresses are restored
)

// Damper turns observations of one node's readiness into a verdict that does not flap.
type Damper struct {
	health  Health
	since   time.Time // when readiness last changed
	outages int
}

// Observe records whether the node is ready, and returns the verdict.
func (d *Damper) Observe(ready bool, now time.Time) Health {
	if d.since.IsZero() || ready != (d.health >= Recovering) {
		d.since = now
	}
	steady := now.Sub(d.since)
	switch {
	case !ready && steady < downAfter:
		d.health = Failing
	case !ready:
		if d.health != Down {
			d.outages++
		}
		d.health = Down
	case steady < upAfter<<min(max(d.outages-1, 0), maxDoublings):
		d.health = Recovering
	default:
		if steady >= forgetAfter {
			d.outages = 0
		}
		d.health = Up
	}
	return d.health
}

// Decide returns which of a name's published addresses to withdraw, and which withdrawn ones to
// restore. health has the addresses of all nodes; others are never touched.
//
// For each IP version, an address is withdrawn only if that of a ready node remains. If all
// published ones are down, a recovering node is restored early.
func Decide(published, withdrawn []netip.Addr, health map[netip.Addr]Health) (withdraw, restore []netip.Addr) {
	has := func(addresses []netip.Addr, like netip.Addr, least Health) bool {
		return slices.ContainsFunc(addresses, func(a netip.Addr) bool {
			return a.Is4() == like.Is4() && health[a] >= least
		})
	}
	for _, a := range withdrawn {
		if health[a] == Up || health[a] == Recovering && !has(published, a, Failing) {
			restore = append(restore, a)
		}
	}
	for _, a := range published {
		if h, ours := health[a]; ours && h == Down && has(slices.Concat(published, restore), a, Recovering) {
			withdraw = append(withdraw, a)
		}
	}
	return withdraw, restore
}
