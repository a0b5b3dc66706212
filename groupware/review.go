package groupware

import (
	"cmp"
	"context"
	"slices"

	"trivet/format/calendar"
	"trivet/format/itip"
	"trivet/storage"
	"trivet/storage/collection"
)

// Action is what applying a message does to a calendar.
type Action string

// The actions.
const (
	ActionAdd    Action = "add"    // adds an event that was sent for information
	ActionUpdate Action = "update" // changes an attendee's copy
	ActionCancel Action = "cancel"
	ActionAnswer Action = "answer" // records an attendee's response
	ActionInvite Action = "invite" // adds the person who responded to the attendees
	ActionMove   Action = "move"   // moves the event to a proposed time
)

// Review tells how a message and the user's calendar differ. The zero value means that they agree.
type Review struct {
	// Action names the effect of [OpenMail.Apply]. It is empty if there is none, as for a first
	// invitation, which needs an answer instead.
	Action Action
	// Reason is why the message was not applied when it arrived, if that is known.
	Reason collection.Outcome
	// Missing is set if the calendar does not have the event.
	Missing bool
	// Sender is the authenticated sender, if the user can choose to trust them with the event.
	Sender string
	// Organizer is the organizer of the stored event, if the message names another.
	Organizer string
}

// decision is a message that the user may apply, and the result.
type decision struct {
	Review
	received
	at   placed
	next *calendar.Calendar
}

// OpenMail is a message with a calendar part that the user has opened.
type OpenMail struct {
	user    *User
	id      int64
	content *calendar.Calendar
}

// Mail returns the message that has a content ID and the given calendar part.
func (u *User) Mail(id int64, content *calendar.Calendar) OpenMail { return OpenMail{u, id, content} }

// Review compares the message with the user's calendar.
func (o OpenMail) Review(ctx context.Context) (r Review, _ error) {
	u := o.user
	t := &transaction{people: u.service.newPeople(ctx)}
	err := u.service.contained(func() error {
		d, err := t.decide(u.Account, o.id, o.content)
		r = d.Review
		return cmp.Or(t.err, err)
	})
	if permanent(err) {
		return Review{Reason: collection.Unusable}, nil
	}
	return r, err
}

// Apply does the [Review.Action] of the message on the user's word, whoever sent it. If trust is
// set, later changes to that event from [Review.Sender] are applied when they arrive.
func (o OpenMail) Apply(ctx context.Context, trust bool) error {
	u := o.user
	return u.service.transact(ctx, func(t *transaction) error {
		d, err := t.decide(u.Account, o.id, o.content)
		switch {
		case err != nil:
			return err
		case d.Action == "":
			return refuse(storage.KindExists, ErrChanged, "open the message again")
		case d.Action == ActionAdd:
			if d.at, err = t.copyOf(u.Account, d.next); err != nil {
				return err
			}
		case d.Action != ActionUpdate && d.Action != ActionCancel:
			_, err = u.save(t, d.at, d.next.Bytes(), Condition{})
			return err
		case trust && d.Sender != "":
			setTrustedSender(d.next, d.Sender)
		}
		return t.put(d.at, d.next.Bytes(), false)
	})
}

// DeclineProposal tells the attendee who proposed another time that the event stays as it is.
func (o OpenMail) DeclineProposal(ctx context.Context) error {
	u := o.user
	return u.service.transact(ctx, func(t *transaction) error {
		d, err := t.decide(u.Account, o.id, o.content)
		if err != nil || d.Action != ActionMove {
			return cmp.Or(err, refuse(storage.KindExists, ErrChanged, "open the message again"))
		}
		who := t.respondents(u.Account, d.received)
		if len(who) != 1 {
			return invalid("the proposal does not say who made it; reply to the message instead")
		}
		object, answer := Parsed(d.at.Object), calendar.New()
		e := answer.AddReply(object.Detach(d.object.EventsFor(object)[0].ID), who[0].Mailbox(),
			who[0].Status())
		e.Stamp(t.Now)
		answer.Set("METHOD", itip.DeclineCounter)
		answer.AddZonesOf(object)
		return t.mail(Message{Account: u.Account, From: e.Organizer().Address(), To: []string{who[0].Address()}},
			itip.Mail{Calendar: answer})
	})
}

// opened returns a message that the user has before them. Its sender is known only if it was
// delivered to them.
func (t *transaction) opened(
	a storage.Account, id int64, content *calendar.Calendar,
) (m received, _ error) {
	record, err := t.store.Mail(t.ctx, a.ID, id)
	if err == nil && record.Proved != "" {
		m, err = t.readMail(record)
	}
	if err != nil && !permanent(err) {
		return m, err
	}
	m, err = receive(content.Clone(), m.sender)
	m.outcome = record.Outcome
	return m, err
}

