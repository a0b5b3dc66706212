package mail

import (
	"context"
	"slices"
	"time"

	"trivet/internal/base/work"
	"trivet/storage"
)

// SnoozedMailbox is the name of the mailbox in which snoozed messages wait, where IMAP clients
// can see them.
const SnoozedMailbox = "Snoozed"

// Snooze moves messages of the user's own into [SnoozedMailbox]. At the given time they return to
// the inbox, unread. Messages that are snoozed already only get the new time.
func (u *User) Snooze(
	ctx context.Context, until time.Time, selections ...Selection,
) ([]Moved, error) {
	owners, err := u.authorizeAll(ctx, selections, MayRemove)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(owners, func(owner int64) bool { return owner != u.Account.ID }) {
		return nil, ErrDenied
	}
	dest, err := u.EnsureMailbox(ctx, SnoozedMailbox)
	if err != nil {
		return nil, err
	}
	// The time is recorded before the move, so that no failure leaves a message waiting for ever.
	for _, s := range selections {
		ids, err := u.service.contentIDs(ctx, s)
		if err != nil {
			return nil, err
		}
		for batch := range slices.Chunk(ids, batchSize) {
			snooze := storage.Snooze{Mailbox: dest, Messages: batch, Due: until}
			if err := u.store.SetSnooze(ctx, snooze); err != nil {
				return nil, err
			}
		}
	}
	return u.Move(ctx, dest, selections...)
}

// SnoozeTimes returns when snoozed messages of a mailbox return, by the ids of their contents.
func (u *User) SnoozeTimes(
	ctx context.Context, mailbox int64, contents []int64,
) (map[int64]time.Time, error) {
	if _, err := u.authorize(ctx, mailbox, MayRead); err != nil {
		return nil, err
	}
	snoozes, err := u.store.Snoozes(ctx, mailbox, contents)
	times := map[int64]time.Time{}
	for _, snooze := range snoozes {
		for _, id := range snooze.Messages {
			times[id] = snooze.Due
		}
	}
	return times, err
}

// wakeDue returns the messages whose snooze has ended. The next leader can repeat every step.
func (s *Service) wakeDue(ctx context.Context) error {
	due, err := s.store.DueSnoozes(ctx, s.now(), batchSize)
	if err != nil {
		return err
	}
	return work.All(ctx, due, func(ctx context.Context, snooze storage.Snooze) error {
		if err := ignoreNotFound(s.wake(ctx, snooze)); err != nil {
			return err
		}
		return s.store.EndSnooze(ctx, snooze)
	})
}

func (s *Service) wake(ctx context.Context, snooze storage.Snooze) error {
	b, err := s.store.MailboxByID(ctx, snooze.Mailbox)
	if err != nil {
		return err
	}
	inbox, err := s.store.Mailbox(ctx, b.AccountID, storage.Inbox)
	if err != nil {
		return err
	}
	uids, err := s.store.LocateMessages(ctx, b.ID, snooze.Messages)
	if err != nil || len(uids) == 0 {
		return err
	}
	waiting := Selection{b.ID, uids}
	if err := s.changeFlags(ctx, waiting, RemoveFlags(storage.FlagSeen)); err != nil {
		return err
	}
	if err := s.recordReturn(ctx, b.AccountID, waiting); err != nil {
		s.log.Warn("snoozed messages return at their old place", "account", b.AccountID, "error", err)
	}
	_, err = s.move(ctx, waiting, inbox.ID)
	return err
}
