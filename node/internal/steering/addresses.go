package steering

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"trivet/internal/node/publicdns"
	"trivet/node/cluster"
	"trivet/node/internal/dnsprovider"
	"trivet/node/zone"
	"trivet/raft"
)

// usualTTL is the TTL of the service name's addresses, in seconds.
const usualTTL = 60

// nodeAddresses returns the addresses at which clients reach each member, by its ID. If a lookup
// fails, it returns the first error with the addresses of the other members.
func (p part) nodeAddresses(ctx context.Context, members []raft.Member) (_ map[string][]netip.Addr, failed error) {
	hosts, err := p.Hosts(ctx)
	if err != nil {
		return nil, err
	}
	public := publicdns.New(p.Replica, p.Resolver)
	all := map[string][]netip.Addr{}
	for _, h := range hosts {
		i := slices.IndexFunc(members, func(m raft.Member) bool { return m.ID == h.Node })
		if i < 0 {
			continue
		}
		if all[h.Node], err = p.addressesOf(ctx, public, h, members[i]); err != nil {
			failed = cmp.Or(failed, fmt.Errorf("find the address of node %s: %w", h.Node, err))
		}
	}
	return all, failed
}

// addressesOf returns a node's public addresses. Behind NAT only its host name tells them, and in a
// private network its cluster address stands in.
func (p part) addressesOf(
	ctx context.Context, public cluster.AddressLookup, h cluster.Host, m raft.Member,
) ([]netip.Addr, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	all := slices.Clone(h.Addresses)
	if !slices.ContainsFunc(all, netip.Addr.Is4) && h.Name != p.ServiceName() {
		found, err := public.LookupNetIP(ctx, "ip4", h.Name)
		if err != nil && !zone.IsNotFound(err) && p.Settings.Resolver != "off" {
			return nil, err
		}
		all = append(all, found...)
	}
	if len(all) > 0 {
		return all, nil
	}

	ip, err := clusterIP(ctx, m.Address)
	if ip.IsLoopback() && p.Settings.Resolver == "" && strings.HasPrefix(strings.ToLower(m.Address), h.Name+":") {
		return nil, fmt.Errorf("%s leads to loopback, as from /etc/hosts: %w", h.Name, publicdns.ErrUnchecked)
	}
	if err != nil {
		return nil, err
	}
	return []netip.Addr{ip}, nil
}

// withRemembered completes a result of [part.nodeAddresses] with the addresses that a leader has found
// before, and stores it for the next time. So failover goes on while the public DNS cannot be asked.
func (p part) withRemembered(ctx context.Context, found map[string][]netip.Addr, failed error) (map[string][]netip.Addr, error) {
	remembered := map[string][]netip.Addr{}
	if err := p.LoadSetting(ctx, settingAddresses, &remembered); err != nil {
		return nil, err
	}

	var missing error
	for id, addresses := range found {
		if len(addresses) == 0 {
			addresses = remembered[id]
		}
		if len(addresses) == 0 {
			missing = failed
		}
		found[id] = slices.SortedFunc(slices.Values(addresses), netip.Addr.Compare)
	}

	if !maps.EqualFunc(found, remembered, slices.Equal) {
		if err := p.SaveSetting(ctx, settingAddresses, found); err != nil {
			return nil, err
		}
	}
	return found, missing
}

// addressSet holds the A and AAAA records of a name.
type addressSet struct {
	provider  dnsprovider.Provider
	name      string
	published []netip.Addr
	ttl       int
}

// readSet asks the provider of a name for its addresses. found is false if it has no provider.
func (p part) readSet(ctx context.Context, name string) (set addressSet, found bool, err error) {
	set = addressSet{name: name, ttl: usualTTL}
	providers := dnsprovider.Store{State: p.Store, NewResolver: p.NewResolver}
	if set.provider, found, err = providers.For(ctx, name); !found {
		return set, false, err
	}
	records, err := set.provider.Records(ctx, []string{name})
	for _, r := range records {
		if ip, err := netip.ParseAddr(r.Value); err == nil && r.IsAddress() {
			if len(set.published) == 0 || r.TTL > set.ttl { // clients may keep the longest
				set.ttl = r.TTL
			}
			set.published = append(set.published, ip)
		}
	}
	return set, true, err
}

func (s addressSet) change(ctx context.Context, remove, add []netip.Addr) error {
	return s.provider.Change(ctx, s.records(remove), s.records(add))
}

func (s addressSet) records(addresses []netip.Addr) (records []dnsprovider.Record) {
	for _, ip := range addresses {
		records = append(records, dnsprovider.Record{Name: s.name, Type: recordType(ip), Value: ip.String(), TTL: s.ttl})
	}
	return records
}

func recordType(ip netip.Addr) string {
	if ip.Is4() {
		return "A"
	}
	return "AAAA"
}
