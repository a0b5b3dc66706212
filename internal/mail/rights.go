package mail

import (
	"context"

	"trivet/internal/mail/acl"
	"trivet/storage"
)

// The rights of package acl together with those to read, which every operation here needs.
const (
	MayRead   = storage.RightLookup + storage.RightRead
	MayWrite  = MayRead + acl.Label
	MayRemove = MayRead + acl.Remove
	MayEdit   = MayRemove + acl.Label + acl.MarkSeen + acl.Add
)

// authorize returns a mailbox in which the user has the rights that an operation needs.
func (u *User) authorize(
	ctx context.Context, id int64, need storage.Rights,
) (storage.Mailbox, error) {
	b, err := u.store.MailboxByID(ctx, id)
	if isNotFound(err) {
		return storage.Mailbox{}, ErrNoMailbox
	}
	if err != nil || b.AccountID == u.Account.ID {
		return b, err
	}
	rights, err := u.store.RightsOf(ctx, id, u.Account.Address)
	switch {
	case err != nil:
		return storage.Mailbox{}, err
	case !rights.Has(MayRead):
		return storage.Mailbox{}, ErrNoMailbox
	case !rights.Has(need):
		return storage.Mailbox{}, ErrDenied
	}
	return b, nil
}

// authorizeAll checks every selection before the caller changes any, and returns the id of the
// account that owns each.
func (u *User) authorizeAll(
	ctx context.Context, selections []Selection, need storage.Rights,
) ([]int64, error) {
	owners := make([]int64, len(selections))
	for i, s := range selections {
		b, err := u.authorize(ctx, s.Mailbox, need)
		if err != nil {
			return nil, err
		}
		owners[i] = b.AccountID
	}
	return owners, nil
}
