package smtp

import (
	"context"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"trivet/internal/base/concurrent"
	"trivet/spf"
	"trivet/spf/arc"
	"trivet/spf/dkim"
	"trivet/spf/dmarc"
	"trivet/storage/message"
)

// Resolver has the DNS methods of [net.Resolver]. Its errors are of type *[net.DNSError].
type Resolver interface {
	LookupTXT(ctx context.Context, name string) ([]string, error)
	LookupMX(ctx context.Context, name string) ([]*net.MX, error)
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
	LookupAddr(ctx context.Context, addr string) ([]string, error)
}

// Origin describes the client that delivered a message, and the names that it gave.
type Origin struct {
	IP       netip.Addr // the client's address; zero: unknown, so SPF and iprev are skipped
	Helo     string
	MailFrom string // without angle brackets; empty: the null sender
	Receiver string // this server's name, for SPF explanations
}

// Evidence collects what is needed to authenticate a message: its header and its body hashes. Write
// the message to it in pieces of any size, then call Examine.
type Evidence struct {
	splitter dkim.Splitter
	bodies   dkim.Bodies
	dkim     dkim.Verifier
	arc      arc.Verifier
	from     []string        // domains of From
	policies []dmarc.Verdict // of from; set by gather
}

// maxAuthors limits how many domains in From are checked. Mail clients show the first.
const maxAuthors = 4

// NewEvidence returns an Evidence for one message.
func NewEvidence() *Evidence {
	e := &Evidence{}
	e.splitter.Begin = func(h dkim.Header) {
		e.dkim.Begin(h, &e.bodies)
		e.arc.Begin(h, &e.bodies)
		e.from = authorDomains(h)
	}
	e.splitter.Body = func(p []byte) { e.bodies.Write(p) }
	return e
}

// Write implements io.Writer; it never fails.
func (e *Evidence) Write(p []byte) (int, error) { return e.splitter.Write(p) }

// authorDomains returns the first distinct domains in the From fields. The limit matters: a header
// has room for 100,000 of them.
func authorDomains(h dkim.Header) []string {
	var domains []string
	for _, f := range h.All("From") {
		unfolded := strings.ReplaceAll(f.Value(), "\r\n", "")
		for _, a := range message.ParseAddressList(unfolded) {
			domain := strings.ToLower(a.Host)
			if a.Kind == message.Mailbox && domain != "" && !slices.Contains(domains, domain) {
				if domains = append(domains, domain); len(domains) == maxAuthors {
					return domains
				}
			}
		}
	}
	return domains
}

// ReverseName is the result of the iprev check (RFC 8601 section 3).
type ReverseName struct {
	Result string // pass, fail, temperror, permerror
	Name   string // the client's name, if it resolves back to the client's address
}

// Authenticity holds the results of authenticating the sender of a message.
type Authenticity struct {
	Origin
	Reverse ReverseName
	SPF     spf.Verdict // for the envelope sender, or for the HELO name if the sender is null
	Helo    spf.Verdict
	DKIM    []dkim.Result
	ARC     arc.Verdict
	DMARC   dmarc.Verdict // for the author's domain; with several authors, the strictest
	Problem string        // why the signatures could not be checked; empty if they were

	authors int    // the number of domains in From
	sealer  string // domain of a trusted ARC sealer; set by Trust

	unjudged string // why SPF says nothing about this message of a gateway
	believed bool   // DMARC has passed only at a gateway
}

// Examine runs all checks on the complete message; their waits for the DNS overlap.
// It returns when they finish or ctx ends; an unfinished check yields a temporary error.
func (e *Evidence) Examine(ctx context.Context, r Resolver, o Origin, now time.Time) *Authenticity {
	a := e.gather(ctx, r, r, o, now)
	a.DMARC = e.dmarc(ctx, r, a)
	return a
}

