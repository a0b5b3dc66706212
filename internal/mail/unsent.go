package mail

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"

	"trivet/internal/base/textutil"
	"trivet/internal/mail/compose"
	"trivet/internal/mail/notice"
	"trivet/internal/mail/submit"
	"trivet/storage"
	"trivet/storage/message"
)

// refuse ends the attempts to send. It tells the author first, so that a crash loses no notice.
func (d *dispatch) refuse(ctx context.Context, problem string) error {
	s := d.author.service
	if err := d.reportRefusal(ctx, problem); err != nil {
		if !s.expired(d.entry) {
			return err
		}
		s.log.Warn("cannot tell an author that a message was refused", "account", d.entry.Account, "error", err)
	}
	return s.store.EndOutbox(ctx, d.entry.ID, problem)
}

// StopOutgoing keeps an entry of the outbox from being sent. It tells the author afterwards, so that
// a failed notice cannot let the message go out.
func (s *Service) StopOutgoing(ctx context.Context, o storage.Outgoing, reason string) error {
	if err := s.store.EndOutbox(ctx, o.ID, reason); err != nil {
		return err
	}

	if err := s.reportStop(ctx, o, reason); err != nil && !isNotFound(err) {
		s.log.Warn("cannot tell an author that a message was stopped", "account", o.Account, "error", err)
	}
	return nil
}

func (s *Service) reportStop(ctx context.Context, o storage.Outgoing, reason string) error {
	account, err := s.store.Account(ctx, o.Account)
	if err != nil {
		return err
	}

	d := &dispatch{author: s.For(account), entry: o}
	subject, err := d.subject(ctx)
	if err != nil {
		return err
	}

	t := notice.Texts(ctx, s.store, o.Account)
	return d.notify(ctx, t(d.outcome()+".subject"), t(d.outcome()+".stopped", subject, reason))
}

func (d *dispatch) reportRefusal(ctx context.Context, problem string) error {
	subject, err := d.subject(ctx)
	if isNotFound(err) {
		return d.reportMissingDraft(ctx)
	}
	if err != nil {
		return err
	}

	t := notice.Texts(ctx, d.author.store, d.entry.Account)
	return d.notify(ctx, t("unsent.subject"), t("unsent.refused", subject, problem))
}

// reportMissingDraft tells the author that the draft was gone when it was due.
func (d *dispatch) reportMissingDraft(ctx context.Context) error {
	summaries, err := d.author.scheduledSummaries(ctx)
	if err != nil {
		return err
	}

	t := notice.Texts(ctx, d.author.store, d.entry.Account)
	summary, known := summaries[summaryKey(d.entry)]
	if known && !d.entry.Claimed {
		return d.notify(ctx, t("unsent.subject"), t("unsent.named", summary.Subject, summary.To, summary.Due))
	}

	due := cmp.Or(summary.Due, d.entry.Due.UTC().Format("2006-01-02 15:04 MST"))
	return d.notify(ctx, t(d.outcome()+".subject"), t(d.outcome()+".draft", due))
}

// outcome returns the prefix of a notice's texts. After an earlier claim, the message may have been sent.
func (d *dispatch) outcome() string {
	if d.entry.Claimed {
		return "uncertain"
	}
	return "unsent"
}

func (d *dispatch) subject(ctx context.Context) (string, error) {
	draft, err := d.author.Message(ctx, d.draft())
	if err != nil {
		return "", err
	}
	return message.DecodeHeader(draft.ParseEnvelope().Subject), nil
}

// notify sends the author the notice about the entry.
func (d *dispatch) notify(ctx context.Context, subject, text string) error {
	s, o := d.author.service, d.entry
	id := sha256.Sum256(fmt.Append(nil, "unsent ", o.ID, o.Mailbox, o.UID, o.Due.UnixMilli()))
	m := notice.Compose(id, s.now(), d.author.Account.Address, subject, compose.Text(text))
	raw, err := m.Bytes()
	if err != nil {
		return err
	}

	address := d.author.Account.Address
	return s.sender.SendOwn(ctx, submit.Own{Kind: submit.DraftNotice, ID: id, To: address, Text: bytes.NewReader(raw),
		Domain: textutil.DomainOf(address), Trail: storage.Trail{Via: "notice"}})
}
