package queue

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"slices"

	"trivet/internal/mail/keeper"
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

// failure is a report that is due for some recipients of a message in custody.
type failure struct {
	*reporter
	message    storage.QueueMessage
	recipients []storage.QueueRecipient
	id         [32]byte
	reports    []storage.QueueReport

	arrival keeper.Arrival
}

// settle decides for the address that has passed the message on. It reports whether that has taken the
// place of the sender's report.
func (f *failure) settle(ctx context.Context, kind storage.Notice) (settled bool, err error) {
	if f.message.Custody.Notice.For != "" {
		return true, f.tellOfRefusedNotice(ctx)
	}
	if f.arrival, err = f.queue.cfg.Store.Arrival(ctx, f.message.Custody); err != nil {
		return false, err
	}

	served, err := f.outsiderIsServed(ctx)
	switch {
	case err != nil:
		return false, err
	case kind == storage.NoticeDelayed && served:
		return true, f.tell(ctx, nil, f.reports)
	case kind == storage.NoticeDelayed:
		return false, nil
	case served:
		return true, f.tellOfTarget(ctx)
	}
	return f.keepUnreturned(ctx)
}

// tellOfTarget tells those who can mend the target, in place of the sender.
func (f *failure) tellOfTarget(ctx context.Context) error {
	by, keepers, err := f.keepers(ctx)
	if err != nil {
		return err
	}

	notes, err := f.notes(ctx, by, keepers, keeper.Failed)
	if err != nil {
		return err
	}
	return f.tell(ctx, notes, f.reports)
}

// outsiderIsServed reports whether a report would tell somebody outside that an address has failed, although
// one of its readers has got the message.
func (f *failure) outsiderIsServed(ctx context.Context) (bool, error) {
	m, r := f.message, f.recipients[0]
	if !mayBounce(m, r) || m.Account != 0 || len(f.arrival.Copies) == 0 {
		return false, nil
	}

	written, err := f.writtenAddress(ctx, m, r)
	if err != nil || written == "" {
		return false, err
	}
	if outside, err := f.senderIsOutside(ctx); err != nil || !outside {
		return false, err
	}

	way, err := f.arrival.RouteTo(ctx, written, f.queue.routeOf)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(f.arrival.Along(way.RefusedBy(r.Address)), func(c keeper.Copy) bool { return !c.Disabled && !c.Junk && !c.Trash }), nil
}

func (f *failure) senderIsOutside(ctx context.Context) (bool, error) {
	sender, err := f.cfg.ReturnTo(ctx, f.message.Sender)
	if err != nil || sender == "" {
		return false, err
	}

	to, err := f.cfg.Store.Resolve(ctx, sender)
	if err != nil && !refusesReport(err) {
		return false, err
	}
	return !to.Local && to.Shared == "", nil
}

// routeOf returns the route of an address, which is empty unless it is hosted.
func (q *Queue) routeOf(ctx context.Context, address string) (mailroute.Route, error) {
	to, err := q.cfg.Store.Resolve(ctx, address)
	if err != nil && !refusesReport(err) {
		return nil, err
	}
	return to.Route, nil
}

// keepUnreturned keeps the message, unless a bounce will return all of it, or it is a post that a group has
// refused and a member has. It reports whether that has settled the recipients.
func (f *failure) keepUnreturned(ctx context.Context) (settled bool, _ error) {
	m := f.message
	about, err := f.openOriginal(ctx, m)
	if err != nil {
		return false, err
	}
	defer about.body.Close()

	way, err := f.queue.routeOf(ctx, m.Custody.For)
	if err != nil {
		return false, err
	}
	bounces := mayBounce(m, f.recipients[0])
	ofGroup := way.Find(m.Custody.For).Kind == mailroute.Group // its bounces go to its owner
	if bounces && (about.fitsBounce() || ofGroup) {
		return false, nil
	}

	isRead := slices.ContainsFunc(f.arrival.Along(way), func(c keeper.Copy) bool { return !c.Disabled })
	if ofGroup && m.Custody.Target == m.Custody.For && isRead {
		return true, f.tell(ctx, nil, f.reports)
	}

	by, keepers, err := f.keepers(ctx)
	if err != nil || len(keepers) == 0 {
		return false, err
	}
	fate, err := f.keep(ctx, about, keepers, isRead)
	if err != nil {
		return false, err
	}

	notes, err := f.notes(ctx, by, keepers, fate)
	if err != nil {
		return false, err
	}
	if bounces {
		return false, f.tell(ctx, notes, nil)
	}
	return true, f.tell(ctx, notes, f.reports)
}

// keep stores the message for those of some keepers who have no copy. isRead says that a reader of its
// address has one.
func (f *failure) keep(ctx context.Context, about *original, keepers []storage.Account, isRead bool) (keeper.Fate, error) {
	m := f.message
	lacking := slices.DeleteFunc(slices.Clone(keepers), func(a storage.Account) bool { return f.arrival.Has(a.ID) })
	onlyHeader := m.Custody.Returns != "" && !m.Custody.Bounce && about.returnsOnlyHeader()
	if len(lacking) == 0 || onlyHeader && isRead {
		return keeper.Failed, nil
	}

	text, err := about.kept(m.Custody)
	if err != nil {
		return "", err
	}

	var ids []int64
	for _, a := range lacking {
		ids = append(ids, a.ID)
	}
	err = f.cfg.Submitter.SendOwn(ctx, submit.Own{Kind: submit.Kept, ID: sha256.Sum256(fmt.Append(nil, "keep ", m.Custody.Trace, ids)),
		Text: text, Target: &storage.Recipient{Accounts: lacking}, Junk: f.recipients[0].Junk(),
		Trail: storage.Trail{ID: m.Custody.Trace, Sender: m.Sender, Via: storedqueue.ViaQueue}})
	if onlyHeader {
		return keeper.Lost, err
	}
	return keeper.Kept, err
}

// forwarder returns the step of the account, alias or group that has passed a message on. It has
// only the address if that is no longer hosted.
func (q *Queue) forwarder(ctx context.Context, c storedqueue.Custody) (mailroute.Step, error) {
	address := cmp.Or(c.For, c.Target)
	way, err := q.routeOf(ctx, address)
	if err != nil {
		return mailroute.Step{}, err
	}
	if way.Find(address).Kind != mailroute.Group { // a group's copy is for many members
		address = cmp.Or(cmp.Or(way.Forwarders()[c.Target]...), address)
	}

	step := way.Find(address)
	step.Address = address
	return step, nil
}

// keepers returns those of the address that has passed a message on.
func (q *Queue) keepers(ctx context.Context, c storedqueue.Custody) ([]storage.Account, error) {
	by, err := q.forwarder(ctx, c)
	if err != nil {
		return nil, err
	}
	return q.cfg.Store.Keepers(ctx, by.Address)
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

// returnsOnlyHeader reports whether the message is a bounce with a header in place of its message.
func (o *original) returnsOnlyHeader() bool {
	return slices.ContainsFunc(o.structure.Root.Children, func(p *message.Part) bool {
		return p.Subtype == "rfc822-headers" || p.Subtype == "global-headers"
	})
}

// fitsBounce reports whether a bounce is sure to return the whole message.
func (o *original) fitsBounce() bool {
	var text bytes.Buffer
	return o.size() <= maxReturned && o.writeTo(&text) == nil && message.ShortLines(text.Bytes())
}
