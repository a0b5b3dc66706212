package zone

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"trivet/egress"
	"trivet/node/health"
	"trivet/node/internal/dnsprovider"
	"trivet/spf"
	"trivet/web"
)

// maxSPFLookups is the number of terms that query the DNS above which an SPF record fails for all
// senders (RFC 7208 section 4.6.4).
const maxSPFLookups = 10

// soleSPF is the record of a domain that has no server but the nodes.
const soleSPF = "v=spf1 mx -all"

// spfAdvice describes how a domain's SPF record should change.
type spfAdvice struct {
	oldServer []string   // the terms that the old server needs
	lacking   []string   // the terms that the present record gains
	extended  string     // the present record with those; "": a new record is advised
	wait      web.Phrase // why extended cannot be published
}

// spfRecord returns the domain's SPF record.
func (p publication) spfRecord() Record {
	r := Record{Name: p.Domain + ".", Type: "TXT", Value: QuotedText(p.newSPF()), check: checkSPF,
		Why: health.Say("why-spf", p.Domain)}
	if p.spf.extended != "" && p.spf.extended != p.newSPF() {
		r.Value = QuotedText(p.spf.extended)
		r.Why = health.Say("why-spf-kept")
		r.adopted = true
	}
	if p.Smarthost != nil {
		r.Why = health.Say("why-spf-smarthost", p.Domain, p.Smarthost.Host)
	}
	return r
}

// newSPF returns the record for a domain that has none. With other servers it ends in ~all, because their
// outgoing addresses are not known for certain.
func (p publication) newSPF() string {
	if p.Smarthost == nil && p.Shared == nil && !p.mxIsElsewhere() {
		return soleSPF
	}
	return purposeSPF + " " + strings.Join(p.lackingTerms(nil), " ") + " ~all"
}

// adviseSPF gives a present record the terms that the domain's servers need. It keeps its own, unless
// they let anybody send.
func (p publication) adviseSPF(ctx context.Context, d Lookups) spfAdvice {
	present := ""
	if len(p.today.spf) > 0 {
		present = closed(p.today.spf[0])
	}

	p.spf = spfAdvice{oldServer: p.oldServerTerms(ctx, d, present)}
	a := p.spf
	if present == "" || slices.Equal(p.today.spf, []string{soleSPF}) && p.Shared == nil && len(p.otherMX()) == 0 {
		return a
	}

	a.lacking = p.lackingTerms(termsOf(present))
	a.extended = present
	if len(a.lacking) > 0 {
		a.extended = withTerms(present, a.lacking)
		a.wait = waitOfSPF(ctx, d, a.extended)
	}
	if len(p.today.spf) > 1 {
		a.wait = reason("conflict")
	}
	return a
}

// closed returns a record without the terms that let anybody send: "v=spf1 a +all" becomes "v=spf1 a ~all".
func closed(record string) string {
	var terms []string
	for term := range strings.FieldsSeq(record) {
		switch bare := strings.ToLower(strings.TrimPrefix(term, "+")); {
		case bare == "all":
			terms = append(terms, "~all")
		case !strings.HasSuffix(bare, "/0") || strings.ContainsAny(bare[:1], "-~?"):
			terms = append(terms, term)
		}
	}

	if slices.Equal(terms, strings.Fields(record)) {
		return record // with its own spacing
	}
	return strings.Join(terms, " ")
}

// withTerms returns a record with more terms before its own.
func withTerms(record string, terms []string) string {
	return strings.Join(append([]string{purposeSPF}, terms...), " ") + record[len(purposeSPF):]
}

func termsOf(record string) []string {
	return strings.Fields(strings.ReplaceAll(strings.ToLower(record), " +", " "))
}

func waitOfSPF(ctx context.Context, d Lookups, record string) (wait web.Phrase) {
	lookups := 0
	switch err := countSPFLookups(ctx, d, record, &lookups); {
	case err != nil:
		return reason("spf-unknown", err)
	case lookups > maxSPFLookups:
		return reason("spf-lookups")
	}
	return wait
}

// lackingTerms returns the terms that a record needs beside those that it has. The nodes are authorised by
// name unless the MX records name them, and are not about to change.
func (p publication) lackingTerms(have []string) []string {
	var terms []string
	for _, host := range p.nodeNames() {
		terms = append(terms, "a:"+host)
	}

	settled := p.Shared == nil && !p.mxIsElsewhere()
	if settled && len(without(terms, have)) > 0 && (len(p.otherMX()) == 0 || slices.Contains(have, "mx")) {
		terms = []string{"mx"}
	}

	terms = append(terms, p.spf.oldServer...)
	if p.Smarthost != nil {
		terms = append(terms, without(hostTerms(p.Smarthost.Host), terms)...)
	}
	return without(terms, have)
}

// oldServerTerms returns the terms that keep the old server authorised when the MX records change.
func (p publication) oldServerTerms(ctx context.Context, d Lookups, present string) []string {
	terms := p.sharedTerms(ctx, d, present)
	lengths, byMX := p.mxTerm(present)
	if !byMX || !p.mxIsElsewhere() || !p.isMoving() {
		return terms
	}

	record := withTerms(present, terms)
	for _, host := range slices.Sorted(slices.Values(p.otherMX())) {
		term := "a:" + host + lengths
		if host != "" && !slices.Contains(terms, term) && !p.passesAny(ctx, d, record, addressesOf(ctx, d, host)) {
			terms = append(terms, term)
		}
	}
	return terms
}

