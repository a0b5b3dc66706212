package zone

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strings"

	"trivet/node/cluster"
	"trivet/node/control"
	"trivet/node/health"
	"trivet/storage"
	"trivet/storage/queue"
	"trivet/web"
)

// Record is one DNS record to publish.
type Record struct {
	Name   string        `json:"name"` // absolute, with its final dot
	TTL    int           `json:"ttl"`  // seconds
	Type   string        `json:"type"`
	Value  string        `json:"value"`  // as in a zone file; a placeholder if Todo is set
	Reason string        `json:"reason"` // the record's purpose: the field Why as English text
	Why    health.Phrase `json:"why"`
	Zone   string        `json:"zone"`           // the zone that the record belongs in
	Todo   bool          `json:"todo,omitempty"` // the operator must fill in the value
	// Wait, if set, says what must happen first: publishing the record now could stop mail.
	Wait health.Phrase `json:"wait,omitzero"`
	// Unchecked is set if the domain's present records are not known.
	Unchecked bool `json:"unchecked,omitempty"`

	check   checkKind // compares the record with the live DNS
	adopted bool      // the value is, or extends, the domain's own, so the record never becomes Trivet's
}

// unknownAddress is the placeholder for the address of a node that does not know its own.
const unknownAddress = "<public IPv4 address>"

const RecordTTL = 3600 // seconds

// publication holds the data from which a domain's records are generated.
type publication struct {
	Domain  string
	Hosts   []cluster.Host // all nodes, this one first
	Service string         // the service name, or ""
	Keys    []DKIMKey
	STS     web.STSPolicy
	Ports   web.Services // this node's public ports

	// Withdrawn has the addresses that DNS failover has taken from the service name for now.
	Withdrawn []string

	// Smarthost relays the domain's outgoing mail. It is nil if the hosts deliver directly.
	Smarthost *storage.QueueRoute
	// Shared leads to the server that has some of the domain's users, or is nil.
	Shared   *storage.QueueRoute
	Gateways []queue.Gateway
	Routes   []storage.QueueRoute // of all domains

	// [publication.adapt] sets the rest.
	today     survey
	strangeMX []string // the MX hosts that are none of the servers above
	spf       spfAdvice
}

// publication collects the data for a hosted domain's records.
func (z *Zones) publication(ctx context.Context, name string) (publication, error) {
	domain, err := z.hostedDomain(ctx, name)
	if err != nil {
		return publication{}, err
	}
	p := publication{Domain: domain.Name, Service: z.ServiceName()}
	if p.Hosts, err = z.cluster.Hosts(ctx); err != nil {
		return p, err
	}
	if p.Withdrawn, err = z.withdrawn(ctx, p.Service); err != nil {
		return p, err
	}
	keys, err := z.Store.DKIMKeys(ctx, domain.Name)
	if err != nil {
		return p, err
	}
	for _, k := range keys {
		p.Keys = append(p.Keys, shownKey(k))
	}
	routes, err := z.Store.Routes(ctx)
	if err != nil {
		return p, err
	}
	p.Routes = routes
	p.Smarthost = SmarthostOf(routes, domain.Name)
	p.Shared = sharedRoute(routes, domain.Name)
	p.STS = p.stsPolicy()
	p.Ports = z.Ports()
	p.Gateways, err = z.Store.ListGateways(ctx)
	return p, err
}

// Records returns the DNS records to publish for a hosted domain.
func (z *Zones) Records(ctx context.Context, in control.Named) ([]Record, error) {
	p, err := z.advice(ctx, in.Name)
	if err != nil {
		return nil, err
	}
	return p.records(), nil
}

// records returns all records: first those in the domain's zone, then those in other zones.
func (p publication) records() []Record {
	out := slices.Concat(p.mail(), p.serviceRecords(), p.hostRecords(), p.senders(), p.security(), p.services())
	for i := range out {
		out[i].TTL = cmp.Or(out[i].TTL, RecordTTL)
		out[i].Reason = out[i].Why.String()
		out[i].Zone = p.zoneOf(out[i].Name)
		out[i].Wait = p.waitOf(out[i])
		out[i].Unchecked = p.today.err != nil
	}
	slices.SortStableFunc(out, func(a, b Record) int {
		return cmp.Or(cmp.Compare(p.rank(a.Zone), p.rank(b.Zone)), cmp.Compare(a.Zone, b.Zone), a.stage()-b.stage())
	})
	return slices.CompactFunc(out, func(a, b Record) bool { // nodes on one machine share an address
		return a.Name == b.Name && a.Type == b.Type && a.Value == b.Value
	})
}

// rank orders zones: the domain's own first, and last the reverse zone, which the operator may not
// control.
func (p publication) rank(zone string) int {
	switch zone {
	case p.Domain:
		return 0
	case reverseZone:
		return 2
	}
	return 1
}

// reverseZone stands for all reverse DNS zones.
const reverseZone = "reverse"

