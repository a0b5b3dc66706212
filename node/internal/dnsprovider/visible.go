package dnsprovider

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"trivet/dns"
)

const dnsPort = "53"

// Visible returns nil if each of the zone's authoritative servers answers with the TXT record r.
// Otherwise the error names a server that does not. It bypasses all caches.
func (p Provider) Visible(ctx context.Context, r Record) error {
	resolver, err := p.newResolver()
	if err != nil {
		return err
	}
	servers, err := p.authoritative(ctx, resolver)
	if err != nil {
		return fmt.Errorf("cannot find the name servers of %s: %w", p.Zone, err)
	}
	for _, server := range servers {
		addresses, err := addressesOf(ctx, resolver, server)
		if err == nil {
			err = answersWith(ctx, addresses, r)
		}
		if err != nil {
			return fmt.Errorf("name server %s does not answer with %s: %w", server, r, err)
		}
	}
	return nil
}

// authoritative returns the HOST:PORT of the zone's name servers.
func (p Provider) authoritative(ctx context.Context, resolver *dns.Resolver) ([]string, error) {
	if len(p.NameServers) > 0 {
		return p.NameServers, nil
	}
	records, err := resolver.LookupNS(ctx, p.Zone)
	var servers []string
	for _, ns := range records {
		servers = append(servers, net.JoinHostPort(strings.TrimSuffix(ns.Host, "."), dnsPort))
	}
	slices.Sort(servers)
	return servers, err
}

// answersWith asks the addresses of one server for a TXT record. Addresses that cannot be reached
// are ignored if another can, because many hosts have no route for IPv6.
func answersWith(ctx context.Context, addresses []string, r Record) error {
	var silent []error
	for _, address := range addresses {
		texts, err := dns.New(dns.Config{Servers: []string{address}}).LookupTXT(ctx, r.Name)
		if failure, ok := errors.AsType[*net.DNSError](err); ok && !failure.IsNotFound {
			silent = append(silent, err)
		} else if !slices.Contains(texts, r.Value) {
			return errors.New("it does not have the record yet")
		}
	}
	if len(silent) == len(addresses) {
		return silent[0]
	}
	return nil
}

// addressesOf resolves HOST:PORT to at least one IP:PORT.
func addressesOf(ctx context.Context, resolver *dns.Resolver, server string) ([]string, error) {
	host, service, err := net.SplitHostPort(server)
	if err != nil {
		return nil, err
	}
	port, err := strconv.ParseUint(service, 10, 16)
	if err != nil {
		return nil, err
	}
	found, err := resolver.LookupNetIP(ctx, "ip", host)
	if err == nil && len(found) == 0 {
		err = errors.New(host + " has no address")
	}
	var addresses []string
	for _, ip := range found {
		addresses = append(addresses, netip.AddrPortFrom(ip, uint16(port)).String())
	}
	return addresses, err
}
