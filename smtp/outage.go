package smtp

import (
	"cmp"
	"context"
	"net/netip"
	"time"

	"trivet/spf/dmarc"
)

// Outage supplies what DMARC needs while lookups fail.
type Outage interface {
	// Policies returns the resolver for the policies of mail from a client. It stands in for the DNS
	// where this server knows a policy by itself.
	Policies(client netip.Addr) dmarc.Resolver
	// Waited records an attempt whose DMARC result is a temporary error, and returns how long ago the sender made its
	// first. counted is false if the client is exempt.
	Waited(ctx context.Context, a *Authenticity) (_ time.Duration, counted bool)
}

// maxOutageDelay is how long mail is deferred because lookups for DMARC fail.
const maxOutageDelay = time.Hour

// examine is [Evidence.Examine] with a deadline for each stage, so that no sender can use up the time of
// the next: waiting for a slot, the independent checks, and DMARC's alignment.
func (s *Server) examine(e *Evidence, o Origin, way passage, now time.Time) *Authenticity {
	v := s.cfg.Verification
	limit := cmp.Or(v.Time, DefaultVerifyTime)

	select {
	case s.verifying <- struct{}{}:
		defer func() { <-s.verifying }()
	case <-time.After(limit):
		limit = 0 // only the cache answers
	}

	policies := dmarc.Resolver(v.Resolver)
	if v.Outage != nil {
		policies = v.Outage.Policies(o.IP)
	}

	checking, cancel := context.WithTimeout(s.ctx, limit)
	defer cancel()
	a := e.gather(checking, v.Resolver, policies, o, now)
	s.withholdSPF(a, e.from, way)

	aligning, cancel := context.WithTimeout(s.ctx, limit)
	defer cancel()
	a.DMARC = e.dmarc(aligning, v.Resolver, a)
	a.believe(way)
	return a
}

// decideInOutage decides on a message whose DMARC result is a temporary error. local holds the local
// exception, if there is one. After the delay, a message goes to Junk if a policy is known to be strict,
// and is otherwise left to the spam filter.
func (v *Verification) decideInOutage(ctx context.Context, a *Authenticity, local Decision) Decision {
	accept := Decision{Disposition: dmarc.PolicyNone}
	strict := a.DMARC.Policy != dmarc.PolicyNone

	switch {
	case local.Override != "" && (strict || local.Disposition == dmarc.PolicyNone):
		return local
	case a.DMARC.SPFAligned, a.DMARC.DKIMAligned, a.DMARC.Record != nil && !strict:
		return accept
	case v.Outage == nil, v.Monitor:
		return Decision{Disposition: dmarc.PolicyNone, Deferred: strict}
	}

	switch waited, counted := v.Outage.Waited(ctx, a); {
	case !counted, waited < maxOutageDelay:
		return Decision{Disposition: dmarc.PolicyNone, Deferred: counted || strict}
	case strict, local.Override != "":
		return Decision{Disposition: dmarc.PolicyQuarantine, Override: "local_policy", Note: "lookups have failed for an hour"}
	}
	return accept
}