// zoneOf returns the zone of a name, for display. Outside the domain it guesses the last two
// labels.
func (p publication) zoneOf(name string) string {
	name = strings.TrimSuffix(name, ".")
	if name == p.Domain || strings.HasSuffix(name, "."+p.Domain) {
		return p.Domain
	}
	if strings.HasSuffix(name, ".arpa") {
		return reverseZone
	}
	if labels := strings.Split(name, "."); len(labels) > 2 {
		return strings.Join(labels[len(labels)-2:], ".")
	}
	return name
}

// mail returns the MX records. All nodes have the same preference.
func (p publication) mail() []Record {
	var out []Record
	why := health.Say("why-mx", p.Domain)
	for _, h := range p.hostsByName() {
		out = append(out, Record{
			Name:  p.Domain + ".",
			Type:  "MX",
			Value: "10 " + h.Name + ".",
			Why:   why,
			check: checkMX,
		})
		why = health.Say("why-mx-more")
	}
	return out
}

// hostsByName returns the hosts, without duplicate names.
func (p publication) hostsByName() []cluster.Host {
	var out []cluster.Host
	for _, h := range p.Hosts {
		if !slices.ContainsFunc(out, func(o cluster.Host) bool { return o.Name == h.Name }) {
			out = append(out, h)
		}
	}
	return out
}

// hostRecords returns the nodes' address and PTR records.
func (p publication) hostRecords() []Record {
	var out []Record
	for _, h := range p.Hosts {
		if h.Name == p.Service {
			continue // see serviceRecords
		}
		for _, ip := range h.Addresses {
			out = append(out, Record{
				Name:  h.Name + ".",
				Type:  addressType(ip),
				Value: ip.String(),
				Why:   health.Say("why-address"),
				check: checkAddress,
			})
		}
		if len(h.Addresses) == 0 {
			out = append(out, Record{
				Name:  h.Name + ".",
				Type:  "A",
				Value: unknownAddress,
				Todo:  true,
				check: checkAddress,
				Why:   health.Say("why-address-todo"),
			})
		}
	}
	for _, h := range p.Hosts {
		for _, ip := range h.Addresses {
			out = append(out, Record{
				Name:  ReverseName(ip),
				Type:  "PTR",
				Value: h.Name + ".",
				check: checkPTR,
				Why:   health.Say("why-reverse"),
			})
		}
	}
	return out
}

func addressType(ip netip.Addr) string {
	if ip.Is6() {
		return "AAAA"
	}
	return "A"
}

// ReverseName returns the name of the PTR record for ip (RFC 1035 section 3.5, RFC 3596 section
// 2.5).
func ReverseName(ip netip.Addr) string {
	var b strings.Builder
	octets := ip.AsSlice()
	for i := len(octets) - 1; i >= 0; i-- {
		if ip.Is4() {
			fmt.Fprintf(&b, "%d.", octets[i])
		} else {
			fmt.Fprintf(&b, "%x.%x.", octets[i]&0xf, octets[i]>>4)
		}
	}
	if ip.Is4() {
		return b.String() + "in-addr.arpa."
	}
	return b.String() + "ip6.arpa."
}

// ReportsTo is the local part that receives DMARC and TLS reports. Every domain has this address.
const ReportsTo = "postmaster"

// senders returns the SPF, DKIM and DMARC records.
func (p publication) senders() []Record {
	out := []Record{p.spfRecord()}
	for _, h := range p.hostsByName() {
		if h.Name != p.Domain {
			out = append(out, Record{
				Name:  h.Name + ".",
				Type:  "TXT",
				Value: QuotedText("v=spf1 a -all"),
				check: checkSPF,
				Why:   health.Say("why-spf-host"),
			})
		}
	}
	for _, k := range p.Keys {
		out = append(out, Record{
			Name:  k.Name + ".",
			Type:  "TXT",
			Value: QuotedText(k.Record),
			check: checkKeyOf(k.State),
			Why:   reasonOfKey(k.State),
		})
	}
	return append(out, p.dmarcRecord())
}

func reasonOfKey(s storage.DKIMState) health.Phrase {
	switch s {
	case storage.DKIMActive:
		return health.Say("why-key-active")
	case storage.DKIMNext:
		return health.Say("why-key-next")
	}
	return health.Say("why-key-retired")
}

// security returns the MTA-STS, TLS reporting and TLSA records.
func (p publication) security() []Record {
	out := []Record{
		{
			Name:  "_mta-sts." + p.Domain + ".",
			Type:  "TXT",
			Value: QuotedText("v=STSv1; id=" + p.STS.ID()),
			check: checkSTS,
			Why:   health.Say("why-sts", p.STS.Mode),
		},
	}
	out = append(out, p.alias("mta-sts.", health.Say("why-sts-host"), checkHere)...)
	out = append(out, Record{Name: "_smtp._tls." + p.Domain + ".", Type: "TXT", check: checkTLSRPT,
		Value: QuotedText("v=TLSRPTv1; rua=mailto:" + ReportsTo + "@" + p.Domain),
		Why:   health.Say("why-tlsrpt")})
	for _, h := range p.hostsByName() {
		if h.Key != "" {
			out = append(out, Record{
				Name:  "_25._tcp." + h.Name + ".",
				Type:  "TLSA",
				Value: "3 1 1 " + h.Key,
				check: checkTLSA,
				Why:   health.Say("why-tlsa"),
			})
		}
	}
	return out
}

