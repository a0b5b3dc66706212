package queue

import (
	"context"
	"slices"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/storage/directory"
	"trivet/storage/engine"
	"trivet/storage/spam"
)

// Overflow queues the copy for a full mailbox so that it does not block other recipients. The
// proposer moves such accounts to the queued recipients, so apply needs no special case.
type Overflow struct {
	// Always queues copies even if no recipient can accept the message now. Otherwise such a
	// delivery is refused, which informs the sender.
	Always bool
	// Notify holds the sender's notification options for the accounts that may be disclosed to the
	// sender. Reports about other accounts go to the postmaster.
	Notify map[int64]Notify
	// Silent sends no reports at all, so that a report to the postmaster causes no further one.
	Silent bool
	// Kept stores copies up to a bound above the quota. Beyond it they wait, and never expire.
	Kept bool
}

// exceedsQuotas reports whether a delivery has the bound for kept mail.
func (d Delivery) exceedsQuotas() bool { return d.Overflow != nil && d.Overflow.Kept }

// MailboxFull is the prefix of the reply recorded when a mailbox is still over quota.
const MailboxFull = "452 4.2.2"

// Mailbox reports whether the recipient is a local account whose copy was queued because its
// mailbox was full.
func (r QueueRecipient) Mailbox() bool { return r.Notify&flagMailbox != 0 }

// Junk reports whether the copy belongs in the Junk mailbox, if it is stored here.
func (r QueueRecipient) Junk() bool { return r.Notify&flagJunk != 0 }

// quotas maps IDs to accounts, with usage that includes the copies counted so far.
type quotas map[int64]*directory.Account

// take counts copies of a message against an account's quota, and reports whether they fit. Copies
// that do not fit are not counted. With kept, the bound for kept mail applies.
func (q quotas) take(c *engine.Conn, account, size, copies int64, kept bool) (bool, error) {
	a := q[account]
	if a == nil {
		a = &directory.Account{ID: account} // a deleted account passes here; apply refuses it
		_, err := c.Row(`SELECT address, quota_bytes, quota_messages, used_bytes, used_messages
			FROM account WHERE id = ?`, func(st *sqlite.Stmt) {
			a.Address, a.QuotaBytes, a.QuotaMessages = st.ColumnText(0), st.ColumnInt64(1),
				st.ColumnInt64(2)
			a.UsedBytes, a.UsedMessages = st.ColumnInt64(3), st.ColumnInt64(4)
		}, account)
		if err != nil {
			return false, err
		}
		q[account] = a
	}

	after := *a
	for range copies {
		if after.Over(size) && !(kept && hasRoomForKept(&after)) {
			return false, nil
		}
		after.UsedBytes += size
		after.UsedMessages++
	}

	*a = after
	return true, nil
}

// queueOverflow returns the deliveries with the copies for full mailboxes queued. It returns nil if
// the deliveries must be refused.
func (s *Store) queueOverflow(ctx context.Context, all []Delivery) ([]Delivery, error) {
	out := slices.Clone(all)
	usage := quotas{}
	accepted := false
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		for i, d := range all {
			if d.Overflow == nil {
				continue
			}

			out[i].Recipients = nil
			for _, id := range d.accounts() {
				switch fits, err := usage.take(c, id, d.Content.Size(), d.copiesFor(id), d.exceedsQuotas()); {
				case err != nil:
					return err
				case fits:
					out[i].Recipients = append(out[i].Recipients, id)
				default:
					out[i].Outbound = out[i].withWaiting(usage[id])
				}
			}

			accepted = accepted || d.Overflow.Always || len(out[i].Recipients) > 0 || d.queuesMail()
		}
		return nil
	})
	if err != nil || !accepted {
		return nil, engine.ReadError("read quotas", err)
	}
	return out, nil
}

// queuesMail reports whether the delivery has a recipient that is still to be delivered to.
func (d Delivery) queuesMail() bool {
	return d.Outbound != nil && slices.ContainsFunc(d.Outbound.Recipients,
		func(r OutboundRecipient) bool { return !r.Delivered && r.Refusal == "" })
}

// withWaiting returns a copy of d.Outbound with account a added as a queued recipient.
func (d Delivery) withWaiting(a *directory.Account) *Outbound {
	var o Outbound
	if d.Outbound != nil {
		o = *d.Outbound
	} else if d.Trail != nil {
		o.Sender = d.Trail.Sender
	}

	o.kept = d.Overflow.Kept
	notify, mayHear := d.Overflow.Notify[a.ID]
	switch {
	case d.Junk || spam.JunkFor(d.Verdicts, a.ID):
		notify = NotifyNever | flagJunk
	case d.Overflow.Silent:
		notify = NotifyNever
	case !mayHear || o.Sender == "":
		notify = NotifyNever | NotifyPostmaster
	case notify == 0:
		notify = NotifyFailure | NotifyDelay
	}

	// A success notification must also wait for the delivery.
	o.Recipients = slices.DeleteFunc(slices.Clone(o.Recipients), func(r OutboundRecipient) bool {
		return r.Delivered && strings.EqualFold(r.Address, a.Address)
	})

	o.Recipients = append(o.Recipients,
		OutboundRecipient{Address: a.Address, For: a.Address, Notify: notify | flagMailbox})
	return &o
}

// RetryMailboxes makes the queued copies due that now fit their mailbox's quota, oldest first.
func (s *Store) RetryMailboxes(ctx context.Context) error {
	var due []int64
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		var waiting []struct{ id, account, size, options int64 }
		err := c.Rows(`SELECT r.id, a.id, m.size, m.options FROM queue_destination q
			CROSS JOIN domain d ON d.name = q.domain
			CROSS JOIN queue_recipient r ON r.domain = q.domain AND r.state = 0 AND r.next > ?
			JOIN account a ON a.address = r.address JOIN queue_message m ON m.id = r.queue_id
			WHERE r.notify & ? <> 0 AND r.reply LIKE ? || '%' ORDER BY r.id`,
			func(st *sqlite.Stmt) bool {
				waiting = append(waiting, struct{ id, account, size, options int64 }{
					st.ColumnInt64(0), st.ColumnInt64(1), st.ColumnInt64(2), st.ColumnInt64(3)})
				return true
			}, s.engine.Now().UnixMilli(), int64(flagMailbox), MailboxFull)
		if err != nil {
			return err
		}

		usage := quotas{}
		for _, w := range waiting {
			fits, err := usage.take(c, w.account, w.size, 1, w.options&optionKept != 0)
			if err != nil {
				return err
			}
			if fits {
				due = append(due, w.id)
			}
		}
		return nil
	})
	if err != nil {
		return engine.ReadError("find mail queued for full mailboxes", err)
	}

	_, err = s.ChangeQueue(ctx, QueueRetry, due)
	return err
}
