package groupware

import (
	"bytes"
	"cmp"
	"net/mail"
	"slices"
	"strconv"
	"time"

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
	t.keepGroupMarks(before, after)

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
		t.organizeFor(owner, u.Account, after)
	case before != nil && cond.restores, cond.ScheduleTag != "" && cond.ScheduleTag != at.ETag:
		if t.KeepAnswers(before, after, owner.Address) != nil {
			return refuse(storage.KindExists, ErrChanged, "load it again")
		}
	}
	if t.Organizer(before) == owner.Address || t.Organizer(after) == owner.Address {
		if before == nil {
			if err := t.resume(owner, at.Name, after); err != nil {
				return err
			}
		}
		return t.organize(owner, t.ownedBy(owner, before), t.ownedBy(owner, after))
	}
	if before == nil && cond.restores { // the meeting may have been cancelled since the invitation was deleted
		current, err := t.catchUp(owner, after)
		if err != nil {
			return err
		}
		*after = *current
	}
	if t.Organizer(after) != "" {
		if err := t.amend(owner, at.Name, before, after); err != nil {
			return err
		}
	}
	if cond.NoReply || at.ID != 0 && t.organizerOf(at.Object, before) != t.Organizer(before) {
		return nil
	}
	return t.reply(owner, before, after)
}

// ownedBy returns a version of an event if it is the owner's, and otherwise nil. Clients add and
// drop ORGANIZER with the attendees, so an event with neither is the owner's too.
func (t *transaction) ownedBy(owner storage.Account, c *calendar.Calendar) *calendar.Calendar {
	if organizer := t.Organizer(c); organizer == owner.Address || organizer == "" && fanOut(c) == 0 {
		return c
	}
	return nil
}

// resume makes a meeting that was deleted and is now restored, or put into another calendar, newer
// than its cancellation.
func (t *transaction) resume(owner storage.Account, name string, meeting *calendar.Calendar) error {
	last, err := t.lastVersion(owner, name, meeting)
	if last == nil {
		return err
	}
	cancelled := meeting.Clone()
	for _, e := range cancelled.Events() {
		e.Set("STATUS", "CANCELLED")
		e.Set("SEQUENCE", strconv.Itoa(highestSequence(last)+1))
	}
	t.Revise(cancelled, meeting)
	return nil
}

// lastVersion returns the state in which a current meeting was last deleted or replaced under a
// name, or nil.
func (t *transaction) lastVersion(
	owner storage.Account, name string, meeting *calendar.Calendar,
) (*calendar.Calendar, error) {
	if fanOut(meeting) == 0 || t.isOver(meeting) {
		return nil, nil
	}
	data, err := t.store.LastVersion(t.ctx, owner.ID, name)
	last := Parsed(Object{Data: data})
	if last == nil || last.Main().Text("UID") != meeting.Main().Text("UID") {
		return nil, err
	}
	return last, nil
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
	m, err := t.newMeeting(owner, before, heir)
	if err != nil {
		return err
	}
	for _, message := range t.Messages(t.expanded(before, m.audience.before), t.expanded(heir, m.audience.after)) {
		if message.Method() == itip.Cancel && message.News {
			err = cmp.Or(err, m.send(message))
		}
	}
	return err
}

// organizeFor makes a shared calendar's owner the organizer of a meeting that the user creates
// there, so that replies reach it and everyone with write access can change it.
func (t *transaction) organizeFor(owner, user storage.Account, meeting *calendar.Calendar) {
	if t.Organizer(meeting) != user.Address {
		return
	}
	for _, e := range meeting.Events() {
		e.SetOrganizer(mail.Address{Name: owner.Name, Address: owner.Address}).
			SetParam("SENT-BY", "mailto:"+user.Address)
	}
}

// wasOver reports whether the previous version of an event, if any, had no instance ahead.
func (t *transaction) wasOver(e calendar.Event) bool {
	return !e.Exists() || e.Upcoming(t.Now).In(time.UTC).Before(t.Now)
}

// isOver reports whether an event is entirely past. Uploading old meetings must not send mail.
func (t *transaction) isOver(c *calendar.Calendar) bool {
	_, last := c.Span()
	return last.Before(t.Now)
}

// updateCopy applies a message to a local attendee's copy and reports whether that succeeded.
func (m meeting) updateCopy(to storage.Account, message *itip.Message) (bool, error) {
	at, err := m.copyOf(to, message.Calendar)
	object := Parsed(at.Object)
	switch {
	case err != nil, object != nil && m.organizerOf(at.Object, object) != m.organizer.Address:
		return false, err // a matching UID must not take over another organizer's event
	case object == nil && (!message.News || message.Method() == itip.Cancel):
		return false, nil
	case message.Method() == itip.Cancel:
		if m.TakeCancel(object, unstamped(m.shownTo(message.Calendar, to.Address))) != nil {
			return false, nil // fall back to mail
		}
	default:
		if object == nil && m.booked[to.Address] != calendar.Accepted {
			if known, err := m.knows(to, m.organizer.Address); !known {
				return false, err // an unknown local sender must use mail, which has limits
			}
		}
		object = m.Copy(object, m.shownTo(message.Calendar, to.Address), to.Address)
		setTrustedSender(object, "")
		m.answerAll(object, to.Address, m.booked[to.Address])
	}
	if at.ID != 0 && sameButForStamps(Parsed(at.Object), object) {
		return true, nil
	}
	return m.putIfFits(at, object, !message.News)
}

// copyOf returns an account's copy of an event, or a free slot in its calendar for invitations.
func (t *transaction) copyOf(a storage.Account, event *calendar.Calendar) (placed, error) {
	found, err := t.copies(t.ctx, a.ID, event.Main().Text("UID"))
	if err != nil {
		return placed{}, err
	}
	if len(found) > 0 {
		return found[0], nil
	}

	c, err := t.For(a).InvitationCalendar(t.ctx)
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
			p.SetParam("SCHEDULE-FORCE-SEND")
			if m.failed[m.Identify(p.Address())] {
				p.SetParam("SCHEDULE-STATUS", "5.1")
			}
		}
	}
}
