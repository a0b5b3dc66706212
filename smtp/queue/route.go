package queue

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strings"

	"trivet/internal/base/dnserr"
	"trivet/internal/base/textutil"
	"trivet/storage"
)

// Resolver performs the DNS lookups for routing. Errors are *net.DNSError.
type Resolver interface {
	LookupMX(ctx context.Context, name string) ([]*net.MX, error)
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
	LookupTXT(ctx context.Context, name string) ([]string, error)
	LookupTLSA(ctx context.Context, name string) ([]TLSA, error)
	// Secure reports whether the answer to a question is validated by DNSSEC.
	// qtype is the name of a type: "MX".
	Secure(ctx context.Context, qtype, name string) (bool, error)
}

// Limits on the DNS results that are used.
const (
	maxHosts     = 10 // most MX hosts tried for one destination
	maxAddresses = 6  // most IP addresses tried for one host
)

// host is one server of a destination.
type host struct {
	name          string
	port          uint16
	pref          uint16
	literal       netip.Addr // when the name is an address
	tlsa          []TLSA     // usable records: TLS must match them
	encrypt       bool       // TLS is required but not authenticated
	outsidePolicy bool       // the MTA-STS policy in testing mode does not name it
}

// route lists the hosts and TLS requirements for a destination.
type route struct {
	domain  string
	hosts   []*host
	needs   assurance // required of hosts without TLSA records
	relay   *storage.QueueRoute
	policy  policy // for TLS reports (RFC 8460)
	local   bool   // the domain is now hosted here
	testing bool   // MTA-STS in testing mode: failures are reported only
}

// hop returns the first host's name, the key for the per-host connection limit.
// A relay counts for each of its accounts.
func (r *route) hop() string {
	if r.relay != nil {
		return fmt.Sprint(r.relay.Host, " ", r.relay.Port, " ", r.relay.User)
	}
	return r.hosts[0].name
}

// findRoute returns the route to a destination, or else the reply to record for its recipients.
func (q *Queue) findRoute(ctx context.Context, domain string, options routeOptions) (*route, *reply) {
	r := &route{domain: domain}
	relay, err := q.relayFor(ctx, domain, options)
	if err != nil {
		return nil, refuse(451, "4.3.0", "look up the route: %v", err)
	}
	if relay != nil && !relay.Sender && relay.Domain != "*" {
		return q.relayRoute(r, relay)
	}
	if relay == nil && strings.HasPrefix(domain, "[") {
		return q.literalRoute(r)
	}

	here, err := q.cfg.Store.Resolve(ctx, "postmaster@"+domain)
	if err != nil {
		return nil, refuse(451, "4.3.0", "look up %s: %v", domain, err)
	}
	if here.Local {
		r.local = true
		return r, nil
	}
	if relay != nil {
		return q.relayRoute(r, relay)
	}

	records, err := q.cfg.Resolver.LookupMX(ctx, domain)
	switch {
	case dnserr.IsNotFound(err):
		records = []*net.MX{{Host: domain}} // RFC 5321 section 5.1: the implicit MX
	case err != nil:
		return nil, refuse(451, "4.4.3", "look up MX %s: %v", domain, err)
	}

	if len(records) == 1 && strings.Trim(records[0].Host, ".") == "" { // RFC 7505
		return nil, refuse(556, "5.1.10", "%s takes no mail (null MX)", domain)
	}

	for _, record := range records {
		if name := strings.ToLower(strings.TrimSuffix(record.Host, ".")); name != "" {
			r.hosts = append(r.hosts, &host{name: name, port: q.cfg.Port, pref: record.Pref})
		}
	}

	if refusal := q.order(r); refusal != nil {
		return nil, refusal
	}
	if options.noTLS { // such sessions are also left out of TLS reports (RFC 8460 section 3)
		return r, nil
	}
	if refusal := q.secure(ctx, r); refusal != nil {
		return nil, refusal
	}
	return r, nil
}

func refuse(code int, enhanced, format string, args ...any) *reply {
	r := localReply(code, enhanced, format, args...)
	return &r
}

// literalRoute routes to an address literal (RFC 5321 section 4.1.3).
func (q *Queue) literalRoute(r *route) (*route, *reply) {
	text := strings.Trim(r.domain, "[]")
	if rest, ok := textutil.CutPrefixFold(text, "ipv6:"); ok {
		text = rest
	}

	addr, err := netip.ParseAddr(text)
	if err != nil || addr.Zone() != "" {
		return nil, refuse(550, "5.1.2", "%s is not a valid address literal", r.domain)
	}

	r.hosts = []*host{{name: addr.Unmap().String(), port: q.cfg.Port, literal: addr.Unmap()}}
	return r, nil
}

// order sorts hosts by preference. Hosts of equal preference are shuffled (RFC 5321 section 5.1), with
// recently failed hosts last. Hosts that would cause a mail loop are removed. It returns a refusal if
// no host is left.
func (q *Queue) order(r *route) *reply {
	rand.Shuffle(len(r.hosts), func(i, j int) { r.hosts[i], r.hosts[j] = r.hosts[j], r.hosts[i] })
	now := q.cfg.Now()
	slices.SortStableFunc(r.hosts, func(a, b *host) int {
		if c := cmp.Compare(a.pref, b.pref); c != 0 {
			return c
		}
		return boolCompare(q.hints.suspect(a.name, now), q.hints.suspect(b.name, now))
	})

	for i, h := range r.hosts {
		if strings.EqualFold(h.name, q.cfg.Hostname) {
			// This server is an MX itself, so only more preferred hosts may be used.
			r.hosts = slices.DeleteFunc(r.hosts[:i], func(other *host) bool { return other.pref >= h.pref })
			break
		}
	}

	if len(r.hosts) == 0 {
		return refuse(554, "5.4.6", "mail for %s loops back to us", r.domain)
	}

	r.hosts = r.hosts[:min(len(r.hosts), maxHosts)]
	return nil
}

func boolCompare(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}
