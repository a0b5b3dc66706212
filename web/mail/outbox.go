package mail

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"net/mail"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/storage"
)

// How the outbox is worked through.
const (
	outboxEvery    = 500 * time.Millisecond // between two looks at it
	outboxPiece    = 20                     // messages at a time, besides those tried last time
	outboxRetry    = 5 * time.Second        // between two claims of one message
	outboxPatience = 2 * time.Minute        // for a node that began to send; then another does
	outboxGiveUp   = 30 * time.Minute       // of trying a message that is refused for the moment
)

func idText(id int64) string { return strconv.FormatInt(id, 10) }

// Run sends what is due and ends snoozes, on the node that leads, until ctx ends.
func (m *Room) Run(ctx context.Context) {
	tick := time.NewTicker(outboxEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if m.leads() {
			m.outbox.sendDue(ctx)
			m.organizer.wakeDue(ctx)
		}
	}
}

// attempts are when a node first and last tried to send a message.
type attempts struct{ first, last time.Time }

// sendDue sends the messages whose time has come. It looks past those that were deferred, which
// stay at the head of the outbox.
func (m *outbox) sendDue(ctx context.Context) {
	due, err := m.store.DueOutbox(ctx, m.now(), len(m.tried)+outboxPiece)
	if err != nil {
		m.log.Debug("the outbox cannot be read", "error", err)
		return
	}
	before := m.tried
	m.tried = map[int64]attempts{}
	for _, o := range due {
		a, now := before[o.ID], m.now()
		if now.Sub(a.last) < outboxRetry {
			m.tried[o.ID] = a
			continue
		}
		m.tried[o.ID] = attempts{cmp.Or(a.first, now), now}
		if err := m.store.ClaimOutbox(ctx, o.ID, outboxPatience); err != nil {
			continue // taken back, or another node is at it
		}
		if err := m.sendOne(ctx, o); err != nil {
			m.log.Warn("a message of the webmail is not sent", "account", o.Account, "error", err)
		}
	}
}

// sendOne posts a draft and moves it to what is sent. A node that dies between the two is succeeded by another, and the
// server knows the message again.
func (m *outbox) sendOne(ctx context.Context, o storage.Outgoing) error {
	as, err := m.post(ctx, o)
	trying := m.now().Sub(m.tried[o.ID].first) // not since it was due: all nodes may have been down
	var refused *Refused
	switch {
	case err == nil:
		err = m.sent(ctx, o, as)
	case storage.KindOf(err) == storage.KindNotFound:
		err = m.reportMissing(ctx, o)
	case errors.As(err, &refused) && (!refused.Temporary || trying > outboxGiveUp):
		return m.store.EndOutbox(ctx, o.ID, refused.Text)
	}
	if err != nil {
		return err // the claim runs out, and it is tried again
	}
	return m.store.EndOutbox(ctx, o.ID, "")
}

// reportMissing puts a notice into the inbox of an author whose draft was gone at its time. After an
// earlier attempt it may be gone because it was sent.
func (m *outbox) reportMissing(ctx context.Context, o storage.Outgoing) error {
	author, err := m.store.Account(ctx, o.Account)
	if err != nil {
		return err
	}
	inbox, err := m.store.Mailbox(ctx, o.Account, storage.Inbox)
	if err != nil {
		return err
	}
	outcome, advice := "was not sent", "If you still want it to go out, send it again."
	if o.Claimed {
		outcome, advice = "may not have been sent", "If it is not in Sent, send it again."
	}
	domain := author.Address[strings.LastIndexByte(author.Address, '@')+1:]
	content, err := m.store.Prepare(ctx, strings.NewReader(strings.Join([]string{
		"From: Mail Delivery System <MAILER-DAEMON@" + domain + ">",
		"To: " + (&mail.Address{Address: author.Address}).String(),
		"Subject: A scheduled message " + outcome,
		"Date: " + m.now().Format(time.RFC1123Z),
		"Message-ID: <unsent-" + idText(o.ID) + "@" + domain + ">",
		"Auto-Submitted: auto-generated",
		"",
		"Your message for " + o.Due.UTC().Format("2 January 2006, 15:04 MST") + " " + outcome + ":",
		"its draft had been moved, changed or deleted by then.",
		advice,
		"",
	}, "\r\n")))
	if err != nil {
		return err
	}
	defer content.Close()
	_, err = m.store.AppendAll(ctx, inbox.ID, []storage.NewMessage{{Content: content, Date: m.now()}},
		0, 0)
	return err
}

