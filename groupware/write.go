package groupware

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"trivet/storage"
	"trivet/storage/collection"
)

// Condition is the precondition of a write, as in HTTP; "*" matches any ETag. If it fails,
// regardless of which node changed the object, the error is [ErrChanged].
type Condition struct {
	Match, NoneMatch []string
	// ScheduleTag allows attendees' replies to have arrived since the read, and preserves them.
	ScheduleTag string
	// NoReply deletes an invitation without declining it.
	NoReply bool

	restores bool   // see [Edit.Restores]
	zone     string // see [Edit.Zone]
}

// IfMatch returns a condition that requires etag or, if etag is empty, that the object does not
// exist.
func IfMatch(etag string) Condition {
	if etag == "" {
		return Condition{NoneMatch: []string{"*"}}
	}
	return Condition{Match: []string{etag}}
}

// Holds reports whether an object, which need not exist, meets the condition.
func (c Condition) Holds(o Object) bool {
	in := func(tags []string) bool {
		return o.ID != 0 && (slices.Contains(tags, "*") || slices.Contains(tags, o.ETag))
	}
	return (c.Match == nil || in(c.Match)) && !in(c.NoneMatch) &&
		(c.ScheduleTag == "" || c.ScheduleTag == o.ScheduleTag)
}

// Saved is the result of [User.Put].
type Saved struct {
	Created bool
	// ETag is the ETag of the submitted bytes, and Stored that of the stored bytes. They differ if
	// scheduling added something, such as a room's response.
	ETag, Stored string
}

// open returns the slot of an object after checking write access and the condition.
func (u *User) open(t *transaction, id int64, name string, cond Condition) (placed, error) {
	c, err := u.need(t.ctx, id, collection.Write)
	if err := cmp.Or(err, checkName(name)); err != nil {
		return placed{}, err
	}
	at, err := t.slot(c, name)
	switch {
	case err != nil:
		return at, err
	case c.Conceals(at.Object):
		return at, denied("the event is private")
	case !cond.Holds(at.Object):
		return at, refuse(storage.KindExists, ErrChanged, "load it again")
	}
	return at, nil
}

// Put saves an event, task or card, and sends any resulting scheduling messages.
func (u *User) Put(
	ctx context.Context, id int64, name string, data []byte, cond Condition,
) (saved Saved, err error) {
	err = u.service.transact(ctx, func(t *transaction) error {
		at, err := u.open(t, id, name, cond)
		if err != nil {
			return err
		}
		stored, err := u.save(t, at, data, cond)
		saved = Saved{at.ID == 0, collection.ETag(data), collection.ETag(stored)}
		return err
	})
	return saved, err
}

// Edit is one change in [User.PutAll].
type Edit struct {
	Name string
	ETag string // the ETag when the object was read; empty for a new object
	Data []byte // nil deletes the object
	To   *Place // where the saved object moves, as with [User.Move]; nil if it stays
	// Restores marks Data as an earlier version. It takes over the answers that other attendees have given since.
	Restores bool
	// Zone names the user's time zone, if it is known. A calendar that has none takes it.
	Zone string
}

// PutAll atomically saves and deletes several objects with different UIDs, such as the two halves
// of a split series or merged cards.
func (u *User) PutAll(ctx context.Context, id int64, edits []Edit) error {
	return u.service.transact(ctx, func(t *transaction) error {
		for _, e := range edits {
			if err := u.edit(t, id, e); err != nil {
				return err
			}
		}
		return nil
	})
}

func (u *User) edit(t *transaction, id int64, e Edit) error {
	at, err := u.open(t, id, e.Name, IfMatch(e.ETag))
	switch {
	case err != nil:
		return err
	case e.Data == nil:
		return u.remove(t, at, Condition{})
	case e.To != nil:
		return u.saveElsewhere(t, at, e.Data, *e.To)
	}

	_, err = u.save(t, at, e.Data, Condition{restores: e.Restores, zone: e.Zone})
	return err
}

// save adds the new data of an object to the transaction, and returns it as it will be stored.
func (u *User) save(t *transaction, at placed, data []byte, cond Condition) ([]byte, error) {
	o, err := u.revise(t, at, data, cond)
	if err != nil {
		return nil, err
	}

	t.add(at, o.Data, o.Summary, false)
	return o.Data, nil
}

// saveElsewhere is like save, followed by a move.
func (u *User) saveElsewhere(t *transaction, at placed, data []byte, to Place) error {
	o, err := u.revise(t, at, data, Condition{})
	if err != nil {
		return err
	}

	if at.ID != 0 {
		t.delete(at)
	}
	_, err = u.place(t, o, to, at)
	return err
}

// revise checks the new data of an object, and schedules the change. It returns the object to store.
func (u *User) revise(t *transaction, at placed, data []byte, cond Condition) (o Object, err error) {
	o = Object{ID: at.ID, Data: data}
	if o.Summary, err = t.summarize(at.in, data); err != nil {
		return o, err
	}
	if err := t.admit(at.in, &o, cond.zone); err != nil {
		return o, err
	}
	if at.ID != 0 && at.UID != o.UID && at.in.Kind != collection.Cards {
		return o, refuse(storage.KindExists, UIDConflict{at.Name}, "")
	}
	if err := t.checkUID(at, o.UID); err != nil || at.in.Kind != collection.Events {
		return o, err
	}

	after := Parsed(o)
	written := after.Bytes()
	if err := u.schedule(t, at, after, cond); err != nil {
		return o, err
	}
	if revised := after.Bytes(); !bytes.Equal(revised, written) {
		o.Data = revised
		o.Summary, err = t.summarize(at.in, revised)
	}
	return o, err
}

