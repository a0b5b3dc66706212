package submit

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net/mail"

	"trivet/internal/mail/compose"
	"trivet/internal/mail/sieve"
	"trivet/internal/mail/sieve/scripts"
	"trivet/storage"
)

// sendNotifications carries out the notify actions of scripts (RFC 5436). The message itself is
// already delivered, so a failure is only reported to the script's owner.
func (t *Transaction) sendNotifications(ctx context.Context, m *Message) {
	for _, r := range m.responses {
		if r.Verb != sieve.Notify {
			continue
		}

		err := t.notify(ctx, m, r)
		if err != nil {
			err = t.reportFailure(ctx, m, r, t.service.Refusal(t.id, err))
		}
		if err != nil {
			t.service.cfg.Logger.Warn("notification not sent", "id", t.id, "error", err)
		}
	}
}

// notify sends a notification as the account's own mail, because a script chooses its recipient and
// its text. It sends none about a bounce or an automatic message, which ends every loop.
func (t *Transaction) notify(ctx context.Context, m *Message, r response) error {
	s := t.service
	original := summarize(m.header)
	if original.autoSubmitted || t.sender.Path.IsNull() {
		return nil
	}

	account, from, err := s.author(ctx, r.account, r.Mail.From)
	if err != nil || account.Disabled {
		return err
	}

	text, err := (&compose.Message{
		From:          from,
		To:            compose.Addresses(r.Target),
		Subject:       shortSubject(cmp.Or(r.Mail.Subject, original.subject)),
		ID:            s.messageID(m.id, "notify "+account.Address+" "+r.Target),
		AutoSubmitted: fmt.Sprintf("auto-notified; owner-email=%q", Printable(account.Address)),
		Fields:        []compose.Field{{Name: "Importance", Value: r.Mail.Importance}},
		Body:          compose.Text(cmp.Or(r.Text, "A message has arrived:\n\n"+m.describe())),
	}).Bytes()
	if err != nil {
		return err
	}

	return s.Send(ctx, Request{User: User{ID: account.ID, Address: account.Address}, Via: "Sieve",
		Sender: account.Address, To: []string{r.Target}, Message: bytes.NewReader(text)})
}

// author returns an account and the From of its automatic message: the first of some choices that it
// may send as, or else its own address (RFC 5230 section 4.3).
func (s *Service) author(ctx context.Context, id int64, choices ...string) (storage.Account, mail.Address, error) {
	account, err := s.cfg.Store.Account(ctx, id)
	if err != nil {
		return account, mail.Address{}, err
	}

	for _, choice := range choices {
		from, err := mail.ParseAddress(choice)
		if err != nil {
			continue
		}
		if owned, err := s.sendAs(User{ID: id}).Allows(ctx, id, from.Address); owned || err != nil {
			return account, *from, err
		}
	}

	return account, mail.Address{Address: account.Address}, nil
}

// reportFailure tells the owner of a script that its notification was not sent, unless the owner has
// had a notice of failure today.
func (t *Transaction) reportFailure(ctx context.Context, m *Message, r response, cause error) error {
	d := scripts.Decision{Account: r.account}
	d.Fail(r.Failure("the notification to %s was not sent: %v", r.Target, cause))

	notice, err := t.router(m).failureNotice(ctx, &d)
	if len(notice) == 0 || err != nil {
		return err
	}

	delivery, err := t.delivery(ctx, m, &notice[0])
	if err != nil {
		return err
	}
	defer delivery.Content.Close()

	delivery.Marks = d.Marks
	_, err = t.service.cfg.Store.Deliver(ctx, delivery)
	return err
}
