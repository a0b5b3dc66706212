package groupware

import (
	"bytes"
	"cmp"
	"net/mail"
	"slices"

	"trivet/format/calendar"
	"trivet/format/itip"
	"trivet/storage"
	"trivet/storage/collection"
)

// maxFanOut limits a meeting's size in bytes multiplied by its number of attendees.
const maxFanOut = 64 << 20

// schedule adds the scheduling effects of an event change to a transaction, and may revise the new
// version. It acts in the name of the calendar's owner, regardless of who writes.
func (u *User) schedule(t *transaction, at placed, after *calendar.Calendar, cond Condition) error {
	before := Parsed(at.Object)
	if t.Organizer(before)+t.Organizer(after) == "" {
		return nil
	}
	owner, uid := t.party(at.in.OwnerAddress).account, cmp.Or(after, before).Main().Text("UID")
	others, err := t.copies(t.ctx, owner.ID, uid)
	others = slices.DeleteFunc(others, func(o placed) bool { return o.ID == at.ID })
	delegate := owner.ID != u.Account.ID
	switch {
	case err != nil:
		return err
	case len(others) > 0 && delegate && (at.ID == 0 || others[0].ID < at.ID):
		return nil // the active copy is in another calendar
	case after == nil:
		if heir := t.heir(at, others); heir != nil {
			return t.handOver(owner, before, heir)
		}
	case len(others) > 0 && before == nil:
		before = Parsed(others[0].Object) // the event is being copied, or moved by a PUT and a DELETE
	case delegate && before == nil:
		if own, err := t.copies(t.ctx, u.Account.ID, uid); err != nil || len(own) > 0 {
			return err // a copy of the delegate's own event
		}
		u.organizeFor(t, owner, after)
	case after != nil && cond.ScheduleTag != "" && cond.ScheduleTag != at.ETag:
		if t.KeepAnswers(before, after, owner.Address) != nil {
			return refuse(storage.KindExists, ErrChanged, "load it again")
		}
	}
	ownersOnly := func(c *calendar.Calendar) *calendar.Calendar {
		if t.Organizer(c) != owner.Address {
			return nil
		}
		return c
	}
	if was, is := ownersOnly(before), ownersOnly(after); was != nil || is != nil {
		return t.organize(owner, was, is)
	}
	if cond.NoReply || at.ID != 0 && t.organizerOf(at.Object, before) != t.Organizer(before) {
		return nil
	}
	return t.reply(owner, before, after)
}

// heir returns the copy that continues a meeting when one copy is deleted, which is how some
// clients move events, or nil if the meeting ends. A stale copy or an unrelated event with the same
// UID does not qualify.
func (t *transaction) heir(deleted placed, others []placed) *calendar.Calendar {
	before := Parsed(deleted.Object)
	for _, o := range others {
		switch other := Parsed(o.Object); {
		case t.Organizer(other) != t.Organizer(before):
		case o.ID < deleted.ID:
			return before // the deleted copy was not the active one
		case !t.Outdated(before, unstamped(other)):
			return other
		}
	}
	return nil
}

// handOver cancels the owner's meeting for attendees whom the surviving copy does not invite.
func (t *transaction) handOver(owner storage.Account, before, heir *calendar.Calendar) (err error) {
	if t.Organizer(before) != owner.Address || max(fanOut(before), fanOut(heir)) > maxFanOut {
		return nil
	}
	m := meeting{transaction: t, organizer: owner, failed: map[string]bool{}}
	for _, message := range t.Messages(before, heir) {
		if message.Method() == itip.Cancel && message.News {
			err = cmp.Or(err, m.send(message))
		}
	}
	return err
}

// organizeFor makes a shared calendar's owner the organizer of a meeting that the user creates
// there, so that replies reach it and everyone with write access can change it.
func (u *User) organizeFor(t *transaction, owner storage.Account, meeting *calendar.Calendar) {
	if t.Organizer(meeting) != u.Account.Address {
		return
	}
	for _, e := range meeting.Events() {
		e.SetOrganizer(mail.Address{Name: owner.Name, Address: owner.Address}).
			SetParam("SENT-BY", "mailto:"+u.Account.Address)
	}
}

// meeting holds the state for delivering an organizer's change to the attendees.
type meeting struct {
	*transaction
	organizer storage.Account
	booked    map[string]string // the answers of rooms and resources
	failed    map[string]bool   // attendees who cannot be reached
}

func (t *transaction) organize(organizer storage.Account, before, after *calendar.Calendar) error {
	if fanOut(after) > maxFanOut {
		return refuse(storage.KindInvalid, ErrAttendees, "remove attachments, or invite a group")
	}
	if after != nil && !t.OneOrganizer(after) {
		return refuse(storage.KindInvalid, ErrOrganizer, "")
	}
	if fanOut(before) > maxFanOut { // the event was imported, and nobody was invited from here
		before = nil
	}
	m := meeting{t, organizer, map[string]string{}, map[string]bool{}}
	if after != nil {
		t.Revise(before, after)
	}
	messages := t.Messages(before, after)
	if err := m.bookResources(messages, after); err != nil {
		return err
	}
	if len(m.booked) > 0 {
		messages = t.Messages(before, after)
	}
	for _, message := range messages {
		if err := m.send(message); err != nil {
			return err
		}
	}
	m.noteFailures(after)
	return nil
}

