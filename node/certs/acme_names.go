package certs

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"trivet/dns"
	"trivet/internal/node/publicdns"
	"trivet/node/cluster"
	"trivet/storage"
)

// servicePrefixes are the host names under a domain that are tried by MTA-STS (RFC 8461),
// Thunderbird, Outlook and users.
var servicePrefixes = [...]string{"mta-sts.", "autoconfig.", "autodiscover.", "mail."}

const wildcardPrefix = "*."

func isWildcard(name string) bool { return strings.HasPrefix(name, wildcardPrefix) }

// wildcardOver returns the wildcard that covers name.
func wildcardOver(name string) string {
	_, parent, _ := strings.Cut(name, ".")
	return wildcardPrefix + parent
}

// canonicalName is [storage.CanonicalDomain] for a name that may be a wildcard.
func canonicalName(name string) (string, error) {
	domain, wildcard := strings.CutPrefix(name, wildcardPrefix)
	domain, err := storage.CanonicalDomain(domain)
	if wildcard {
		domain = wildcardPrefix + domain
	}
	return domain, err
}

// wantedName is a name that should have a certificate.
type wantedName struct {
	name     string
	optional bool // it needs one only if it resolves to this cluster
}

// wantedNames returns the hosts and the distinct names that need a certificate: those of the hosts,
// the service, the settings and the sites, and servicePrefixes under each domain. Wildcards come
// first, because they may make other orders needless.
func (m *Manager) wantedNames(
	ctx context.Context, s ACMESettings,
) (hosts []cluster.Host, names []wantedName, err error) {
	if hosts, err = m.cluster.Hosts(ctx); err != nil {
		return nil, nil, err
	}

	names, err = m.namesFor(ctx, s, hosts)
	return hosts, names, err
}

// namesFor returns the names that a cluster of some hosts wants.
func (m *Manager) namesFor(ctx context.Context, s ACMESettings, hosts []cluster.Host) (names []wantedName, _ error) {
	domains, err := m.Store.Domains(ctx)
	if err != nil {
		return nil, err
	}
	sites, err := m.Store.Sites.Catalogue(ctx)
	if err != nil {
		return nil, err
	}
	seen := map[string]bool{}
	add := func(optional bool, some ...string) {
		for _, name := range some {
			if !seen[name] {
				names, seen[name] = append(names, wantedName{name, optional}), true
			}
		}
	}
	add(false, slices.DeleteFunc(slices.Clone(s.Names), func(n string) bool { return !isWildcard(n) })...)
	add(false, slices.Concat(cluster.HostNames(hosts), s.Names)...)
	if service := m.ServiceName(); service != "" {
		add(false, service)
	}
	for _, site := range sites.Sites {
		for _, e := range site.Environments {
			add(false, e.Hosts...)
		}
	}
	add(true, m.Names().Former...)
	for _, d := range domains {
		for _, prefix := range servicePrefixes {
			add(true, prefix+d.Name)
		}
	}
	return names, nil
}

// underWildcard reports whether name has no certificate of its own and needs none, because a
// wildcard certificate covers it and is being renewed.
func (m *Manager) underWildcard(s ACMESettings, name string) bool {
	known, wildcard := m.Keyring.acme.Load(), wildcardOver(name)
	if known == nil || (*known)[name] != nil || !slices.Contains(s.Names, wildcard) {
		return false
	}
	pair := (*known)[wildcard]
	return pair != nil && pair.Leaf.NotAfter.After(m.Now())
}

// validation is the way in which an order proves control of its name.
type validation int

const (
	byListener validation = iota // http-01 or tls-alpn-01
	byProvider                   // dns-01, through a DNS provider
	byHand                       // dns-01, with a record that the operator publishes
)

// timeout returns the limit of an order, or 0 if it waits for the operator.
func (v validation) timeout() time.Duration {
	switch v {
	case byProvider:
		return visibleTimeout + acmeOrderTimeout
	case byHand:
		return 0
	}
	return acmeOrderTimeout
}

// validationOf returns how to order a name, and the reason if it should not be ordered. With the
// automatic challenge, a DNS provider is used for names that the CA cannot reach, and for every
// second retry, so that neither a closed port nor an expired token stops renewals.
func (m *Manager) validationOf(
	ctx context.Context, resolver *dns.Resolver, s ACMESettings, w wantedName, ours []netip.Addr,
) (how validation, obstacle string) {
	if !isWildcard(w.name) {
		obstacle = elsewhere(ctx, resolver, w.name, ours)
	}
	if obstacle != "" && w.optional {
		return byListener, obstacle
	}
	needsDNS := s.Challenge == challengeDNS || isWildcard(w.name)
	triesDNS := s.Challenge == ChallengeAuto &&
		(obstacle != "" || m.acmeProblem(ctx, w.name).Failures%2 == 1)
	switch {
	case (needsDNS || triesDNS) && m.hasProvider(ctx, w.name):
		return byProvider, ""
	case needsDNS:
		return byHand, obstacle
	}
	return byListener, obstacle
}

// hasProvider reports whether a DNS provider can publish the challenge record of name.
func (m *Manager) hasProvider(ctx context.Context, name string) bool {
	_, _, found, _ := m.providers().ForChallenge(ctx, m.Resolver, name) // the order reports a fault
	return found
}

// needsOperator reports whether the certificate of name can be ordered only by hand.
func (m *Manager) needsOperator(ctx context.Context, s ACMESettings, name string) bool {
	return (s.Challenge == challengeDNS || isWildcard(name)) && !m.hasProvider(ctx, name)
}

// ownAddresses returns the cluster's addresses in the public DNS, and those that resolver gives it: a private
// CA may see only the latter.
func (m *Manager) ownAddresses(ctx context.Context, resolver *dns.Resolver, hosts []cluster.Host) []netip.Addr {
	public := m.cluster.Addresses(ctx, publicdns.New(m.Replica, resolver), hosts)
	return append(public, m.cluster.Addresses(ctx, resolver, hosts)...)
}

// elsewhere returns the reason why a CA would not reach this cluster at name, or "" if it would.
func elsewhere(ctx context.Context, resolver *dns.Resolver, name string, ours []netip.Addr) string {
	if !strings.Contains(name, ".") {
		return "the name is not fully qualified, so no certificate authority can validate it"
	}
	found, err := resolver.LookupNetIP(ctx, "ip", name)
	if err != nil {
		return err.Error()
	}
	for _, ip := range found {
		if !slices.Contains(ours, ip.Unmap()) {
			return fmt.Sprintf("its address %s does not belong to this cluster", ip)
		}
	}
	return ""
}
