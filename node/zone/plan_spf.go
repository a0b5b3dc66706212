package zone

import (
	"context"
	"slices"
	"strings"

	"trivet/node/internal/dnsprovider"
)

// maxSPFLookups is the number of terms that query the DNS above which an SPF record fails for all
// senders (RFC 7208 section 4.6.4).
const maxSPFLookups = 10

// planSPF plans the domain's SPF record. One that is not Trivet's is never replaced: it gets the
// terms that authorise the nodes, and keeps all of its own.
func (p *planner) planSPF(ctx context.Context, g group, c comparison) {
	switch {
	case len(c.foreign) == 0 && !p.mailIsHere:
		p.hold(c, "mail-elsewhere") // -all would disown the present provider
	case len(c.foreign) == 0:
		p.update(c, nil)
	case len(c.foreign)+len(c.right)+len(c.stale) > 1 || c.foreign[0].Type != "TXT":
		p.keep(c.foreign, "")
		p.hold(c, "conflict")
	default:
		p.extendSPF(ctx, c.foreign[0], g.wanted[0].Value)
	}
}

func (p *planner) extendSPF(ctx context.Context, present dnsprovider.Record, wanted string) {
	lacking := p.lackingTerms(present.Value, wanted)
	if len(lacking) == 0 {
		p.step(actionPresent, present, "")
		return
	}
	extended := present
	extended.Value = purposeSPF + " " + strings.Join(lacking, " ") + present.Value[len(purposeSPF):]
	lookups := 0
	switch err := countSPFLookups(ctx, p.dns, extended.Value, &lookups); {
	case err != nil:
		p.step(actionKeep, present, "foreign")
		p.step(actionHold, extended, "spf-unknown", err)
	case lookups > maxSPFLookups:
		p.step(actionKeep, present, "foreign")
		p.step(actionHold, extended, "spf-lookups")
	default:
		p.remove(present, "spf-extended")
		p.step(actionAdd, extended, "spf-extended")
	}
}

// lackingTerms returns the terms of the wanted record that the present one needs. The nodes are
// authorised by mx only if the MX records name them and nothing else, and otherwise by name.
func (p *planner) lackingTerms(present, wanted string) []string {
	var have, byName []string
	for term := range strings.FieldsSeq(strings.ToLower(present)) {
		have = append(have, strings.TrimPrefix(term, "+"))
	}
	for _, host := range p.hosts {
		byName = append(byName, "a:"+host)
	}
	nodes := without(byName, have)
	if p.mailIsHere && slices.Contains(have, "mx") {
		nodes = nil
	} else if len(nodes) > 0 && p.mailIsHere && !p.foreignMX {
		nodes = []string{"mx"}
	}
	terms := strings.Fields(wanted) // the version, mx, those of a smarthost, all
	return append(nodes, without(terms[2:len(terms)-1], have)...)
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