// errPrivate refuses an object that its author could neither see nor change afterwards.
var errPrivate = denied("only the calendar's owner sees private events in it; save this one as not private, or in a calendar of your own")

// admit prepares a collection for a valid object that a user saves in it.
func (t *transaction) admit(c Collection, o *Object, zone string) (err error) {
	if c.Conceals(*o) {
		return errPrivate
	}

	before := c.Properties[collection.PropertyZone]
	if err = t.adoptZone(c, *o, zone); err == nil && c.Properties[collection.PropertyZone] != before {
		o.Summary, err = t.summarize(c, o.Data) // its reminder may have moved
	}
	return err
}

// checkUID returns an error if another object has the UID, unless that object is being replaced or
// moved away.
func (t *transaction) checkUID(at placed, uid string, leaving ...int64) error {
	o, err := t.store.Find(t.ctx, at.in.ID, Query{UID: uid})
	switch {
	case o.ID == 0 || o.ID == at.ID || slices.Contains(leaving, o.ID):
		return err
	case o.Name == at.Name: // created after the slot was read
		return collection.ErrConflict
	}
	return refuse(storage.KindExists, UIDConflict{o.Name}, "")
}

// Delete deletes an object. This cancels a meeting that the user organizes and declines any other.
func (u *User) Delete(ctx context.Context, id int64, name string, cond Condition) error {
	return u.service.transact(ctx, func(t *transaction) error {
		at, err := u.open(t, id, name, cond)
		if err != nil {
			return err
		}
		return u.remove(t, at, cond)
	})
}

func (u *User) remove(t *transaction, at placed, cond Condition) error {
	if at.ID == 0 {
		return notFound("event or card")
	}
	t.delete(at)
	if at.in.Kind != collection.Events {
		return nil
	}
	return u.schedule(t, at, nil, cond)
}

// Place identifies an object's location and a precondition on it.
type Place struct {
	Collection int64
	Name       string
	Condition  Condition
}

// Move moves an object without notifying its attendees. It reports whether the destination was new.
func (u *User) Move(ctx context.Context, from, to Place) (created bool, err error) {
	err = u.service.transact(ctx, func(t *transaction) error {
		source, err := u.open(t, from.Collection, from.Name, from.Condition)
		if err != nil || source.ID == 0 {
			return cmp.Or(err, notFound("event or card"))
		}
		t.delete(source)
		created, err = u.place(t, source.Object, to, source)
		return err
	})
	return created, err
}

// Copy is like [User.Move] but keeps the source object.
func (u *User) Copy(ctx context.Context, from, to Place) (created bool, err error) {
	err = u.service.transact(ctx, func(t *transaction) error {
		source, err := u.Object(ctx, from.Collection, from.Name)
		if err != nil || !from.Condition.Holds(source) {
			return cmp.Or(err, refuse(storage.KindExists, ErrChanged, ""))
		}
		created, err = u.place(t, source, to, placed{})
		return err
	})
	return created, err
}

func (u *User) place(t *transaction, o Object, to Place, leaving placed) (created bool, _ error) {
	at, err := u.open(t, to.Collection, to.Name, to.Condition)
	if err != nil || at.ID != 0 && at.ID == o.ID {
		return false, cmp.Or(err, denied("the source and destination are the same"))
	}
	if at.in.Conceals(o) {
		return false, errPrivate
	}

	err = cmp.Or(t.checkUID(at, o.UID, leaving.ID), t.put(at, o.Data, false))
	if err == nil && leaving.in.Owner == at.in.Owner { // scheduling keeps updating this copy
		t.change.Puts[len(t.change.Puts)-1].Moved = leaving.ID
	}
	return at.ID == 0, err
}

// Versions lists the recently replaced or deleted objects of one of the user's own collections.
func (u *User) Versions(ctx context.Context, id int64) ([]collection.Version, error) {
	if _, err := u.need(ctx, id, collection.Own); err != nil {
		return nil, err
	}
	return u.store.Versions(ctx, id)
}

// Former returns the earlier version of an object that had an ETag, for somebody who may write it again.
func (u *User) Former(ctx context.Context, id int64, name, etag string) (Object, error) {
	c, err := u.need(ctx, id, collection.Write)
	if err != nil {
		return Object{}, err
	}
	versions, err := u.store.Versions(ctx, id)
	if err != nil {
		return Object{}, err
	}

	for _, v := range slices.DeleteFunc(versions, func(v collection.Version) bool { return v.Name != name }) {
		o := Object{Name: name, ETag: etag}
		if _, o.Data, err = u.store.Version(ctx, id, v.ID); err != nil {
			return Object{}, err
		}
		if collection.ETag(o.Data) != etag {
			continue
		}

		t := transaction{people: u.service.newPeople(ctx)}
		if o.Summary, err = t.summarize(c, o.Data); err != nil || !c.Conceals(o) {
			return o, err
		}
	}
	return Object{}, notFound("former version")
}

// Revert restores an earlier version by saving it with [User.Put]. Other attendees keep their present answers.
func (u *User) Revert(ctx context.Context, id, version int64) error {
	if _, err := u.need(ctx, id, collection.Own); err != nil {
		return err
	}
	name, data, err := u.store.Version(ctx, id, version)
	if err == nil {
		_, err = u.Put(ctx, id, name, data, Condition{restores: true})
	}
	return err
}
