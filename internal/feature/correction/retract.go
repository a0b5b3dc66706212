package correction

import (
	"context"
	"slices"

	"trivet/internal/feature/correction/state"
	"trivet/storage"
	"trivet/storage/mailbox"
)

// Retraction is a move that takes back a mistaken one.
type Retraction struct {
	User     storage.Account
	From, To int64 // mailboxes
	// Messages returns the ids of the contents to move.
	Messages func() ([]int64, error)
	// Move checks the user's rights, and moves them.
	Move func() error
}

// Retract moves messages back so that neither move leaves a correction.
func (s Service) Retract(ctx context.Context, r Retraction) error {
	account, mistake, err := s.mistakeOf(ctx, r)
	if err != nil && storage.KindOf(err) != storage.KindNotFound {
		return err
	}
	if account == 0 {
		return r.Move()
	}
	messages, err := r.Messages()
	if err != nil {
		return err
	}
	earlier, err := s.before(ctx, account, messages[max(0, len(messages)-state.MaxMarks):], mistake)
	if err != nil {
		return err
	}
	if err := r.Move(); err != nil {
		return err
	}
	return s.restore(context.WithoutCancel(ctx), account, earlier)
}

// mistakeOf returns the account whose Junk the messages enter or leave, or 0, and the cause of the
// corrections that the mistaken move has made, if any.
func (s Service) mistakeOf(ctx context.Context, r Retraction) (int64, state.Cause, error) {
	from, err := s.Store.MailboxByID(ctx, r.From)
	if err != nil {
		return 0, "", err
	}
	to, err := s.Store.MailboxByID(ctx, r.To)
	if err != nil {
		return 0, "", err
	}

	mistake := state.CauseOfMove(mailbox.Transferred{Source: to, Dest: from})
	back := state.CauseOfMove(mailbox.Transferred{Source: from, Dest: to})
	if mistake == "" && back == "" {
		return 0, "", nil
	}

	if corrects, err := s.mayCorrect(ctx, r.User, from.AccountID); !corrects {
		return 0, "", err
	}
	return from.AccountID, mistake, nil
}

// mayCorrect reports whether a user's moves correct the filter of owner.
func (s Service) mayCorrect(ctx context.Context, user storage.Account, owner int64) (bool, error) {
	if user.ID == owner {
		return true, nil
	}

	inbox, err := s.Store.Mailbox(ctx, owner, storage.Inbox)
	if err != nil {
		return false, err
	}
	rights, err := s.Store.RightsOf(ctx, inbox.ID, user.Address)
	return rights.Has(storage.RightWrite) || rights.Has(storage.RightMark), err
}

// before returns, by sender, the corrections that held before a mistaken move of messages.
func (s Service) before(
	ctx context.Context, account int64, messages []int64, mistake state.Cause,
) (map[string][]state.Correction, error) {
	if err := s.Settle(ctx, account); err != nil {
		return nil, err
	}

	bySender := map[string][]state.Correction{}
	for _, id := range messages {
		m, err := s.read(ctx, id)
		if err != nil {
			return nil, err
		}
		if m != nil {
			bySender[senderOf(m)] = append(bySender[senderOf(m)], correctionsOf(m, mistake, 0)...)
		}
	}

	for address, made := range bySender {
		earlier, err := s.without(ctx, account, address, made)
		if err != nil {
			return nil, err
		}
		bySender[address] = earlier
	}
	return bySender, nil
}

// without returns the corrections that a sender would have if some, given without their time, had not
// been made.
func (s Service) without(
	ctx context.Context, account int64, address string, made []state.Correction,
) (all []state.Correction, _ error) {
	known, err := s.Store.Corrections.Sender(ctx, account, address)
	if err != nil {
		return nil, err
	}

	for _, c := range known.Corrections {
		if !slices.Contains(made, state.Correction{Address: address, Origin: c.Origin, Cause: c.Cause}) {
			all = append(all, c)
			continue
		}

		replaced, err := s.Store.Corrections.Replaced(ctx, account, c)
		if err != nil {
			return nil, err
		}
		all = append(all, replaced...)
	}
	return all, nil
}

// restore replaces the corrections of some senders.
func (s Service) restore(ctx context.Context, account int64, bySender map[string][]state.Correction) error {
	if err := s.Settle(ctx, account); err != nil {
		return err
	}
	for address, all := range bySender {
		known, err := s.Store.Corrections.Sender(ctx, account, address)
		if err == nil && len(known.Corrections) > 0 {
			err = s.Store.Corrections.Undo(ctx, account, address, "")
		}
		if err != nil {
			return err
		}
		if err := s.Store.Corrections.Add(ctx, account, all); err != nil {
			return err
		}
	}
	return nil
}