// services returns the records with which clients discover the servers (RFC 6186, RFC 6764, RFC
// 8314, RFC 5804).
func (p publication) services() []Record {
	var out []Record
	for _, s := range []struct {
		name string
		why  health.Phrase
		port int
	}{
		{"_submissions", health.Say("why-submission"), p.Ports.Submissions},
		{"_submission", health.Say("why-starttls"), p.Ports.Submission},
		{"_imaps", health.Say("why-imap"), p.Ports.IMAPS},
		{"_imap", health.Say("why-starttls"), p.Ports.IMAP},
		{"_pop3s", health.Say("why-pop3"), p.Ports.POP3S},
		{"_pop3", health.Say("why-pop3"), p.Ports.POP3},
		{"_sieve", health.Say("why-sieve"), p.Ports.Sieve},
		{"_jmap", health.Say("why-jmap"), p.Ports.DAV},
		{"_caldavs", health.Say("why-dav"), p.Ports.DAV},
		{"_carddavs", health.Say("why-dav"), p.Ports.DAV},
	} {
		if s.port == 0 {
			continue
		}
		priority := 0
		if strings.HasPrefix(s.name, "_pop3") {
			priority = 10 // clients that speak both choose IMAP (RFC 6186 section 3.4)
		}
		for _, target := range p.clientNames() {
			out = append(out, Record{
				Name:  s.name + "._tcp." + p.Domain + ".",
				Type:  "SRV",
				Value: fmt.Sprintf("%d 1 %d %s.", priority, s.port, target),
				Why:   s.why,
				check: checkSRV,
			})
		}
		if strings.HasSuffix(s.name, "davs") {
			out = append(out, Record{Name: s.name + "._tcp." + p.Domain + ".", Type: "TXT",
				Value: QuotedText(davPath), Why: s.why, check: checkDAVPath})
		}
	}
	for _, target := range p.clientNames() { // an SRV target must not be an alias (RFC 2782)
		out = append(out, Record{Name: "_autodiscover._tcp." + p.Domain + ".", Type: "SRV",
			Value: "0 1 443 " + target + ".", Why: health.Say("why-outlook"), check: checkSRV})
	}
	out = append(out, p.alias("autoconfig.", health.Say("why-autoconfig"), checkHere)...)
	return append(out, p.alias("autodiscover.", health.Say("why-autodiscover"), checkHere)...)
}

// alias returns the records that point a name at the cluster. That is a CNAME to the service name.
// Without one it is a CNAME to this host or, with several nodes whose addresses are known, address
// records for all of them, so that the name survives a node failure.
func (p publication) alias(prefix string, why health.Phrase, check checkKind) []Record {
	name := prefix + p.Domain + "."
	if name == p.Service+"." {
		return nil
	}
	if p.Service != "" {
		return []Record{{Name: name, Type: "CNAME", Value: p.Service + ".", Why: why, check: checkServiceAlias}}
	}
	known := !slices.ContainsFunc(p.Hosts, func(h cluster.Host) bool {
		return len(h.Addresses) == 0
	})
	if len(p.Hosts) == 1 || !known {
		return []Record{{
			Name:  name,
			Type:  "CNAME",
			Value: p.Hosts[0].Name + ".",
			Why:   why,
			check: check,
		}}
	}
	var out []Record
	for _, h := range p.Hosts {
		for _, ip := range h.Addresses {
			out = append(out, Record{
				Name:  name,
				Type:  addressType(ip),
				Value: ip.String(),
				Why:   why,
				check: check,
			})
		}
	}
	return out
}

// File returns a function that writes records as a zone file, with their reasons as comments.
// Records of other zones, placeholders and records that must wait are commented out.
func File(domain string, records []Record) func(io.Writer) {
	width := 0
	for _, r := range records {
		width = max(width, len(r.Name))
	}
	return func(w io.Writer) {
		fmt.Fprintf(w, "; zone of %s\n", domain)
		if len(records) > 0 && records[0].Unchecked {
			fmt.Fprintln(w, "; not compared with the DNS: if another server has this domain's mail, keep its records for now")
		}

		zone, reason, wait := domain, "", ""
		for _, r := range records {
			if r.Zone != zone {
				zone = r.Zone
				fmt.Fprintf(w, "\n; elsewhere: %s\n", zoneTitle(zone))
			}
			if r.waits() && r.Wait.Key != wait {
				wait = r.Wait.Key
				fmt.Fprintf(w, "\n; NOT YET. %s\n", r.Wait)
			}
			if r.Reason != reason {
				reason = r.Reason
				fmt.Fprintf(w, "; %s\n", reason)
			}
			comment := ""
			if zone != domain || r.Todo || r.waits() {
				comment = ";"
			}
			fmt.Fprintf(w, "%s%-*s %d IN %-5s %s\n", comment, width, r.Name, r.TTL, r.Type, r.Value)
		}
	}
}

func zoneTitle(zone string) string {
	if zone == reverseZone {
		return "the reverse DNS of the addresses"
	}
	return "the zone of " + zone
}
