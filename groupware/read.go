package groupware

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"time"

	"trivet/format/calendar"
	"trivet/internal/base/memory"
	"trivet/storage/collection"
)

// Objects yields the objects of a collection that match a query. An error ends the sequence.
func (u *User) Objects(ctx context.Context, id int64, q Query) iter.Seq2[Object, error] {
	c, err := u.Collection(ctx, id)
	if err != nil {
		return func(yield func(Object, error) bool) { yield(Object{}, err) }
	}
	return u.service.objects(ctx, c, q)
}

// objects yields the matching objects, concealing private events from everyone but the owner.
// It reserves the memory for parsing each, and frees that and what the caller has reserved for it.
func (s *Service) objects(ctx context.Context, c Collection, q Query) iter.Seq2[Object, error] {
	if c.ID == DirectoryID {
		return s.directoryCards(ctx, c.Owner, q)
	}
	return func(yield func(Object, error) bool) {
		free := memory.Scope(ctx)
		defer free()
		for o, err := range s.store.Objects(ctx, c.ID, q) {
			free()
			if err := memory.Reserve(ctx, memory.OfLines(o.Data)); err != nil {
				yield(Object{}, err)
				return
			}
			if c.Conceals(o) {
				o.Title = ""
				if q.Data {
					o.Data = Parsed(o).Concealed().Bytes()
					o.Size = int64(len(o.Data))
				}
			}
			if !yield(o, cmp.Or(err, ctx.Err())) {
				return
			}
		}
	}
}

// Parsed returns the calendar of a stored event or task, which was valid when it was saved; nil for
// an object that does not exist.
func Parsed(o Object) *calendar.Calendar {
	c, _ := calendar.Parse(o.Data)
	return c
}

func named(name string) Query { return Query{Names: []string{name}, Data: true} }

// Object returns the named object with its data.
func (u *User) Object(ctx context.Context, id int64, name string) (Object, error) {
	for o, err := range u.Objects(ctx, id, named(name)) {
		return o, err
	}
	return Object{}, notFound("event or card")
}

// Changes returns at most limit changes of a collection since a sync token, which may be empty.
func (u *User) Changes(
	ctx context.Context, id int64, token string, limit int,
) (collection.Changes, error) {
	if _, err := u.Collection(ctx, id); err != nil {
		return collection.Changes{}, err
	}
	if id == DirectoryID {
		return u.directoryChanges(ctx, token, limit)
	}
	return u.store.Changes(ctx, id, token, limit)
}

// Limits of [User.Occurrences].
const (
	MaxOccurrences       = 20_000
	MaxSeriesOccurrences = 2000
	maxOccurrenceBytes   = 32 << 20 // total size limit of the occurrences' objects
)

// Occurrence is one instance of a stored object.
type Occurrence struct {
	calendar.Instance
	Object Object
}

// Occurrences returns a calendar's instances that overlap a range, sorted by start and in from's
// location. whole is false if some are missing, because of a limit or a rule that cannot be
// expanded.
func (u *User) Occurrences(
	ctx context.Context, id int64, from, to time.Time,
) (all []Occurrence, whole bool, _ error) {
	whole = true
	held := int64(0)
	for o, err := range u.Objects(ctx, id, Query{Data: true, From: from, To: to}) {
		c := Parsed(o)
		if err != nil || c == nil {
			return nil, false, cmp.Or(err, invalid("this is not a calendar"))
		}
		found, err := c.Instances(from, to, min(MaxSeriesOccurrences, MaxOccurrences-len(all)))
		whole = whole && err == nil
		for _, i := range found {
			all = append(all, Occurrence{i, o})
		}
		if held += o.Size * int64(min(len(found), 1)); held > maxOccurrenceBytes {
			whole = false
			break
		}
	}
	slices.SortStableFunc(all, func(a, b Occurrence) int { return a.Start.Compare(b.Start) })
	return all, whole, nil
}

// placed is an object and its collection.
type placed struct {
	Object
	in Collection
}

// copies returns the events with a UID in an account's own calendars, oldest first. Scheduling
// updates only the oldest.
func (s *Service) copies(ctx context.Context, account int64, uid string) (found []placed, _ error) {
	all, err := s.store.List(ctx, account)
	for _, c := range all {
		if c.Owner != account || c.Kind != collection.Events || c.Subscribed || uid == "" {
			continue
		}
		o, err := s.store.Find(ctx, c.ID, Query{UID: uid, Data: true})
		if err != nil {
			return nil, err
		}
		if o.ID != 0 {
			found = append(found, placed{o, c})
		}
	}
	slices.SortFunc(found, func(a, b placed) int { return cmp.Compare(a.ID, b.ID) })
	return found, err
}

// Event returns the user's own copy of the event with a UID.
func (u *User) Event(ctx context.Context, uid string) (Object, error) {
	found, err := u.service.copies(ctx, u.Account.ID, uid)
	if len(found) == 0 {
		return Object{}, cmp.Or(err, notFound("event"))
	}
	return found[0].Object, nil
}
