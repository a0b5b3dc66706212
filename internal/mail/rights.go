package mail

import (
	"context"

	"trivet/storage"
)

// The sets of rights (RFC 4314) that operations need in a mailbox. An owner has all of them.
const (
	MayRead   = storage.RightLookup + storage.RightRead
	MayWrite  = MayRead + storage.RightWrite // flags, keywords, assignments and notes
	MayRemove = MayRead + storage.RightMark + storage.RightExpunge
	MayEdit   = MayRemove + storage.RightWrite + storage.RightSeen + storage.RightInsert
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

// rightsToChange returns the rights that a change of flags needs (RFC 4314 section 4).
func rightsToChange(c FlagChange) storage.Rights {
	if c.Op == storage.FlagsReplace {
		return MayWrite + storage.RightSeen + storage.RightMark
	}
	need := MayRead
	if c.Flags&storage.FlagSeen != 0 {
		need += storage.RightSeen
	}
	if c.Flags&storage.FlagDeleted != 0 {
		need += storage.RightMark
	}
	if c.Flags&^(storage.FlagSeen|storage.FlagDeleted) != 0 || len(c.Keywords) > 0 {
		need += storage.RightWrite
	}
	return need
}
