package submit

import (
	"cmp"
	"slices"

	"trivet/internal/mail/held"
	"trivet/internal/mail/route"
	"trivet/spam"
	"trivet/storage"
)

// Verdicts are those on one message. A user's message has none.
type Verdicts []spam.Verdict

// forwardersOf returns whose verdicts decide whether a message goes on to some remote addresses of a route.
// An account's forward follows the verdict for the account, so that is among them.
func forwardersOf(way route.Route, remote []storage.OutboundRecipient) (all []spam.Recipient) {
	if len(remote) == 0 {
		return nil
	}

	wanted := map[string]bool{}
	forwarders := way.Forwarders()
	for _, to := range remote {
		for _, address := range forwarders[to.Address] {
			wanted[address] = true
		}
	}

	for _, step := range way {
		if !wanted[step.Address] {
			continue
		}

		delete(wanted, step.Address)
		if step.Account != 0 {
			all = append(all, spam.Recipient{Account: step.Account, Address: step.Address})
		}
		all = append(all, spam.Recipient{Address: step.Address})
	}
	return all
}

// hold holds a remote recipient if the message has a virus, or if all its forwarders on a route hold the
// message back as junk. None does that has a reader among the accounts in wanting. It marks other junk.
// stored says whether any mailbox gets the message.
func (all Verdicts) hold(remote []storage.OutboundRecipient, way route.Route, stored bool, wanting map[int64]bool) {
	forwarders := way.Forwarders()
	holds := map[string]held.Hold{}
	wanted := !all.infected() && (len(all) == 0 || slices.ContainsFunc(all, func(v spam.Verdict) bool { return v.Action == spam.Accept }))

	passing := map[string]bool{}
	passesOn := func(address string) bool {
		if _, known := passing[address]; !known {
			passing[address] = all.passesOn(address) || len(wanting) > 0 &&
				slices.ContainsFunc(way.Readers(address), func(s route.Step) bool { return wanting[s.Account] && !s.Disabled })
		}
		return passing[address]
	}

	for i := range remote {
		to := &remote[i]
		by := forwarders[to.Address]
		if to.Refusal != "" || !all.infected() && (by == nil || slices.ContainsFunc(by, passesOn)) {
			to.Junk = !wanted
			continue
		}

		address := cmp.Or(cmp.Or(by...), to.Address)
		if _, known := holds[address]; !known {
			accounts, _ := way.From(address).Ends()
			holds[address] = held.Hold{For: address, Virus: all.infected(), Spare: len(accounts) > 0, Wanted: wanted, Stored: stored}
		}
		to.Hold = holds[address]
	}
}

// of returns the verdict for an account, or else for an address that passes the message on, or zero.
func (all Verdicts) of(to spam.Recipient) spam.Verdict {
	for i := range all {
		if r := all[i].Recipient; r == to || to.Account != 0 && r.Account == to.Account {
			return all[i]
		}
	}
	return spam.Verdict{}
}

// infected reports whether the message has a virus, which all verdicts agree on.
func (all Verdicts) infected() bool { return len(all) > 0 && all[0].Infected() }

// passesOn reports whether a hosted address may send the message to other servers.
func (all Verdicts) passesOn(address string) bool {
	v := all.of(spam.Recipient{Address: address})
	return v.Action == spam.Accept || !v.HoldJunk
}
