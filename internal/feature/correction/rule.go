package correction

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"trivet/internal/base/textutil"
	"trivet/internal/feature/correction/state"
	"trivet/internal/mail/mailtrace"
	"trivet/spam"
	"trivet/spam/threat"
	"trivet/storage"
)

// Decide implements [spam.Lists]. A rule overrules corrections, except that a user's Junk overrules what
// an administrator has allowed.
func (s Service) Decide(ctx context.Context, m *spam.Message, to spam.Recipient, p spam.Policy) ([]spam.Reason, error) {
	rule, err := s.ruleFor(ctx, m, to.Address, isConfirmed)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", spam.ErrTemporary, err)
	}

	final := rule.Action != "" && (rule.Action != state.Allow || rule.Scope == to.Address)
	if final || p.Off {
		return reasonsOf(rule), nil
	}

	corrected, err := s.corrected(ctx, m, to)
	if err == nil && len(corrected) == 0 && rule.Action == "" && !isConfirmed(m) {
		return s.unconfirmed(ctx, m, to.Address)
	}
	if len(corrected) == 0 || corrected[0].Name == spam.ReasonBlocked && p.Junk >= 1 {
		return reasonsOf(rule), err
	}
	return corrected, err
}

// unconfirmed returns a reason without points if a rule would allow m, had its author been confirmed.
func (s Service) unconfirmed(ctx context.Context, m *spam.Message, address string) ([]spam.Reason, error) {
	rule, err := s.ruleFor(ctx, m, address, func(m *spam.Message) bool { return len(m.Author) == 1 })
	if rule.Action != state.Allow {
		return nil, err
	}

	text := reasonsOf(rule)[0].Text + ", but neither SPF nor DKIM confirms that sender, so this may be forged; " +
		"if it is genuine, ask the sender to correct those records, or mark it as not spam"
	return []spam.Reason{{Name: mailtrace.ReasonUnconfirmed, Text: text}}, nil
}

// corrected is like [Service.CheckFor]. An alias or a group also passes on the senders whom its keeper has
// rescued from Junk. The keeper's blocks do not count, since the mail is for others.
func (s Service) corrected(ctx context.Context, m *spam.Message, to spam.Recipient) ([]spam.Reason, error) {
	if to.Account != 0 || to.Address == "" {
		return s.CheckFor(ctx, m, to)
	}

	keepers, err := s.Store.Keepers(ctx, to.Address)
	if err != nil || len(keepers) == 0 {
		return nil, err
	}

	reasons, err := s.CheckFor(ctx, m, spam.Recipient{Account: keepers[0].ID, Address: to.Address})
	return slices.DeleteFunc(reasons, func(r spam.Reason) bool { return r.Name != spam.ReasonAllowed }), err
}

// ruleFor returns the rule of the narrowest scope that has one for a message, or the zero Rule. An
// account cannot lift a rejection.
func (s Service) ruleFor(ctx context.Context, m *spam.Message, address string, confirmed confirmation) (state.Rule, error) {
	var found [3]state.Rule
	for i, scope := range [...]string{address, textutil.DomainOf(address), state.Server} {
		rules, err := s.Store.Corrections.Rules(ctx, scope)
		if err != nil {
			return state.Rule{}, err
		}
		found[i] = matchRule(m, rules, confirmed)
	}

	wider := cmp.Or(found[1], found[2])
	if wider.Action == state.Reject {
		return wider, nil
	}
	return cmp.Or(found[0], wider), nil
}

// matchRule returns the most specific rule of one scope for a message, or the zero Rule. Any address that
// the message gives for its sender can block it, but only a confirmed author can allow it.
func matchRule(m *spam.Message, rules map[string]state.Rule, confirmed confirmation) state.Rule {
	if len(rules) == 0 {
		return state.Rule{}
	}

	var addresses []string
	for _, a := range m.Author {
		addresses = append(addresses, a.Addr())
	}

	for i, address := range append(addresses, m.MailFrom) {
		for _, name := range namesOf(address) {
			if r, listed := rules[name]; listed && (r.Action != state.Allow || i == 0 && confirmed(m)) {
				return r
			}
		}
	}
	return state.Rule{}
}

// namesOf returns the names under which rules can list an address, the most specific first.
func namesOf(address string) []string {
	at := strings.LastIndexByte(address, '@')
	if at < 0 {
		return nil
	}

	domain := asciiDomain(address[at+1:])
	address = strings.ToLower(address[:at+1]) + domain

	names := []string{address, untagged(address)}
	for ; domain != ""; _, domain, _ = strings.Cut(domain, ".") {
		names = append(names, domain)
	}
	return names
}

// asciiDomain returns the canonical form of a domain, or the end of an invalid one in lower case.
func asciiDomain(domain string) string {
	domain = strings.TrimRight(domain[max(0, len(domain)-storage.MaxReputationName):], ".")
	if canonical, err := storage.CanonicalDomain(domain); err == nil {
		return canonical
	}
	return strings.ToLower(domain)
}

// confirmation reports whether a rule may allow the author of a message.
type confirmation func(*spam.Message) bool

// isConfirmed reports whether the domain of a message's only author stands behind it.
func isConfirmed(m *spam.Message) bool {
	if len(m.Author) != 1 || m.Author[0].Host == "" {
		return false
	}

	domain := asciiDomain(m.Author[0].Host)
	sentForIt := m.SPF == "pass" && m.DMARC != "fail" &&
		threat.Organization(asciiDomain(textutil.DomainOf(m.MailFrom))) == threat.Organization(domain)
	return m.Domain == domain || m.Sealer != "" || sentForIt
}

// reasonsOf returns the reason that a rule gives, or none for the zero Rule.
func reasonsOf(r state.Rule) []spam.Reason {
	if r.Action == "" {
		return nil
	}

	owner := r.Scope
	if owner == state.Server {
		owner = "this server"
	}
	return []spam.Reason{{Name: ruleReasons[r.Action], Text: fmt.Sprintf("the list of %s %ss %s", owner, r.Action, r.Sender)}}
}

var ruleReasons = map[state.Action]string{
	state.Allow: spam.ReasonAllowed, state.Block: spam.ReasonBlocked, state.Reject: spam.ReasonRejected,
}
