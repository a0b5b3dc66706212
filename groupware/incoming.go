package groupware

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"trivet/format/calendar"
	"trivet/format/itip"
	"trivet/internal/base/textutil"
	"trivet/storage"
	"trivet/storage/collection"
	"trivet/storage/message"
)

// MailOutcome returns the result of processing a message's calendar part, by the message's content
// ID. It is empty if there is no such part or it has not been processed yet.
func (u *User) MailOutcome(ctx context.Context, message int64) (collection.Outcome, error) {
	return u.store.Outcome(ctx, u.Account.ID, message)
}

// TakeMail applies the invitations, replies and cancellations received by mail to calendars. Each
// outcome is committed in the same command as its change, so a message is applied once even if the
// leader changes. A temporary failure does not delay other messages.
func (s *Service) TakeMail(ctx context.Context) (failed error) {
	for m := (collection.Mail{}); ; {
		waiting, err := s.store.WaitingMail(ctx, m)
		if len(waiting) == 0 {
			return cmp.Or(failed, err)
		}
		for _, m = range waiting {
			failed = cmp.Or(failed, s.settle(ctx, m))
		}
	}
}

// RetakeMail reprocesses an authenticated request that was ignored only because the user did not
// know or trust its sender. It takes effect if the user has since accepted the event from them.
func (u *User) RetakeMail(ctx context.Context, message int64) error {
	record, err := u.store.Mail(ctx, u.Account.ID, message)
	if record.Outcome != collection.UnknownSender && record.Outcome != collection.OnBehalf {
		return err
	}
	return u.service.transact(ctx, func(t *transaction) error {
		m, err := t.readMail(record)
		if err == nil && m.method == itip.Request {
			_, err = t.takeFromOrganizer(u.Account, m)
		}
		return err
	})
}

func (s *Service) settle(ctx context.Context, m collection.Mail) error {
	err := s.transact(ctx, func(t *transaction) (err error) {
		m.Outcome, err = t.takeMail(m)
		t.change.Settled = []collection.Mail{m}
		return err
	})
	if permanent(err) {
		m.Outcome = collection.Unusable
		if storage.KindOf(err) == storage.KindOverQuota {
			m.Outcome = collection.OverQuota
		}
		err = s.store.Commit(ctx, collection.Change{Settled: []collection.Mail{m}})
	}
	if err == nil {
		s.cfg.Logger.Info("calendar mail", "message", m.Message, "account", m.Account,
			"outcome", m.Outcome)
	}
	return err
}

// received is the calendar part of a message.
type received struct {
	method string
	object *calendar.Calendar
	sender string // the author's identity if it is authenticated; otherwise empty
	notice string // see noticeField
	// outcome is the result of its processing on arrival, if known.
	outcome collection.Outcome
}

func receive(content *calendar.Calendar, sender string) (received, error) {
	objects := content.Split()
	if len(objects) != 1 || len(objects[0].Children) > MaxOverrides {
		return received{}, refuse(storage.KindInvalid, ErrObject, "")
	}
	return received{method: content.Method(), object: objects[0], sender: sender,
		notice: content.Text(noticeField)}, nil
}

func (t *transaction) takeMail(record collection.Mail) (collection.Outcome, error) {
	if record.Proved == "" {
		return collection.Unproved, nil
	}
	account, err := t.cfg.Store.Account(t.ctx, record.Account)
	if err != nil {
		return "", err
	}
	switch m, err := t.readMail(record); {
	case err != nil:
		return "", err
	case m.sender == "":
		return collection.Unproved, nil
	case m.method == itip.Reply: // outlook.com's replies have no ORGANIZER
		if recorded, err := t.isRecorded(m); recorded || err != nil {
			return collection.Taken, err
		}
		return t.takeReply(account, m.object, m.sender)
	case m.method == itip.Counter:
		if status, _ := t.status(m.object.Main(), m.sender); status != calendar.NeedsAction {
			_, err = t.takeReply(account, m.object, m.sender) // Outlook answers in the proposal
		}
		return collection.Proposed, err
	case m.method == itip.Request || m.method == itip.Cancel:
		return t.takeFromOrganizer(account, m)
	}
	return collection.Unusable, nil
}

