package queue

import (
	"context"
	"time"

	"trivet/internal/mail/route"
	"trivet/internal/mail/sieve/scripts"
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
	Trail       *Trail    // origin for [Store.Trace]; may be nil
	// Reports lists the queued recipients and notices that this delivery status notification
	// covers. Delivery fails with KindExists if any was already reported.
	Reports []QueueReport
	// Submission, if not nil, counts the message against the submitter's sending limits.
	Submission *Submission
	// Answer is set for a vacation reply. Delivery fails with KindExists if the recipient has
	// already received the reply.
	Answer *directory.VacationAnswer
	// Junk files the message in each recipient's Junk mailbox, if there is one, instead of INBOX.
	Junk bool
	// Verdicts holds the spam verdict for each account. Verdicts for accounts that are not in
	// Recipients are discarded.
	Verdicts []spam.SpamVerdict
	// Proved is the domain of the author, if DMARC or a login has authenticated it.
	Proved string
	// Overflow controls the queueing of copies for full mailboxes. If it is nil, one full mailbox
	// fails the whole delivery.
	Overflow *Overflow

	// Decisions holds the outcome of the recipients' rules and scripts, at most one for each account.
	// If it is nil, the store runs them.
	Decisions []scripts.Decision
	// Route says how the recipients were resolved. Of several deliveries with one trace, the first has
	// the route for all.
	Route route.Route
	// Marks are set together with the delivery.
	Marks []scripts.Mark
	// Scripted is set for a message that a script has added to a transaction. The script may decide
	// differently for a retry, so the message does not count in identifying the transaction.
	Scripted bool
	// Unforwardable keeps a message without Decisions out of Trash if the filters would have forwarded it.
	Unforwardable bool
}

// QueueReport identifies a queued recipient and the notice that a delivery status notification
// gives about it.
type QueueReport struct {
	Recipient int64
	Notice    Notice
}

// Delivered is the result of a [Delivery].
type Delivered struct {
	Duplicate bool  // the transaction had been delivered before; nothing was added
	MessageID int64 // ID of the stored content
	QueueID   int64 // of the message in the queue; 0: nothing was queued
	// Repeats is the trace of the earlier transaction, if known, in the first result of a duplicate.
	Repeats string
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

// Deliver atomically stores a message for its local recipients and queues it for the remote ones.
// It fails with KindNotFound if a recipient no longer exists, and with KindOverQuota if a mailbox
// is full and its copy cannot be queued (see [Overflow]).
func (s *Store) Deliver(ctx context.Context, d Delivery) (Delivered, error) {
	done, err := s.DeliverAll(ctx, []Delivery{d})
	if err != nil {
		return Delivered{}, err
	}
	return done[0], nil
}

// deliver proposes one delivery whose filters have run, with the simplest command that can express it.
func (s *Store) deliver(ctx context.Context, d Delivery) (Delivered, error) {
	full, err := s.dispatchOf(d)
	if err != nil {
		return Delivered{}, err
	}

	// The basic command only stores a message in inboxes.
	filtered := d.Junk || len(full.Verdicts)+len(full.Filings)+len(full.Plans)+len(full.Marks) > 0
	recorded := d.Trail != nil || len(d.Reports) > 0 || d.Submission != nil || d.Answer != nil || full.Route != nil
	if d.Outbound != nil || filtered || recorded {
		return s.dispatch(ctx, d.Transaction, full)
	}

	var out delivered
	body := deliver{full.Content, full.Accounts, full.Date, full.Zone}
	repeated, err := s.engine.Propose(ctx, kindDeliver, d.Transaction[:], body, &out)
	return Delivered{Duplicate: repeated, MessageID: out.MessageID}, err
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
