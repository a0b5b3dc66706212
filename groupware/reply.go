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

// reply sends the organizer the response implied by an attendee's change.
func (t *transaction) reply(attendee storage.Account, before, after *calendar.Calendar) error {
	if after == nil && t.unknownToOrganizer(before, attendee.Address) {
		return nil
	}

	answer, err := t.Answer(before, after, attendee.Address)
	if err != nil {
		return refuse(storage.KindInvalid, err, "delete fewer instances, or the whole series")
	}
	if answer == nil {
		return nil
	}
	address := answer.Main().Organizer().Address()
	organizer := t.party(address)
	if organizer.account.ID != 0 {
		// The log orders these answers; the nodes' clocks may differ.
		outcome, err := t.takeReply(organizer.account, unstamped(answer), attendee.Address)
		if err != nil {
			return err
		}
		if outcome == collection.Taken && t.isOver(cmp.Or(after, before)) {
			return nil
		}
		if outcome == collection.Taken {
			return t.tellOfDecline(attendee, organizer, answer)
		}
	}
	if !organizer.reachable || t.isOver(cmp.Or(after, before)) {
		return nil
	}
	answer.DescribeZones()
	if t.postReply != nil {
		return t.postReply(answer)
	}
	return t.mail(Message{Account: attendee, From: answer.Main().Attendees()[0].Address(), To: []string{address}},
		itip.Mail{Calendar: answer})
}

// tellOfDecline mails a local organizer an answer that their event already has, if it declines a date.
func (t *transaction) tellOfDecline(attendee storage.Account, organizer party, answer *calendar.Calendar) error {
	declines := func(e calendar.Event) bool { return e.Attendees()[0].Status() == calendar.Declined }
	if !slices.ContainsFunc(answer.Events(), declines) || !organizer.reachable || t.silent {
		return nil
	}

	answer.DescribeZones()
	answer.Set(noticeField, noticeOfAnswer)
	if t.postReply != nil {
		return t.postReply(answer)
	}
	t.notify(attendee, answer.Main().Attendees()[0].Address(), []string{organizer.account.Address}, itip.Mail{Calendar: answer})
	return nil
}

// unknownToOrganizer reports whether somebody is in a group that another server has invited, and has not answered.
// Deleting such an invitation must not reveal the member.
func (t *transaction) unknownToOrganizer(c *calendar.Calendar, who string) bool {
	return t.party(t.Organizer(c)).account.ID == 0 && !slices.ContainsFunc(c.Events(), func(e calendar.Event) bool {
		own, _ := t.Attendee(e, who)
		return !viaGroup(own) || own.Status() != calendar.NeedsAction
	})
}

// takeReply records a response in the organizer's event and in the other local attendees' copies.
func (t *transaction) takeReply(
	organizer storage.Account, answer *calendar.Calendar, who string,
) (collection.Outcome, error) {
	found, err := t.copies(t.ctx, organizer.ID, answer.Main().Text("UID"))
	if len(found) == 0 {
		return collection.NoEvent, err
	}
	object := Parsed(found[0].Object)
	if t.Organizer(object) != organizer.Address || who == organizer.Address {
		return collection.NoEvent, nil
	}

	stored := object.Clone()
	t.expand(object, func(group string) []string { return append(t.answeredThrough(group, stored), t.only(who)(group)...) }, nil)
	if !t.invites(object, who) || !t.invites(answer, who) {
		return collection.NotInvited, nil
	}

	switch taken, err := t.TakeReply(object, answer, who); {
	case err != nil:
		return collection.TooMany, nil
	case !taken:
		return collection.Outdated, nil
	}

	collapse(object)
	if kept, err := t.putIfFits(found[0], object, true); !kept {
		return collection.OverQuota, err
	}
	return collection.Taken, t.spreadAnswer(organizer, object, who)
}

// spreadAnswer shows a response in the other local attendees' copies. They do not see a member's.
func (t *transaction) spreadAnswer(organizer storage.Account, object *calendar.Calendar, who string) error {
	if fanOut(object) > maxFanOut || !t.invites(t.shownTo(object, ""), who) {
		return nil
	}

	m, err := t.newMeeting(organizer, object, object)
	object = t.expanded(object, m.audience.before)
	for _, message := range t.Messages(object, object) {
		message.News = false // an imported meeting may still have SCHEDULE-FORCE-SEND
		message.To = slices.DeleteFunc(message.To,
			func(a string) bool { return t.Identify(a) == who })
		err = cmp.Or(err, m.send(message))
	}
	return err
}

func (t *transaction) invites(c *calendar.Calendar, who string) bool {
	return slices.ContainsFunc(c.Events(), func(e calendar.Event) bool {
		_, invited := t.Attendee(e, who)
		return invited
	})
}

// Status returns a person's response to an event under any of their addresses, or "" if they are
// not invited.
func (s *Service) Status(ctx context.Context, e calendar.Event, address string) (string, error) {
	p := s.newPeople(ctx)
	if status, invited := p.status(e, p.Identify(address)); invited {
		return status, p.err
	}
	return "", p.err
}

func checkAnswer(status string) error {
	answers := []string{calendar.Accepted, calendar.Tentative, calendar.Declined}
	if !slices.Contains(answers, status) {
		return invalid("the answer must be ACCEPTED, TENTATIVE or DECLINED")
	}
	return nil
}

// Answer sets the calendar owner's response to one instance of an event, or to all if instance is
// empty.
func (u *User) Answer(ctx context.Context, id int64, name, instance, status string) error {
	return u.service.transact(ctx, func(t *transaction) error {
		at, err := u.open(t, id, name, Condition{})
		if err := cmp.Or(err, checkAnswer(status)); err != nil {
			return err
		}
		object, who := Parsed(at.Object), at.in.OwnerAddress
		if object == nil || !t.invites(object, who) {
			return notFound("invitation")
		}
		if instance == "" {
			t.answerAll(object, who, status)
		} else if e := object.Detach(instance); !e.Exists() || !t.SetStatus(e, who, status) {
			return notFound("invitation")
		}
		_, err = u.save(t, at, object.Bytes(), Condition{})
		return err
	})
}
