package zone

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"trivet/dns"
	"trivet/internal/base/dnserr"
	"trivet/internal/node/publicdns"
	"trivet/node/cluster"
	"trivet/node/config"
	"trivet/node/health"
	"trivet/storage"
	"trivet/web"
)

// Lookups is the resolver interface that the DNS checks use.
type Lookups interface {
	LookupTXT(ctx context.Context, name string) ([]string, error)
	LookupMX(ctx context.Context, name string) ([]*net.MX, error)
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
	LookupAddr(ctx context.Context, addr string) ([]string, error)
	LookupSRV(ctx context.Context, name string) ([]*net.SRV, error)
	LookupTLSA(ctx context.Context, name string) ([]dns.TLSA, error)
	Secure(ctx context.Context, qtype, name string) (bool, error)
}

// checkKind compares a group of expected records with the live DNS.
type checkKind func(ctx context.Context, c *zoneCheck, group []Record) (health.Status, web.Phrase)

// zoneCheck is one check of a domain.
type zoneCheck struct {
	dns  Lookups
	p    publication
	ours []netip.Addr     // the nodes' addresses, as configured and as resolved
	ipv6 config.Automatic // whether mail leaves over IPv6

	unchecked error // why ours may lack a node's public address, or nil
}

// maxParallelChecks limits the number of concurrent record checks.
const maxParallelChecks = 8

// checkRecords compares all records with the live DNS, and returns one finding for each group of
// records.
func (c *zoneCheck) checkRecords(ctx context.Context, records []Record) []health.Finding {
	groups := grouped(records)
	findings := make([]health.Finding, len(groups))
	slots := make(chan struct{}, maxParallelChecks)
	var all sync.WaitGroup
	for i, group := range groups {
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			findings[i] = c.checkGroup(ctx, group)
		})
	}
	all.Wait()
	return findings
}

func (c *zoneCheck) checkGroup(ctx context.Context, group []Record) health.Finding {
	first := group[0]
	f := health.Finding{Check: web.Verbatim(first.Type + " " + first.Name)}
	f.Status, f.Found = first.check(ctx, c, group)
	if f.Status == health.OK {
		return f
	}
	if publicdns.IsUnchecked(f.Found) {
		f.Advice = publicdns.Advice
		return f
	}
	f.Advice = health.Say("publish", first.Zone)
	if first.Zone == reverseZone {
		f.Advice = health.Say("publish-reverse")
	}
	comment := ""
	if first.waits() {
		f.Advice, comment = first.Wait, ";"
	}
	for _, r := range group {
		f.Paste = append(f.Paste, comment+r.line())
	}
	return f
}

// line formats the record as a line of a zone file.
func (r Record) line() string {
	return fmt.Sprintf("%s %d IN %s %s", r.Name, r.TTL, r.Type, r.Value)
}

// grouped groups records by name and type. TXT records stay separate, since those of one name serve
// different purposes.
func grouped(records []Record) [][]Record {
	var groups [][]Record
	for _, r := range records {
		i := slices.IndexFunc(groups, func(g []Record) bool {
			return g[0].Name == r.Name && g[0].Type == r.Type && r.Type != "TXT"
		})
		if i < 0 {
			groups = append(groups, []Record{r})
		} else {
			groups[i] = append(groups[i], r)
		}
	}
	return groups
}

// missing converts a lookup error to a finding: absent and why if the record does not exist, or
// else a warning that DNS did not answer.
func missing(err error, absent health.Status, why web.Phrase) (health.Status, web.Phrase) {
	if IsNotFound(err) {
		return absent, why
	}
	return unanswered(err)
}

// unanswered converts the error of a lookup that got no answer to a warning.
func unanswered(err error) (health.Status, web.Phrase) { return health.Warn, publicdns.Explain(err) }

// IsNotFound reports whether the DNS answered that there is no such record.
func IsNotFound(err error) bool { return dnserr.IsNotFound(err) }

