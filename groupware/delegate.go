package groupware

import (
	"cmp"
	"context"
	"slices"

	"trivet/format/calendar"
	"trivet/storage"
	"trivet/storage/collection"
)

// InMailbox returns whose meeting a message in an account's mailbox is about. That is the account if the user
// may send as it, unless the user has added the meeting to their own calendar uninvited.
// open reports whether the user may change the event in the calendar of party.
func (u *User) InMailbox(ctx context.Context, account int64, message *calendar.Calendar) (party storage.Account, open bool, _ error) {
	delegators, err := u.service.cfg.Store.MailDelegators(ctx, u.Account.ID)
	i := slices.IndexFunc(delegators, func(c storage.Colleague) bool { return c.ID == account })
	if err != nil || i < 0 {
		return u.Account, true, err
	}

	t := &transaction{people: u.service.newPeople(ctx)}
	owner := t.party(delegators[i].Address).account
	own, err := t.copies(ctx, u.Account.ID, message.Main().Text("UID"))
	if err := cmp.Or(err, t.err); err != nil {
		return party, false, err
	}
	if len(own) > 0 && !t.involves(message, u.Account.Address) {
		return u.Account, true, nil
	}

	at, err := t.copyOf(owner, message)
	if err != nil {
		return party, false, err
	}

	c, err := u.need(ctx, at.in.ID, collection.Write)
	if permanent(err) {
		return owner, false, nil
	}
	return owner, err == nil && !c.Conceals(at.Object), err
}

// involves reports whether somebody organizes a meeting, or is invited by name or in a group.
func (t *transaction) involves(c *calendar.Calendar, who string) bool {
	return t.Organizer(c) == who || t.invites(t.addressedTo(c, who), who)
}
