package mail

import (
	"context"
	"fmt"

	"trivet/rule"
	"trivet/storage"
)

// ruleBatch is the messages for which rules have the same outcome.
type ruleBatch struct {
	rule.Outcome
	Selection
}

// ApplyRules runs rules on the messages in one of the user's own mailboxes, and returns how many
// matched. It flags and moves messages, but forwards none.
func (u *User) ApplyRules(
	ctx context.Context, mailbox int64, rules []rule.Rule,
) (matched int, moves []Moved, err error) {
	if _, err := u.OwnMailbox(ctx, mailbox); err != nil {
		return 0, nil, err
	}
	batches, err := u.service.evaluateRules(ctx, u.Account.ID, mailbox, rules)
	if err != nil {
		return 0, nil, err
	}
	for _, b := range batches {
		moved, err := u.applyOutcome(ctx, b.Outcome, b.Selection)
		matched, moves = matched+len(b.UIDs), append(moves, moved...)
		if err != nil {
			return matched, moves, err
		}
	}
	return matched, moves, nil
}

func (u *User) applyOutcome(ctx context.Context, o rule.Outcome, s Selection) ([]Moved, error) {
	change := AddFlags(0, o.Labels...)
	if o.Flagged {
		change.Flags |= storage.FlagFlagged
	}
	if o.Seen {
		change.Flags |= storage.FlagSeen
	}
	switch err := u.ChangeFlags(ctx, change, s); {
	case err != nil:
		return nil, err
	case o.Trash:
		return u.MoveToUse(ctx, storage.UseTrash, s)
	case o.Mailbox != 0:
		return u.Move(ctx, o.Mailbox, s)
	}
	return nil, nil
}

func (s *Service) evaluateRules(
	ctx context.Context, owner, mailbox int64, rules []rule.Rule,
) (batches []*ruleBatch, err error) {
	all, err := s.selectAll(ctx, mailbox)
	if err != nil {
		return nil, err
	}
	byOutcome := map[string]*ruleBatch{}
	err = s.scan(ctx, all, summaryFields, func(m Message) (err error) {
		outcome := rule.Run(rules, &rule.Message{Envelope: m.ParseEnvelope(), Size: m.Size,
			Header: func() (header []byte) {
				header, err = s.header(ctx, owner, m)
				return header
			}})
		if err != nil || !outcome.Matched {
			return ignoreNotFound(err)
		}
		key := fmt.Sprint(outcome)
		if byOutcome[key] == nil {
			byOutcome[key] = &ruleBatch{outcome, Selection{Mailbox: mailbox}}
			batches = append(batches, byOutcome[key])
		}
		byOutcome[key].UIDs = append(byOutcome[key].UIDs, m.UID)
		return nil
	})
	return batches, err
}

func (s *Service) header(ctx context.Context, owner int64, m Message) ([]byte, error) {
	c, err := s.open(ctx, owner, m)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return c.Header()
}
