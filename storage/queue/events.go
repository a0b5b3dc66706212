package queue

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/internal/mail/bounce"
	"trivet/internal/mail/inbound"
	"trivet/internal/mail/route"
	"trivet/storage/engine"
	"trivet/storage/spam"
)

// eventLevel is the feature level from which [Received] and [Result] are emitted.
const eventLevel = 10

// verdictLevel is the feature level from which commands carry a [bounce.Verdict].
const verdictLevel = 12

// Received is emitted for each account that stores a delivered message.
type Received struct {
	Account, Message       int64
	Mailbox                int64 // of the first copy; 0: INBOX, because nothing chose a mailbox
	Junk                   bool
	Trace, Sender, Verdict string // ID, Sender and Verdict of the [Trail]
	Author, Subject        string
	Receipt                *inbound.Receipt // nil unless the message is a read receipt
}

// Result is emitted for each outcome of a submitted message. It names only recipients that the
// sender wrote, and not who is behind an alias or a forward.
type Result struct {
	Trace             string
	Account           int64 // the submitter
	Sender, Recipient string
	Kind              ResultKind
	Remote, Reply     string
	// Late marks a result from a report that came by mail. Unproven marks one that another recipient
	// of the message could have written.
	Late, Unproven bool
	Report         int64 // the content of that report
	// Command and Verdict describe a bounce, from feature level 12.
	Command bounce.Command
	Verdict bounce.Verdict
}

// ResultKind is the type of a [Result].
type ResultKind string

// The kinds of results.
const (
	ResultDelivered  ResultKind = "delivered"
	ResultDeferred   ResultKind = "deferred"
	ResultBounced    ResultKind = "bounced"
	ResultComplained ResultKind = "complained"
)

var resultKinds = map[EventKind]ResultKind{
	EventSent: ResultDelivered, EventDeferred: ResultDeferred, EventFailed: ResultBounced,
}

// feedback marks a dispatched message that is a bounce or a complaint.
type feedback struct {
	Report inbound.Report `cbor:"1,keyasint"`
	Proved string         `cbor:"2,keyasint,omitempty"`
}

// readFeedback returns the report in a delivery, unless the queue itself has written or delayed it.
func readFeedback(d Delivery) (*feedback, error) {
	byQueue := d.Trail != nil && slices.Contains([]string{ViaQueue, ViaReport, ViaPostmasterReport}, d.Trail.Via)
	if len(d.Reports) > 0 || byQueue {
		return nil, nil
	}

	report, err := inbound.ReadReport(d.Content, d.Content.Message().Root, envelopeOf(d))
	if report == nil {
		return nil, err
	}

	return &feedback{*report, clip(d.Proved)}, nil
}

// envelopeOf returns what the envelope of d says about a possible bounce: whether the sender is null,
// and the trace that a recipient's address names.
func envelopeOf(d Delivery) (e inbound.Envelope) {
	if d.Trail == nil {
		return e
	}

	e.NullSender = d.Trail.Sender == ""
	for _, to := range d.Trail.To {
		e.Trace = cmp.Or(e.Trace, bounce.TraceOf(to))
	}
	return e
}

// extended reports whether f, which may be nil, needs [verdictLevel].
func (f *feedback) extended() bool {
	return f != nil && (f.Report.Returned ||
		slices.ContainsFunc(f.Report.Failures, func(x inbound.Failure) bool { return x.Verdict != bounce.Unrelated }))
}

// failures returns the failures of the report. One that came to the return path of a message with a
// single recipient is about that recipient, even if it names another address or none.
func (f *feedback) failures(recipients []string) []inbound.Failure {
	all := f.Report.Failures
	if !f.Report.Returned || len(recipients) != 1 || len(all) == 0 ||
		slices.ContainsFunc(all, func(x inbound.Failure) bool { return x.Address == recipients[0] }) {
		return all
	}
	return []inbound.Failure{{Address: recipients[0], Reply: all[0].Reply}}
}

// emitEvents emits the events of a dispatch whose trace has started. stored lists the accounts that
// have kept a copy, and delivered the addresses of all its accounts.
func (b *dispatch) emitEvents(t *engine.Tx, message int64, stored []placement, delivered []string) error {
	if t.Level < eventLevel {
		return nil
	}
	if err := b.emitReceived(t, message, stored); err != nil {
		return err
	}

	for _, address := range b.reachedAtOnce(delivered) {
		if err := engine.Emit(t, Result{Trace: b.Trail.ID, Account: b.Submission.Account,
			Sender: b.Trail.Sender, Recipient: address, Kind: ResultDelivered}); err != nil {
			return err
		}
	}

	if b.Feedback == nil {
		return nil
	}
	return b.Feedback.apply(t, message)
}

