package queue

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/internal/mail/inbound"
	"trivet/internal/mail/mailtrace"
	"trivet/internal/mail/route"
	"trivet/internal/mail/sieve/scripts"
	"trivet/storage/directory"
	"trivet/storage/engine"
	"trivet/storage/mailbox"
	"trivet/storage/spam"
)

const opDispatch = "deliver"

type (
	dispatch struct {
		Content  engine.Record `cbor:"1,keyasint"`
		Accounts []int64       `cbor:"2,keyasint,omitempty"` // sorted, no duplicates
		Date     int64         `cbor:"3,keyasint"`           // INTERNALDATE, Unix seconds
		Zone     int           `cbor:"4,keyasint,omitempty"`
		Trail    trailStart    `cbor:"5,keyasint"`
		Outbound *outbound     `cbor:"6,keyasint,omitempty"`
		Reports  []reported    `cbor:"7,keyasint,omitempty"`

		Submission *Submission               `cbor:"8,keyasint,omitempty"`
		Answer     *directory.VacationAnswer `cbor:"9,keyasint,omitempty"`
		Junk       bool                      `cbor:"10,keyasint,omitempty"`
		Verdicts   []spam.SpamVerdict        `cbor:"11,keyasint,omitempty"`
		Filings    []mailbox.Filing          `cbor:"12,keyasint,omitempty"`
		Plans      []scripts.Plan            `cbor:"13,keyasint,omitempty"`
		Marks      []scripts.Mark            `cbor:"14,keyasint,omitempty"`
		Route      route.Route               `cbor:"15,keyasint,omitempty"`
		Calendar   *calendarMark             `cbor:"20,keyasint,omitempty"`
		Feedback   *feedback                 `cbor:"21,keyasint,omitempty"`
		Receipt    *inbound.Receipt          `cbor:"80,keyasint,omitempty"`
		Held       []heldCopy                `cbor:"90,keyasint,omitempty"`
		Kept       bool                      `cbor:"91,keyasint,omitempty"`
	}
	trailStart struct {
		ID      string `cbor:"1,keyasint"`
		Node    string `cbor:"2,keyasint,omitempty"`
		Sender  string `cbor:"3,keyasint,omitempty"`
		Remote  string `cbor:"4,keyasint,omitempty"`
		Via     string `cbor:"5,keyasint,omitempty"`
		Verdict string `cbor:"6,keyasint,omitempty"`

		Origin string   `cbor:"7,keyasint,omitempty"`
		For    string   `cbor:"8,keyasint,omitempty"`
		To     []string `cbor:"9,keyasint,omitempty"`

		Subject string `cbor:"10,keyasint,omitempty"`
		Author  string `cbor:"11,keyasint,omitempty"`
	}
	outbound struct {
		Sender     string              `cbor:"1,keyasint,omitempty"`
		EnvelopeID string              `cbor:"2,keyasint,omitempty"`
		Options    int64               `cbor:"3,keyasint,omitempty"`
		Account    int64               `cbor:"4,keyasint,omitempty"`
		NotBefore  int64               `cbor:"5,keyasint"` // Unix milliseconds
		Recipients []outboundRecipient `cbor:"6,keyasint"`
	}
	outboundRecipient struct {
		Address   string `cbor:"1,keyasint"`
		Domain    string `cbor:"2,keyasint"`
		Original  string `cbor:"3,keyasint,omitempty"`
		Notify    Notify `cbor:"4,keyasint,omitempty"`
		Delivered bool   `cbor:"5,keyasint,omitempty"`
		For       string `cbor:"6,keyasint,omitempty"`
		Refusal   string `cbor:"7,keyasint,omitempty"`
	}
	// reported is the log encoding of a [QueueReport].
	reported struct {
		Recipient int64  `cbor:"1,keyasint"`
		Notice    Notice `cbor:"2,keyasint"`
	}
	dispatched struct {
		MessageID int64 `cbor:"1,keyasint"`
		QueueID   int64 `cbor:"2,keyasint,omitempty"`
	}
)