// post sends a draft, and returns as which account.
func (m *outbox) post(ctx context.Context, o storage.Outgoing) (int64, error) {
	account, err := m.store.Account(ctx, o.Account)
	if err != nil {
		return 0, err
	}
	d, body, err := m.readDraft(ctx, o.Mailbox, o.UID)
	if err != nil {
		return 0, err
	}
	defer body.Close()
	to, err := d.envelope()
	if err != nil {
		return 0, &Refused{Text: err.Error()}
	}
	if account, err = m.principal(ctx, account, d.From.Address); err != nil {
		return 0, err
	}
	return account.ID, m.sender.Send(ctx, Letter{Account: account, From: d.From.Address, To: to,
		Body: io.NewSectionReader(body, 0, body.Size())})
}

// sent puts a draft where what was sent is, and marks what it answers.
func (m *outbox) sent(ctx context.Context, o storage.Outgoing, as int64) error {
	dest, err := m.sentBox(ctx, o.Account)
	if err != nil {
		return err
	}
	it := []storage.Range{{First: o.UID, Last: o.UID}}
	if _, err := m.store.StoreFlags(ctx, o.Mailbox, storage.FlagChange{UIDs: it, Op: storage.FlagsReplace, Flags: storage.FlagSeen}); err != nil {
		return err
	}
	if as != o.Account {
		m.log.Info("a delegate sent a message", "account", as, "delegate", o.Account)
		if err := m.copyToSent(ctx, o.Mailbox, it, as); err != nil {
			m.log.Warn("a delegate's message is not among what was sent", "account", as,
				"error", err)
		}
	}
	if _, err := m.store.Move(ctx, o.Mailbox, it, dest); err != nil {
		return err
	}
	if o.SourceUID == 0 {
		return nil
	}
	if err = m.markSource(ctx, o); isGone(err) || errors.Is(err, errDenied) {
		err = nil // its mailbox is gone, or may only be read
	}
	return err
}

func (m *outbox) sentBox(ctx context.Context, account int64) (int64, error) {
	boxes, err := m.boxes(ctx, account)
	if err != nil {
		return 0, err
	}
	id, err := m.forUse(ctx, &frame{Boxes: boxes}, account, storage.UseSent)
	if err != nil && storage.KindOf(err) == storage.KindExists { // a client made it without its use
		return m.folder(ctx, account, "Sent")
	}
	return id, err
}

// copyToSent lets all who share an account's mail see what a delegate sent for it.
func (m *outbox) copyToSent(ctx context.Context, from int64, it []storage.Range, as int64) error {
	dest, err := m.sentBox(ctx, as)
	if err == nil {
		_, err = m.store.Copy(ctx, from, it, dest)
	}
	return err
}

// markSource flags what was answered or forwarded. An answer to an invitation replaces the last.
func (m *backend) markSource(ctx context.Context, o storage.Outgoing) error {
	author, err := m.store.Account(ctx, o.Account)
	if err != nil {
		return err
	}
	if _, err := m.permitted(ctx, author, o.SourceMailbox, mayWrite); err != nil {
		return err
	}
	source := []storage.Range{{First: o.SourceUID, Last: o.SourceUID}}
	change := storage.FlagChange{
		UIDs: source, Op: storage.FlagsAdd, Keywords: []string{o.SourceFlag},
	}
	switch all := slices.Sorted(maps.Values(answers)); {
	case o.SourceFlag == "Answered":
		change.Flags, change.Keywords = storage.FlagAnswered, nil
	case slices.Contains(all, o.SourceFlag):
		change.Flags = storage.FlagAnswered
		forget := storage.FlagChange{UIDs: source, Op: storage.FlagsRemove, Keywords: all}
		if _, err := m.store.StoreFlags(ctx, o.SourceMailbox, forget); err != nil {
			return err
		}
	}
	_, err = m.store.StoreFlags(ctx, o.SourceMailbox, change)
	return err
}
