package mail

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"trivet/storage"
)

// Unscheduled is a draft that a move has taken out of the outbox.
type Unscheduled struct {
	Content int64
	Entry   storage.Outgoing
}

// scheduledAmong returns the selected messages that wait in the user's outbox.
func (u *User) scheduledAmong(ctx context.Context, s Selection) (waiting []Unscheduled, _ error) {
	entries, err := u.store.Outbox(ctx, u.Account.ID)
	if err != nil {
		return nil, err
	}

	for _, o := range entries {
		if o.Mailbox != s.Mailbox || o.Problem != "" || !slices.Contains(s.UIDs, o.UID) {
			continue
		}
		drafts, err := u.service.messages(ctx, []Ref{{o.Mailbox, o.UID}})
		if err != nil {
			return nil, err
		}
		for _, draft := range drafts {
			waiting = append(waiting, Unscheduled{draft.MessageID, o})
		}
	}
	return waiting, nil
}

// unschedule recalls messages, and returns those whose sending had not begun.
func (u *User) unschedule(ctx context.Context, waiting []Unscheduled) (recalled []Unscheduled, _ error) {
	for _, w := range waiting {
		if _, err := u.Recall(ctx, w.Entry.ID); err == nil {
			recalled = append(recalled, w)
		} else if !errors.Is(err, ErrAlreadySent) {
			return recalled, err
		}
	}
	return recalled, nil
}

// Reschedule submits the draft with a content id again, if it is among some messages. It fills in s.Draft,
// and fails with KindInvalid if s.Due has passed.
func (u *User) Reschedule(ctx context.Context, among []Ref, content int64, s Submission) error {
	if !s.Due.After(u.service.now()) {
		return newError(storage.KindInvalid, "the time for sending has passed; send the draft again")
	}

	messages, err := u.Messages(ctx, among)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(messages, func(m Message) bool { return m.MessageID == content && m.Has(storage.FlagDraft) })
	if i < 0 {
		return ErrNoMessage
	}

	s.Draft = messages[i].Ref()
	_, err = u.Submit(ctx, s)
	return err
}

// ScheduledReply is an answer that waits to be sent.
type ScheduledReply struct {
	Due    time.Time
	Draft  *Message // nil if a colleague has written it
	Author string   // the colleague's name or address

	inReplyTo string
}

// Answers reports whether the reply is to a message.
func (r ScheduledReply) Answers(m Message) bool { return m.ParseEnvelope().MessageID == r.inReplyTo }

// ScheduledReplies returns the user's waiting replies. For a shared mailbox it adds those with which
// colleagues answer its owner's shared mail. mailbox may be 0.
func (u *User) ScheduledReplies(ctx context.Context, mailbox int64) ([]ScheduledReply, error) {
	replies, err := u.service.repliesOf(ctx, u.Account.ID, func(storage.Outgoing) bool { return true })
	if err != nil || mailbox == 0 {
		return replies, err
	}

	colleagues, err := u.colleaguesIn(ctx, mailbox)
	if err != nil || len(colleagues) == 0 {
		return replies, err
	}
	visible, err := u.Mailboxes(ctx)
	if err != nil {
		return nil, err
	}

	answersShared := func(o storage.Outgoing) bool {
		return visible.ByID(o.SourceMailbox).AccountID == visible.ByID(mailbox).AccountID
	}
	for _, colleague := range colleagues {
		theirs, err := u.service.repliesOf(ctx, colleague.ID, answersShared)
		if err != nil {
			return nil, err
		}
		for _, r := range theirs {
			r.Draft, r.Author = nil, cmp.Or(colleague.Name, colleague.Address)
			replies = append(replies, r)
		}
	}
	return replies, nil
}

// repliesOf returns the replies among the wanted entries of an account's outbox.
func (s *Service) repliesOf(
	ctx context.Context, account int64, wanted func(storage.Outgoing) bool,
) (replies []ScheduledReply, _ error) {
	entries, err := s.store.Outbox(ctx, account)
	if err != nil {
		return nil, err
	}

	for _, o := range entries {
		if o.Problem != "" || !wanted(o) {
			continue
		}
		drafts, err := s.messages(ctx, []Ref{{o.Mailbox, o.UID}})
		if ignoreNotFound(err) != nil {
			return nil, err
		}
		for _, draft := range drafts {
			if id := draft.ParseEnvelope().InReplyTo; id != "" {
				replies = append(replies, ScheduledReply{Due: o.Due, Draft: &draft, inReplyTo: id})
			}
		}
	}
	return replies, nil
}