// Layout implements [engine.Layered]. Layout 2 adds verdicts and filings, layout 3 the original
// sender and recipients, layout 4 labels, calendar parts and forwards, and layout 5 the subject,
// the author and the rules for the trace, and the results of scripts. Layout 6 adds feedback, and
// layout 7 the route, read receipts and the verdicts of bounces. Layout 8 adds held copies and wanted steps,
// and layout 9 refused recipients and copies that are held beside a mailbox. Layout 10 adds kept mail.
func (b dispatch) Layout() uint8 {
	switch {
	case b.Kept:
		return 10
	case len(b.refused()) > 0, slices.ContainsFunc(b.Held, func(c heldCopy) bool { return c.Hold.Stored }):
		return 9
	case len(b.Held) > 0, b.Route.Wanted():
		return 8
	case b.Route != nil, b.Receipt != nil, b.Feedback.extended():
		return 7
	case b.Feedback != nil:
		return 6
	case b.Trail.Subject != "", b.Trail.Author != "", len(b.Plans)+len(b.Marks) > 0,
		slices.ContainsFunc(b.Filings, func(f mailbox.Filing) bool { return f.Position != 0 }):
		return 5
	case b.Calendar != nil, len(b.forwards()) > 0,
		slices.ContainsFunc(b.Filings, func(f mailbox.Filing) bool { return f.Keywords != "" }):
		return 4
	case b.Trail.Origin != "" || b.Trail.For != "" || len(b.Trail.To) > 0:
		return 3
	case len(b.Verdicts) > 0 || len(b.Filings) > 0:
		return 2
	}
	return 1
}

// The bits of queue_message.options: the lowest two are the [ReturnKind].
const (
	optionUTF8 = 4 << iota
	optionEightBit
	optionRequireTLS
	optionTLSNo
	optionSubscribed
	optionReturnPath
	optionKept
	optionReturn = 3
)

func (o *Outbound) options() int64 {
	n := int64(o.Return) & optionReturn
	for _, option := range []struct {
		on  bool
		bit int64
	}{{o.UTF8, optionUTF8}, {o.EightBit, optionEightBit}, {o.RequireTLS, optionRequireTLS},
		{o.TLSNo, optionTLSNo}, {o.Subscribed, optionSubscribed}, {o.OwnReturnPath, optionReturnPath}, {o.kept, optionKept}} {
		if option.on {
			n |= option.bit
		}
	}
	return n
}

// dispatch delivers a message that needs more than the basic deliver command, such as remote
// recipients or a trace.
func (s *Store) dispatch(ctx context.Context, transaction [32]byte, body dispatch) (Delivered, error) {
	var out dispatched
	repeated, err := s.propose(ctx, kindDispatch, transaction, body, &out)
	return Delivered{Duplicate: repeated, MessageID: out.MessageID, QueueID: out.QueueID}, err
}

// propose proposes dispatch or dispatchAll. A retry may need the other of the two (see
// [Delivery.Scripted]). It is then a duplicate all the same, though the answer cannot be decoded.
func (s *Store) propose(
	ctx context.Context, kind *engine.Command, request [32]byte, body, answer any,
) (repeated bool, err error) {
	if repeated, err = s.engine.Propose(ctx, kind, request[:], body, answer); repeated {
		return true, nil
	}
	return false, err
}

// dispatchOf builds the dispatch command for d.
func (s *Store) dispatchOf(d Delivery) (dispatch, error) {
	d.Verdicts = spam.BoundVerdicts(d.Verdicts)
	body := dispatch{Content: s.engine.Record(d.Content), Accounts: d.accounts(),
		Trail: startOfTrail(d), Submission: d.Submission, Answer: d.Answer, Junk: d.Junk,
		Verdicts: d.Verdicts, Kept: d.exceedsQuotas()}
	addDecisions(&body, d)

	if slices.ContainsFunc(d.Route, route.Step.Passes) {
		body.Route = d.Route
	}

	body.Calendar = markCalendar(d)
	body.Date, body.Zone = mailbox.DateAndZone(d.Received)
	for _, r := range d.Reports {
		body.Reports = append(body.Reports, reported(r))
	}

	var err error
	if body.Feedback, err = readFeedback(d); err != nil {
		return body, err
	}
	if body.Receipt, err = inbound.ReadReceipt(d.Content, d.Content.Message().Root); err != nil {
		return body, err
	}

	err = s.addRecipients(&body, d.Outbound)
	return body, err
}

