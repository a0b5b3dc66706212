package mail

import (
	"cmp"
	"context"
	"errors"
	"io"
	"time"

	"trivet/format/recipient"
	"trivet/internal/base/work"
	"trivet/internal/mail/submit"
	"trivet/storage"
)

const (
	sendBatch    = 20               // entries in one pass, besides those that were tried before
	retryAfter   = 5 * time.Second  // minimum interval between claims of one outbox entry
	claimTimeout = 2 * time.Minute  // after which another node may take over a claimed entry
	finishTime   = 5 * time.Second  // for an entry that is being sent when the job stops
	giveUpAfter  = 30 * time.Minute // sending fails after this long of temporary errors
)

// errDisabled keeps the scheduled mail of a disabled account from leaving.
var errDisabled = &submit.Error{Code: 550, Enhanced: [3]int{5, 7, 1},
	Text: "The account is disabled."}

// attempts records when this node first and last tried to send an entry of the outbox.
type attempts struct{ first, last time.Time }

// sendDue sends the entries of the outbox that are due. It reads past those that were deferred,
// which stay at the head of the outbox.
func (s *Service) sendDue(ctx context.Context) error {
	due, err := s.store.DueOutbox(ctx, s.now(), len(s.attempts)+sendBatch)
	if err != nil {
		return err
	}
	previous := s.attempts
	s.attempts = map[int64]attempts{}
	return work.All(ctx, due, func(ctx context.Context, o storage.Outgoing) error {
		a, now := previous[o.ID], s.now()
		if now.Sub(a.last) < retryAfter {
			s.attempts[o.ID] = a
			return nil
		}
		s.attempts[o.ID] = attempts{cmp.Or(a.first, now), now}
		ctx, cancel := withFinishTime(ctx)
		defer cancel()
		if err := s.store.ClaimOutbox(ctx, o.ID, claimTimeout); err != nil {
			return nil // the message was recalled, or another node is sending it
		}
		if err := s.sendClaimed(ctx, o); err != nil {
			s.log.Warn("cannot send a message from the outbox; will retry",
				"account", o.Account, "error", err)
		}
		return nil
	})
}

// withFinishTime returns a context that ends finishTime after its parent. A former leader can still
// write, whereas its successor would have to wait until the claim expires.
func withFinishTime(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(parent))
	stop := context.AfterFunc(parent, func() { time.AfterFunc(finishTime, cancel) })
	return ctx, func() {
		stop()
		cancel()
	}
}

// sendClaimed submits a draft and moves it to Sent. If the node dies between the two steps, its
// successor submits the same bytes again, and submission recognizes the duplicate.
func (s *Service) sendClaimed(ctx context.Context, o storage.Outgoing) error {
	account, err := s.store.Account(ctx, o.Account)
	if err != nil {
		return err
	}
	d := &dispatch{author: s.For(account), entry: o}
	err = d.send(ctx)
	switch {
	case err == nil:
		err = d.file(ctx)
	case isNotFound(err):
		err = d.reportMissingDraft(ctx)
	default:
		if problem := s.finalProblem(o, err); problem != "" {
			return d.refuse(ctx, problem)
		}
	}
	if err != nil {
		return err // the claim expires, and the entry is tried again
	}
	defer d.author.outboxChanged(ctx, o.SourceMailbox)
	return s.store.EndOutbox(ctx, o.ID, "")
}

// finalProblem returns the text to show the author if an error ends the attempts to send.
func (s *Service) finalProblem(o storage.Outgoing, err error) string {
	if invalid, ok := errors.AsType[*recipient.Error](err); ok {
		return invalid.Error()
	}
	if refusal, ok := errors.AsType[*submit.Error](err); ok && (!refusal.Temporary() || s.expired(o)) {
		return refusal.Text
	}
	return ""
}

// expired reports whether an entry has been tried for long enough. The time counts from the first
// attempt, because all nodes may have been down when the entry was due.
func (s *Service) expired(o storage.Outgoing) bool {
	return s.now().Sub(s.attempts[o.ID].first) > giveUpAfter
}