// readMail returns the calendar part of a delivered message.
func (t *transaction) readMail(record collection.Mail) (received, error) {
	body, err := t.cfg.Store.OpenBody(t.ctx, record.Message)
	if err != nil {
		return received{}, err
	}
	defer body.Close()
	m, err := message.Scan(io.NewSectionReader(body, 0, body.Size()))
	if err != nil {
		return received{}, err
	}
	part := m.Root.Calendar()
	if part == nil || len(m.Envelope.From) != 1 || part.BodySize > collection.MaxObjectSize {
		return received{}, invalid("the message needs one From address and a calendar")
	}
	outside := func(p *message.Part) bool { return p.Type != "message" || p.Calendar() != part }
	if !m.Root.Walk(outside) {
		return received{}, invalid("the calendar is part of a forwarded message")
	}
	content, err := calendar.ReadSent(
		message.DecodeText(part, io.NewSectionReader(body, part.BodyOffset, part.BodySize)))
	if _, ofStorage := errors.AsType[*storage.Error](err); err != nil && !ofStorage {
		err = refuse(storage.KindInvalid, err, "")
	}
	if err != nil {
		return received{}, err
	}
	author := strings.ToLower(m.Envelope.From[0].Addr())
	if domain, _ := storage.CanonicalDomain(textutil.DomainOf(author)); domain == "" || domain != record.Proved {
		return receive(content, "")
	}
	return receive(content, t.Identify(author))
}

// isRecorded reports whether a reply only tells of an answer that a colleague's change, or the booking of a room here,
// has itself recorded. A person's reply with the mark of an invitation counts: their program may have copied that.
func (t *transaction) isRecorded(m received) (bool, error) {
	sender := t.party(m.sender).account
	if m.notice == noticeOfAnswer && sender.ID != 0 {
		return true, nil
	}
	if m.notice != noticeToPeople || sender.ID == 0 {
		return false, nil
	}

	who, err := t.principal(t.ctx, sender)
	return who.Resource != "", err
}

func (t *transaction) takeFromOrganizer(a storage.Account, m received) (collection.Outcome, error) {
	organizer := t.Organizer(m.object)
	if organizer == a.Address || !t.OneOrganizer(m.object) {
		return collection.WrongSender, nil
	}
	if unnamed, err := t.unnamedRoom(a, m); unnamed || err != nil {
		return collection.NotInvited, err
	}

	at, err := t.copyOf(a, m.object)
	object := Parsed(at.Object)
	switch {
	case err != nil:
		return "", err
	case t.alreadyApplied(a, object, m):
		return collection.Taken, nil
	case object == nil && m.sender != organizer:
		return collection.OnBehalf, nil
	case object == nil && m.method == itip.Cancel:
		return collection.NoEvent, nil
	case object == nil:
		if known, err := t.knows(a, organizer); !known {
			return collection.UnknownSender, err
		}
	case t.organizerOf(at.Object, object) != organizer, !t.speaksFor(m, object):
		return collection.WrongSender, nil
	case t.Outdated(object, m.object):
		return collection.Outdated, nil
	case t.forOthers(a, object, m):
		return collection.NotInvited, nil
	}
	next, err := t.applied(a, object, m)
	if err == nil && object == nil {
		next, err = t.catchUp(a, next)
	}
	switch {
	case errors.Is(err, ErrInstances) && m.method == itip.Cancel:
		return collection.TooMany, nil
	case err != nil:
		return "", err
	case m.method == itip.Cancel:
		return collection.Taken, t.put(at, next.Bytes(), false)
	}
	return collection.Taken, t.takeRequest(a, at, next)
}

