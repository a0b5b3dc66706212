package queue

import (
	"context"
	"net/netip"

	"trivet/storage"
)

// relayFor returns the configured relay, or nil. The destination's route takes precedence, then
// that of the sender's domain, then the default route.
func (q *Queue) relayFor(ctx context.Context, domain string, as routeOptions) (*storage.QueueRoute, error) {
	if as.sender != "" {
		if r, err := q.cfg.Store.SenderRouteFor(ctx, as.sender, domain); err != nil || r != nil {
			return r, err
		}
	}
	return q.cfg.Store.RouteFor(ctx, domain)
}

// relayRoute directs r through a configured relay. The destination's MX records and TLS policies do
// not apply, and the relay may have a private address.
func (q *Queue) relayRoute(r *route, relay *storage.QueueRoute) (*route, *reply) {
	h := &host{name: relay.Host, port: relay.Port}
	if a, err := netip.ParseAddr(relay.Host); err == nil {
		h.literal = a.Unmap()
	}
	switch relay.TLS {
	case "verify":
		r.needs = assuredName
	case "starttls":
		h.encrypt = true
	}
	r.relay, r.hosts, r.policy = relay, []*host{h}, policy{}
	return r, nil
}
