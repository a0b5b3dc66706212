package correction

import (
	"context"
	"slices"

	"trivet/internal/feature/correction/state"
	"trivet/spam"
	"trivet/storage"
)

// Retraction is a move that takes back a mistaken one.
type Retraction struct {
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
	switch inJunk := from.SpecialUse == storage.UseJunk; {
	case err != nil || from.AccountID != to.AccountID || inJunk == (to.SpecialUse == storage.UseJunk):
		return 0, "", err
	case inJunk:
		return from.AccountID, state.Junk, nil
	case from.SpecialUse == storage.UseTrash:
		return from.AccountID, "", nil
	}
	return from.AccountID, state.NotJunk, nil
}

// before returns, by sender, the corrections that held before a mistaken move of messages.
func (s Service) before(
	ctx context.Context, account int64, messages []int64, mistake state.Cause,
) (map[string][]state.Correction, error) {
	if err := s.Settle(ctx, account); err != nil {
		return nil, err
	}
	earlier := map[string][]state.Correction{}
	mistaken := map[state.Correction]bool{}
	for _, id := range messages {
		made, replaced, err := s.effectOf(ctx, account, id, mistake)
		if err != nil {
			return nil, err
		}
		for _, c := range made {
			mistaken[c] = true
		}
		if len(made) > 0 {
			earlier[made[0].Address] = append(earlier[made[0].Address], replaced...)
		}
	}
	for address, replaced := range earlier {
		known, err := s.Store.Corrections.Sender(ctx, account, address)
		if err != nil {
			return nil, err
		}
		others := slices.DeleteFunc(slices.Clone(known.Corrections), func(c state.Correction) bool {
			c.At = 0
			return mistaken[c]
		})
		earlier[address] = append(others, replaced...)
	}
	return earlier, nil
}

// effectOf returns the corrections that a move has made for a message, without their time, and those
// that it has replaced. Only the message's verdict still tells of the latter.
func (s Service) effectOf(
	ctx context.Context, account, id int64, cause state.Cause,
) (made, replaced []state.Correction, err error) {
	m, err := s.read(ctx, id)
	if m == nil {
		return nil, nil, err
	}
	made = correctionsFor(m, cause, 0)
	verdict, err := s.Store.SpamVerdict(ctx, id, account)
	if cause == "" || storage.KindOf(err) == storage.KindNotFound {
		return made, nil, nil
	}
	for _, r := range verdict.Reasons {
		switch r.Name {
		case spam.ReasonAllowed:
			replaced = correctionsFor(m, state.NotJunk, s.Now().UnixMilli())
		case spam.ReasonBlocked:
			replaced = correctionsFor(m, state.Junk, s.Now().UnixMilli())
		}
	}
	return made, replaced, err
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
