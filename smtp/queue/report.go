package queue

import (
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"trivet/internal/base/textutil"
	"trivet/internal/base/work"
	"trivet/storage"
	"trivet/storage/message"
	storedqueue "trivet/storage/queue"
)

// reporter writes and sends the queue's own mail: delivery status notifications and TLS reports.
// Each kind has one goroutine; the fields do not change after [New].
type reporter struct {
	queue   *Queue // for its TLS counts and HTTP client
	cfg     *Config
	log     *slog.Logger
	notices chan struct{} // there may be reports to send
}

// Bounds of reports.
const (
	// maxReported bounds the recipients in one report.
	maxReported = 200
	// maxReturned is the size in bytes of the largest message that a bounce returns whole. For a
	// larger message, it returns the header and the text.
	maxReturned = 1 << 20
	// maxReturnedHeader and maxReturnedText limit the returned header and text, in bytes.
	maxReturnedHeader = 64 << 10
	maxReturnedText   = 64 << 10
	// noticePage is the number of recipients read at once.
	noticePage = 1000
)

// sendReports sends pending delivery status notifications. Only the leader acts.
func (rp *reporter) sendReports(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-work.Beat(pollEvery):
		case <-rp.notices:
		}

		for rp.cfg.Leader() && rp.cfg.Healthy() && ctx.Err() == nil {
			if !rp.sendSomeReports(ctx) {
				break
			}
		}
	}
}

// sendSomeReports sends one page of notifications and reports whether more may be pending.
func (rp *reporter) sendSomeReports(ctx context.Context) bool {
	pending, err := rp.cfg.Store.QueueNotices(ctx, noticePage)
	if err != nil {
		if ctx.Err() == nil {
			rp.log.Warn("cannot read pending delivery reports", "error", err)
		}
		return false
	}

	sent, failed := false, false
	for id, recipients := range pending {
		for _, kind := range []storage.Notice{storage.NoticeFailed, storage.NoticeDelayed, storage.NoticeRelayed, storage.NoticeDelivered} {
			due := slices.DeleteFunc(slices.Clone(recipients), func(r storage.QueueRecipient) bool { return r.Notice&kind == 0 })
			for _, some := range byReader(due) {
				err := rp.report(ctx, id, kind, some)
				if err != nil && ctx.Err() == nil {
					rp.log.Warn("cannot send a delivery report; will retry", "queue", id, "error", err)
				}
				failed = failed || err != nil
				sent = true
			}
		}
	}
	return sent && !failed
}

// forPostmaster reports whether reports about r go to the postmaster instead of the sender.
func forPostmaster(r storage.QueueRecipient) bool { return r.Notify&storedqueue.NotifyPostmaster != 0 }

// byReader groups a message's recipients into reports. A postmaster's report covers only one
// domain.
func byReader(recipients []storage.QueueRecipient) (reports [][]storage.QueueRecipient) {
	groups := map[string][]storage.QueueRecipient{}
	for _, r := range recipients {
		key := ""
		if forPostmaster(r) {
			key = r.Domain
		} else if r.Notify&storage.NotifyNever != 0 {
			key = "the keeper"
		}
		groups[key] = append(groups[key], r)
	}

	for _, group := range groups {
		reports = slices.AppendSeq(reports, slices.Chunk(group, maxReported))
	}
	return reports
}

// reportReader is a candidate address for a report, with the final outcome if it accepts.
type reportReader struct{ address, end string }

// readersOf returns the candidate addresses for a report about r, in the order to try them.
func (rp *reporter) readersOf(ctx context.Context, m storage.QueueMessage, kind storage.Notice,
	r storage.QueueRecipient) ([]reportReader, error) {
	if forPostmaster(r) {
		postmaster, err := rp.postmaster(ctx, r.Domain, textutil.DomainOf(m.Sender), rp.cfg.Hostname)
		return []reportReader{{postmaster, EndPostmaster}}, err
	}
	if kind == storage.NoticeFailed && !mayBounce(m, r) { // and nobody can keep the message
		return nil, nil
	}

	to, err := rp.senderOf(ctx, m)
	if err != nil || kind != storage.NoticeFailed {
		return []reportReader{{to, EndReported}}, err
	}

	postmaster, err := rp.postmaster(ctx, rp.cfg.Hostname, textutil.DomainOf(m.Sender))
	return []reportReader{{to, EndReported}, {postmaster, EndPostmaster}}, err
}

