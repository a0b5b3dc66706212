package zone

import (
	"context"
	"net/netip"
	"slices"
	"strings"

	"trivet/node/health"
	"trivet/spf"
	"trivet/storage"
	"trivet/web"
)

// SmarthostOf returns the route that relays a domain's outgoing mail, or nil. Destinations with
// their own route bypass it. An empty domain selects the route for mail that the nodes generate.
func SmarthostOf(routes []storage.QueueRoute, domain string) *storage.QueueRoute {
	for _, name := range []string{domain, "*"} {
		i := slices.IndexFunc(routes, func(r storage.QueueRoute) bool {
			return r.Domain == name && r.Sender == (name != "*")
		})
		if i >= 0 {
			return &routes[i]
		}
	}
	return nil
}

// smarthostMaySend checks that the SPF record authorises the smarthost. Any include: is assumed to
// be the one that the smarthost's operator prescribes.
func (c *zoneCheck) smarthostMaySend(
	ctx context.Context, domain, text string) (health.Status, web.Phrase) {
	host := c.p.Smarthost.Host
	addresses, err := c.dns.LookupNetIP(ctx, "ip", host)
	if ip, literal := netip.ParseAddr(host); literal == nil {
		addresses, err = []netip.Addr{ip}, nil
	}
	if err != nil && !IsNotFound(err) {
		return unanswered(err)
	}
	// A smarthost with a private address sends from a different, public one.
	addresses = slices.DeleteFunc(addresses, func(ip netip.Addr) bool { return ip.IsPrivate() })
	may := func(ip netip.Addr) bool { return c.spf(ctx, ip, host, domain).Result == spf.Pass }
	if len(addresses) == 0 || strings.Contains(strings.ToLower(text), "include:") ||
		slices.ContainsFunc(addresses, may) {
		return health.OK, web.Verbatim(text)
	}
	return health.Fail, health.Say("spf-smarthost", host)
}
