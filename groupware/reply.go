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
		if err != nil || outcome == collection.Taken {
			return err
		}
	}
	if !organizer.reachable || t.isOver(cmp.Or(after, before)) {
		return nil
	}
	answer.DescribeZones()
	if t.postReply != nil {
		return t.postReply(answer)
	}
	return t.mail(attendee, answer.Main().Attendees()[0].Address(), []string{address},
		itip.Mail{Calendar: answer})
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
	switch {
	case t.Organizer(object) != organizer.Address || who == organizer.Address:
		return collection.NoEvent, nil
	case !t.invites(object, who) || !t.invites(answer, who):
		return collection.NotInvited, nil
	}
	switch taken, err := t.TakeReply(object, answer, who); {
	case err != nil:
		return collection.TooMany, nil
	case !taken:
		return collection.Outdated, nil
	}
	if kept, err := t.putIfFits(found[0], object, true); !kept {
		return collection.OverQuota, err
	}
	if fanOut(object) > maxFanOut {
		return collection.Taken, nil
	}
	m := meeting{transaction: t, organizer: organizer}
	for _, message := range t.Messages(object, object) {
		message.News = false // an imported meeting may still have SCHEDULE-FORCE-SEND
		message.To = slices.DeleteFunc(message.To,
			func(a string) bool { return t.Identify(a) == who })
		err = cmp.Or(err, m.send(message))
	}
	return collection.Taken, err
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