// dispatch is the sending of one entry of the outbox, with its author's current rights.
type dispatch struct {
	author *User
	entry  storage.Outgoing
	sentAs int64 // the account that submitted it: the author, or one whose delegate the author is
}

func (d *dispatch) draft() Ref { return Ref{d.entry.Mailbox, d.entry.UID} }

// send submits the draft.
func (d *dispatch) send(ctx context.Context) error {
	if d.author.Account.Disabled {
		return errDisabled
	}
	draft, err := d.author.openOwn(ctx, d.draft())
	if err != nil {
		return err
	}
	defer draft.Close()
	from, to, err := envelopeOf(draft)
	if err != nil {
		return err
	}
	request, err := d.author.request(ctx, from, to)
	if err != nil {
		return err
	}
	d.sentAs, request.Message = request.User.ID, io.NewSectionReader(draft.Body, 0, draft.Body.Size())
	return d.author.service.sender.Send(ctx, request)
}

// file moves the draft to Sent, and marks the message that it answers or forwards.
func (d *dispatch) file(ctx context.Context) error {
	s, author, draft := d.author.service, d.author.Account.ID, d.draft().Selection()
	sent, err := s.ensureSpecial(ctx, author, storage.UseSent)
	if err != nil {
		return err
	}
	seen := FlagChange{Op: storage.FlagsReplace, Flags: storage.FlagSeen}
	if err := s.changeFlags(ctx, draft, seen); err != nil {
		return err
	}
	if d.sentAs != author {
		s.log.Info("a delegate sent a message", "account", d.sentAs, "delegate", author)
		if err := s.copyToSent(ctx, draft, d.sentAs); err != nil {
			s.log.Warn("cannot copy a delegate's message to Sent", "account", d.sentAs, "error", err)
		}
	}
	source, err := d.source(ctx)
	if ignoreNotFound(err) != nil {
		s.log.Warn("cannot find the message that a sent one answers", "account", author, "error", err)
	}
	if _, err := s.move(ctx, draft, sent); err != nil || source == (Ref{}) {
		return err
	}
	if err = d.markSource(ctx, source.Selection()); errors.Is(err, ErrDenied) {
		return nil
	}
	return ignoreNotFound(err)
}

// source returns the message that the draft answers or forwards, if any. People often archive it while the draft waits.
// The entry has only its former place, so it is then looked for in the draft's thread.
func (d *dispatch) source(ctx context.Context) (Ref, error) {
	u, ref := d.author, Ref{d.entry.SourceMailbox, d.entry.SourceUID}
	if ref.UID == 0 {
		return Ref{}, nil
	}
	if _, err := u.Message(ctx, ref); !isNotFound(err) {
		return ref, err
	}

	draft, err := u.Message(ctx, d.draft())
	if err != nil {
		return Ref{}, err
	}
	return u.parentIn(ctx, ref.Mailbox, draft)
}

func (d *dispatch) markSource(ctx context.Context, source Selection) error {
	mark := Mark(d.entry.SourceFlag)
	change := AddFlags(0, string(mark))
	switch {
	case mark == MarkAnswered:
		change = AddFlags(storage.FlagAnswered)
	case mark.answersInvitation():
		change.Flags = storage.FlagAnswered
		earlier := RemoveFlags(0, invitationKeywords...)
		if err := d.author.ChangeFlags(ctx, earlier, source); err != nil {
			return err
		}
	}
	return d.author.ChangeFlags(ctx, change, source)
}

// copyToSent lets everybody who shares an account's mail see what a delegate sent for it.
func (s *Service) copyToSent(ctx context.Context, draft Selection, account int64) error {
	sent, err := s.ensureSpecial(ctx, account, storage.UseSent)
	if err == nil {
		_, err = s.store.Copy(ctx, draft.Mailbox, draft.Ranges(), sent)
	}
	return err
}
