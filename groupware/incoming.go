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
// know its organizer. It takes effect if the user has since added the event to a calendar.
func (u *User) RetakeMail(ctx context.Context, message int64) error {
	if outcome, err := u.MailOutcome(ctx, message); outcome != collection.UnknownSender {
		return err
	}
	return u.service.transact(ctx, func(t *transaction) error {
		_, content, err := t.readMail(message)
		if err == nil {
			_, err = t.takeFromOrganizer(u.Account, itip.Request, content.Split()[0])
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
		if m.Outcome = collection.Unusable; storage.KindOf(err) == storage.KindOverQuota {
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

func (t *transaction) takeMail(m collection.Mail) (collection.Outcome, error) {
	if m.Proved == "" {
		return collection.Unproved, nil
	}
	account, err := t.cfg.Store.Account(t.ctx, m.Account)
	if err != nil {
		return "", err
	}
	author, content, err := t.readMail(m.Message)
	if err != nil {
		return "", err
	}
	if domain, _ := storage.CanonicalDomain(domainOf(author)); domain != m.Proved {
		return collection.Unproved, nil
	}
	objects := content.Split()
	if len(objects) != 1 || len(objects[0].Children) > MaxOverrides {
		return collection.Unusable, nil
	}
	switch method, sender := content.Method(), t.Identify(author); {
	case method == itip.Reply: // outlook.com's replies have no ORGANIZER
		return t.takeReply(account, objects[0], sender)
	case method != itip.Request && method != itip.Cancel:
		return collection.Unusable, nil
	case t.Organizer(objects[0]) != sender, !t.OneOrganizer(objects[0]), sender == account.Address:
		return collection.WrongSender, nil
	default:
		return t.takeFromOrganizer(account, method, objects[0])
	}
}

// readMail returns a message's single From address and its calendar.
func (t *transaction) readMail(id int64) (author string, _ *calendar.Calendar, _ error) {
	body, err := t.cfg.Store.OpenBody(t.ctx, id)
	if err != nil {
		return "", nil, err
	}
	defer body.Close()
	m, err := message.Scan(io.NewSectionReader(body, 0, body.Size()))
	if err != nil {
		return "", nil, err
	}
	part := m.Root.Calendar()
	if part == nil || len(m.Envelope.From) != 1 || part.BodySize > collection.MaxObjectSize {
		return "", nil, invalid("the message needs one From address and a calendar")
	}
	outside := func(p *message.Part) bool { return p.Type != "message" || p.Calendar() != part }
	if !m.Root.Walk(outside) {
		return "", nil, invalid("the calendar is part of a forwarded message")
	}
	content, err := calendar.ReadFile(
		message.DecodeText(part, io.NewSectionReader(body, part.BodyOffset, part.BodySize)))
	if _, ofStorage := errors.AsType[*storage.Error](err); err != nil && !ofStorage {
		err = refuse(storage.KindInvalid, err, "")
	}
	return strings.ToLower(m.Envelope.From[0].Addr()), content, err
}

func (t *transaction) takeFromOrganizer(
	a storage.Account, method string, content *calendar.Calendar,
) (collection.Outcome, error) {
	at, err := t.copyOf(a, content)
	object := Parsed(at.Object)
	switch {
	case err != nil:
		return "", err
	case object == nil && method == itip.Cancel:
		return collection.NoEvent, nil
	case object == nil:
		if known, err := t.knows(a, t.Organizer(content)); !known {
			return collection.UnknownSender, err
		}
	case t.organizerOf(at.Object, object) != t.Organizer(content):
		return collection.WrongSender, nil
	case t.Outdated(object, content):
		return collection.Outdated, nil
	case method == itip.Cancel:
		if t.TakeCancel(object, content) != nil {
			return collection.TooMany, nil
		}
		return collection.Taken, t.put(at, object.Bytes(), false)
	}
	return collection.Taken, t.takeRequest(a, at, content)
}

func (t *transaction) takeRequest(a storage.Account, at placed, request *calendar.Calendar) error {
	if err := checkObject(request, calendar.KindEvent); err != nil {
		return err
	}
	asked := t.Update(Parsed(at.Object), request, a.Address)
	status, err := t.book(a, asked)
	if err != nil {
		return err
	}
	answered := asked.Clone()
	t.answerAll(answered, a.Address, status)
	if at.ID == 0 || !sameButForStamps(Parsed(at.Object), answered) {
		err = t.put(at, answered.Bytes(), false)
	} else if t.party(t.Organizer(request)).account.ID == 0 &&
		!bytes.Equal(at.Data, answered.Bytes()) {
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