// mxTerm reports whether a record authorises the domain's MX hosts, and with which prefix lengths, as in "/24".
func (p publication) mxTerm(record string) (lengths string, found bool) {
	for _, term := range termsOf(record) {
		if name, _, _ := strings.Cut(term, "/"); name == "mx" || hostName(name) == "mx:"+p.Domain {
			return term[len(name):], true
		}
	}
	return "", false
}

// sharedTerms returns the terms for the server that shares the domain, unless the present record
// authorises it whatever the MX records say. That server sends from a gateway's addresses, if there is one.
func (p publication) sharedTerms(ctx context.Context, d Lookups, present string) (terms []string) {
	if p.Shared == nil {
		return nil
	}

	gateways := p.gatewaysAt(ctx, d, p.Shared.Host)
	_, byMX := p.mxTerm(present)
	authorised := byMX && slices.Contains(p.today.mx, hostName(p.Shared.Host)) ||
		p.passesAny(ctx, d, present, addressesOf(ctx, d, p.Shared.Host))
	if len(gateways) == 0 && !authorised { // an unrelated gateway must not stand in for a host that passes
		gateways = p.Gateways
	}

	var addresses []netip.Addr
	for _, g := range gateways {
		addresses = append(addresses, g.Networks[0].Addr())
		if g.IsProvider() {
			terms = append(terms, "include:"+g.Name)
		} else if !g.Networks[0].Addr().IsPrivate() {
			terms = append(terms, networkTerm(g.Networks[0]))
		}
	}
	if len(terms) == 0 {
		terms, addresses = hostTerms(p.Shared.Host), addressesOf(ctx, d, p.Shared.Host)
	}
	if len(terms) == 0 { // only its MX records tell its public addresses
		for _, host := range p.otherMX() {
			terms, addresses = append(terms, "a:"+host), append(addresses, addressesOf(ctx, d, host)...)
		}
	}

	if p.passesAny(ctx, d, present, addresses) {
		return nil
	}
	return terms
}

// passesAny reports whether a record authorises one of addresses, whatever the MX records say.
func (p publication) passesAny(ctx context.Context, d Lookups, record string, addresses []netip.Addr) bool {
	return slices.ContainsFunc(addresses, func(ip netip.Addr) bool {
		query := spf.Query{IP: ip, MailFrom: ReportsTo + "@" + p.Domain, Now: time.Now()}
		return spf.Check(ctx, withoutMX{d, p.Domain, record}, query).Result == spf.Pass
	})
}

// withoutMX is the DNS in which a domain has a given SPF record, and no MX record.
type withoutMX struct {
	Lookups
	domain, record string
}

func (d withoutMX) LookupTXT(ctx context.Context, name string) ([]string, error) {
	if hostName(name) == d.domain {
		return []string{d.record}, nil
	}
	return d.Lookups.LookupTXT(ctx, name)
}

func (d withoutMX) LookupMX(ctx context.Context, name string) ([]*net.MX, error) {
	if hostName(name) == d.domain {
		return nil, nil
	}
	return d.Lookups.LookupMX(ctx, name)
}

// hostTerms returns the term for the host of a route, or none if its public address is unknown.
func hostTerms(host string) []string {
	switch ip, err := netip.ParseAddr(host); {
	case err != nil:
		return []string{"a:" + hostName(host)}
	case egress.IsPublic(ip):
		return []string{networkTerm(netip.PrefixFrom(ip.Unmap(), ip.Unmap().BitLen()))}
	}
	return nil
}

func networkTerm(network netip.Prefix) string {
	mechanism := "ip6:"
	if network.Addr().Is4() {
		mechanism = "ip4:"
	}

	if network.IsSingleIP() {
		return mechanism + network.Addr().String()
	}
	return mechanism + network.String()
}

// countSPFLookups adds to count the terms that query the DNS, in a record and those that it
// includes. It stops above the limit.
func countSPFLookups(ctx context.Context, dns Lookups, record string, count *int) error {
	for term := range strings.FieldsSeq(strings.ToLower(record)) {
		name, target := strings.TrimLeft(term, "+-~?"), ""
		if i := strings.IndexAny(name, ":=/"); i >= 0 {
			name, target = name[:i], name[i+1:]
		}
		nested := name == "include" || name == "redirect"
		if nested || slices.Contains([]string{"a", "mx", "ptr", "exists"}, name) {
			*count++
		}
		if *count > maxSPFLookups {
			return nil
		}
		if !nested || strings.Contains(target, "%") { // a macro's target depends on the message
			continue
		}
		texts, err := dns.LookupTXT(ctx, target)
		if err != nil && !IsNotFound(err) {
			return err
		}
		for _, text := range texts {
			if purposeOf(dnsprovider.Record{Type: "TXT", Value: text}) == purposeSPF {
				if err := countSPFLookups(ctx, dns, text, count); err != nil {
					return err
				}
			}
		}
	}
	return nil
}
