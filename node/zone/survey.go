package zone

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"trivet/dns"
	"trivet/internal/node/publicdns"
	"trivet/node/cluster"
	"trivet/node/internal/dnsprovider"
)

const (
	// surveyTimeout limits the wait for a domain's present records, and policyTimeout for its policy.
	surveyTimeout = 2 * time.Second
	policyTimeout = 5 * time.Second
	// mxLife is how long the served MTA-STS policy relies on one lookup of the MX records.
	mxLife = time.Minute
)

// survey holds the records that a domain has today, as far as the advice depends on them.
type survey struct {
	mx              []string // host names
	preferredMX     []string // those that senders try first
	mxUnknown       bool
	spf, dmarc, sts []string
	err             error // of a lookup
	unasked         bool  // the node has no resolver

	// forbidden has the nodes and MX hosts that the MTA-STS policy of another server excludes.
	forbidden []string
	policyErr error
}

// advice returns the publication of a domain, adapted to the live DNS.
func (z *Zones) advice(ctx context.Context, name string) (publication, error) {
	p, err := z.publication(ctx, name)
	if err != nil {
		return p, err
	}
	resolver, err := z.NewResolver()
	if err != nil {
		return p, err
	}

	public := publicdns.New(z.Replica, resolver)
	today := z.survey(ctx, public, p.Domain)
	today.unasked = z.Settings.Resolver == dns.Off
	z.readForeignPolicy(ctx, public, p, &today)
	p.adapt(ctx, resolver, today)
	return p, nil
}

func (z *Zones) survey(ctx context.Context, d Lookups, domain string) (s survey) {
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()

	var mx knownMX
	var errs [4]error
	var all sync.WaitGroup
	all.Go(func() { mx, errs[0] = z.lastMX.lookUp(ctx, d, domain) })
	all.Go(func() { s.spf, errs[1] = lookUpTexts(ctx, d, domain, purposeSPF) })
	all.Go(func() { s.dmarc, errs[2] = lookUpTexts(ctx, d, "_dmarc."+domain, purposeDMARC) })
	all.Go(func() { s.sts, errs[3] = lookUpTexts(ctx, d, "_mta-sts."+domain, purposeSTS) })
	all.Wait()

	s.mx, s.preferredMX, s.mxUnknown = mx.hosts, mx.preferred, !mx.answered
	s.err = cmp.Or(errs[:]...)
	return s
}

// surveyOf is like [Zones.survey] for the records of a zone.
func surveyOf(domain string, records []dnsprovider.Record) (s survey) {
	s.mx, s.preferredMX = mxHosts(mxOf(domain, records))
	for _, r := range records {
		switch r.Name + " " + purposeOf(r) {
		case domain + " " + purposeSPF:
			s.spf = append(s.spf, r.Value)
		case "_dmarc." + domain + " " + purposeDMARC:
			s.dmarc = append(s.dmarc, r.Value)
		case "_mta-sts." + domain + " " + purposeSTS:
			s.sts = append(s.sts, r.Value)
		}
	}
	return s
}

// mxOf returns a domain's MX records among those of a zone.
func mxOf(domain string, records []dnsprovider.Record) (all []*net.MX) {
	for _, r := range records {
		if r.Name == domain && r.Type == "MX" {
			number, host, _ := strings.Cut(r.Value, " ")
			preference, _ := strconv.ParseUint(number, 10, 16) // a malformed record counts as preferred
			all = append(all, &net.MX{Host: host, Pref: uint16(preference)})
		}
	}
	return all
}

// mxHosts returns the hosts of MX records, and those with the lowest preference number.
func mxHosts(records []*net.MX) (all, preferred []string) {
	for _, mx := range records {
		all = append(all, hostName(mx.Host))
		if !slices.ContainsFunc(records, func(other *net.MX) bool { return other.Pref < mx.Pref }) {
			preferred = append(preferred, hostName(mx.Host))
		}
	}
	return all, preferred
}

func hostName(name string) string { return strings.ToLower(strings.TrimSuffix(name, ".")) }

// readForeignPolicy completes a survey if the domain announces an MTA-STS policy that the nodes do not serve.
func (z *Zones) readForeignPolicy(ctx context.Context, d Lookups, p publication, s *survey) {
	if len(s.sts) == 0 || z.ForbiddenHosts == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, policyTimeout)
	defer cancel()

	ours := cluster.AddressesOf(ctx, d, p.Hosts)
	if p.Service != "" {
		ours = append(ours, addressesOf(ctx, d, p.Service)...)
	}
	isForeign := func(ip netip.Addr) bool { return !slices.Contains(ours, ip) }
	if !slices.ContainsFunc(addressesOf(ctx, d, "mta-sts."+p.Domain), isForeign) {
		return
	}

	nodes := cluster.HostNames(p.Hosts)
	s.forbidden, s.policyErr = z.ForbiddenHosts(ctx, p.Domain, append(without(s.mx, nodes), nodes...))
}

// addressesOf returns the addresses of a host name or an address, or none if the lookup fails.
func addressesOf(ctx context.Context, d Lookups, host string) []netip.Addr {
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{ip}
	}
	found, _ := d.LookupNetIP(ctx, "ip", host)
	return found
}

// knownMX is the last answer about a domain's MX records.
type knownMX struct {
	hosts     []string
	preferred []string
	answered  bool
	asked     time.Time
}

// mxCache holds the MX hosts of the hosted domains. Each survey updates it, so that a node serves the
// policy whose id it has just advised.
type mxCache struct {
	mu  sync.Mutex // protects all
	all map[string]knownMX
}

func (c *mxCache) get(domain string) knownMX {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.all[domain]
}

// lookUp asks the DNS. If that fails, it also returns the last answer.
func (c *mxCache) lookUp(ctx context.Context, d Lookups, domain string) (knownMX, error) {
	found, err := d.LookupMX(ctx, domain)

	c.mu.Lock()
	defer c.mu.Unlock()

	known := c.all[domain]
	if err == nil || IsNotFound(err) {
		known, err = knownMX{answered: true}, nil
	}
	if len(found) > 0 {
		isNull := func(mx *net.MX) bool { return mx.Host == "." } // it gets no mail that could be stopped
		known.hosts, known.preferred = mxHosts(slices.DeleteFunc(slices.Clone(found), isNull))
	}
	known.asked = time.Now()

	if c.all == nil {
		c.all = map[string]knownMX{}
	}
	c.all[domain] = known
	return known, err
}
