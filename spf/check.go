package spf

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"time"

	"golang.org/x/net/idna"

	"trivet/internal/base/printable"
	"trivet/internal/base/textutil"
)

// Result is the outcome of a check (RFC 7208 section 2.6).
type Result string

const (
	None      Result = "none"      // no SPF record, or no valid domain
	Neutral   Result = "neutral"   // the record makes no assertion
	Pass      Result = "pass"      // the host may send for the domain
	Fail      Result = "fail"      // the host may not send for the domain
	SoftFail  Result = "softfail"  // the host probably may not send for the domain
	TempError Result = "temperror" // a DNS lookup failed; retrying may help
	PermError Result = "permerror" // the record is invalid
)

// Limits of section 4.6.4.
const (
	MaxLookups     = 10 // terms that cause DNS lookups, per evaluation
	MaxVoidLookups = 2  // lookups that find no records
	maxHosts       = 10 // names per mx or ptr mechanism

	maxName   = 253
	maxLabel  = 63
	maxRecord = 4096 // bytes of a record; ordinary ones are below 450
)

// Resolver performs DNS lookups, like [net.Resolver]. Its errors must be *[net.DNSError].
type Resolver interface {
	LookupTXT(ctx context.Context, name string) ([]string, error)
	LookupMX(ctx context.Context, name string) ([]*net.MX, error)
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
	LookupAddr(ctx context.Context, addr string) ([]string, error)
}

// Query holds the inputs of an SPF check.
type Query struct {
	IP       netip.Addr // of the client
	Helo     string     // the client's HELO name
	MailFrom string     // the reverse-path without <>; empty: the identity is Helo (section 2.4)
	Receiver string     // this server's name, for %{r} in explanations; may be empty
	Now      time.Time  // for %{t}
}

// Verdict is the result of an SPF check.
type Verdict struct {
	Result Result
	// Reason explains the result, for logs and header fields. It is printable ASCII, and may quote
	// the record.
	Reason string
	// Explanation is the domain's exp= text for the sender, if the result is Fail. It is printable
	// ASCII, but otherwise controlled by the domain.
	Explanation string
	Mechanism   string // the term of the record that matched, as written
	Domain      string // the domain checked, in A-labels
	Lookups     int    // terms that caused DNS lookups
}

// Check evaluates the SPF record of the sender's domain (check_host, section 4). It returns
// TempError if ctx ends first.
func Check(ctx context.Context, r Resolver, q Query) Verdict {
	e := &evaluation{ctx: ctx, resolver: r, ip: q.IP.Unmap().WithZone(""), helo: q.Helo, query: q}
	sender := q.MailFrom
	if sender == "" {
		sender = "postmaster@" + q.Helo
	}

	var domain string
	if at := strings.LastIndexByte(sender, '@'); at >= 0 {
		e.localPart, domain = sender[:at], sender[at+1:]
	} else {
		domain = sender
	}

	if e.localPart == "" { // section 4.3
		e.localPart = "postmaster"
	}

	domain, ok := checkableDomain(domain)
	if !ok || !e.ip.IsValid() {
		return Verdict{Result: None, Reason: "there is no domain to check", Domain: domain}
	}

	e.senderDomain = domain
	out := e.checkHost(domain)
	v := Verdict{Result: out.result, Reason: printable.ASCII(out.reason), Mechanism: out.mechanism, Domain: domain, Lookups: e.lookups}
	if out.result == Fail && out.record.exp != nil {
		v.Explanation = e.explain(out.record.exp, out.domain)
	}
	return v
}

// checkableDomain returns domain in A-labels without a final dot, and whether it can
// have a policy: section 4.3 asks for a name of more than one label.
func checkableDomain(domain string) (string, bool) {
	if !textutil.IsASCII(domain) {
		ascii, err := idna.Lookup.ToASCII(domain) // RFC 8616 section 4
		if err != nil {
			return "", false
		}
		domain = ascii
	}

	domain = strings.TrimSuffix(domain, ".")
	if len(domain) > maxName || strings.HasPrefix(domain, "[") {
		return domain, false
	}

	labels := 0
	for label := range strings.SplitSeq(domain, ".") {
		if label == "" || len(label) > maxLabel {
			return domain, false
		}
		labels++
	}
	return domain, labels > 1
}

// explain returns the domain's explanation (section 6.2), or "" on any error.
func (e *evaluation) explain(exp macroString, domain string) string {
	name, ok := e.expandName(exp, domain)
	if !ok {
		return ""
	}

	texts, err := e.resolver.LookupTXT(e.ctx, name)
	if err != nil || len(texts) != 1 || len(texts[0]) > maxRecord {
		return ""
	}

	text, err := parseMacros(texts[0], inExplanation)
	if err != nil {
		return ""
	}

	expanded := e.expand(text, domain)
	if strings.ContainsFunc(expanded, func(r rune) bool { return r < ' ' || r > '~' }) {
		return "" // the sender's local part has characters that an SMTP reply cannot carry
	}
	return expanded[:min(len(expanded), maxExplanation)]
}

// maxExplanation is the length in bytes at which an explanation is truncated.
const maxExplanation = 500
