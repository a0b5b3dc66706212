package submit

import (
	"context"
	"slices"
	"strconv"

	"trivet/internal/mail/envelope"
	"trivet/internal/mail/route"
)

// hasMask reports whether the sender has written to a masked address.
func (t *Transaction) hasMask() bool {
	return slices.ContainsFunc(t.recipients, func(r Recipient) bool { return r.Target.Route.Masked() })
}

// hides reports whether an account is behind a masked address that the sender has written to.
func (t *Transaction) hides(account int64) bool {
	return slices.ContainsFunc(t.recipients, func(r Recipient) bool {
		return r.Target.Route.Masked() && slices.ContainsFunc(r.Target.Route, func(s route.Step) bool { return s.Account == account })
	})
}

// keepMask makes a masked author the sender too. Mail programs put the account's address there.
func (t *Transaction) keepMask(ctx context.Context, h *parsedHeader) error {
	author, valid := envelope.ParseAddress(h.from[0])
	if !valid || h.from[0] == t.source.User.Address {
		return nil
	}

	to, err := t.service.cfg.Store.Resolve(ctx, h.from[0])
	if err != nil || !to.Route.Masked() {
		return err
	}

	h.replaceSender(h.from[0])
	if !t.sender.Path.IsNull() {
		t.sender.Path = author
	}
	return nil
}

// maskedCopies moves each account behind a masked address from c to a copy of its own. That names the address,
// so that even a blind copy is answered from it, and does not name the account.
func (t *Transaction) maskedCopies(c *messageCopy) (all []messageCopy) {
	if !t.hasMask() {
		return nil
	}

	for _, account := range slices.Compact(slices.Sorted(slices.Values(c.accounts))) {
		if !t.hides(account) {
			continue
		}

		own := messageCopy{sender: c.sender, accounts: []int64{account}, edit: " masked for " + strconv.FormatInt(account, 10)}
		for _, written := range t.writtenFor(account) {
			own.addressee = append(own.addressee, "X-Original-To: "+written+crlf...)
		}
		all = append(all, own)
	}

	c.accounts = slices.DeleteFunc(c.accounts, t.hides)
	c.addressee = nil
	return all
}