// startOfTrail returns the first record of d's trace. The ID defaults to a prefix of the
// transaction digest.
func startOfTrail(d Delivery) trailStart {
	var t Trail
	if d.Trail != nil {
		t = *d.Trail
	}
	if t.ID == "" {
		t.ID = fmt.Sprintf("%x", d.Transaction[:10])
	}
	if t.Sender == "" && d.Outbound != nil {
		t.Sender = d.Outbound.Sender
	}

	start := trailStart{ID: clip(t.ID), Node: clip(t.Node), Sender: clip(t.Sender),
		Remote: clip(t.Remote), Via: clip(t.Via), Verdict: clip(t.Verdict),
		Origin: clip(t.Origin), For: clip(t.For), To: t.To}
	start.Subject, start.Author = mailtrace.Summarize(d.Content.Header())
	return start
}

// clip truncates diagnostic text to MaxQueueReply bytes.
func clip(s string) string { return engine.Clip(s, MaxQueueReply) }

// encodeOutbound checks an envelope and converts it for the log. It leaves out repeated recipients,
// and delivered ones that need no success report. It returns nil if none is left.
func (s *Store) encodeOutbound(o *Outbound) (*outbound, error) {
	if o == nil || len(o.Recipients) == 0 {
		return nil, nil
	}
	if len(o.Recipients) > MaxOutbound {
		return nil, engine.Fail("queue message", engine.KindTooLarge,
			fmt.Sprintf("a message can have at most %d remote recipients", MaxOutbound))
	}
	if len(o.Sender) > directory.MaxRecipient || len(o.EnvelopeID) > MaxEnvelopeID {
		return nil, engine.Fail("queue message", engine.KindInvalid,
			"the sender address or the envelope ID is too long")
	}

	out := &outbound{Sender: o.Sender, EnvelopeID: o.EnvelopeID, Options: o.options(),
		Account: o.Account, NotBefore: o.NotBefore.UnixMilli()}
	if now := s.engine.Now(); o.NotBefore.Before(now) {
		out.NotBefore = now.UnixMilli()
	}

	seen := make(map[string]bool, len(o.Recipients))
	for _, r := range o.Recipients {
		domain, err := destinationOf(r.Address)
		if err != nil {
			return nil, err
		}
		if len(r.Original) > MaxOriginal {
			return nil, engine.Fail("queue message", engine.KindInvalid,
				fmt.Sprintf("ORCPT can have at most %d characters", MaxOriginal))
		}
		if r.Delivered && (!r.Notify.Wants(NotifySuccess) || o.Sender == "") || seen[r.Address] {
			continue
		}

		seen[r.Address] = true
		if r.Junk && r.Notify&NotifyNever != 0 {
			r.Notify |= flagJunk
		}

		out.Recipients = append(out.Recipients,
			outboundRecipient{r.Address, domain, r.Original, r.Notify, r.Delivered, r.For, clip(r.Refusal)})
	}

	if len(out.Recipients) == 0 {
		return nil, nil
	}
	return out, nil
}

// destinationOf returns the domain or address literal of a remote address.
func destinationOf(address string) (string, error) {
	at := strings.LastIndexByte(address, '@')
	if at < 1 || len(address) > directory.MaxRecipient || engine.HasControl(address) ||
		strings.ContainsAny(address[at+1:], " <>") {
		return "", engine.Fail("queue recipient "+engine.Quote(address), engine.KindInvalid,
			"use the form user@domain")
	}
	return directory.RecipientDomain(address[at+1:])
}