func checkMX(ctx context.Context, c *zoneCheck, group []Record) (health.Status, web.Phrase) {
	found, err := c.dns.LookupMX(ctx, c.p.Domain)
	if err != nil {
		return missing(err, health.Fail, health.Say("mx-none", c.p.Domain))
	}
	want := cluster.HostNames(c.p.Hosts)
	var ours, others []string
	for _, mx := range found {
		name := hostName(mx.Host)
		if slices.Contains(want, name) {
			ours = append(ours, name)
		} else {
			others = append(others, name)
		}
	}
	switch lacking := without(want, ours); {
	case len(found) == 1 && found[0].Host == ".":
		return health.Fail, health.Say("mx-null")
	case len(ours) == 0 && c.p.mxIsElsewhere() && !c.p.mailIsElsewhere():
		return health.OK, health.Say("mx-through", health.Listed(others))
	case len(ours) == 0 && len(c.p.Gateways) > 0:
		return health.Warn, health.Say("mx-maybe-gateway", health.Listed(others))
	case len(ours) == 0:
		return health.Fail, health.Say("mx-elsewhere", health.Listed(others))
	case len(c.p.strangeMX) > 0:
		return health.Warn, health.Say("mx-others", health.Listed(c.p.strangeMX))
	case len(lacking) > 0:
		return health.Warn, health.Say("mx-lacks", health.Listed(lacking))
	}
	return health.OK, web.Verbatim(health.Listed(ours))
}

// without returns the elements of a that are not in b.
func without(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(s string) bool { return slices.Contains(b, s) })
}

func checkAddress(ctx context.Context, c *zoneCheck, group []Record) (health.Status, web.Phrase) {
	name, network := strings.TrimSuffix(group[0].Name, "."), "ip4"
	if group[0].Type == "AAAA" {
		network = "ip6"
	}
	found, err := c.dns.LookupNetIP(ctx, network, name)
	if err != nil {
		return missing(err, health.Fail, health.Say("address-none"))
	}
	text := make([]string, len(found))
	for i, ip := range found {
		text[i] = ip.String()
	}
	if group[0].Todo {
		return health.OK, web.Verbatim(health.Listed(text))
	}
	var want []string
	for _, r := range group {
		want = append(want, r.Value)
	}
	if lacking := without(want, text); len(lacking) > 0 {
		return health.Warn, health.Say("address-lacks", health.Listed(text), health.Listed(lacking))
	}
	if others := without(text, want); len(others) > 0 {
		return health.Warn, health.Say("address-others", health.Listed(others))
	}
	return health.OK, web.Verbatim(health.Listed(text))
}

// checkPTR checks that an address has forward-confirmed reverse DNS.
func checkPTR(ctx context.Context, c *zoneCheck, group []Record) (health.Status, web.Phrase) {
	ip, ok := addressOfReverse(group[0].Name)
	if !ok {
		return health.Warn, health.Say("reverse-invalid")
	}
	status, found := CheckReverse(ctx, c.dns, ip, strings.TrimSuffix(group[0].Value, "."))
	// Only warn if receiving servers do not normally see this address.
	if status == health.Fail && (c.p.Smarthost != nil || ip.Is6() && c.ipv6.PrefersIPv4()) {
		status = health.Warn
	}
	return status, found
}

// CheckReverse checks that ip has a PTR record that names host and resolves back to ip.
func CheckReverse(
	ctx context.Context, d Lookups, ip netip.Addr, host string,
) (health.Status, web.Phrase) {
	names, err := d.LookupAddr(ctx, ip.String())
	if err != nil {
		return missing(err, health.Fail, health.Say("reverse-none"))
	}
	for _, name := range names {
		back, err := d.LookupNetIP(ctx, "ip", strings.TrimSuffix(name, "."))
		if errors.Is(err, publicdns.ErrUnchecked) {
			return unanswered(err)
		}
		if err != nil || !slices.Contains(back, ip) {
			continue
		}
		if strings.EqualFold(strings.TrimSuffix(name, "."), host) {
			return health.OK, web.Verbatim(name)
		}
		return health.Warn, health.Say("reverse-other", name, host)
	}
	return health.Fail, health.Say("reverse-astray", health.Listed(names), ip)
}

// addressOfReverse parses an in-addr.arpa or ip6.arpa name.
func addressOfReverse(name string) (netip.Addr, bool) {
	if digits, ok := strings.CutSuffix(name, ".in-addr.arpa."); ok {
		parts := strings.Split(digits, ".")
		slices.Reverse(parts)
		ip, err := netip.ParseAddr(strings.Join(parts, "."))
		return ip, err == nil
	}
	digits, ok := strings.CutSuffix(name, ".ip6.arpa.")
	nibbles := strings.Split(digits, ".")
	slices.Reverse(nibbles)
	if !ok || len(nibbles) != 32 {
		return netip.Addr{}, false
	}
	var b strings.Builder
	for i, n := range nibbles {
		if i > 0 && i%4 == 0 {
			b.WriteByte(':')
		}
		b.WriteString(n)
	}
	ip, err := netip.ParseAddr(b.String())
	return ip, err == nil
}