// senderOf returns the address for reports to a message's sender. A member who has sent as a group gets them
// in place of its owner.
func (rp *reporter) senderOf(ctx context.Context, m storage.QueueMessage) (string, error) {
	address, err := rp.cfg.ReturnTo(ctx, m.Sender)
	if err != nil || address == "" || m.Account == 0 {
		return address, err
	}

	to, err := rp.cfg.Store.Resolve(ctx, address)
	if err != nil && storage.KindOf(err) != storage.KindInvalid {
		return "", err
	}
	if len(to.Groups) > 0 && to.Groups[0].SendAs && len(to.Accounts)+len(to.Remote) == 0 {
		members, _ := to.Route.From(to.Groups[0].Address).Members()
		for _, member := range members {
			if member.Account == m.Account {
				return member.Address, nil
			}
		}
	}
	return address, nil
}

// report notifies a message's sender about recipients. If the sender cannot receive a failure
// report, it notifies the postmaster.
func (rp *reporter) report(ctx context.Context, id int64, kind storage.Notice,
	recipients []storage.QueueRecipient) error {
	m, err := rp.cfg.Store.QueueMessage(ctx, id)
	if err != nil {
		return err
	}

	ids := make([]int64, len(recipients))
	reports := make([]storage.QueueReport, len(recipients))
	h := sha256.New()
	fmt.Fprintf(h, "report %d %d", id, kind)
	for i, r := range recipients {
		ids[i] = r.ID
		reports[i] = storage.QueueReport{Recipient: r.ID, Notice: kind}
		fmt.Fprintf(h, " %d", r.ID)
	}

	isFailure := kind == storage.NoticeFailed || kind == storage.NoticeDelayed
	concernsKeeper := inCustody(m, recipients[0]) || isForwardedNotice(m, recipients[0])
	if isFailure && concernsKeeper && recipients[0].Reply != storage.DroppedReply {
		f := failure{reporter: rp, message: m, recipients: recipients, id: [32]byte(h.Sum(nil)), reports: reports}
		settled, err := f.settle(ctx, kind)
		if err != nil {
			return err
		}
		if settled {
			rp.ended(kind, endKept, len(recipients))
			return nil
		}
	}

	readers, err := rp.readersOf(ctx, m, kind, recipients[0])
	if err != nil {
		return err
	}
	for _, reader := range readers {
		if reader.address == "" {
			continue
		}

		report, err := rp.compose(ctx, m, reader, kind, recipients)
		if err != nil {
			return err
		}

		err = rp.deliver(ctx, report, reader.address, actionOf(kind)+" "+m.TraceID, [32]byte(h.Sum(nil)), reports)
		if err == nil {
			rp.ended(kind, reader.end, len(recipients))
			return nil
		}
		if storage.KindOf(err) == storage.KindExists { // a previous leader already sent the report
			return nil
		}
		if !refusesReport(err) {
			return err
		}

		rp.log.Warn("a report cannot be delivered", "to", reader.address, "about", m.TraceID, "error", err)
	}

	if _, err := rp.cfg.Store.ChangeQueue(ctx, storage.QueueMute, ids); err != nil {
		return err
	}
	rp.log.Error("discarded a delivery report that nobody can receive", "about", m.TraceID, "action", actionOf(kind))
	rp.ended(kind, EndUntold, len(recipients))
	return nil
}

// refusesReport reports whether err permanently prevents delivering a report to an address.
func refusesReport(err error) bool {
	switch storage.KindOf(err) {
	case storage.KindInvalid, storage.KindTooLarge, storage.KindNotFound:
		return true
	}
	return false
}

// postmaster returns the postmaster address (RFC 5321 section 4.5.1) of the first hosted domain
// among names and their parent domains, or "".
func (rp *reporter) postmaster(ctx context.Context, names ...string) (string, error) {
	for _, name := range names {
		for ; name != ""; _, name, _ = strings.Cut(name, ".") {
			switch to, err := rp.cfg.Store.Resolve(ctx, "postmaster@"+name); {
			case err == nil && to.Known():
				return "postmaster@" + name, nil
			case err != nil && !refusesReport(err):
				return "", err
			}
		}
	}
	return "", nil
}

// wordsFor returns the report texts in the author's language, taken from the account or else from
// the message's header.
func (rp *reporter) wordsFor(ctx context.Context, m storage.QueueMessage, about *original) *words {
	tags := []string{""}
	if m.Account != 0 {
		tags[0] = rp.cfg.Language(ctx, m.Account)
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

// actionOf returns the Action field for a notice (RFC 3464 section 2.3.3).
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
