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

// AnswerInvitation is Answer for the request in a message, which it puts into the calendar if it is
// not there. It never replaces a copy: anybody can write a request, and one that is proved to be
// the organizer's has been taken already. [ErrChanged]: the calendar has a later revision.
func (u *User) AnswerInvitation(
	ctx context.Context, message *calendar.Calendar, status string,
) error {
	_, err := u.AnswerUndoably(ctx, message, status, nil)
	return err
}

// Answered is an event with its ETags before and after an answer. Before is empty if it is new.
type Answered struct {
	Collection          int64
	Name, Before, After string
}

// AnswerUndoably is [User.AnswerInvitation] for a caller that holds mail back for a while. If the
// organizer needs mail, post gets the reply before the calendar changes, perhaps more than once.
func (u *User) AnswerUndoably(
	ctx context.Context, message *calendar.Calendar, status string,
	post func(reply *calendar.Calendar) error,
) (done Answered, err error) {
	objects := message.Split()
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
			asked = t.Update(before, request, me)
		}
		answered := asked.Clone()
		for _, e := range concerned(answered, request) {
			if !t.SetStatus(e, me, status) { // the invitation went to a group
				e.Invite(mail.Address{Name: u.Account.Name, Address: me}).SetStatus(status)
			}
		}
		if err := t.put(at, answered.Bytes(), false); err != nil {
			return err
		}
		done = Answered{at.in.ID, at.Name, at.ETag, collection.ETag(answered.Bytes())}
		return t.reply(u.Account, asked, answered)
	})
	return done, err
}

// checkRequest refuses an answer to a request that does not fit the user's copy, which may be nil.
func (t *transaction) checkRequest(at placed, before, request *calendar.Calendar, me string) error {
	switch organizer := t.Organizer(request); {
	case organizer == me, !t.OneOrganizer(request),
		before != nil && t.organizerOf(at.Object, before) != organizer:
		return denied("the invitation is not from the organizer of that event")
	case before != nil && t.Outdated(before, request):
		return refuse(storage.KindExists, ErrChanged, "answer it in the calendar")
	case before != nil && t.Newer(before, request) && t.party(organizer).account.ID == 0:
		return denied("this update is not proved to be the organizer's; if you trust it, " +
			"delete the event from your calendar and answer again")
	}
	return nil
}

// concerned returns the events of an object that a request is about.
func concerned(object, request *calendar.Calendar) []calendar.Event {
	about := map[string]bool{}
	for _, e := range request.EventsFor(object) {
		about[e.ID] = true
	}
	return slices.DeleteFunc(object.Events(),
		func(e calendar.Event) bool { return !about[""] && !about[e.ID] })
}

// UndoAnswer gives an event its bytes from before an answer, and an organizer here the answer
// from before. It sends no mail: recall is to stop the reply, and is called once before anything
// changes. [ErrChanged]: the event has changed since.
func (u *User) UndoAnswer(ctx context.Context, a Answered, recall func() error) error {
	if _, err := u.need(ctx, a.Collection, collection.Own); err != nil {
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
			err = t.reply(u.Account, Parsed(at.Object), restored)
		}
		if err := cmp.Or(t.err, err); err != nil {
			return err
		}
		return recall()
	})
}

// restore brings back the last former version of an event, which must have an ETag. For the empty
// one it deletes the event, and returns it unanswered.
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
