package queue

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"slices"

	"trivet/internal/base/textutil"
	"trivet/internal/mail/compose"
	"trivet/internal/mail/sieve/scripts"
	"trivet/storage"
	"trivet/storage/message"
	storedqueue "trivet/storage/queue"
)

// inCustody reports whether the queue has the only copy for r of a message that is passed on or returned.
func inCustody(m storage.QueueMessage, r storage.QueueRecipient) bool {
	return m.Custody.Trace != "" && !r.Mailbox() && !forPostmaster(r)
}

// mayBounce reports whether the sender gets a report if the delivery to r fails.
func mayBounce(m storage.QueueMessage, r storage.QueueRecipient) bool {
	return m.Sender != "" && r.Notify.Wants(storage.NotifyFailure)
}

// keepUnreturned keeps a failed message that is in custody, unless a bounce will return all of it. It
// reports whether that has settled the recipients.
func (rp *reporter) keepUnreturned(ctx context.Context, m storage.QueueMessage,
	recipients []storage.QueueRecipient, id [32]byte, reports []storage.QueueReport) (settled bool, _ error) {
	about, err := rp.openOriginal(ctx, m)
	if err != nil {
		return false, err
	}
	defer about.body.Close()

	addressee, err := rp.cfg.Store.Resolve(ctx, m.Custody.For)
	if err != nil && !refusesReport(err) {
		return false, err
	}
	bounces := mayBounce(m, recipients[0])
	if bounces && (about.fitsBounce() || len(addressee.Groups) > 0) { // a group's bounces go to its owner
		return false, nil
	}

	keepers, err := rp.keepers(ctx, m.Custody)
	if err != nil || len(keepers) == 0 {
		return false, err
	}

	// No filter runs, because one may have passed the message on. A sender who gets no bounce seems forged.
	d := storage.Delivery{Recipients: keepers, Received: rp.cfg.Now(), Decisions: []scripts.Decision{},
		Junk: m.Sender != "" && !bounces, Overflow: &storedqueue.Overflow{Always: true, Silent: true}}
	kept, err := rp.keep(ctx, d, m, about)
	if err != nil {
		return false, err
	}

	d.Transaction = sha256.Sum256(append(id[:], "kept"...))
	if !bounces {
		d.Reports = reports
	}
	return !bounces, rp.tellKeepers(ctx, d, m, kept, recipients)
}

// keepers returns the accounts that keep a message: those that own the address which passed it on, or
// else the postmaster's, or else an administrator. Their forwards do not count.
func (rp *reporter) keepers(ctx context.Context, c storedqueue.Custody) ([]int64, error) {
	postmaster, err := rp.postmaster(ctx, textutil.DomainOf(c.For), rp.cfg.Hostname)
	if err != nil {
		return nil, err
	}

	candidates := []string{c.For, postmaster, c.Administrator}
	if c.Full { // a copy that waits for space would follow the forward again
		candidates = []string{postmaster, c.Administrator, c.For}
	}

	for _, address := range candidates {
		to, err := rp.cfg.Store.Resolve(ctx, address)
		if err != nil && !refusesReport(err) {
			return nil, err
		}
		if len(to.Owners) > 0 && len(to.Groups) == 0 {
			return slices.Clone(to.Owners), nil
		}
	}
	return nil, nil
}

// keep stores the message, without the bounce that may enclose it, and returns its structure.
func (rp *reporter) keep(ctx context.Context, d storage.Delivery, m storage.QueueMessage,
	about *original) (*message.Message, error) {
	text := io.NewSectionReader(about.body, 0, about.body.Size())
	if m.Custody.Enclosed {
		report, err := message.Scan(io.NewSectionReader(text, 0, text.Size()))
		if err != nil {
			return nil, err
		}

		for _, part := range report.Root.Children {
			if part.Enclosed() {
				text = io.NewSectionReader(about.body, part.BodyOffset, part.BodySize)
			}
		}
	}

	kept, err := message.Scan(io.NewSectionReader(text, 0, maxReturnedHeader))
	if err != nil {
		return nil, err
	}

	d.Transaction = sha256.Sum256(fmt.Append(nil, "keep ", m.Custody.Trace, d.Recipients))
	d.Trail = &storage.Trail{ID: m.Custody.Trace, Node: rp.cfg.Node, Sender: m.Sender, Via: storedqueue.ViaQueue}
	return kept, rp.store(ctx, d, text)
}

// tellKeepers explains why a message has appeared in their mailboxes.
func (rp *reporter) tellKeepers(ctx context.Context, d storage.Delivery, m storage.QueueMessage,
	kept *message.Message, failed []storage.QueueRecipient) error {
	words := cmp.Or(wordsIn(rp.cfg.Language(ctx, d.Recipients[0])), &english)
	title := (&reportText{about: kept}).title()
	text := fmt.Sprintf(words.kept, title, m.Custody.Trace) + "\n\n"
	for _, r := range failed {
		text += fmt.Sprintf("<%s>: %s\n", r.Address, quoteReply(r))
	}

	from := "postmaster@" + rp.cfg.Hostname
	notice := rp.newMessage(from, from, words.keptSubject+title, "auto-generated")
	notice.Body = compose.Text(text)
	thread(notice, kept)
	raw, err := notice.Bytes()
	if err != nil {
		return err
	}

	d.Trail = &storage.Trail{Node: rp.cfg.Node, Via: storedqueue.ViaKeeperReport}
	return rp.store(ctx, d, bytes.NewReader(raw))
}

// store delivers a text as d says.
func (rp *reporter) store(ctx context.Context, d storage.Delivery, text io.Reader) (err error) {
	d.Content, err = rp.cfg.Store.Prepare(ctx, text)
	if err != nil {
		return err
	}
	defer d.Content.Close()

	_, err = rp.cfg.Store.Deliver(ctx, d)
	return err
}

// fitsBounce reports whether a bounce is sure to return the whole message.
func (o *original) fitsBounce() bool {
	var text bytes.Buffer
	return o.size() <= maxReturned && o.writeTo(&text) == nil && message.ShortLines(text.Bytes())
}
