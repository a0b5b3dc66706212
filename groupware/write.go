package groupware

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"trivet/storage"
	"trivet/storage/collection"
)

// Condition is what a write expects of the object, as in HTTP; "*" is any ETag. If it does not
// hold, on whatever node the object was changed, the error is [ErrChanged].
type Condition struct {
	Match, NoneMatch []string
	// ScheduleTag lets answers of attendees have come meanwhile, and keeps them.
	ScheduleTag string
	// NoReply deletes an invitation without declining it.
	NoReply bool
}

// IfMatch expects an ETag; for the empty one, that there is no object.
func IfMatch(etag string) Condition {
	if etag == "" {
		return Condition{NoneMatch: []string{"*"}}
	}
	return Condition{Match: []string{etag}}
}

// Holds reports whether an object, which need not exist, is as expected.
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
	// ETag is that of the bytes that were given. What scheduling adds to them, such as the answer
	// of a room, counts as the next change: Stored differs then.
	ETag, Stored string
}

// open finds the place of an object that the user wants to write.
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

// Put saves an event, a task or a card, and tells those whom that concerns.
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

// Edit is one of the objects of [User.PutAll].
type Edit struct {
	Name string
	ETag string // that was read; empty: it is new
	Data []byte // nil: it is deleted
}

// PutAll saves and deletes several objects with different UIDs, all or none: the two halves of a
// series, or cards that are merged.
func (u *User) PutAll(ctx context.Context, id int64, edits []Edit) error {
	return u.service.transact(ctx, func(t *transaction) error {
		for _, e := range edits {
			at, err := u.open(t, id, e.Name, IfMatch(e.ETag))
			if err == nil && e.Data == nil {
				err = u.remove(t, at, Condition{})
			} else if err == nil {
				_, err = u.save(t, at, e.Data, Condition{})
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

func (u *User) save(t *transaction, at placed, data []byte, cond Condition) ([]byte, error) {
	sum, err := t.summarize(at.in, data)
	if err != nil {
		return nil, err
	}
	if at.ID != 0 && at.UID != sum.UID && at.in.Kind != collection.Cards {
		return nil, refuse(storage.KindExists, UIDConflict{at.Name}, "")
	}
	if err := t.checkUID(at, sum.UID); err != nil {
		return nil, err
	}
	if at.in.Kind == collection.Events {
		after := Parsed(Object{Data: data})
		written := after.Bytes()
		if err := u.schedule(t, at, after, cond); err != nil {
			return nil, err
		}
		if revised := after.Bytes(); !bytes.Equal(revised, written) {
			return revised, t.put(at, revised, false)
		}
	}
	t.add(at, data, sum, false)
	return data, nil
}

// checkUID refuses a UID that an object has, unless that is about to be replaced or to leave.
func (t *transaction) checkUID(at placed, uid string, leaving ...int64) error {
	o, err := t.store.Find(t.ctx, at.in.ID, Query{UID: uid})
	switch {
	case o.ID == 0 || o.ID == at.ID || slices.Contains(leaving, o.ID):
		return err
	case o.Name == at.Name: // it came after the place was looked at
		return collection.ErrConflict
	}
	return refuse(storage.KindExists, UIDConflict{o.Name}, "")
}

// Delete removes an object. That cancels the user's meeting, and declines another's.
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
	if t.delete(at); at.in.Kind != collection.Events {
		return nil
	}
	return u.schedule(t, at, nil, cond)
}

// Place names an object, and what is expected of it.
type Place struct {
	Collection int64
	Name       string
	Condition  Condition
}

// Move takes an object to another place, without a word to its attendees. It reports whether that
// place was free.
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

// Copy is Move, but that the object stays where it is too.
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
	if err != nil || at.ID == o.ID {
		return false, cmp.Or(err, denied("it is there already"))
	}
	err = cmp.Or(t.checkUID(at, o.UID, leaving.ID), t.put(at, o.Data, false))
	if err == nil && leaving.in.Owner == at.in.Owner { // it stays the copy that follows its meeting
		t.change.Puts[len(t.change.Puts)-1].Moved = leaving.ID
	}
	return at.ID == 0, err
}

// Versions lists what was replaced or deleted lately in a collection of the user's own.
func (u *User) Versions(ctx context.Context, id int64) ([]collection.Version, error) {
	if _, err := u.need(ctx, id, collection.Own); err != nil {
		return nil, err
	}
	return u.store.Versions(ctx, id)
}

// Revert saves a former version again, as Put does.
func (u *User) Revert(ctx context.Context, id, version int64) error {
	if _, err := u.need(ctx, id, collection.Own); err != nil {
		return err
	}
	name, data, err := u.store.Version(ctx, id, version)
	if err == nil {
		_, err = u.Put(ctx, id, name, data, Condition{})
	}
	return err
}
