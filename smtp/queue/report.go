package queue

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"trivet/storage"
	"trivet/storage/message"
	storedqueue "trivet/storage/queue"
)

// reporter writes and sends the queue's own mail: delivery status notifications and TLS reports.
type reporter struct {
	*Queue
	notices chan struct{} // there may be reports to send
}

// Bounds of reports.
const (
	// maxReported bounds the recipients in one report.
	maxReported = 200
	// maxReturned is how large a message may be that is returned whole, in octets;
	// of a larger one the header and the text are.
	maxReturned = 1 << 20
	// maxReturnedHeader and maxReturnedText bound those, in octets.
	maxReturnedHeader = 64 << 10
	maxReturnedText   = 64 << 10
	// noticePage is how many recipients are looked at at a time.
	noticePage = 1000
)

// errNobody: the sender is an address here that has no mailbox.
var errNobody = errors.New("the sender has no mailbox")

// sendReports sends what reports there are to send, while this node leads.
func (q *reporter) sendReports(ctx context.Context) {
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case <-q.notices:
		}
		for q.cfg.Leader() && q.cfg.Healthy() && ctx.Err() == nil && q.sendSomeReports(ctx) {
		}
	}
}

// sendSomeReports reports whether there may be more to send.
func (q *reporter) sendSomeReports(ctx context.Context) bool {
	pending, err := q.cfg.Store.QueueNotices(ctx, noticePage)
	if err != nil {
		if ctx.Err() == nil {
			q.log.Warn("the reports that are due cannot be read", "error", err)
		}
		return false
	}
	sent, failed := false, false
	for id, recipients := range pending {
		for _, kind := range []storage.Notice{storage.NoticeFailed, storage.NoticeDelayed, storage.NoticeRelayed, storage.NoticeDelivered} {
			of := slices.DeleteFunc(slices.Clone(recipients), func(r storage.QueueRecipient) bool { return r.Notice&kind == 0 })
			for _, some := range byReader(of) {
				err := q.report(ctx, id, kind, some)
				if err != nil && ctx.Err() == nil {
					q.log.Warn("a report cannot be sent yet", "queue", id, "error", err)
				}
				failed = failed || err != nil
				sent = true
			}
		}
	}
	return sent && !failed
}

// forPostmaster reports whether the sender must not hear about a recipient, and the postmaster does.
func forPostmaster(r storage.QueueRecipient) bool { return r.Notify&storedqueue.NotifyPostmaster != 0 }

// byReader splits the recipients of a message into those of one report each. A postmaster hears
// only about one domain.
func byReader(recipients []storage.QueueRecipient) (reports [][]storage.QueueRecipient) {
	groups := map[string][]storage.QueueRecipient{}
	for _, r := range recipients {
		key := ""
		if forPostmaster(r) {
			key = r.Domain
		}
		groups[key] = append(groups[key], r)
	}
	for _, group := range groups {
		reports = slices.AppendSeq(reports, slices.Chunk(group, maxReported))
	}
	return reports
}

// reportReader is somebody who may get a report, and how its recipients have ended then.
type reportReader struct{ address, end string }

// readersOf returns who is to get the report about a recipient, in the order in which they are tried.
func (q *reporter) readersOf(ctx context.Context, m storage.QueueMessage, kind storage.Notice,
	r storage.QueueRecipient) ([]reportReader, error) {
	if forPostmaster(r) {
		postmaster, err := q.postmaster(ctx, r.Domain, addressDomain(m.Sender), q.cfg.Hostname)
		return []reportReader{{postmaster, EndPostmaster}}, err
	}
	to, err := q.cfg.ReturnTo(ctx, m.Sender)
	if err != nil || kind != storage.NoticeFailed {
		return []reportReader{{to, EndReported}}, err
	}
	postmaster, err := q.postmaster(ctx, q.cfg.Hostname, addressDomain(m.Sender))
	return []reportReader{{to, EndReported}, {postmaster, EndPostmaster}}, err
}

// report tells the sender of one message about some of its recipients, or, if nobody there can take the report, the postmaster.
func (q *reporter) report(ctx context.Context, id int64, kind storage.Notice,
	recipients []storage.QueueRecipient) error {
	m, err := q.cfg.Store.QueueMessage(ctx, id)
	if err != nil {
		return err
	}
	ids := make([]int64, len(recipients))
	reports := make([]storage.QueueReport, len(recipients))
	h := sha256.New()
	fmt.Fprintf(h, "report %d %d", id, kind)
	for i, r := range recipients {
		ids[i], reports[i] = r.ID, storage.QueueReport{Recipient: r.ID, Notice: kind}
		fmt.Fprintf(h, " %d", r.ID)
	}
	readers, err := q.readersOf(ctx, m, kind, recipients[0])
	if err != nil {
		return err
	}
	for _, reader := range readers {
		if reader.address == "" {
			continue
		}
		report, err := q.compose(ctx, m, reader, kind, recipients)
		if err != nil {
			return err
		}
		err = q.deliver(ctx, report, reader.address, actionOf(kind)+" "+m.TraceID, [32]byte(h.Sum(nil)), reports)
		if err == nil {
			q.ended(kind, reader.end, len(recipients))
			return nil
		}
		if storage.KindOf(err) == storage.KindExists { // another node, which led before, was faster
			return nil
		}
		if !refusesReport(err) {
			return err
		}
		q.log.Warn("a report cannot be delivered", "to", reader.address, "about", m.TraceID, "error", err)
	}
	if _, err = q.cfg.Store.ChangeQueue(ctx, storage.QueueMute, ids); err == nil {
		q.log.Error("nobody can take a report", "about", m.TraceID, "action", actionOf(kind))
		q.ended(kind, EndUntold, len(recipients))
	}
	return err
}

// refusesReport tells a reader who cannot take a report from a state that passes.
func refusesReport(err error) bool {
	switch storage.KindOf(err) {
	case storage.KindInvalid, storage.KindTooLarge, storage.KindNotFound:
		return true
	}
	return errors.Is(err, errNobody)
}

// postmaster is that of the hosted domain nearest to the first name that has one (RFC 5321 section
// 4.5.1); empty: there is none.
func (q *reporter) postmaster(ctx context.Context, names ...string) (string, error) {
	for _, name := range names {
		for ; name != ""; _, name, _ = strings.Cut(name, ".") {
			switch to, err := q.cfg.Store.Resolve(ctx, "postmaster@"+name); {
			case err == nil && to.Known():
				return "postmaster@" + name, nil
			case err != nil && !refusesReport(err):
				return "", err
			}
		}
	}
	return "", nil
}

// wordsFor are the texts in the language of whoever wrote the message: that of the account, or what their program says.
func (q *reporter) wordsFor(ctx context.Context, m storage.QueueMessage, about *original) *words {
	tags := []string{""}
	if m.Account != 0 {
		tags[0] = q.cfg.Language(ctx, m.Account)
	}
	header := about.header()
	for _, name := range []string{"Content-Language", "Accept-Language"} {
		value, _ := message.FindHeader(header, name)
		first, _, _ := strings.Cut(value, ",")
		tags = append(tags, first)
	}
	for _, tag := range tags {
		if w := wordsIn(tag); w != nil {
			return w
		}
	}
	return &english
}

// actionOf is the Action of a report (RFC 3464 section 2.3.3).
func actionOf(n storage.Notice) string {
	switch n {
	case storage.NoticeDelayed:
		return "delayed"
	case storage.NoticeRelayed:
		return "relayed"
	case storage.NoticeDelivered:
		return "delivered"
	}
	return "failed"
}
