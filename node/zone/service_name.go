package zone

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"

	"trivet/internal/feature/failover"
	"trivet/internal/node/publicdns"
	"trivet/node/cluster"
	"trivet/node/health"
	"trivet/web"
)

// serviceTTL is the TTL of the service name's addresses, in seconds. It is short, so that clients
// soon stop trying an address that was withdrawn.
const serviceTTL = 60

// withdrawn returns the addresses that DNS failover will restore to a name. A single node, such as a
// restored one, restores none.
func (z *Zones) withdrawn(ctx context.Context, name string) ([]string, error) {
	if name == "" || z.Raft.Single() {
		return nil, nil
	}
	var s failover.State
	err := z.LoadSetting(ctx, failover.SettingState, &s)
	return addressTexts(s.Withdrawn[name]), err
}

// clientNames returns the host names to which clients connect.
func (p publication) clientNames() []string {
	if p.Service != "" {
		return []string{p.Service}
	}
	return cluster.HostNames(p.Hosts)
}

// serviceRecords returns the records that lead the service name to all nodes.
func (p publication) serviceRecords() (out []Record) {
	if p.Service == "" {
		return nil
	}
	add := func(kind, value string) {
		if !slices.ContainsFunc(out, func(r Record) bool { return r.Value == value }) {
			out = append(out, Record{Name: p.Service + ".", TTL: serviceTTL, Type: kind, Value: value,
				Todo: value == unknownAddress, Why: health.Say("why-service"), check: checkService})
		}
	}
	for _, h := range p.Hosts {
		for _, ip := range h.Addresses {
			add(addressType(ip), ip.String())
		}
		if len(h.Addresses) == 0 {
			add("A", unknownAddress)
		}
	}
	return out
}

// checkService checks that the service name leads to all nodes, or to none of them: a load balancer
// or a virtual address is then in front.
func checkService(ctx context.Context, c *zoneCheck, _ []Record) (health.Status, web.Phrase) {
	found, err := c.dns.LookupNetIP(ctx, "ip", c.p.Service)
	if err != nil {
		return missing(err, health.Fail, health.Say("address-none"))
	}
	published := addressTexts(found)
	covered := slices.Concat(published, c.p.Withdrawn) // doctor has its own finding for the latter
	var lacking []string
	for _, h := range c.p.Hosts {
		own := h.Addresses
		if h.Name != c.p.Service || !slices.ContainsFunc(own, netip.Addr.Is4) { // it may be behind NAT
			own = cluster.AddressesOf(ctx, c.dns, []cluster.Host{h})
		}
		if !slices.ContainsFunc(own, func(ip netip.Addr) bool { return slices.Contains(covered, ip.Unmap().String()) }) {
			lacking = append(lacking, h.Name)
		}
	}
	switch others := without(published, addressTexts(c.ours)); {
	case c.unchecked != nil && len(lacking)+len(others) > 0:
		return unanswered(c.unchecked)
	case slices.Contains(lacking, c.p.Service):
		return health.Warn, health.Say("service-shared", health.Listed(published))
	case len(lacking) == len(c.p.Hosts):
		return health.OK, health.Say("service-front", health.Listed(published))
	case len(lacking) > 0:
		return health.Warn, health.Say("service-lacks", health.Listed(lacking))
	case len(others) > 0:
		return health.Warn, health.Say("leads-elsewhere", health.Listed(others))
	}
	return health.OK, web.Verbatim(health.Listed(published))
}

// checkServiceAlias checks that a name has the same addresses as the service name.
func checkServiceAlias(ctx context.Context, c *zoneCheck, group []Record) (health.Status, web.Phrase) {
	found, err := c.dns.LookupNetIP(ctx, "ip", strings.TrimSuffix(group[0].Name, "."))
	if err != nil {
		return missing(err, health.Warn, health.Say("none"))
	}
	service, err := c.dns.LookupNetIP(ctx, "ip", c.p.Service) // checkService reports other errors
	if errors.Is(err, publicdns.ErrUnchecked) {
		return unanswered(err)
	}
	if !slices.Equal(addressTexts(found), addressTexts(service)) {
		return health.Warn, health.Say("service-bypassed", c.p.Service)
	}
	return health.OK, health.Say("leads-here")
}

// addressTexts formats and sorts addresses.
func addressTexts(addresses []netip.Addr) []string {
	texts := make([]string, len(addresses))
	for i, ip := range addresses {
		texts[i] = ip.Unmap().String()
	}
	slices.Sort(texts)
	return texts
}
