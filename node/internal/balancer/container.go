package balancer

import (
	"net/netip"

	"trivet/egress"
	"trivet/node/health"
)

// leastRelayed is how many SMTP connections from a container's port forwarder are more than a trial.
const leastRelayed = 3

// relay returns the private address among relays that has opened at least a quarter of the
// connections, if there is one. An engine may forward only some, such as those over IPv6.
func (t tally) relay(relays []netip.Addr) netip.Addr {
	_, _, total := t.commonest()
	for _, from := range relays {
		if t[from] >= leastRelayed && 4*t[from] >= total && !egress.IsPublic(from) && !from.IsLoopback() {
			return from
		}
	}
	return netip.Addr{}
}

// containerFinding reports a network that hides senders. If its address is a device's, anybody can relay mail.
func containerFinding(relay netip.Addr, isDevice bool) health.Finding {
	status := health.Warn
	if isDevice {
		status = health.Fail
	}

	found := health.Say("container-hides", relay.String())
	return health.Finding{ID: health.IDOf(found), Check: health.Say("container"), Status: status,
		Found: found, Advice: health.Say("container-hides-advice")}
}
