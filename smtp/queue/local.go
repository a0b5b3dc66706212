package queue

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"time"

	"trivet/internal/base/work"
	"trivet/storage"
	storedqueue "trivet/storage/queue"
)

// deliverOne delivers to a local recipient: an account whose mailbox was full, or an address whose
// domain became hosted after the message was queued.
func (w *worker) deliverOne(r storage.QueueRecipient) reply {
	to, err := w.q.cfg.Store.Resolve(w.ctx, r.Address)
	if r.Mailbox() {
		to = waitingFor(r, to)
	}

	switch {
	case err != nil:
		return w.localFailure(r, err)
	case !to.Known(), r.Notify&storedqueue.NotifyMissing != 0: // not even the catch-all gets that
		return localReply(550, "5.1.1", "there is no mailbox %s", r.Address)
	case len(to.Groups) > 0:
		return localReply(550, "5.2.4", "%s now expands to a local group; send the message again", r.Address)
	case to.Full(0):
		return mailboxFull
	}

	if err := w.put(r, to); err != nil {
		return w.localFailure(r, err)
	}
	return localReply(250, "2.0.0", "delivered here")
}

// localFailure returns the reply that defers a local recipient after an error of the store.
func (w *worker) localFailure(r storage.QueueRecipient, err error) reply {
	if storage.KindOf(err) == storage.KindOverQuota {
		return mailboxFull
	}

	w.q.log.Warn("cannot deliver queued mail locally", "queue", r.QueueID, "error", err)
	return localReply(451, "4.3.0", "%v", err)
}

// waitingFor narrows the current targets of an address for a copy that has waited for its full mailbox.
func waitingFor(r storage.QueueRecipient, to storage.Recipient) storage.Recipient {
	for _, a := range to.Accounts {
		if a.Address == r.Address { // its forwards have the message already
			return storage.Recipient{Accounts: []storage.Account{a}}
		}
	}
	if !r.Junk() {
		return to
	}

	// Junk takes no forward that was set meanwhile.
	for _, step := range to.Route {
		if step.Account != 0 {
			return storage.Recipient{Accounts: []storage.Account{{ID: step.Account}}}
		}
	}
	return storage.Recipient{Accounts: to.Accounts}
}

// mailboxFull must start with [storedqueue.MailboxFull].
var mailboxFull = localReply(452, "4.2.2", "the mailbox is full")

// put stores the message locally. The transaction ID is derived from the queued recipient, so a
// retry does not deliver twice.
func (w *worker) put(r storage.QueueRecipient, to storage.Recipient) error {
	m, err := w.message(r.QueueID)
	if err != nil {
		return err
	}

	body, err := w.q.cfg.Store.OpenBody(w.ctx, m.MessageID)
	if err != nil {
		return err
	}
	defer body.Close()

	content, err := w.q.cfg.Store.Prepare(w.ctx, io.NewSectionReader(body, 0, body.Size()))
	if err != nil {
		return err
	}
	defer content.Close()

	d := storage.Delivery{Content: content, Received: w.q.cfg.Now(), Junk: r.Junk(), Route: to.Route,
		Transaction: sha256.Sum256(fmt.Appendf(nil, "queued recipient %d", r.ID)),
		Overflow:    &storedqueue.Overflow{},
		Trail: &storage.Trail{ID: m.TraceID, Node: w.q.cfg.Node, Sender: m.Sender,
			Via: storedqueue.ViaQueue}}
	for _, a := range to.Accounts {
		d.Recipients = append(d.Recipients, a.ID)
	}

	if len(to.Remote) > 0 {
		d.Outbound = &storage.Outbound{Sender: m.Sender, UTF8: m.UTF8, EightBit: m.EightBit,
			RequireTLS: m.RequireTLS}
	}

	for _, address := range to.Remote {
		d.Outbound.Recipients = append(d.Outbound.Recipients,
			storage.OutboundRecipient{Address: address, Notify: r.Notify.Reports()})
	}

	_, err = w.q.cfg.Store.Deliver(w.ctx, d)
	return err
}

// deliverLocally delivers to local recipients and returns their results.
func (w *worker) deliverLocally(recipients []storage.QueueRecipient) (results []storage.QueueResult) {
	for _, r := range recipients {
		result := w.result(r, "", w.deliverOne(r))
		if result.Outcome == storage.OutcomeSent {
			result.Notice = notice(w.messages[r.QueueID], r, storage.NotifySuccess,
				storage.NoticeDelivered)
		}
		results = append(results, result)
	}
	return results
}

// quotaPollInterval is how often full mailboxes are checked for free space.
const quotaPollInterval = 2 * time.Second

// mailboxStore is a [Store] that can retry mail for mailboxes that are no longer full.
type mailboxStore interface {
	RetryMailboxes(ctx context.Context) error
}

var _ mailboxStore = (*storage.Store)(nil)

// watchMailboxes retries queued copies as soon as their mailboxes have space, instead of at the
// next scheduled attempt. Only the leader acts.
func (q *Queue) watchMailboxes(ctx context.Context) {
	if q.mailboxes == nil {
		return
	}

	for work.Sleep(ctx, quotaPollInterval) {
		if !q.cfg.Leader() || !q.cfg.Healthy() {
			continue
		}
		if err := q.mailboxes.RetryMailboxes(ctx); err != nil && ctx.Err() == nil {
			q.log.Warn("cannot retry mail for full mailboxes", "error", err)
		}
	}
}
