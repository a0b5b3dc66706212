package smtp

import (
	"context"
	"log/slog"
	"time"

	"trivet/internal/mail/submit"
	"trivet/spf/dmarc"
)

// Limits on sender authentication.
const (
	// DefaultVerifyTime limits each check of a message. An unfinished check yields a temporary error.
	DefaultVerifyTime = 15 * time.Second
	// DefaultVerifying limits how many messages are checked concurrently.
	DefaultVerifying = 200
)

// Verification configures sender authentication.
type Verification struct {
	Resolver Resolver
	// Monitor records the results in the message, but refuses and quarantines nothing.
	Monitor bool
	// Overrides, if set, returns the local exceptions. It is called for each message that fails
	// DMARC or cannot be evaluated.
	Overrides func(ctx context.Context) (Overrides, error)
	// Observe, if set, is called for every checked message. It must not block.
	Observe func(*Authenticity, Decision)
	Time    time.Duration // 0: DefaultVerifyTime
	Limit   int           // concurrent checks; 0: DefaultVerifying

	// Outage, if set, keeps a failure of the DNS from lifting DMARC.
	Outage Outage
}

// Overrides are local exceptions that take precedence over published DMARC policies.
type Overrides struct {
	// Policies replace the published policy of a domain or organizational domain.
	Policies map[string]dmarc.Policy
	// Sealers are trusted forwarders: a message passes if one of them attests by ARC that it passed
	// DMARC there.
	Sealers []string
}

// Decision is the action taken on a message as a result of sender authentication.
type Decision struct {
	Disposition dmarc.Policy // none, quarantine or reject
	// Override says why Disposition differs from the published policy, in the terms of RFC 7489
	// appendix C: sampled_out, trusted_forwarder or local_policy. It is empty if the policy was
	// applied.
	Override string
	Note     string
	Deferred bool // a DNS failure prevented a decision, so the sender must retry
}

// errUndecided is the reply when a domain enforces DMARC and a lookup that decides the result
// fails.
var errUndecided = newReply(451, 4, 7, 0,
	"A DNS lookup for the DMARC check failed; try again later")

// decide applies the DMARC policy and the local exceptions.
func (v *Verification) decide(ctx context.Context, a *Authenticity, log *slog.Logger) Decision {
	d := Decision{Disposition: a.DMARC.Disposition}
	if a.DMARC.Sampled {
		d.Override = "sampled_out"
		d.Note = "pct= or t=y of the record"
	}

	if a.DMARC.Result != dmarc.TempError && a.DMARC.Result != dmarc.Fail {
		return d
	}

	v.override(ctx, a, &d, log)
	if a.DMARC.Result == dmarc.TempError {
		d = v.decideInOutage(ctx, a, d)
	}

	if v.Monitor && (d.Deferred || d.Disposition != dmarc.PolicyNone) {
		d = Decision{
			Disposition: dmarc.PolicyNone,
			Override:    "local_policy",
			Note:        "this server only watches",
		}
	}
	return d
}

// override applies the local exceptions to d.
func (v *Verification) override(
	ctx context.Context, a *Authenticity, d *Decision, log *slog.Logger,
) {
	if v.Overrides == nil {
		return
	}

	local, err := v.Overrides(ctx)
	if err != nil {
		log.Warn("cannot read the local DMARC overrides", "error", err)
		return
	}

	a.Trust(local.Sealers)
	for _, domain := range []string{a.DMARC.Domain, a.DMARC.Organization} {
		if policy, ok := local.Policies[domain]; ok {
			*d = Decision{
				Disposition: policy,
				Override:    "local_policy",
				Note:        "policy for " + domain,
			}
			return
		}
	}

	if a.sealer != "" {
		*d = Decision{
			Disposition: dmarc.PolicyNone,
			Override:    "trusted_forwarder",
			Note:        "sealed by " + a.sealer,
		}
	}
}

// reply returns the refusal that d calls for, or nil.
func (d Decision) reply(a *Authenticity) *reply {
	switch {
	case d.Deferred:
		return errUndecided
	case d.Disposition == dmarc.PolicyReject:
		text := "Refused by the policy of " + a.DMARC.Domain +
			" (DMARC): neither SPF nor DKIM passes for that domain"
		if a.SPF.Explanation != "" {
			text += "; SPF explanation: " + a.SPF.Explanation
		}
		return newReply(550, 5, 7, 1, text[:min(len(text), maxReplyText)])
	}
	return nil
}

// maxReplyText keeps a reply within the line limit (RFC 5321 section 4.5.3.1.5).
const maxReplyText = 480

// verifySender checks who sent a message from another server, records the result in m, and applies
// the sender's DMARC policy. The reply is nil unless the message is refused.
func (s *session) verifySender(m *submit.Message, e *Evidence, way passage) (*Authenticity, *reply) {
	v := s.server.cfg.Verification
	hostname := s.server.cfg.Hostname
	origin := Origin{IP: s.remote, Helo: s.helo, MailFrom: s.sender.Path.Unquoted(), Receiver: hostname}

	a := s.server.examine(e, origin, way, m.Received())
	decision := v.decide(s.server.ctx, a, s.server.log)
	decision = s.server.decideBehindGateway(a, way, decision, m.Received())
	if v.Observe != nil {
		v.Observe(a, decision)
	}

	results := a.Results()
	m.Authentication = &submit.Authentication{
		SPF: a.SPF.Result, DKIM: a.DKIM, DMARC: a.DMARC, ARC: a.ARC.Status,
		Results: results, Field: resultsField(hostname, results),
		Quarantine: decision.Disposition == dmarc.PolicyQuarantine, Monitor: v.Monitor,
	}
	return a, decision.reply(a)
}