// checkHere checks that a name resolves to this cluster, by any kind of record.
func checkHere(ctx context.Context, c *zoneCheck, group []Record) (health.Status, web.Phrase) {
	name := strings.TrimSuffix(group[0].Name, ".")
	found, err := c.dns.LookupNetIP(ctx, "ip", name)
	if err != nil {
		return missing(err, health.Warn, health.Say("none"))
	}
	for _, ip := range found {
		switch {
		case slices.Contains(c.ours, ip):
		case c.unchecked != nil:
			return unanswered(c.unchecked)
		default:
			return health.Warn, health.Say("leads-elsewhere", ip)
		}
	}
	return health.OK, health.Say("leads-here")
}

func checkSRV(ctx context.Context, c *zoneCheck, group []Record) (health.Status, web.Phrase) {
	found, err := c.dns.LookupSRV(ctx, group[0].Name)
	if err != nil {
		return missing(err, health.Warn, health.Say("none"))
	}
	var have []string
	for _, s := range found {
		have = append(have, fmt.Sprintf("%d %s", s.Port, strings.ToLower(s.Target)))
	}
	var want []string
	for _, r := range group {
		fields := strings.Fields(r.Value) // priority weight port target
		want = append(want, fields[2]+" "+fields[3])
	}
	if lacking := without(want, have); len(lacking) > 0 {
		return health.Warn, health.Say("srv-lacks", health.Listed(have), health.Listed(lacking))
	}
	return health.OK, web.Verbatim(health.Listed(have))
}

func checkTLSA(ctx context.Context, c *zoneCheck, group []Record) (health.Status, web.Phrase) {
	name := strings.TrimSuffix(group[0].Name, ".")
	secure, err := c.dns.Secure(ctx, "TLSA", name)
	if err != nil && !IsNotFound(err) {
		return unanswered(err)
	}
	found, err := c.dns.LookupTLSA(ctx, name)
	switch {
	case IsNotFound(err) && secure:
		return health.Warn, health.Say("tlsa-useful")
	case IsNotFound(err):
		return health.OK, health.Say("tlsa-useless")
	case err != nil:
		return unanswered(err)
	}
	for _, t := range found {
		if fmt.Sprintf("%d %d %d %x", t.Usage, t.Selector, t.MatchingType,
			t.Data) == group[0].Value {
			if !secure {
				return health.OK, health.Say("tlsa-idle")
			}
			return health.OK, health.Say("tlsa-fits")
		}
	}
	if secure {
		return health.Fail, health.Say("tlsa-other")
	}
	return health.Warn, health.Say("tlsa-other-idle")
}

// checkKeyOf returns the check for a DKIM key record. A bad record is a failure for the active key,
// and a warning for other keys.
func checkKeyOf(state storage.DKIMState) checkKind {
	return func(ctx context.Context, c *zoneCheck, group []Record) (health.Status, web.Phrase) {
		bad := health.Warn
		if state == storage.DKIMActive {
			bad = health.Fail
		}
		name := strings.TrimSuffix(group[0].Name, ".")
		found, err := c.dns.LookupTXT(ctx, name)
		if err != nil {
			return missing(err, bad, health.Say("none"))
		}
		want := unquoted(group[0].Value)
		switch {
		case len(found) > 1:
			return bad, health.Say("dkim-several")
		case keyOf(found[0]) != keyOf(want):
			return bad, health.Say("dkim-other")
		}
		return health.OK, health.Say("dkim-" + state.String())
	}
}

// keyOf returns the p= tag of a key record with all white space removed (RFC 6376 section 3.2).
func keyOf(text string) string {
	for tag := range strings.SplitSeq(text, ";") {
		if name, value, ok := strings.Cut(tag, "="); ok && strings.TrimSpace(name) == "p" {
			return strings.Join(strings.Fields(value), "")
		}
	}
	return ""
}

// unquoted reverses QuotedText.
func unquoted(value string) string {
	return strings.Trim(strings.ReplaceAll(value, `" "`, ""), `"`)
}