// applyDispatch atomically delivers to local mailboxes and queues the remote recipients.
func applyDispatch(t *engine.Tx, b dispatch) (any, error) {
	if len(b.Accounts) == 0 && b.Outbound == nil && len(b.Held) == 0 {
		return nil, engine.Fail(opDispatch, engine.KindInvalid, "no recipient")
	}
	if err := admitDispatch(t, b); err != nil {
		return nil, err
	}

	id, err := t.AddContent(b.Content, b.references())
	if err != nil {
		return nil, err
	}

	trail := t.NewID()
	delivered := make([]string, len(b.Accounts))
	var stored []placement
	for i, account := range b.Accounts {
		placed, err := b.store(t, id, account)
		if err != nil {
			return nil, err
		}
		if err := recordPlacement(t, trail, b, placed); err != nil {
			return nil, err
		}

		if placed.uid != 0 {
			stored = append(stored, placed)
			if err := b.emitCalendar(t, id, account, placed.to.ID); err != nil {
				return nil, err
			}
		}

		if _, err := t.DB.Row("SELECT address FROM account WHERE id = ?",
			func(st *sqlite.Stmt) { delivered[i] = st.ColumnText(0) }, account); err != nil {
			return nil, err
		}
	}

	if err := spam.KeepVerdicts(t, id, b.Accounts, b.Verdicts); err != nil {
		return nil, err
	}

	out := dispatched{MessageID: id}
	if b.Outbound != nil {
		if out.QueueID, err = enqueue(t, id, trail, b); err != nil {
			return nil, err
		}
	}

	for _, r := range b.refused() {
		if err := addEvents(t, trail, []string{r.Address}, Event{Kind: EventFailed, Text: r.Refusal}); err != nil {
			return nil, err
		}
	}
	if err := b.hold(t, id, trail); err != nil {
		return nil, err
	}
	if err := startTrail(t, trail, b, delivered); err != nil {
		return nil, err
	}

	if b.Outbound != nil || len(b.Reports) > 0 {
		t.Changes(queueChanged)
	}

	if err := noteForwards(t, b, trail, id); err != nil {
		return nil, err
	}
	if err := emitSent(t, b, id, delivered); err != nil {
		return nil, err
	}
	if err := b.emitEvents(t, id, stored, delivered); err != nil {
		return nil, err
	}
	return out, markReported(t, b.Reports, "")
}

// admitDispatch enforces and updates the submission limits, the marks of scripts and the record of
// vacation replies.
func admitDispatch(t *engine.Tx, b dispatch) error {
	if b.Submission != nil {
		if err := countSubmission(t, *b.Submission); err != nil {
			return err
		}
	}

	for _, m := range b.Marks {
		if err := m.Apply(t); err != nil {
			return err
		}
	}

	if b.Answer != nil {
		return directory.NoteAutoReply(t, *b.Answer)
	}
	return nil
}

// enqueue adds a message and its remote recipients to the queue and returns its queue ID.
func enqueue(t *engine.Tx, message, trail int64, b dispatch) (int64, error) {
	o := b.Outbound
	size := b.Content.Size
	if len(o.Recipients) > MaxOutbound {
		return 0, engine.Fail("queue message", engine.KindTooLarge, "")
	}

	id := t.NewID()
	_, err := t.DB.Exec(`INSERT INTO queue_message (id, message_id, trail, sender, envelope_id,
		options, account_id, size, created, pending)
		VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`, id, message, trail, o.Sender, o.EnvelopeID,
		o.Options, o.Account, size, t.At, len(o.Recipients))
	if err != nil {
		return 0, err
	}

	var domains []string
	for _, r := range o.Recipients {
		state, notice := r.start()
		_, err := t.DB.Exec(`INSERT INTO queue_recipient (id, queue_id, address, domain, original,
			notify, state, attempts, next, lease,
			notice, told, doubtful, attempted, node, remote, reply, owner)
			VALUES (?, ?, ?, ?, ?, ?, ?, 0, ?, 0, ?, 0, 0, 0, '', '', ?, ?)`,
			t.NewID(), id, r.Address, r.Domain, r.Original, int64(r.Notify), int64(state),
			o.NotBefore, int64(notice), r.Refusal, r.owner(t, b.Trail.For))
		if err != nil {
			return 0, err
		}

		if state == StateDue {
			domains = append(domains, r.Domain)
		}
	}

	slices.Sort(domains)
	for _, domain := range slices.Compact(domains) {
		_, err := t.DB.Exec(`INSERT INTO queue_destination (domain, next) VALUES (?, ?)
			ON CONFLICT (domain) DO UPDATE SET next = min(next, excluded.next)`,
			domain, o.NotBefore)
		if err != nil {
			return 0, err
		}
	}
	return id, nil
}

// start returns the state in which a recipient enters the queue, and the report that is due at once.
func (r outboundRecipient) start() (QueueState, Notice) {
	switch {
	case r.Delivered:
		return StateSent, NoticeDelivered
	case r.Refusal != "":
		return StateFailed, NoticeFailed
	}
	return StateDue, 0
}

// refused returns the recipients that have failed before they are queued.
func (b dispatch) refused() (all []outboundRecipient) {
	if b.Outbound != nil {
		for _, r := range b.Outbound.Recipients {
			if r.Refusal != "" {
				all = append(all, r)
			}
		}
	}
	return all
}

// Carries implements [engine.Carrier].
func (b dispatch) Carries() []engine.Record { return []engine.Record{b.Content} }