func fanOut(c *calendar.Calendar) int {
	addresses := map[string]bool{}
	for _, e := range c.Index() {
		for _, p := range e.Attendees() {
			addresses[p.Value] = true
		}
	}
	if len(addresses) == 0 {
		return 0
	}
	return len(addresses) * len(c.Bytes())
}

// send updates the copies of local attendees and mails the others.
func (m meeting) send(message *itip.Message) error {
	var byMail []string
	for _, address := range message.To {
		to, seen := m.party(address), false
		if to.account.ID != 0 {
			var err error
			if seen, err = m.updateCopy(to.account, message); err != nil {
				return err
			}
		}
		switch {
		case seen || !message.News:
		case to.reachable:
			byMail = append(byMail, address)
		default:
			m.failed[m.Identify(address)] = true
		}
	}
	if len(byMail) == 0 || m.isOver(message.Calendar) {
		return nil
	}
	return m.mail(m.organizer, message.Main().Organizer().Address(), byMail, message.Calendar)
}

// isOver reports whether an event is entirely past. Uploading old meetings must not send mail.
func (t *transaction) isOver(c *calendar.Calendar) bool {
	_, last := c.Span()
	return last.Before(t.Now)
}

// updateCopy applies a message to a local attendee's copy and reports whether they will see it in a
// calendar.
func (m meeting) updateCopy(to storage.Account, message *itip.Message) (seen bool, _ error) {
	at, err := m.copyOf(to, message.Calendar)
	object := Parsed(at.Object)
	switch {
	case err != nil, object != nil && m.organizerOf(at.Object, object) != m.organizer.Address:
		return false, err // a matching UID must not take over another organizer's event
	case object == nil && (!message.News || message.Method() == itip.Cancel):
		return false, nil
	case message.Method() == itip.Cancel:
		if m.TakeCancel(object, unstamped(message.Calendar)) != nil {
			return false, nil // fall back to mail
		}
	default:
		if object == nil && m.booked[to.Address] != calendar.Accepted {
			if known, err := m.knows(to, m.organizer.Address); !known {
				return false, err // an unknown local sender must use mail, which has limits
			}
		}
		object = m.Copy(object, message.Calendar, to.Address)
		m.answerAll(object, to.Address, m.booked[to.Address])
	}
	if at.ID == 0 || !sameButForStamps(Parsed(at.Object), object) {
		if kept, err := m.putIfFits(at, object, !message.News); !kept {
			return false, err
		}
	}
	// Scheduling never creates a task list, so an account without one has never opened a calendar
	// here.
	all, err := m.store.List(m.ctx, to.ID)
	_, seen = findDefault(all, collection.Tasks)
	return seen, err
}

// copyOf returns an account's copy of an event, or a free slot in its default calendar.
func (t *transaction) copyOf(a storage.Account, event *calendar.Calendar) (placed, error) {
	found, err := t.copies(t.ctx, a.ID, event.Main().Text("UID"))
	if err != nil || len(found) > 0 {
		return append(found, placed{})[0], err
	}
	c, err := t.For(a).Default(t.ctx, collection.Events)
	return newSlot(c), err
}

// putIfFits writes another account's object if it fits and reports whether it did. That account's
// limits must not fail the writer's change.
func (t *transaction) putIfFits(at placed, object *calendar.Calendar, minor bool) (bool, error) {
	data := object.Bytes()
	fits, err := t.fits(at, data)
	return fits && t.put(at, data, minor) == nil, err
}

func (t *transaction) fits(at placed, data []byte) (bool, error) {
	usage, err := t.store.Usage(t.ctx, at.in.Owner)
	return err == nil && int64(len(data))-at.Size <= max(usage.Available, 0) &&
		(at.ID != 0 || at.in.Objects < collection.MaxObjects), err
}

func sameButForStamps(a, b *calendar.Calendar) bool {
	return bytes.Equal(unstamped(a).Bytes(), unstamped(b).Bytes())
}

func unstamped(c *calendar.Calendar) *calendar.Calendar {
	c = c.Clone()
	for _, e := range c.Children {
		e.Remove("DTSTAMP", itip.Received)
	}
	return c
}

// answerAll sets who's response on all instances, unless status is empty.
func (t *transaction) answerAll(object *calendar.Calendar, who, status string) {
	for _, e := range object.Events() {
		if status != "" {
			t.SetStatus(e, who, status)
		}
	}
}

// noteFailures sets SCHEDULE-STATUS for unreachable attendees (RFC 6638, 3.2.9). Success is not
// recorded, so that the client's bytes can be stored unchanged.
func (m meeting) noteFailures(object *calendar.Calendar) {
	for _, e := range object.Index() {
		for _, p := range e.Attendees() {
			if p.SetParam("SCHEDULE-FORCE-SEND"); m.failed[m.Identify(p.Address())] {
				p.SetParam("SCHEDULE-STATUS", "5.1")
			}
		}
	}
}
