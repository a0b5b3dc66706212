package submit

import (
	"context"
	"slices"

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
