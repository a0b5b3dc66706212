package submit

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"trivet/internal/mail/envelope"
	"trivet/internal/mail/held"
	"trivet/internal/mail/route"
	"trivet/spam"
	"trivet/spf"
	"trivet/spf/dmarc"
	"trivet/storage"
)

// forwarders returns, for each external recipient of a copy, the hosted addresses that lead directly to it.
func (c *messageCopy) forwarders() map[string][]string {
	if len(c.external) == 0 {
		return nil
	}

	all := map[string][]string{}
	for _, step := range c.route {
		for _, target := range step.Remote {
			all[target] = append(all[target], step.Address)
		}
	}
	return all
}

// verdict returns the verdict for an account, or else for an address that passes the message on. It is
// zero if there is none, as for a user's message.
func (m *Message) verdict(to spam.Recipient) spam.Verdict {
	for i := range m.Spam.Verdicts {
		if r := m.Spam.Verdicts[i].Recipient; r == to || to.Account != 0 && r.Account == to.Account {
			return m.Spam.Verdicts[i]
		}
	}
	return spam.Verdict{}
}

// isJunkFor reports whether the message is junk for an account.
func (m *Message) isJunkFor(account int64) bool {
	return m.authentication().Quarantine || m.verdict(spam.Recipient{Account: account}).Action != spam.Accept
}

// isWanted reports whether the message has no virus and any verdict accepts it.
func (m *Message) isWanted() bool {
	return !m.infected() && slices.ContainsFunc(m.Spam.Verdicts, func(v spam.Verdict) bool { return v.Action == spam.Accept })
}

// isWantedBy reports whether an account on a route wants the message, even if it only forwards it.
func (m *Message) isWantedBy(account int64, r route.Route) bool {
	return !m.isJunkFor(account) && !slices.ContainsFunc(r, func(s route.Step) bool {
		return s.Account == account && m.verdict(spam.Recipient{Address: s.Address}).Action != spam.Accept
	})
}

// probability returns the probability of spam that an account's script sees. It is 0 without a reason.
func (m *Message) probability(account int64) float64 {
	v := m.verdict(spam.Recipient{Account: account})
	if len(v.Reasons) == 0 && v.Action == spam.Accept {
		return 0
	}
	return v.Probability
}

// infected reports whether the message has a virus, which all verdicts agree on.
func (m *Message) infected() bool { return len(m.Spam.Verdicts) > 0 && m.Spam.Verdicts[0].Infected() }

// judgeRedirected adds the verdicts for those whom only a redirected copy reaches. Somebody has accepted
// the message, so it can at worst be junk for them.
func (m *Message) judgeRedirected(ctx context.Context, c *messageCopy) {
	if len(c.redirectors) == 0 || len(m.Spam.Verdicts) == 0 {
		return
	}

	addresses := map[int64]string{}
	for _, step := range c.route {
		addresses[step.Account] = step.Address
	}
	missing := slices.DeleteFunc(spamRecipients(addresses, *c), func(r spam.Recipient) bool { return m.verdict(r).Recipient == r })

	for _, v := range m.Spam.Verdicts[0].For(ctx, missing) {
		v.Action = min(v.Action, spam.Junk)
		m.Spam.Verdicts = append(m.Spam.Verdicts, v)
	}
}

// applyVerdicts applies the verdicts to the external recipients of a copy, before it is signed and
// stored. A recipient is held if the message has a virus, or if all addresses that forward to it hold
// the message back as junk. Unless the copy is for a group, a forged sender gets no bounce.
func (m *Message) applyVerdicts(c *messageCopy, sender envelope.Path) {
	forwarders := c.forwarders()
	holds := map[string]held.Hold{}

	for i := range c.external {
		to := &c.external[i]
		if !c.forGroup && m.isForged(sender) { // the queue keeps what it can neither deliver nor return
			to.Notify = storage.NotifyNever
		}

		by := forwarders[to.Address]
		if !m.infected() && (by == nil || slices.ContainsFunc(by, m.passesOn)) {
			continue
		}

		address := cmp.Or(cmp.Or(by...), to.Address)
		if _, known := holds[address]; !known {
			accounts, _ := c.route.From(address).Ends()
			holds[address] = held.Hold{For: address, Virus: m.infected(), Spare: len(accounts) > 0, Wanted: m.isWanted()}
		}
		to.Hold = holds[address]
	}
}

// passesOn reports whether the verdict lets a hosted address send the message to other servers.
func (m *Message) passesOn(address string) bool {
	v := m.verdict(spam.Recipient{Address: address})
	return v.Action == spam.Accept || !v.HoldJunk
}

// isForged reports whether a bounce to the envelope sender would likely reach somebody who never wrote.
func (m *Message) isForged(sender envelope.Path) bool {
	a := m.authentication()
	ofAuthor := strings.HasSuffix("."+strings.ToLower(sender.Domain), "."+a.DMARC.Organization)
	if a.SPF == spf.Pass || a.DMARC.Result == dmarc.Pass && ofAuthor {
		return false
	}
	return a.SPF == spf.Fail || a.SPF == spf.SoftFail || a.DMARC.Result == dmarc.Fail
}

// addRoute gives a delivery the route of the message, with the verdicts of the addresses that only pass
// it on. Their inbox tables follow those.
func (m *Message) addRoute(d *storage.Delivery) {
	var wanted []string
	junk := false
	for _, v := range m.Spam.Verdicts {
		switch {
		case v.Recipient.Account != 0:
		case v.Action == spam.Accept:
			wanted = append(wanted, v.Recipient.Address)
		default:
			junk = true
		}
	}

	d.Route = route.Join(m.routes...)
	if junk {
		d.Route = d.Route.Marked(wanted)
		d.Verdicts = append(d.Verdicts, storage.SpamVerdict{Junk: true})
	}
}

var errUnscanned = refuse(451, 3, 0, "A required check of the message did not answer: the virus scanner; try again later")

// scanSubmitted refuses a user's message that has a virus. Other mail is scanned with its verdict.
func (t *Transaction) scanSubmitted(ctx context.Context, m *Message) error {
	scanner := t.service.cfg.Scanner
	if scanner == nil || !t.fromUser() {
		return nil
	}

	header := slices.Concat(m.header, []byte(m.separator))
	reasons, err := scanner.Check(ctx, &spam.Message{ID: t.id, Header: header, Structure: m.structure,
		Raw: headerAndBody{header, m.spool, m.bodyOffset}})

	for _, r := range reasons {
		if r.Name == "virus" {
			return refuse(550, 7, 1, "Message has a virus: "+Printable(r.Text))
		}
	}
	if errors.Is(err, spam.ErrTemporary) && !t.alert {
		return errUnscanned.WithCause(err)
	}
	if err != nil {
		t.service.cfg.Logger.Warn("message sent without a virus scan", "id", t.id, "error", err)
	}
	return nil
}
