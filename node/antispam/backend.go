package antispam

import (
	"context"
	"time"

	"trivet/internal/mail/mailtrace"
	senders "trivet/spam/sender"
	"trivet/storage"
	"trivet/storage/message"
	pages "trivet/web/release"
)

// Backend implements pages.Desk: the actions behind the signed links in challenges and digests.
type Backend struct{ service *Service }

func (b Backend) Links(ctx context.Context) (pages.Links, error) { return b.service.Links(ctx) }

// KeptCopy returns a copy as its sender's page shows it: it counts as released only if an answer would release
// nothing more.
func (b Backend) KeptCopy(ctx context.Context, id int64) (storage.KeptCopy, error) {
	k, err := b.service.Store.KeptCopy(ctx, id)
	if err != nil || k.Released.IsZero() {
		return k, err
	}

	left, err := b.service.Store.Challenged.WaitingLike(ctx, id)
	if len(left) > 0 {
		k.Released = time.Time{}
	}
	return k, err
}

func (b Backend) ReleaseCopy(ctx context.Context, id int64) error {
	return b.service.Challenged.Answer(ctx, id, mailtrace.BySender)
}

// Waiting implements part of the desk for the links to challenged mail in a digest.
func (b Backend) Waiting(ctx context.Context, id, account int64) (_ pages.Letter, waits bool, err error) {
	if waits, err = b.service.Challenged.Waits(ctx, id, account); !waits {
		return pages.Letter{}, false, err
	}

	k, err := b.service.Store.KeptCopy(ctx, id)
	return pages.Letter{From: authorOfKept(k), Subject: k.Subject, Date: k.Created}, true, err
}

// ReleaseFor delivers a challenged message to one of its accounts.
func (b Backend) ReleaseFor(ctx context.Context, id, account int64) error {
	return b.service.Challenged.Release(ctx, id, account)
}

func authorOfKept(k storage.KeptCopy) string {
	if k.Name == "" {
		return k.Sender
	}
	return k.Name + " <" + k.Sender + ">"
}

func (b Backend) Proven(token, proof string) bool { return senders.Proven(token, proof) }

func (b Backend) Now() time.Time { return b.service.Now() }

// junked returns the message that a link refers to, if it is still in the account's Junk mailbox.
func (b Backend) junked(
	ctx context.Context, j pages.Junk,
) (storage.Item, *message.Envelope, error) {
	box, err := b.service.Store.MailboxByID(ctx, j.Mailbox)
	if err != nil {
		return storage.Item{}, nil, err
	}
	if box.AccountID != j.Account || box.SpecialUse != storage.UseJunk {
		return storage.Item{}, nil, &storage.Error{
			Op:   "find the message",
			Kind: storage.KindNotFound,
		}
	}
	items, err := b.service.Store.Items(ctx, j.Mailbox, []storage.Range{{
		First: j.UID,
		Last:  j.UID,
	}}, storage.FieldEnvelope, 1)
	if err == nil && len(items) == 0 {
		err = &storage.Error{Op: "find the message", Kind: storage.KindNotFound}
	}
	if err != nil {
		return storage.Item{}, nil, err
	}
	envelope, err := message.ParseEnvelope(items[0].Envelope)
	return items[0], envelope, err
}

func (b Backend) Junked(ctx context.Context, j pages.Junk) (pages.Letter, error) {
	item, envelope, err := b.junked(ctx, j)
	if err != nil {
		return pages.Letter{}, err
	}
	from, _ := authorText(envelope)
	return pages.Letter{
		From:    from,
		Subject: message.DecodeHeader(envelope.Subject),
		Date:    item.InternalDate,
	}, nil
}

// authorText returns the first From address of a message, formatted for display and bare.
func authorText(e *message.Envelope) (text, address string) {
	for _, a := range e.From {
		if a.Kind != message.Mailbox {
			continue
		}
		text = a.Addr()
		if name := message.DecodeHeader(a.Name); name != "" {
			text = name + " <" + text + ">"
		}
		return text, a.Addr()
	}
	return "", ""
}

// Unjunk moves a message to INBOX, which trains the filter, and records its author as a known
// sender.
func (b Backend) Unjunk(ctx context.Context, j pages.Junk) error {
	_, envelope, err := b.junked(ctx, j)
	if err != nil {
		return err
	}
	inbox, err := b.service.Store.Mailbox(ctx, j.Account, storage.Inbox)
	if err != nil {
		return err
	}
	if _, err := b.service.Store.Move(ctx, j.Mailbox, []storage.Range{{
		First: j.UID,
		Last:  j.UID,
	}}, inbox.ID); err != nil {
		return err
	}
	if _, address := authorText(envelope); address != "" {
		b.service.Senders.ledger.Remember(storage.KnownSender{
			Account: j.Account,
			Address: canonicalSender(address),
			How:     storage.SenderReleased,
		})
	}
	return nil
}

// Backend returns the backend for the pages that challenges and digests link to.
func (s *Service) Backend() Backend { return Backend{s} }