func (t *transaction) decide(
	a storage.Account, id int64, content *calendar.Calendar,
) (d decision, err error) {
	d.received, err = t.opened(a, id, content)
	if d.Reason = d.outcome; err != nil || d.Reason == collection.Taken {
		return decision{}, err
	}
	found, err := t.copies(t.ctx, a.ID, d.object.Main().Text("UID"))
	if err != nil {
		return d, err
	}
	if len(found) > 0 {
		d.at = found[0]
	}
	object := Parsed(d.at.Object)
	mine := t.Organizer(cmp.Or(object, d.object)) == a.Address
	switch d.method {
	case itip.Request, itip.Cancel:
		d.Missing = object == nil && !mine
		if object != nil && !mine {
			err = t.decideAsAttendee(a, &d, object)
		}
	case itip.Reply, itip.Counter:
		d.Missing = object == nil && mine
		if object != nil && mine {
			err = t.decideAsOrganizer(a, &d, object)
		}
	case "", "PUBLISH":
		if object == nil {
			d.Review, d.next = Review{Action: ActionAdd, Missing: true}, d.object
			setTrustedSender(d.next, "")
			err = checkObject(d.next, calendar.KindEvent)
		}
	case itip.DeclineCounter:
	default:
		err = invalid("the method " + d.method + " is not supported")
	}
	if d.Action == "" && !d.Missing {
		d.Review = Review{}
	}
	return d, err
}

func (t *transaction) decideAsAttendee(
	a storage.Account, d *decision, object *calendar.Calendar,
) (err error) {
	base, organizer := object.Clone(), t.Organizer(d.object)
	if organizer == a.Address || !t.OneOrganizer(d.object) {
		return refuse(storage.KindInvalid, ErrOrganizer, "")
	}
	if t.Organizer(object) != organizer { // Google renames it when the event changes calendars
		d.Organizer = object.Main().Organizer().Address()
		setTrustedSender(base, "")
	}
	outdated := t.Outdated(object, d.object)
	if outdated {
		d.Reason = collection.Outdated
		for _, e := range base.Events() {
			e.Remove("SEQUENCE", itip.Received)
		}
	}
	if d.next, err = t.applied(a, base, d.received); err != nil {
		return err
	}
	if !t.changes(object, d.next, d.received) {
		return nil
	}
	d.Action = ActionCancel
	if d.method == itip.Request {
		d.Action = ActionUpdate
		for _, e := range d.next.Events() {
			e.CopyFrom(d.object.Main().Component, "ORGANIZER")
		}
	}
	if !outdated && d.sender != trustedSender(base) && t.Organizer(d.next) == organizer {
		d.Sender = t.trustable(d.received)
	}
	return nil
}

func (t *transaction) decideAsOrganizer(
	a storage.Account, d *decision, object *calendar.Calendar,
) error {
	d.next = object.Clone()
	if d.method == itip.Counter {
		return d.move()
	}
	reply := unstamped(d.object)
	for _, e := range reply.Events() {
		e.Remove("SEQUENCE")
	}
	for _, p := range t.respondents(a, d.received) {
		who, action := t.Identify(p.Address()), ActionAnswer
		if t.invites(object, who) {
			if taken, err := t.TakeReply(object.Clone(), d.object, who); err == nil && !taken {
				d.Reason = collection.Outdated
			}
		} else {
			action = ActionInvite
			for _, answer := range reply.EventsFor(object) {
				if e := d.next.Detach(answer.ID); e.Exists() {
					e.Invite(p.Mailbox())
				}
			}
		}
		if _, err := t.TakeReply(d.next, reply, who); err != nil {
			return refuse(storage.KindInvalid, err, "")
		}
		if had := object.Index(); slices.ContainsFunc(d.next.Events(), func(e calendar.Event) bool {
			old, _ := t.status(had.For(e.ID), who)
			status, _ := t.status(e, who)
			return status != old
		}) {
			d.Action = action
		}
	}
	return nil
}

// respondents returns who answers in a message: its sender if listed, or else the attendees that it
// gives a response for, as an assistant's does. There are at most two, a delegator and a delegate.
func (t *transaction) respondents(organizer storage.Account, m received) []calendar.Person {
	e := m.object.Main()
	if p, listed := t.Attendee(e, m.sender); listed && m.sender != "" {
		return []calendar.Person{p}
	}
	all := slices.DeleteFunc(e.Attendees(), func(p calendar.Person) bool {
		return p.Address() == "" || t.Identify(p.Address()) == organizer.Address
	})
	if len(all) > 1 {
		all = slices.DeleteFunc(all,
			func(p calendar.Person) bool { return p.Status() == calendar.NeedsAction })
	}
	return all[:min(len(all), 2)]
}

// move gives an event the times of a proposal.
func (d *decision) move() error {
	proposal := d.object.EventsFor(d.next)[0]
	e, start, end := d.next.Detach(proposal.ID), proposal.Start(), proposal.End()
	if !e.Exists() || start.IsZero() {
		return invalid("the proposal names no time, or no instance of the event")
	}
	old, zone := e.Start(), Zone(d.at.in)
	if !old.Date && !start.Date {
		start, end = old.MovedTo(start.In(zone)), old.MovedTo(end.In(zone))
	}
	if start.Key() == old.Key() && end.Key() == e.End().Key() {
		return nil
	}
	if rule, _ := e.Rule(); len(rule.Days)+len(rule.MonthDays) > 0 &&
		calendar.On(start.Wall) != calendar.On(old.Wall) {
		return invalid("the proposal conflicts with the days of the series")
	}
	e.SetTimes(start, end)
	d.Action = ActionMove
	return nil
}
