package later

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/mail"
	"slices"
	"time"

	"trivet/internal/feature/sqlmail/state"
	service "trivet/internal/mail"
	"trivet/internal/mail/submissions"
	"trivet/internal/mail/submit"
	"trivet/storage"
	"trivet/storage/mailbox"
	"trivet/storage/message"
)

// draft is a message of the webmail. It remains among the drafts if it is not sent.
type draft storage.Outgoing

func drafts(ctx context.Context, s *storage.Store, account int64) (list []Message, _ error) {
	outbox, err := s.Outbox(ctx, account)
	for _, o := range outbox {
		if o.Problem == "" {
			list = append(list, Message{ID: fmt.Sprint("draft-", o.ID), Via: Webmail, SendAt: o.Due.UTC(), entry: draft(o)})
		}
	}
	return list, err
}

func (d draft) describe(ctx context.Context, s *storage.Store, m *Message) error {
	const fields = mailbox.FieldEnvelope | mailbox.FieldStructure | mailbox.FieldThreadID
	items, err := s.Items(ctx, d.Mailbox, []storage.Range{{First: d.UID, Last: d.UID}}, fields, 1)
	if err != nil || len(items) == 0 {
		return err
	}
	e, err := message.ReadEnvelope(items[0].Envelope, items[0].Structure)
	if err != nil {
		return err
	}
	m.Content = items[0].MessageID
	m.Thread = items[0].Thread.ID
	m.Subject = message.DecodeHeader(e.Subject)
	if len(e.From) > 0 {
		m.Sender = e.From[0].Addr()
	}
	for _, a := range slices.Concat(e.To, e.Cc, e.Bcc) {
		if a.Kind == message.Mailbox {
			m.Recipients = append(m.Recipients, a.Addr())
		}
	}
	return nil
}

func (d draft) cancel(ctx context.Context, s *storage.Store) error {
	author, err := s.Account(ctx, d.Account)
	if err != nil {
		return err
	}

	_, err = service.New(service.Config{Store: s}).For(author).Recall(ctx, d.ID)
	return err
}

// stop tells the author in a notice.
func (d draft) stop(ctx context.Context, s *storage.Store, reason string) error {
	notices := submit.New(submit.Config{Store: s, Preferences: s, Scripts: s.Sieve, Logger: slog.Default(), Clock: time.Now})
	return service.New(service.Config{Store: s, Sender: notices}).StopOutgoing(ctx, storage.Outgoing(d), reason)
}

// hold is a submission by JMAP. It returns to its author's inbox if it is stopped.
type hold submissions.Hold

func holds(ctx context.Context, s *storage.Store, account int64) (list []Message, _ error) {
	waiting, err := s.Submissions.Waiting(ctx, account)
	for _, h := range waiting {
		list = append(list, Message{ID: h.Trace, Via: JMAP, SendAt: h.Due.UTC(), entry: hold(h)})
	}
	return list, err
}

func (h hold) describe(ctx context.Context, s *storage.Store, m *Message) error {
	var envelope struct{ RcptTo []struct{ Email string } }
	if err := json.Unmarshal([]byte(h.Envelope), &envelope); err != nil {
		return err
	}
	m.Sender = h.Identity
	for _, to := range envelope.RcptTo {
		m.Recipients = append(m.Recipients, to.Email)
	}
	body, err := s.OpenBody(ctx, h.Content)
	if err != nil {
		return err
	}
	defer body.Close()
	header, err := io.ReadAll(io.NewSectionReader(body, 0, min(body.Size(), message.MaxHeader)))
	subject, _ := message.FindHeader(header, "Subject")
	m.Subject = message.DecodeHeader(subject)
	return err
}

func (h hold) cancel(ctx context.Context, s *storage.Store) error {
	return s.Submissions.Cancel(ctx, h.Account, h.Trace)
}

// stop also stops the account's other holds, because the log has no command for a single one.
func (h hold) stop(ctx context.Context, s *storage.Store, reason string) error {
	_, err := s.Submissions.Stop(ctx, h.Account, reason)
	return err
}

// request is a request of the mail API. Its state becomes "failed" if it is not sent.
type request state.Scheduled

func requests(ctx context.Context, s *storage.Store, account int64) (list []Message, _ error) {
	waiting, err := s.SQLMail.Waiting(ctx, account)
	for _, r := range waiting {
		list = append(list,
			Message{ID: r.Trace, Via: API, SendAt: time.UnixMilli(r.Due).UTC(), Held: r.Due == 0, entry: request(r)})
	}
	return list, err
}

func (r request) describe(ctx context.Context, s *storage.Store, m *Message) error {
	stored, err := s.SQLMail.ScheduledByToken(ctx, r.Token)
	if stored == nil {
		return err
	}
	var posted struct {
		Sender, Recipient, Cc, Bcc, Subject string
		SendAt                              time.Time `json:"send_at"`
	}
	if err := json.Unmarshal([]byte(stored.Request), &posted); err != nil {
		return err
	}
	m.Subject = posted.Subject
	m.SendAt = posted.SendAt.UTC()
	for _, field := range []string{posted.Recipient, posted.Cc, posted.Bcc} {
		list, _ := mail.ParseAddressList(field) // valid or empty
		for _, a := range list {
			m.Recipients = append(m.Recipients, a.Address)
		}
	}
	if from, err := mail.ParseAddress(posted.Sender); err == nil {
		m.Sender = from.Address
		return nil
	}
	account, err := s.Account(ctx, r.Account)
	m.Sender = account.Address
	return err
}

func (r request) cancel(ctx context.Context, s *storage.Store) error {
	return r.stop(ctx, s, "Canceled by the sender")
}

// stop enters the request in the ledger, which takes it only once: either sent or stopped.
func (r request) stop(ctx context.Context, s *storage.Store, reason string) error {
	stored, err := s.SQLMail.ScheduledByToken(ctx, r.Token)
	if stored == nil {
		return cmp.Or(err, ErrNotWaiting)
	}
	failed := stored.Entry()
	failed.Results = []state.Result{{State: state.Failed, Reply: reason}}
	return s.SQLMail.Send(ctx, state.Link{}, []state.Sent{failed})
}
