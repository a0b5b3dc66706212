package queue

import (
	"context"
	"slices"
	"time"

	"trivet/storage/directory"
	"trivet/storage/engine"
	"trivet/storage/mailbox"
	"trivet/storage/spam"
)

// Delivery is a message for local mailboxes, for remote recipients, or both.
type Delivery struct {
	// Transaction identifies the SMTP transaction: the digest of the envelope and of the message as
	// the client sent it. The same transaction within [engine.TransactionWindow] is delivered once.
	Transaction [32]byte
	Content     *engine.Content
	Received    time.Time // becomes INTERNALDATE
	Recipients  []int64   // account ids; duplicates are delivered once
	Outbound    *Outbound // remote recipients; nil: none
	Trail       *Trail    // how it came, for [Store.Trace]; nil: that is not remembered
	// Reports are the queued recipients that this message is a report of, each with the one
	// [Notice] that it gives. KindExists: one was reported already.
	Reports []QueueReport
	// Submission counts the message against the limits of who submitted it; nil: nobody did.
	Submission *Submission
	// Answer is set for the vacation notice of an account. KindExists: its recipient had it
	// already.
	Answer *directory.VacationAnswer
	// Junk puts the message into each recipient's mailbox for junk, where there is one, instead of
	// INBOX.
	Junk bool
	// Verdicts are what the message came to for recipients; those of who is none are not kept.
	Verdicts []spam.SpamVerdict
	// Proved is the domain of the author, if DMARC or a login has authenticated it.
	Proved string
	// Overflow says what becomes of copies for full mailboxes; nil: one refuses the delivery.
	Overflow *Overflow
}

// QueueReport says that a delivery reports a recipient of the queue to its sender.
type QueueReport struct {
	Recipient int64
	Notice    Notice
}

// Delivered is what became of a [Delivery].
type Delivered struct {
	Duplicate bool  // the transaction had been delivered before; nothing was added
	MessageID int64 // of the content
	QueueID   int64 // of the message in the queue; 0: nothing was queued
}

type (
	deliver struct {
		Content  engine.Record `cbor:"1,keyasint"`
		Accounts []int64       `cbor:"2,keyasint"` // sorted, no duplicates
		Date     int64         `cbor:"3,keyasint"` // INTERNALDATE, Unix seconds
		Zone     int           `cbor:"4,keyasint,omitempty"`
	}
	delivered struct {
		MessageID int64 `cbor:"1,keyasint"`
	}
)

// Deliver puts a message into INBOX of each recipient and into the queue for those elsewhere, or
// refuses it for all of them. KindNotFound: a recipient is gone; KindOverQuota: one has no room,
// and its copy may not wait (see [Overflow]).
func (s *Store) Deliver(ctx context.Context, d Delivery) (Delivered, error) {
	done, err := s.DeliverAll(ctx, []Delivery{d})
	if err != nil {
		return Delivered{}, err
	}
	return done[0], nil
}

func (s *Store) deliver(ctx context.Context, d Delivery) (Delivered, error) {
	d, accounts, filings, err := s.arranged(ctx, d)
	if err != nil {
		return Delivered{}, err
	}
	if d.Outbound != nil || d.Trail != nil || len(d.Reports) > 0 || d.Submission != nil ||
		d.Answer != nil || d.Junk || len(d.Verdicts) > 0 || len(filings) > 0 {
		return s.dispatch(ctx, d, accounts, filings)
	}
	date, zone := mailbox.DateAndZone(d.Received)
	var out delivered
	body := deliver{s.engine.Record(d.Content), accounts, date, zone}
	repeated, err := s.engine.Propose(ctx, kindDeliver, d.Transaction[:], body, &out)
	return Delivered{Duplicate: repeated, MessageID: out.MessageID}, err
}

// arranged is a delivery as the level of the state allows it, its accounts, sorted and each once,
// and where their filters put it.
func (s *Store) arranged(
	ctx context.Context, d Delivery,
) (out Delivery, accounts []int64, filings []mailbox.Filing, err error) {
	accounts = slices.Clone(d.Recipients)
	slices.Sort(accounts)
	accounts = slices.Compact(accounts)
	d.Verdicts = spam.BoundVerdicts(d.Verdicts)
	if s.engine.Level() < 3 {
		d.Junk = d.Junk || len(accounts) > 0 && !slices.ContainsFunc(accounts, func(a int64) bool {
			return !spam.JunkFor(d.Verdicts, a)
		})
		d.Verdicts = nil
	}
	if !s.engine.Allows(kindDispatch, 1) {
		d.Trail, d.Junk = nil, false // mail goes on while nodes of an older release are there
	}
	filings, err = s.mailboxes.Filings(ctx, d.Content, accounts)
	return d, accounts, filings, err
}

func applyDeliver(t *engine.Tx, b deliver) (any, error) {
	if len(b.Accounts) == 0 {
		return nil, engine.Fail("deliver", engine.KindInvalid, "no recipient")
	}
	id, err := t.AddContent(b.Content, len(b.Accounts))
	if err != nil {
		return nil, err
	}
	for _, account := range b.Accounts {
		if err := mailbox.Charge(t, "deliver", account, b.Content.Size, 1); err != nil {
			return nil, err
		}
		if _, err := mailbox.AddItem(t, mailbox.Target{Account: account, Name: mailbox.Inbox},
			mailbox.NewItem{Message: id, Size: b.Content.Size, Date: b.Date,
				Zone: b.Zone}); err != nil {
			return nil, err
		}
	}
	return delivered{id}, nil
}

// Carries implements [engine.Carrier].
func (b deliver) Carries() []engine.Record { return []engine.Record{b.Content} }