// emitReceived emits [route.Taken] if the dispatch has a route, and [Received] for each account that
// has stored a copy.
func (b *dispatch) emitReceived(t *engine.Tx, message int64, stored []placement) error {
	if b.Route != nil {
		if err := engine.Emit(t, route.Taken{Route: b.Route, Trace: b.Trail.ID, Message: message,
			Subject: b.Trail.Subject, Junk: b.Junk || spam.JunkFor(b.Verdicts, 0)}); err != nil {
			return err
		}
	}

	for _, placed := range stored {
		if err := engine.Emit(t, Received{Account: placed.account, Message: message, Mailbox: placed.to.ID, Receipt: b.Receipt,
			Junk: b.Junk || spam.JunkFor(b.Verdicts, placed.account), Trace: b.Trail.ID, Sender: b.Trail.Sender,
			Verdict: b.Trail.Verdict, Author: b.Trail.Author, Subject: b.Trail.Subject}); err != nil {
			return err
		}
	}
	return nil
}

// reachedAtOnce returns the recipients of a submission that need no queue, as the sender wrote them.
func (b *dispatch) reachedAtOnce(delivered []string) []string {
	switch {
	case b.Submission == nil, b.Trail.For != "" && len(b.Trail.To) == 0:
		return nil
	case len(b.Trail.To) == 0:
		return delivered
	case b.Outbound == nil:
		return b.Trail.To
	}

	queued := map[string]bool{}
	for _, r := range b.Outbound.Recipients {
		queued[ASCIILower(r.Address)] = !r.Delivered
	}
	return slices.DeleteFunc(slices.Clone(b.Trail.To), func(a string) bool { return queued[ASCIILower(a)] })
}

// emitResult completes and emits the result for a recipient of a queued message, if its submitter
// wrote that recipient.
func emitResult(t *engine.Tx, queue int64, r Result) error {
	if t.Level < eventLevel {
		return nil
	}

	written, err := t.DB.Row(`SELECT t.name, m.account_id, m.sender FROM queue_message m
		JOIN trail t ON t.id = m.trail WHERE m.id = ? AND m.account_id AND t.on_for = '' AND (t.sent_to = ''
		OR instr(char(10) || lower(t.sent_to) || char(10), char(10) || lower(?) || char(10)))`,
		func(st *sqlite.Stmt) {
			r.Trace, r.Account, r.Sender = st.ColumnText(0), st.ColumnInt64(1), st.ColumnText(2)
		}, queue, r.Recipient)
	if !written {
		return err
	}
	return engine.Emit(t, r)
}

// apply records a report about a submitted message. Trace ids are random, so only somebody who has
// seen the message can name its trace.
func (f *feedback) apply(t *engine.Tx, report int64) error {
	for _, name := range f.Report.Traces {
		var trail int64
		var recipients []string
		r := Result{Trace: name, Late: true, Report: report}
		found, err := t.DB.Row(`SELECT t.id, x.account_id, t.sender,
			lower(iif(t.sent_to = '', t.delivered || char(10) || t.queued, t.sent_to))
			FROM trail t JOIN trail_account x ON x.trail = t.id WHERE t.name = ? AND t.on_for = ''
			AND substr(t.via, -length(x.address) - 1) = ' ' || x.address ORDER BY t.id, x.account_id LIMIT 1`,
			func(st *sqlite.Stmt) {
				trail, r.Account, r.Sender = st.ColumnInt64(0), st.ColumnInt64(1), st.ColumnText(2)
				recipients = lines(st.ColumnText(3))
			}, name)
		if err != nil {
			return err
		}
		if !found {
			continue
		}

		for _, failure := range f.failures(recipients) {
			r.Recipient = failure.Address
			r.Reply = failure.Reply
			r.Verdict = failure.Verdict
			if err := f.record(t, trail, recipients, r); err != nil {
				return err
			}
		}
		return nil
	}
	return nil
}

// record emits r if it is about one of a trace's recipients. A recipient bounces at most once.
func (f *feedback) record(t *engine.Tx, trail int64, recipients []string, r Result) error {
	if f.Report.Complaint && len(recipients) == 1 { // providers redact the address
		r.Recipient = recipients[0]
	}

	if !slices.Contains(recipients, r.Recipient) {
		return nil
	}

	r.Unproven = len(recipients) > 1 && !strings.HasSuffix(r.Recipient, "@"+f.Proved)
	r.Kind = ResultComplained
	if f.Report.Complaint {
		return engine.Emit(t, r)
	}

	known, err := t.DB.Row("SELECT 1 FROM event WHERE trail = ? AND kind = ? AND lower(address) = ?",
		nil, trail, int64(EventFailed), r.Recipient)
	if known || err != nil {
		return err
	}

	r.Kind = ResultBounced
	if err := addEvent(t, trail, Event{At: time.UnixMilli(t.At), Kind: EventFailed, Address: r.Recipient,
		Text: r.Reply}); err != nil {
		return err
	}
	return engine.Emit(t, r)
}