// gather runs the checks that need no other's result, and looks up the authors' policies beside them.
func (e *Evidence) gather(ctx context.Context, r Resolver, policies dmarc.Resolver, o Origin, now time.Time) *Authenticity {
	a := &Authenticity{Origin: o, ARC: arc.Verdict{Status: arc.None}}
	if problem := e.splitter.Close(); problem != nil {
		a.Problem = problem.Error()
	}

	a.authors = len(e.from)
	e.bodies.Finish()

	checks := slices.Concat(e.policyLookups(policies), a.originChecks(r, now), e.signatureChecks(r, a))
	concurrent.Each(checks, func(check lookupTask) { check(ctx) })

	if o.MailFrom == "" {
		a.SPF = a.Helo // RFC 7208 section 2.4
	}
	return a
}

// lookupTask is a check that may wait for the DNS.
type lookupTask func(context.Context)

// policyLookups returns the tasks that set e.policies.
func (e *Evidence) policyLookups(r dmarc.Resolver) (tasks []lookupTask) {
	e.policies = make([]dmarc.Verdict, len(e.from))
	for i, domain := range e.from {
		tasks = append(tasks, func(ctx context.Context) { e.policies[i] = dmarc.Discover(ctx, r, domain) })
	}
	return tasks
}

// originChecks returns the checks of the client's address and names, which set their results in a.
func (a *Authenticity) originChecks(r Resolver, now time.Time) []lookupTask {
	check := func(ctx context.Context, from string) spf.Verdict {
		return spf.Check(ctx, r,
			spf.Query{IP: a.IP, Helo: a.Origin.Helo, MailFrom: from, Receiver: a.Receiver, Now: now})
	}

	checks := []lookupTask{
		func(ctx context.Context) { a.Reverse = reverseName(ctx, r, a.IP) },
		func(ctx context.Context) { a.Helo = check(ctx, "") },
	}
	if a.MailFrom != "" {
		checks = append(checks, func(ctx context.Context) { a.SPF = check(ctx, a.MailFrom) })
	}
	return checks
}

// signatureChecks is like originChecks for DKIM and ARC.
func (e *Evidence) signatureChecks(r Resolver, a *Authenticity) []lookupTask {
	if a.Problem != "" {
		return nil
	}

	checks := []lookupTask{func(ctx context.Context) { a.DKIM = e.dkim.Verify(ctx, r) }}
	if e.arc.Sealed() {
		checks = append(checks, func(ctx context.Context) { a.ARC = e.arc.Verify(ctx, r) })
	}
	return checks
}

// dmarc evaluates the policy of each author's domain and returns the strictest verdict.
func (e *Evidence) dmarc(ctx context.Context, r Resolver, a *Authenticity) dmarc.Verdict {
	if len(e.from) == 0 {
		return dmarc.Evaluate(ctx, r, dmarc.Input{})
	}

	var strictest dmarc.Verdict
	for i, policy := range e.policies {
		v := policy.Check(ctx, r, dmarc.Input{SPF: a.SPF, DKIM: a.DKIM, Sample: rand.IntN(100)})
		if i == 0 {
			strictest = v
			continue
		}
		strictest = dmarc.Stricter(strictest, v)
	}
	return strictest
}

// reverseName looks for a PTR name of ip that resolves back to ip.
func reverseName(ctx context.Context, r Resolver, ip netip.Addr) ReverseName {
	if !ip.IsValid() {
		return ReverseName{Result: "permerror"}
	}

	names, err := r.LookupAddr(ctx, ip.String())
	if err != nil {
		return ReverseName{Result: reverseFailure(err)}
	}

	network := "ip6"
	if ip.Is4() {
		network = "ip4"
	}

	result := "fail"
	for _, name := range names[:min(len(names), maxReverseNames)] {
		addresses, err := r.LookupNetIP(ctx, network, name)
		if slices.Contains(addresses, ip) {
			return ReverseName{Result: "pass", Name: strings.TrimSuffix(name, ".")}
		}
		if err != nil && reverseFailure(err) == "temperror" {
			result = "temperror"
		}
	}
	return ReverseName{Result: result}
}

// maxReverseNames limits how many PTR names of an address are tried.
const maxReverseNames = 5

// reverseFailure returns the iprev result for a failed lookup (RFC 8601 section 2.7.3).
func reverseFailure(err error) string {
	if dnsErr, ok := err.(*net.DNSError); ok && dnsErr.IsNotFound {
		return "permerror"
	}
	return "temperror"
}