// unnamedRoom reports whether a request has reached a room or resource that it does not name, as through a group.
func (t *transaction) unnamedRoom(a storage.Account, m received) (bool, error) {
	if m.method != itip.Request || t.invites(m.object, a.Address) {
		return false, nil
	}
	who, err := t.principal(t.ctx, a)
	if who.Resource == "" || err != nil {
		return false, err
	}

	booked, err := t.copies(t.ctx, a.ID, m.object.Main().Text("UID")) // an earlier booking still follows its meeting
	return len(booked) == 0, err
}

// alreadyApplied reports whether a local organizer's change has itself written the copy, which may be nil.
func (t *transaction) alreadyApplied(a storage.Account, object *calendar.Calendar, m received) bool {
	organizer := t.Organizer(m.object)
	if m.notice == "" || m.sender != organizer || t.party(organizer).account.ID == 0 {
		return false
	}

	mailed := func(e calendar.Event) bool { return e.Get(itip.Received) != nil }
	return m.notice == noticeToPeople && t.invites(m.object, a.Address) ||
		t.Organizer(object) == organizer && !slices.ContainsFunc(object.Events(), mailed)
}

// forOthers reports whether a message uninvites only other attendees (RFC 5546, 3.2.5).
func (t *transaction) forOthers(a storage.Account, object *calendar.Calendar, m received) bool {
	e := m.object.Main()
	return m.method == itip.Cancel && !e.Cancelled() && len(e.Attendees()) > 0 &&
		t.invites(object, a.Address) && !t.involves(m.object, a.Address)
}

// applied returns an attendee's copy, which may be nil for a request, after a message.
func (t *transaction) applied(
	a storage.Account, object *calendar.Calendar, m received,
) (next *calendar.Calendar, err error) {
	if m.method == itip.Cancel {
		next = object.Clone()
		if err = t.TakeCancel(next, m.object); err != nil {
			return nil, refuse(storage.KindInvalid, err, "delete them in the calendar")
		}
	} else if err = checkObject(m.object, calendar.KindEvent); err == nil {
		next = t.Update(object, t.addressedTo(m.object, a.Address), a.Address)
	} else {
		return nil, err
	}
	setTrustedSender(next, trustedSender(object))
	return next, nil
}

// changes reports whether a message that turns a copy into next has news for the attendee.
func (t *transaction) changes(object, next *calendar.Calendar, m received) bool {
	return !itip.Same(object, next) ||
		m.method == itip.Request && !t.Outdated(object, m.object) && t.Newer(object, m.object)
}

// takeRequest saves an attendee's copy after a request. A room answers it at once.
func (t *transaction) takeRequest(a storage.Account, at placed, asked *calendar.Calendar) error {
	status, err := t.book(a, asked)
	if err != nil {
		return err
	}
	answered := asked.Clone()
	t.answerAll(answered, a.Address, status)
	if at.ID == 0 || !sameButForStamps(Parsed(at.Object), answered) {
		err = t.put(at, answered.Bytes(), false)
	} else if !bytes.Equal(at.Data, answered.Bytes()) {
		err = t.put(at, answered.Bytes(), true) // its stamp supersedes delayed messages
	}
	return cmp.Or(err, t.reply(a, asked, answered))
}

// knows reports whether the account knows a sender: same domain, written to, released from
// quarantine, or in an address book.
func (t *transaction) knows(a storage.Account, sender string) (bool, error) {
	how, err := t.cfg.Store.SenderKnownTo(t.ctx, a.ID, sender)
	if err != nil || how >= storage.SenderReleased || t.For(a).colleague(sender) {
		return err == nil, err
	}
	cards, err := t.store.Contacts(t.ctx, a.ID, false)
	return slices.ContainsFunc(cards,
		func(c collection.Contact) bool { return c.Address == sender }), err
}
