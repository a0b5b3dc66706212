package spam

import (
	"context"
	"slices"
)

// findings holds what the checks say about a message for all recipients.
type findings struct {
	filter  *Filter
	message *Message

	scan       []Reason // of the Scanner
	scored     bool     // some recipient's filter is on, so the Checks run
	scores     []Reason // of the Scanner and the Checks
	unanswered bool     // a mandatory check has failed
}

// gather runs the scanner and, if they are needed, the checks.
func (found *findings) gather(ctx context.Context, m *Message) {
	checks := []Check{found.filter.Scanner}
	if found.scored {
		checks = append(checks, found.filter.Checks...)
	}

	reasons, err := found.filter.run(ctx, m, checks)
	found.scan = reasons[0]
	found.scores = slices.Concat(reasons...)
	found.unanswered = err != nil
}

// verdicts returns the verdict for each of m.Recipients, given their policies.
func (found *findings) verdicts(ctx context.Context, m *Message, policies []Policy) []Verdict {
	var opinion func(Recipient) Opinion
	if found.scored {
		opinion = found.filter.opinions(ctx, m)
	}

	all := make([]Verdict, len(policies))
	for i, p := range policies {
		to := m.Recipients[i]
		all[i] = Verdict{Recipient: to, HoldJunk: p.HoldJunk, Unfiltered: p.Off || p.Junk >= 1, findings: found}

		personal := found.personal(ctx, m, to, p)
		if p.Off {
			all[i].settle(p, found.scan, personal, neutral())
			all[i].Action = Accept
		} else {
			o := opinion(to)
			o.Mature = o.Mature && (m.Domain == "" || p.prefersRefusal()) // a proven author can be rescued from Junk
			all[i].settle(p, found.scores, personal, o)
		}
		all[i].decide(p, personal, m.Quarantined)
	}

	for i := range all { // DATA has a single reply
		if found.unanswered && all[i].Action <= Defer {
			all[i].Action = Defer
			all[i].Reply = "A required check of the message did not answer: try again later"
		}
	}
	return all
}

// personal returns the reasons that concern one recipient. It sets found.unanswered if a mandatory
// check fails.
func (found *findings) personal(ctx context.Context, m *Message, to Recipient, p Policy) (all []Reason) {
	f := found.filter
	note := func(reasons []Reason, err error) {
		all = append(all, reasons...)
		if f.logError(m, err) != nil {
			found.unanswered = true
		}
	}

	if !p.Off {
		for _, c := range f.Personal {
			note(c.CheckFor(ctx, m, to))
		}
	}
	if p.Junk >= 1 { // only a list can overrule a policy that never junks
		all = slices.DeleteFunc(all, func(r Reason) bool { return r.Name == ReasonBlocked })
	}

	if f.Lists != nil {
		note(f.Lists(ctx, m, to, p))
	}
	return all
}

// For returns the verdicts on the same message for further recipients, such as the targets of a redirect.
// It records nothing, and needs the message's bytes still to be readable. It returns nil unless v is from
// [Filter.Judge], and is not safe for concurrent use.
func (v Verdict) For(ctx context.Context, recipients []Recipient) []Verdict {
	found := v.findings
	if found == nil || len(recipients) == 0 {
		return nil
	}

	m := *found.message
	m.Recipients = recipients
	m.Trial = true
	if !found.scored {
		found.scored = true
		found.gather(ctx, &m)
	}

	verdicts := found.verdicts(ctx, &m, found.filter.policies(ctx, &m))
	followAccounts(verdicts)
	found.filter.monitor(verdicts)
	return verdicts
}
