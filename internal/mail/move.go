package mail

import (
	"context"
	"slices"

	"trivet/internal/mail/acl"
	"trivet/internal/mail/guest"
	"trivet/storage"
)

// Moved records a move. Moving To into the mailbox From undoes it.
type Moved struct {
	From int64
	To   Selection
	// Unscheduled lists the moved drafts that waited to be sent. [User.Reschedule] undoes that.
	Unscheduled []Unscheduled
}

// Move moves messages into a mailbox, and skips those that are there already. It moves nothing if
// the user lacks a right. After any other error, the result lists the moves that took place.
func (u *User) Move(ctx context.Context, dest int64, selections ...Selection) ([]Moved, error) {
	return u.move(ctx, selections, func(int64) (int64, error) { return dest, nil })
}

// MoveToUse is Move into the mailbox with a special use, or [UseInbox]. Shared mail stays within
// the mailboxes of its owner. Only a missing mailbox of the user's own is created.
func (u *User) MoveToUse(
	ctx context.Context, use storage.SpecialUse, selections ...Selection,
) ([]Moved, error) {
	return u.move(ctx, selections, func(owner int64) (int64, error) {
		if owner == u.Account.ID {
			return u.service.ensureSpecial(ctx, owner, use)
		}
		visible, err := u.Mailboxes(ctx)
		dest := visible.ByUse(owner, use)
		if err == nil && dest.ID == 0 {
			err = ErrDenied
		}
		return dest.ID, err
	})
}

// move checks all sources and destinations, and then moves.
func (u *User) move(
	ctx context.Context, selections []Selection, destination func(owner int64) (int64, error),
) (moves []Moved, err error) {
	owners, err := u.authorizeAll(ctx, selections, MayRemove)
	if err != nil {
		return nil, err
	}
	dests := map[int64]int64{} // by owner
	for _, owner := range owners {
		if dests[owner] != 0 {
			continue
		}
		if dests[owner], err = destination(owner); err != nil {
			return nil, err
		}
		if _, err := u.authorize(ctx, dests[owner], acl.Add); err != nil {
			return nil, err
		}
	}
	for i, s := range selections {
		moved, err := u.moveFrom(guest.With(ctx, u.Account.ID, owners[i]), s, dests[owners[i]])
		if len(moved.To.UIDs) > 0 {
			moves = append(moves, moved)
		}
		if err != nil {
			return moves, err
		}
	}
	return moves, nil
}

// moveFrom moves messages of one mailbox, and takes them out of the user's outbox.
func (u *User) moveFrom(ctx context.Context, s Selection, dest int64) (Moved, error) {
	waiting, err := u.scheduledAmong(ctx, s)
	if err != nil {
		return Moved{}, err
	}

	moved := Moved{From: s.Mailbox}
	moved.To, err = u.service.move(ctx, s, dest)
	if err != nil || len(moved.To.UIDs) == 0 {
		return moved, err
	}

	moved.Unscheduled, err = u.unschedule(ctx, waiting)
	return moved, err
}

// Delete deletes messages permanently, and returns how many it deleted.
func (u *User) Delete(ctx context.Context, selections ...Selection) (deleted int, err error) {
	if _, err := u.authorizeAll(ctx, selections, MayRemove); err != nil {
		return 0, err
	}
	for _, s := range selections {
		if err := s.inBatches(func(uids []storage.Range) error {
			mark := storage.FlagChange{UIDs: uids, Op: storage.FlagsAdd,
				Flags: storage.FlagDeleted | storage.FlagSeen}
			if _, err := u.store.StoreFlags(ctx, s.Mailbox, mark); err != nil {
				return err
			}
			expunged, err := u.store.Expunge(ctx, s.Mailbox, uids)
			deleted += len(expunged)
			return err
		}); err != nil {
			return deleted, err
		}
	}
	return deleted, nil
}

// Empty permanently deletes the messages of a Trash or Junk mailbox, and returns how many it deleted.
// Unless nextUID is 0, it leaves those from that UID on. Any other mailbox gives [ErrNoMailbox].
func (u *User) Empty(ctx context.Context, mailbox int64, nextUID uint32) (int, error) {
	b, err := u.authorize(ctx, mailbox, MayRemove)
	if err != nil {
		return 0, err
	}
	if b.SpecialUse != storage.UseTrash && b.SpecialUse != storage.UseJunk {
		return 0, ErrNoMailbox
	}
	all, err := u.service.selectAll(ctx, mailbox)
	if err != nil {
		return 0, err
	}
	if nextUID != 0 {
		seen, _ := slices.BinarySearch(all.UIDs, nextUID)
		all.UIDs = all.UIDs[:seen]
	}
	return u.Delete(ctx, all)
}

// move returns the moved messages at their new place.
func (s *Service) move(ctx context.Context, from Selection, dest int64) (Selection, error) {
	to := Selection{Mailbox: dest}
	if from.Mailbox == dest {
		return to, nil
	}
	err := from.inBatches(func(uids []storage.Range) error {
		moved, err := s.store.Move(ctx, from.Mailbox, uids, dest)
		to.UIDs = append(to.UIDs, moved.Dest...)
		return err
	})
	return to, err
}
