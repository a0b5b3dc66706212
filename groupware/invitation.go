package groupware

import (
	"cmp"
	"context"
	"net/mail"
	"slices"
	"sync"

	"trivet/format/calendar"
	"trivet/storage"
	"trivet/storage/collection"
)

// AnswerInvitation is like [User.Answer] for the request in a message, and adds the event to the
// calendar if it is missing. It never replaces an existing copy: anyone can forge a request, and an
// authenticated one has already been applied. It returns [ErrChanged] if the calendar has a later
// revision.
func (u *User) AnswerInvitation(
	ctx context.Context, message *calendar.Calendar, status string,
) error {
	_, err := u.AnswerUndoably(ctx, message, status, nil)
	return err
}

// Answered identifies an answered event, with its ETags before and after. Before is empty if the
// event was added.
type Answered struct {
	Collection          int64
	Name, Before, After string
}

// AnswerUndoably is like [User.AnswerInvitation] for a caller that delays sending mail. If the
// organizer must be told by mail, post receives the reply before the calendar changes, possibly
// more than once.
func (u *User) AnswerUndoably(
	ctx context.Context, message *calendar.Calendar, status string,
	post func(reply *calendar.Calendar) error,
) (Answered, error) {
	return u.Mail(0, message).Answer(ctx, status, post)
}

// Answer is like [User.AnswerUndoably]. If it adds the event, the message's authenticated sender may
// update it from then on.
func (o OpenMail) Answer(
	ctx context.Context, status string, post func(reply *calendar.Calendar) error,
) (done Answered, err error) {
	u, objects := o.user, o.content.Split()
	if err := checkAnswer(status); err != nil || len(objects) == 0 {
		return done, cmp.Or(err, notFound("invitation"))
	}
	request, me := objects[0], u.Account.Address
	if err := checkObject(request, calendar.KindEvent); err != nil {
		return done, err
	}
	err = u.service.transact(ctx, func(t *transaction) error {
		t.postReply = post
		at, err := t.copyOf(u.Account, request)
		before := Parsed(at.Object)
		if err := cmp.Or(err, t.checkRequest(at, before, request, me)); err != nil {
			return err
		}
		asked := before
		if before == nil {
			m, err := t.opened(u.Account, o.id, request)
			if err != nil {
				return err
			}
			asked = t.Update(before, t.addressedTo(request, me), me)
			setTrustedSender(asked, t.trustable(m))
		}
		answered := asked.Clone()
		for _, e := range concerned(answered, request) {
			if !t.SetStatus(e, me, status) { // the invitation was passed on
				e.Invite(t.invitedAs(request, u.Account)).SetStatus(status)
			}
		}
		current := answered
		if before == nil {
			current, err = t.catchUp(u.Account, answered)
		}
		if err := cmp.Or(err, t.put(at, current.Bytes(), false)); err != nil {
			return err
		}
		done = Answered{at.in.ID, at.Name, at.ETag, collection.ETag(current.Bytes())}
		return t.reply(u.Account, asked, answered)
	})
	return done, err
}

// invitedAs returns the name and address under which a request lists an account, or else the account's own.
func (t *transaction) invitedAs(request *calendar.Calendar, a storage.Account) mail.Address {
	if listed, ok := t.Attendee(request.Main(), a.Address); ok {
		return mail.Address{Name: listed.Param("CN"), Address: listed.Address()}
	}
	return mail.Address{Name: a.Name, Address: a.Address}
}

// checkRequest returns an error if a request conflicts with the user's copy, which may be nil.
func (t *transaction) checkRequest(at placed, before, request *calendar.Calendar, me string) error {
	switch organizer := t.Organizer(request); {
	case organizer == me, !t.OneOrganizer(request),
		before != nil && t.organizerOf(at.Object, before) != organizer:
		return denied("the invitation is not from the organizer of that event")
	case before != nil && t.Outdated(before, request):
		return refuse(storage.KindExists, ErrChanged, "answer it in the calendar")
	case before != nil && t.Newer(before, request) && t.party(organizer).account.ID == 0:
		return denied("this update's sender could not be verified; if you trust it, " +
			"apply it to your calendar first")
	}
	return nil
}

// concerned returns the events of an object that a request covers.
func concerned(object, request *calendar.Calendar) []calendar.Event {
	about := map[string]bool{}
	for _, e := range request.EventsFor(object) {
		about[e.ID] = true
	}
	return slices.DeleteFunc(object.Events(),
		func(e calendar.Event) bool { return !about[""] && !about[e.ID] })
}

// UndoAnswer restores an event to its state before an answer, including the response that a local
// organizer sees. It sends no mail: recall must stop the pending reply, and is called once before
// anything changes. It returns [ErrChanged] if the event has changed since.
func (u *User) UndoAnswer(ctx context.Context, a Answered, recall func() error) error {
	if _, err := u.need(ctx, a.Collection, collection.Write); err != nil {
		return err
	}
	recall = sync.OnceValue(recall)
	return u.service.transact(ctx, func(t *transaction) error {
		t.postReply = func(*calendar.Calendar) error { return nil }
		at, err := u.open(t, a.Collection, a.Name, Condition{Match: []string{a.After}})
		if err != nil || at.in.Kind != collection.Events {
			return cmp.Or(err, notFound("invitation"))
		}
		restored, err := t.restore(at, a.Before)
		if err == nil {
			err = t.reply(t.party(at.in.OwnerAddress).account, Parsed(at.Object), restored)
		}
		if err := cmp.Or(t.err, err); err != nil {
			return err
		}
		return recall()
	})
}

// restore restores an event's previous version, which must have the given ETag. If etag is empty,
// it deletes the event and returns it with the answer reset.
func (t *transaction) restore(at placed, etag string) (*calendar.Calendar, error) {
	if etag == "" {
		unanswered := Parsed(at.Object)
		t.answerAll(unanswered, at.in.OwnerAddress, calendar.NeedsAction)
		t.delete(at)
		return unanswered, nil
	}
	var data []byte
	versions, err := t.store.Versions(t.ctx, at.in.ID)
	its := func(v collection.Version) bool { return v.Name == at.Name }
	if i := slices.IndexFunc(versions, its); i >= 0 {
		_, data, err = t.store.Version(t.ctx, at.in.ID, versions[i].ID)
	}
	if err != nil || collection.ETag(data) != etag {
		return nil, cmp.Or(err, refuse(storage.KindExists, ErrChanged, "answer it in the calendar"))
	}
	return Parsed(Object{Data: data}), t.put(at, data, false)
}
