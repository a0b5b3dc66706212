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

// Overflow lets the copy for a full mailbox wait in the queue, so that it holds up no other
// recipient. The proposer moves such accounts among the queued recipients; apply knows nothing of it.
type Overflow struct {
	// Always queues copies even if nobody gets the message now. Otherwise that case is refused,
	// which tells the sender.
	Always bool
	// Notify has the reports that the sender wants, for the accounts that it may hear about. The
	// postmaster gets those about all others.
	Notify map[int64]Notify
	// Silent sends no reports at all, so that a report to the postmaster causes no further one.
	Silent bool
}

// MailboxFull begins the reply that is recorded of a copy that still finds no room.
const MailboxFull = "452 4.2.2"

// Mailbox reports whether the recipient is an account here whose copy waits for room.
func (r QueueRecipient) Mailbox() bool { return r.Notify&flagMailbox != 0 }

// Junk reports whether such a copy goes to the account's mailbox for junk.
func (r QueueRecipient) Junk() bool { return r.Notify&flagJunk != 0 }

// quotas are accounts by id, with what they would use after the copies taken so far.
type quotas map[int64]*directory.Account

// take counts a copy against an account's quota, and reports whether it fits.
func (q quotas) take(c *engine.Conn, account, size int64) (bool, error) {
	a := q[account]
	if a == nil {
		a = &directory.Account{ID: account} // one that is gone has room: apply refuses it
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
	if a.Over(size) {
		return false, nil
	}
	a.UsedBytes, a.UsedMessages = a.UsedBytes+size, a.UsedMessages+1
	return true, nil
}

// queueOverflow returns the deliveries with the copies for full mailboxes queued. It returns nil if
// they are to be refused.
func (s *Store) queueOverflow(ctx context.Context, all []Delivery) ([]Delivery, error) {
	out, room, accepted := slices.Clone(all), quotas{}, false
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		for i, d := range all {
			if d.Overflow == nil {
				continue
			}
			out[i].Recipients = nil
			for _, id := range slices.Compact(slices.Sorted(slices.Values(d.Recipients))) {
				switch fits, err := room.take(c, id, d.Content.Size()); {
				case err != nil:
					return err
				case fits:
					out[i].Recipients = append(out[i].Recipients, id)
				default:
					out[i].Outbound = out[i].withWaiting(room[id])
				}
			}
			accepted = accepted || d.Overflow.Always || len(out[i].Recipients) > 0 || d.leaves()
		}
		return nil
	})
	if err != nil || !accepted {
		return nil, engine.ReadError("read quotas", err)
	}
	return out, nil
}

// leaves reports whether the delivery queues the message for somebody.
func (d Delivery) leaves() bool {
	return d.Outbound != nil && slices.ContainsFunc(d.Outbound.Recipients,
		func(r OutboundRecipient) bool { return !r.Delivered })
}

// withWaiting returns a copy of d.Outbound that has an account among its recipients.
func (d Delivery) withWaiting(a *directory.Account) *Outbound {
	var o Outbound
	if d.Outbound != nil {
		o = *d.Outbound
	} else if d.Trail != nil {
		o.Sender = d.Trail.Sender
	}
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
	// A report of success has to wait, too.
	o.Recipients = slices.DeleteFunc(slices.Clone(o.Recipients), func(r OutboundRecipient) bool {
		return r.Delivered && strings.EqualFold(r.Address, a.Address)
	})
	o.Recipients = append(o.Recipients,
		OutboundRecipient{Address: a.Address, For: a.Address, Notify: notify | flagMailbox})
	return &o
}

// RetryMailboxes makes the waiting copies due for which there is room by now, the oldest first.
func (s *Store) RetryMailboxes(ctx context.Context) error {
	var due []int64
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		var waiting []struct{ id, account, size int64 }
		err := c.Rows(`SELECT r.id, a.id, m.size FROM queue_destination q
			CROSS JOIN domain d ON d.name = q.domain
			CROSS JOIN queue_recipient r ON r.domain = q.domain AND r.state = 0 AND r.next > ?
			JOIN account a ON a.address = r.address JOIN queue_message m ON m.id = r.queue_id
			WHERE r.notify & ? <> 0 AND r.reply LIKE ? || '%' ORDER BY r.id`,
			func(st *sqlite.Stmt) bool {
				waiting = append(waiting, struct{ id, account, size int64 }{
					st.ColumnInt64(0), st.ColumnInt64(1), st.ColumnInt64(2)})
				return true
			}, s.engine.Now().UnixMilli(), int64(flagMailbox), MailboxFull)
		room := quotas{}
		for i := 0; i < len(waiting) && err == nil; i++ {
			var fits bool
			if fits, err = room.take(c, waiting[i].account, waiting[i].size); fits {
				due = append(due, waiting[i].id)
			}
		}
		return err
	})
	if err != nil {
		return engine.ReadError("find mail that waits for room", err)
	}
	_, err = s.ChangeQueue(ctx, QueueRetry, due)
	return err
}
