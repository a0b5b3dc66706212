package smtp

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"strings"
	"time"

	"trivet/internal/mail/submit"
	"trivet/spf/arc"
	"trivet/spf/dmarc"
)

// Limits of the checks of a message.
const (
	// DefaultVerifyTime is how long the checks of a message may take in all. What is not known then
	// is a temporary error.
	DefaultVerifyTime = 15 * time.Second
	// DefaultVerifying is how many messages are checked at once.
	DefaultVerifying = 200
)

// Verification is how a server checks who really sent a message.
type Verification struct {
	Resolver Resolver
	// Monitor: what was found is written into the message, and nothing is refused or put aside for
	// it.
	Monitor bool
	// Overrides returns what this site decides for itself. It is called for each message that a
	// policy is against. nil: nothing.
	Overrides func(ctx context.Context) (Overrides, error)
	// Observe is told of every message that was checked, and must return at once. nil: nobody is.
	Observe func(*Authenticity, Decision)
	Time    time.Duration // 0: DefaultVerifyTime
	Limit   int           // messages checked at once; 0: DefaultVerifying
}

// Overrides are decisions of this site that go before those of senders' domains.
type Overrides struct {
	// Policies are used instead of what a domain, or the organisation it belongs to, publishes.
	Policies map[string]dmarc.Policy
	// Sealers are domains that are believed when they sealed a message (ARC) which they had found
	// authentic.
	Sealers []string
}

// Decision is what is done with a message because of who sent it.
type Decision struct {
	Disposition dmarc.Policy // what was done: none, quarantine or reject
	// Override says why that is not what the domain asks for, in the words of RFC 7489 appendix C:
	// sampled_out, trusted_forwarder or local_policy; empty: it is.
	Override string
	Note     string
	Deferred bool // DNS did not say what decides: the sender is to come again
}

// errUndecided is the reply where a policy is known and what it depends on is not.
var errUndecided = answer(451, 4, 7, 0,
	"DNS does not answer, and this domain wants its mail checked (DMARC): try again")

// decide says what is to be done with a message.
func (v *Verification) decide(ctx context.Context, a *Authenticity, log *slog.Logger) Decision {
	d := Decision{Disposition: a.DMARC.Disposition}
	undecided := a.DMARC.Result == dmarc.TempError && a.DMARC.Policy != dmarc.PolicyNone
	if a.DMARC.Sampled {
		d.Override, d.Note = "sampled_out", "pct= or t=y of the record"
	}
	if !undecided && a.DMARC.Result != dmarc.Fail {
		return d
	}
	v.override(ctx, a, &d, log)
	if undecided && d.Override == "" {
		d.Deferred = true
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

// override applies what this site decides for itself.
func (v *Verification) override(
	ctx context.Context, a *Authenticity, d *Decision, log *slog.Logger,
) {
	if v.Overrides == nil {
		return
	}
	local, err := v.Overrides(ctx)
	if err != nil {
		log.Warn("the local policy for senders could not be read", "error", err)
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

// trusted returns the domain that sealed the message last, if it is one of sealers and had found
// that the author's domain stands behind the message.
func (a *Authenticity) trusted(sealers []string) string {
	n := len(a.ARC.Domains)
	if a.ARC.Status != arc.Pass || n == 0 || !slices.Contains(sealers, a.ARC.Domains[n-1]) {
		return ""
	}
	for method := range strings.SplitSeq(a.ARC.Results[n-1], ";") {
		result, _, _ := strings.Cut(strings.TrimSpace(method), " ")
		if strings.EqualFold(result, "dmarc=pass") {
			return a.ARC.Domains[n-1]
		}
	}
	return ""
}

// reply is what a message is refused with, or nil.
func (d Decision) reply(a *Authenticity) *reply {
	switch {
	case d.Deferred:
		return errUndecided
	case d.Disposition == dmarc.PolicyReject:
		text := "Refused by the policy of " + a.DMARC.Domain +
			" (DMARC): neither SPF nor DKIM passes for that domain"
		if a.SPF.Explanation != "" {
			text += "; it says: " + a.SPF.Explanation
		}
		return answer(550, 5, 7, 1, text[:min(len(text), maxReplyText)])
	}
	return nil
}

// maxReplyText keeps a reply within a line (RFC 5321 section 4.5.3.1.5).
const maxReplyText = 480

// verifySender checks who sent a message from another server, records the result in m, and applies
// the sender's DMARC policy. The reply is nil unless the message is refused.
func (s *session) verifySender(m *submit.Message, e *Evidence) (*Authenticity, *reply) {
	v, hostname := s.server.cfg.Verification, s.server.cfg.Hostname
	ctx, cancel := context.WithTimeout(s.server.ctx, cmp.Or(v.Time, DefaultVerifyTime))
	defer cancel()
	select {
	case s.server.verifying <- struct{}{}:
		defer func() { <-s.server.verifying }()
	case <-ctx.Done(): // no slot in time: every lookup below fails with a temporary error
	}
	origin := Origin{IP: s.remote, Helo: s.helo, MailFrom: s.sender.Path.Unquoted(), Receiver: hostname}
	a := e.Examine(ctx, v.Resolver, origin, m.Received())
	decision := v.decide(ctx, a, s.server.log)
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
