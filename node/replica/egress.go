package replica

import (
	"context"
	"net"
	"net/netip"

	"trivet/dns"
	"trivet/egress"
	"trivet/node/config"
)

// Egress returns the dialer for URLs that users give.
func (r *Replica) Egress() *egress.Dialer {
	return &egress.Dialer{Resolver: r.Resolver, Allow: r.Settings.EgressAllow, Own: r.ownAddresses,
		Check: r.Gate.CheckConnect}
}

// NewResolver returns a resolver with an empty cache, which obeys the gate.
func (r *Replica) NewResolver() (*dns.Resolver, error) {
	resolver, err := r.Settings.NewResolver()
	if err == nil {
		resolver.SetCheck(r.Gate.CheckConnect)
	}
	return resolver, err
}

// ownAddresses returns the IP addresses of this machine and of the other nodes, as far as they can
// be resolved.
func (r *Replica) ownAddresses(ctx context.Context) []netip.Addr {
	own := config.PublicAddresses()
	peers, _ := r.Dir.Peers() // Open has checked the file
	for _, peer := range peers {
		host, _, _ := net.SplitHostPort(peer)
		found, _ := r.Resolver.LookupNetIP(ctx, "ip", host)
		own = append(own, found...)
	}
	return own
}
