package dmarc

import (
	"context"
	"fmt"
	"strings"

	"golang.org/x/net/idna"

	"trivet/internal/base/printable"
	"trivet/spf"
	"trivet/spf/dkim"
)

// Result is a DMARC result, with the values of RFC 7489 section 11.2.
type Result string

const (
	None      Result = "none" // the domain has no DMARC record
	Pass      Result = "pass"
	Fail      Result = "fail"
	TempError Result = "temperror" // a DNS lookup that affects the result failed
	PermError Result = "permerror" // From has no valid domain
)

// Input holds a message's From domain and its SPF and DKIM results.
type Input struct {
	From string // the From domain
	SPF  spf.Verdict
	DKIM []dkim.Result
	// Sample is a random number from 0 to 99. The message is exempt from the policy if Sample is at
	// least pct=.
	Sample int
}

// Verdict is the result of a DMARC evaluation.
type Verdict struct {
	Result       Result
	Reason       string // printable ASCII
	Domain       string // the From domain, in A-labels
	Organization string // the author's organisational domain
	RecordDomain string // the domain whose record applies, if any
	Record       *Record
	Policy       Policy // the policy that the record requests on failure
	Disposition  Policy // the action for this message
	Sampled      bool   // pct= or t=y made Disposition gentler than Policy
	SPFAligned   bool   // SPF passed for an aligned domain
	DKIMAligned  bool   // DKIM passed for an aligned domain
}

// maxFrom limits the From domain in bytes of UTF-8, because IDNA conversion takes quadratic time.
const maxFrom = 1024

// Evaluate finds the DMARC record of the From domain, and checks whether SPF or DKIM passed for an
// aligned domain (section 6.6.2).
func Evaluate(ctx context.Context, r Resolver, in Input) Verdict {
	v := Verdict{Disposition: PolicyNone, Policy: PolicyNone}
	domain, err := "", error(nil)
	if len(in.From) <= maxFrom {
		domain, err = idna.Lookup.ToASCII(strings.TrimSuffix(strings.ToLower(in.From), "."))
	}
	if err != nil || !strings.Contains(domain, ".") {
		v.Result, v.Reason = PermError, "From has no domain"
		return v
	}
	v.Domain = domain
	records, err := walk(ctx, r, domain)
	if err != nil {
		v.Result, v.Reason = TempError, "the record of "+domain+" could not be looked up"
		return v
	}
	v.Organization = organization(domain, records)
	if !v.choose(records) {
		v.Result, v.Reason = None, domain+" publishes no DMARC record"
		return v
	}
	v.Policy = v.applicable(ctx, r)
	v.align(ctx, r, in)
	v.dispose(in.Sample)
	return v
}

// choose selects the applicable record and reports whether there is one. It prefers the domain's
// own, then the organisational domain's, then the topmost one that is within the organisation or
// belongs to a public suffix.
func (v *Verdict) choose(records []found) bool {
	for _, f := range records {
		switch {
		case f.domain == v.Domain, f.domain == v.Organization:
		case f.record.PublicSuffix, isWithin(f.domain, v.Organization):
		default:
			continue
		}
		if v.RecordDomain == v.Domain || v.RecordDomain == v.Organization && v.RecordDomain != "" {
			break
		}
		v.Record, v.RecordDomain = f.record, f.domain
	}
	return v.Record != nil
}

// applicable returns the policy for the From domain: p= of its own record, or else sp= or np=.
func (v *Verdict) applicable(ctx context.Context, r Resolver) Policy {
	switch {
	case v.RecordDomain == v.Domain:
		return v.Record.Policy
	case v.Record.hasNonexistent && !exists(ctx, r, v.Domain):
		return v.Record.Nonexistent
	}
	return v.Record.Subdomains
}

// align looks for an authenticated identifier that is aligned with the From domain (section 3.1).
func (v *Verdict) align(ctx context.Context, r Resolver, in Input) {
	undecided := ""
	if in.SPF.Result == spf.Pass || in.SPF.Result == spf.TempError {
		aligned, err := v.aligned(ctx, r, in.SPF.Domain, v.Record.StrictSPF)
		switch {
		case err != nil, aligned && in.SPF.Result == spf.TempError:
			undecided = "SPF of " + in.SPF.Domain
		case aligned:
			v.SPFAligned = true
		}
	}
	for _, signature := range in.DKIM {
		if signature.Status != dkim.Pass && signature.Status != dkim.TempError || v.DKIMAligned {
			continue
		}
		aligned, err := v.aligned(ctx, r, signature.Domain, v.Record.StrictDKIM)
		switch {
		case err != nil, aligned && signature.Status == dkim.TempError:
			undecided = "the signature of " + signature.Domain
		case aligned:
			v.DKIMAligned = true
		}
	}
	v.conclude(in, undecided)
}

func (v *Verdict) conclude(in Input, undecided string) {
	switch {
	case v.DKIMAligned:
		v.Result, v.Reason = Pass, "signed for "+v.Domain
	case v.SPFAligned:
		v.Result, v.Reason = Pass, "sent by a host of "+in.SPF.Domain
	case undecided != "":
		v.Result, v.Reason = TempError, undecided+" could not be checked"
	default:
		v.Result = Fail
		v.Reason = fmt.Sprintf("neither SPF nor DKIM passes for %s, whose policy (%s) is %s", v.Domain, v.RecordDomain, v.Policy)
	}
	v.Reason = printable.ASCII(v.Reason)
}

// aligned reports whether identifier equals the From domain or, unless strict is set, has the same
// organisational domain (sections 3.1.1 and 3.1.2).
func (v *Verdict) aligned(ctx context.Context, r Resolver, identifier string, strict bool) (bool, error) {
	identifier, err := idna.Lookup.ToASCII(strings.ToLower(strings.TrimSuffix(identifier, ".")))
	switch {
	case err != nil:
		return false, nil
	case identifier == v.Domain:
		return true, nil
	case strict || !isWithin(identifier, v.Organization): // an organisational domain is a suffix of all its domains
		return false, nil
	case identifier == v.Organization:
		return true, nil
	}
	records, err := walk(ctx, r, identifier)
	if err != nil {
		return false, err
	}
	return organization(identifier, records) == v.Organization, nil
}

// dispose sets the disposition of a failing message (sections 6.3 and 6.6.4).
func (v *Verdict) dispose(sample int) {
	if v.Result != Fail {
		return
	}
	v.Disposition = v.Policy
	if v.Policy != PolicyNone && (v.Record.Testing || sample >= v.Record.Percent) {
		v.Disposition, v.Sampled = v.Policy.lower(), true
	}
}

// Stricter returns the stricter of two verdicts. A message with several From domains gets the
// strictest verdict.
func Stricter(a, b Verdict) Verdict {
	if b.Disposition.strength() > a.Disposition.strength() || a.Result == Pass && b.Result != Pass && b.Result != None {
		return b
	}
	return a
}
