package queue

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"time"

	"trivet/internal/base/work"
	"trivet/internal/mail/submit"
	"trivet/storage"
	storedqueue "trivet/storage/queue"
)

// deliverOne delivers to a local recipient: an account whose mailbox was full, or an address whose
// domain became hosted after the message was queued.
func (w *worker) deliverOne(r storage.QueueRecipient) reply {
	kind, to, err := w.localTarget(r)
	switch {
	case err != nil:
		return w.localFailure(r, err)
	case !to.Known() && kind == submit.KeptWaited:
		return localReply(450, "4.2.1", "the account %s is gone; restore it, or give its address to a successor", r.Address)
	case !to.Known(), r.Notify&storedqueue.NotifyMissing != 0: // not even the catch-all gets that
		return localReply(550, "5.1.1", "there is no mailbox %s", r.Address)
	case to.Full(0) && kind != submit.KeptWaited:
		return mailboxFull
	}

	if err := w.put(r, kind, to); err != nil {
		return w.localFailure(r, err)
	}
	return localReply(250, "2.0.0", "delivered here")
}

// localTarget returns who gets the message for a local recipient today, and as which kind of mail.
func (w *worker) localTarget(r storage.QueueRecipient) (kind submit.Kind, to storage.Recipient, _ error) {
	m, err := w.message(r.QueueID)
	if err != nil {
		return kind, to, err
	}
	if m.Kept && r.Mailbox() {
		to.Accounts, err = w.keepersOfWaiting(r)
		return submit.KeptWaited, to, err
	}

	to, err = w.q.cfg.Store.Resolve(w.ctx, r.Address)
	isSecret := m.Account == 0 && m.Return == storage.ReturnHeaders
	switch accounts := waitingFor(r, to); {
	case accounts != nil && isSecret:
		return submit.LinkWaited, storage.Recipient{Accounts: accounts}, err
	case accounts != nil:
		return submit.Waited, storage.Recipient{Accounts: accounts}, err
	case isSecret:
		return submit.LoginLink, to, err
	}
	return submit.Rerouted, to, err
}

// keepersOfWaiting returns who gets kept mail that has waited for an account, which may have a new name by now. If
// the account is gone, that is nobody: neither the postmaster nor a catch-all may read its mail.
func (w *worker) keepersOfWaiting(r storage.QueueRecipient) ([]storage.Account, error) {
	way, err := w.q.routeOf(w.ctx, r.Address)
	if err != nil || !way.Assigned() {
		return nil, err
	}

	for _, step := range way {
		if step.Account != 0 {
			return w.q.cfg.Store.Keepers(w.ctx, step.Address)
		}
	}
	return nil, nil
}

// localFailure returns the reply for a group's refusal, or the one that defers a local recipient after an error
// of the store.
func (w *worker) localFailure(r storage.QueueRecipient, err error) reply {
	if refusal, ok := errors.AsType[*submit.Error](err); ok && !refusal.Temporary() {
		return localReply(refusal.Code, refusal.Status(), "%s", refusal.Text)
	}
	if storage.KindOf(err) == storage.KindOverQuota {
		return mailboxFull
	}

	w.q.log.Warn("cannot deliver queued mail locally", "queue", r.QueueID, "error", err)
	return localReply(451, "4.3.0", "%v", err)
}

// waitingFor returns the accounts that get a copy which has waited for its full mailbox. It returns nil for
// other mail, and if the copy takes a forward that was set meanwhile.
func waitingFor(r storage.QueueRecipient, to storage.Recipient) []storage.Account {
	if !r.Mailbox() {
		return nil
	}

	for _, a := range to.Accounts {
		if a.Address == r.Address { // its forwards have the message already
			return []storage.Account{a}
		}
	}
	if !r.Junk() {
		return nil
	}

	// Junk takes no forward.
	for _, step := range to.Route {
		if step.Account != 0 {
			return []storage.Account{{ID: step.Account}}
		}
	}
	return append([]storage.Account{}, to.Accounts...)
}

// mailboxFull must start with [storedqueue.MailboxFull].
var mailboxFull = localReply(452, "4.2.2", "the mailbox is full")

// put stores the message locally. The transaction ID is derived from the queued recipient, so a
// retry does not deliver twice.
func (w *worker) put(r storage.QueueRecipient, kind submit.Kind, to storage.Recipient) error {
	m, err := w.message(r.QueueID)
	if err != nil {
		return err
	}

	body, err := w.q.cfg.Store.OpenBody(w.ctx, m.MessageID)
	if err != nil {
		return err
	}
	defer body.Close()

	o := submit.Own{Kind: kind, ID: sha256.Sum256(fmt.Appendf(nil, "queued recipient %d", r.ID)),
		Text: io.NewSectionReader(body, 0, body.Size()), Target: &to, Junk: r.Junk(),
		Trail: storage.Trail{ID: m.TraceID, Sender: m.Sender, Via: storedqueue.ViaQueue},
		UTF8:  m.UTF8, RequireTLS: m.RequireTLS, Submitter: m.Account, Notify: r.Notify.Reports()}
	if kind == submit.Rerouted || kind == submit.LoginLink {
		o.To = r.Address
	}
	return w.q.cfg.Submitter.SendOwn(w.ctx, o)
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

// watchMailboxes retries queued copies as soon as their mailboxes have space, instead of at the
// next scheduled attempt. Only the leader acts.
func (q *Queue) watchMailboxes(ctx context.Context) {
	for work.Rest(ctx, quotaPollInterval) {
		if !q.cfg.Leader() || !q.cfg.Healthy() {
			continue
		}
		if err := q.cfg.Store.RetryMailboxes(ctx); err != nil && ctx.Err() == nil {
			q.log.Warn("cannot retry mail for full mailboxes", "error", err)
		}
	}
}
