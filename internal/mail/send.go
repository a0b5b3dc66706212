package mail

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"

	"trivet/internal/mail/envelope"
	"trivet/internal/mail/submissions"
	"trivet/internal/mail/submit"
	"trivet/storage"
)

// RecipientsError lists the recipients that a message cannot be sent to.
type RecipientsError struct {
	Addresses []string
	first     *submit.Error
}

func (e *RecipientsError) Error() string { return e.first.Text }

// Sending says how [User.Send] sends a message.
type Sending struct {
	Identity string // an address
	Envelope Envelope
	Origin   *submissions.Origin // may be nil
	Guard    submissions.Guard
}

// Send sends a message of the user's own, now or at the time that the envelope asks for, and returns
// the id of its [submissions.Record], or of the one that it repeats. Unlike [User.Submit], it leaves the
// message where it is, and does not need it to stay there. It fails as [User.CheckEnvelope] does, or
// with a [*RecipientsError] or a [*ParameterError].
func (u *User) Send(ctx context.Context, m *Content, how Sending) (string, error) {
	identity, e, g := how.Identity, how.Envelope, how.Guard
	if m.Owner != u.Account.ID {
		return "", ErrDenied
	}
	if err := checkRecipientCount(len(e.To)); err != nil {
		return "", err
	}
	s, now := u.service, u.service.now()
	request, err := u.request(ctx, identity, nil)
	release, invalid := e.addTo(&request, now)
	if err = cmp.Or(err, invalid); err != nil {
		return "", err
	}
	request.ID = submit.NewID() + "-1"
	encoded, _ := json.Marshal(e) // strings
	r := submissions.Record{Trace: request.ID, Submitter: u.Account.ID, Identity: identity,
		Email: m.MessageID, Thread: m.Thread.ID, SendAt: now.UnixMilli(), Status: submissions.Final,
		Envelope: string(encoded), Recipients: recipientsOf(request), Origin: how.Origin}
	if request.DryRun = release.After(now); request.DryRun {
		r.SendAt, r.Status = release.UnixMilli(), submissions.Pending
	}
	id, err := s.submissions.Earlier(ctx, r, g) // first, because a limit may refuse the message by now
	if err != nil {
		return "", err
	}
	if id != "" {
		return id, s.submissions.NoteRepeat(ctx, id)
	}
	err = s.sendWith(ctx, request, m.Body, func(ctx context.Context, all []storage.Delivery) (err error) {
		id, err = s.submissions.Create(ctx, r, g, all)
		return err
	})
	switch {
	case err != nil:
		return "", s.withAllRefused(ctx, request, err)
	case request.DryRun:
		return s.submissions.Create(ctx, r, g, nil)
	case id == r.Trace: // not a retry
		u.showToDelegator(ctx, request.User.ID, m.Body)
	}
	return id, nil
}

func recipientsOf(r submit.Request) (list []submissions.Recipient) {
	for _, address := range r.To {
		path, _ := envelope.ParseAddress(address) // submission refuses an invalid one
		list = append(list, submissions.Recipient{Address: address, Path: path.String()})
	}
	return list
}

// sendWith submits a message whose deliveries commit stores. It returns commit's error unchanged,
// because an SMTP reply would not tell an unknown outcome from a refusal.
func (s *Service) sendWith(
	ctx context.Context, r submit.Request, body *storage.Body, commit func(context.Context, []storage.Delivery) error,
) error {
	var commitErr error
	r.Message = io.NewSectionReader(body, 0, body.Size())
	r.Commit = func(ctx context.Context, all []storage.Delivery) error {
		commitErr = commit(ctx, all)
		return commitErr
	}
	err := s.sender.Send(ctx, r)
	return cmp.Or(commitErr, err)
}

// withAllRefused turns the refusal of one recipient into a [*RecipientsError] that lists all of them.
func (s *Service) withAllRefused(ctx context.Context, r submit.Request, err error) error {
	first, ok := errors.AsType[*submit.Error](err)
	if !ok || !refusesRecipient(first) {
		return err
	}
	all := &RecipientsError{first: first}
	for _, address := range r.To {
		r.To = []string{address}
		if refusal, ok := errors.AsType[*submit.Error](s.sender.Check(ctx, r)); ok && refusesRecipient(refusal) {
			all.Addresses = append(all.Addresses, address)
		}
	}
	if all.Addresses == nil {
		return err
	}
	return all
}

// refusesRecipient reports whether an error is about a recipient's address or mailbox (RFC 3463).
func refusesRecipient(e *submit.Error) bool {
	return e.Status() == submit.ErrRecipientSyntax.Status() || e.Recipient != "" && (!e.Temporary() || e.Enhanced[1] == 2)
}

// showToDelegator puts a message that the user has sent for another account into that one's Sent.
func (u *User) showToDelegator(ctx context.Context, account int64, body *storage.Body) {
	s := u.service
	if account != u.Account.ID {
		s.log.Info("a delegate sent a message", "account", account, "delegate", u.Account.ID)
		if err := s.appendToSent(ctx, account, body); err != nil {
			s.log.Warn("cannot copy a delegate's message to Sent", "account", account, "error", err)
		}
	}
}

func (s *Service) appendToSent(ctx context.Context, account int64, body *storage.Body) error {
	sent, err := s.ensureSpecial(ctx, account, storage.UseSent)
	if err != nil {
		return err
	}
	content, err := s.store.Prepare(ctx, io.NewSectionReader(body, 0, body.Size()))
	if err != nil {
		return err
	}
	defer content.Close()
	_, err = s.store.AppendAll(ctx, sent,
		[]storage.NewMessage{{Content: content, Flags: storage.FlagSeen, Date: s.now()}}, 0, 0)
	return err
}
