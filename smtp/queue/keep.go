package queue

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"slices"
	"strings"

	"trivet/internal/mail/compose"
	mailroute "trivet/internal/mail/route"
	"trivet/internal/mail/submit"
	"trivet/storage"
	"trivet/storage/message"
	storedqueue "trivet/storage/queue"
)

// inCustody reports whether the queue has the only copy for r of a message that is passed on or returned.
func inCustody(m storage.QueueMessage, r storage.QueueRecipient) bool {
	return m.Custody.Trace != "" && !r.Mailbox() && r.Notify&storedqueue.NotifyMissing == 0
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
	ofGroup := addressee.Route.Find(m.Custody.For).Kind == mailroute.Group // its bounces go to its owner
	if bounces && (about.fitsBounce() || ofGroup) {
		return false, nil
	}

	keepers, err := rp.queue.keepersWithRoom(ctx, m)
	if err != nil || len(keepers) == 0 {
		return false, err
	}

	text, err := about.kept(m.Custody)
	if err != nil {
		return false, err
	}

	if err := rp.keep(ctx, m, keepers, text, recipients[0].Junk()); err != nil {
		return false, err
	}

	o := submit.Own{Kind: submit.Kept, ID: sha256.Sum256(append(id[:], "kept"...)), Junk: recipients[0].Junk()}
	if !bounces {
		o.Reports = reports
	}
	return !bounces, rp.tellKeepers(ctx, o, m, keepers, text, recipients)
}

// noticeSize is the room that a keeper needs beside the message, in bytes.
const noticeSize = 4 << 10

// keeperStore is a [Store] that knows who keeps mail.
type keeperStore interface {
	Keepers(ctx context.Context, address string, size int64) ([]storage.Account, error)
	StoredCopy(ctx context.Context, trace string, account int64) (int64, error)
	Level() int
}

var _ keeperStore = (*storage.Store)(nil)

// keepers returns those of the account, alias or group that has passed a message on.
func (q *Queue) keepers(ctx context.Context, c storedqueue.Custody, size int64) ([]storage.Account, error) {
	if q.keeping == nil {
		return nil, nil
	}

	address := cmp.Or(c.For, c.Target)
	to, err := q.cfg.Store.Resolve(ctx, address)
	if err != nil && !refusesReport(err) {
		return nil, err
	}
	if to.Route.Find(address).Kind != mailroute.Group { // a group's copy is for many members
		address = cmp.Or(cmp.Or(to.Route.Forwarders()[c.Target]...), address)
	}
	return q.keeping.Keepers(ctx, address, size)
}

// keepersWithRoom passes over keepers who have no room for a message, unless one of them has it already.
func (q *Queue) keepersWithRoom(ctx context.Context, m storage.QueueMessage) ([]storage.Account, error) {
	keepers, err := q.keepers(ctx, m.Custody, 0)
	if err != nil {
		return nil, err
	}

	for _, keeper := range keepers {
		if stored, err := q.keeping.StoredCopy(ctx, m.Custody.Trace, keeper.ID); err != nil || stored != 0 {
			return keepers, err
		}
	}
	return q.keepers(ctx, m.Custody, m.Size+noticeSize)
}

// kept returns the message that is in custody, without the bounce that may enclose it.
func (o *original) kept(c storedqueue.Custody) (*io.SectionReader, error) {
	text := io.NewSectionReader(o.body, 0, o.body.Size())
	if !c.Enclosed {
		return text, nil
	}

	report, err := message.Scan(io.NewSectionReader(text, 0, text.Size()))
	if err != nil {
		return nil, err
	}
	for _, part := range report.Root.Children {
		if part.Enclosed() {
			text = io.NewSectionReader(o.body, part.BodyOffset, part.BodySize)
		}
	}
	return text, nil
}

// keep stores a message for those of its keepers who have no copy.
func (rp *reporter) keep(ctx context.Context, m storage.QueueMessage, keepers []storage.Account,
	text *io.SectionReader, junk bool) error {
	var to storage.Recipient
	var ids []int64
	for _, keeper := range keepers {
		stored, err := rp.queue.keeping.StoredCopy(ctx, m.Custody.Trace, keeper.ID)
		if err != nil {
			return err
		}
		if stored == 0 {
			to.Accounts, ids = append(to.Accounts, keeper), append(ids, keeper.ID)
		}
	}
	if len(ids) == 0 {
		return nil
	}

	return rp.cfg.Submitter.SendOwn(ctx, submit.Own{Kind: submit.Kept, ID: sha256.Sum256(fmt.Append(nil, "keep ", m.Custody.Trace, ids)),
		Text: io.NewSectionReader(text, 0, text.Size()), Target: &to, Junk: junk,
		Trail: storage.Trail{ID: m.Custody.Trace, Sender: m.Sender, Via: storedqueue.ViaQueue}})
}

// tellKeepers explains why a message is in their mailboxes. The notice also follows their forwards, unless it
// is about junk, or about what may be such a notice that has come back.
func (rp *reporter) tellKeepers(ctx context.Context, o submit.Own, m storage.QueueMessage,
	keepers []storage.Account, text *io.SectionReader, failed []storage.QueueRecipient) error {
	raw, err := rp.keptNotice(ctx, m, keepers[0], text, failed)
	if err != nil {
		return err
	}

	const loop = "5.4.6"
	follows := !o.Junk && (m.Sender != "" || m.Custody.Enclosed || forPostmaster(failed[0])) && !strings.Contains(failed[0].Reply, loop)
	o.Target = &storage.Recipient{Accounts: slices.Clone(keepers)}
	for _, keeper := range keepers {
		to, err := rp.cfg.Store.Resolve(ctx, keeper.Address)
		if err != nil {
			return err
		}
		if follows {
			o.Target.Accounts = append(o.Target.Accounts, to.Accounts...)
			o.Target.Remote = append(o.Target.Remote, to.Remote...)
		}
	}

	o.Text, o.Trail.Via = bytes.NewReader(raw), storedqueue.ViaKeeperReport
	return rp.cfg.Submitter.SendOwn(ctx, o)
}

// keptNotice returns the signed notice that a message was kept.
func (rp *reporter) keptNotice(ctx context.Context, m storage.QueueMessage, keeper storage.Account,
	text *io.SectionReader, failed []storage.QueueRecipient) ([]byte, error) {
	kept, err := message.Scan(io.NewSectionReader(text, 0, maxReturnedHeader))
	if err != nil {
		return nil, err
	}

	words := cmp.Or(wordsIn(rp.cfg.Language(ctx, keeper.ID)), &english)
	title := (&reportText{about: subjectOf(kept)}).title()
	body := fmt.Sprintf(words.kept, title, keeper.Address, m.Custody.Trace) + "\n\n"
	for _, r := range failed {
		body += fmt.Sprintf("<%s>: %s\n", r.Address, quoteReply(r))
	}

	notice := rp.newMessage("postmaster@"+rp.cfg.Hostname, keeper.Address, words.keptSubject+title, "auto-generated")
	notice.Body = compose.Text(body)
	thread(notice, kept)
	return rp.signed(ctx, notice)
}

// subjectOf returns the message that a bounce encloses, or else m.
func subjectOf(m *message.Message) *message.Message {
	for _, part := range m.Root.Children {
		if m.Root.Subtype == "report" && part.Envelope != nil {
			return &message.Message{Envelope: part.Envelope}
		}
	}
	return m
}

// fitsBounce reports whether a bounce is sure to return the whole message.
func (o *original) fitsBounce() bool {
	var text bytes.Buffer
	return o.size() <= maxReturned && o.writeTo(&text) == nil && message.ShortLines(text.Bytes())
}
