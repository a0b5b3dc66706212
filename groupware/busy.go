package groupware

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"trivet/format/calendar"
	"trivet/format/itip"
	"trivet/storage"
	"trivet/storage/collection"
)

const (
	// BookingYears is the number of years over which a room checks a series for conflicts.
	BookingYears = 2
	maxPeriods   = 100_000
)

// Period is a time in which somebody is busy.
type Period struct {
	Start, End time.Time
	Tentative  bool
}

// FreeBusy returns a person's busy periods in order. It fails with KindNotFound unless the person
// is in the user's domain or shares a calendar with the user.
func (u *User) FreeBusy(ctx context.Context, address string, from, to time.Time) ([]Period, error) {
	return u.FreeBusyBeside(ctx, address, "", from, to)
}

// FreeBusyBeside is like [User.FreeBusy] without the event that has a UID, for planning that event.
func (u *User) FreeBusyBeside(ctx context.Context, address, uid string, from, to time.Time) ([]Period, error) {
	a, err := u.acquaintance(ctx, address)
	if err != nil {
		return nil, err
	}
	calendars, err := u.service.opaque(ctx, a.ID)
	if err != nil {
		return nil, err
	}
	return u.service.newPeople(ctx).busy(calendars, from, to, uid)
}

// Busy returns the busy time of one calendar.
func (u *User) Busy(ctx context.Context, id int64, from, to time.Time) ([]Period, error) {
	c, err := u.Collection(ctx, id)
	if err != nil || c.Kind != collection.Events {
		return nil, err
	}
	return u.service.newPeople(ctx).busy([]Collection{c}, from, to, "")
}

// Opaque reports whether the events of a collection make its user busy.
func Opaque(c Collection) bool {
	return c.Access == collection.Own && c.Kind == collection.Events && !c.Subscribed &&
		c.Properties[collection.PropertyTransparent] == ""
}

func (s *Service) opaque(ctx context.Context, account int64) ([]Collection, error) {
	all, err := s.store.List(ctx, account)
	return slices.DeleteFunc(all, func(c Collection) bool { return !Opaque(c) }), err
}

func (p *people) busy(in []Collection, from, to time.Time, exceptUID string) ([]Period, error) {
	var all []Period
	for _, c := range in {
		for o, err := range p.store.Objects(p.ctx, c.ID, Query{Data: true, From: from, To: to}) {
			if err := cmp.Or(err, p.ctx.Err()); err != nil {
				return nil, err
			}
			if o.UID == exceptUID {
				continue
			}
			if all = append(all, p.periods(c, Parsed(o), from, to)...); len(all) > maxPeriods {
				return nil, refuse(storage.KindTooLarge, nil, "request a shorter time range")
			}
		}
	}
	return merged(all), p.err
}

// periods returns the busy periods of one object. If a series cannot be fully expanded, the result
// is partial.
func (p *people) periods(c Collection, object *calendar.Calendar, from, to time.Time) []Period {
	tentative := map[string]bool{} // of the events that count
	for id, e := range object.Index() {
		status, invited := p.status(e, c.OwnerAddress)
		// A meeting occupies a room even if it is transparent for its attendees.
		free := strings.EqualFold(e.Text("TRANSP"), "TRANSPARENT") &&
			c.Properties[collection.PropertyResource] == ""
		if !free && !e.Cancelled() && status != calendar.Declined {
			tentative[id] = e.Status() == calendar.Tentative ||
				invited && status != calendar.Accepted && p.Organizer(object) != c.OwnerAddress
		}
	}
	var all []Period
	instances, _ := object.Instances(from.In(Zone(c)), to, MaxOccurrences)
	for _, i := range instances {
		if maybe, counts := tentative[i.Event.ID]; counts && i.End.After(i.Start) {
			start, end := max(i.Start.Unix(), from.Unix()), min(i.End.Unix(), to.Unix())
			all = append(all, Period{time.Unix(start, 0).UTC(), time.Unix(end, 0).UTC(), maybe})
		}
	}
	return all
}

// merged sorts periods and joins overlapping or adjacent periods of the same kind.
func merged(all []Period) (joined []Period) {
	slices.SortFunc(all, func(a, b Period) int { return a.Start.Compare(b.Start) })
	latest := map[bool]int{}
	for _, p := range all {
		if at, has := latest[p.Tentative]; !has || p.Start.After(joined[at].End) {
			latest[p.Tentative], joined = len(joined), append(joined, p)
		} else if p.End.After(joined[at].End) {
			joined[at].End = p.End
		}
	}
	return joined
}

// bookResources records in a meeting the responses of the rooms and resources invited to it.
func (m meeting) bookResources(messages []*itip.Message, object *calendar.Calendar) error {
	for _, message := range messages {
		if !message.News || message.Method() != itip.Request {
			continue
		}
		for _, address := range message.To {
			room := m.party(address).account
			status, err := m.book(room, message.Calendar)
			if err != nil {
				return err
			}
			if status != "" {
				m.booked[room.Address] = status
				m.answerAll(object, room.Address, status)
			}
		}
	}
	return nil
}

// book returns a room's or resource's response to a request, or "" for any other account. It
// accepts only if every instance is free and the organizer may see its busy time.
func (t *transaction) book(room storage.Account, request *calendar.Calendar) (string, error) {
	if room.ID == 0 {
		return "", nil
	}
	calendars, err := t.opaque(t.ctx, room.ID)
	main, _ := findDefault(calendars, collection.Events)
	if main.Properties[collection.PropertyResource] == "" {
		return "", err
	}
	for _, c := range calendars { // of two concurrent bookings, one is retried
		t.change.Guards = append(t.change.Guards,
			collection.Guard{Collection: c.ID, ModSeq: c.ModSeq})
	}
	free, err := t.mayBook(room, request)
	if free {
		free, err = t.isFree(calendars, request)
	}
	switch {
	case err != nil && !permanent(err):
		return "", err
	case free:
		return calendar.Accepted, nil
	}
	return calendar.Declined, nil
}

// mayBook reports whether the organizer may book the room and the room can store its copy. Without
// a copy, the time would still appear free.
func (t *transaction) mayBook(room storage.Account, request *calendar.Calendar) (bool, error) {
	organizer := t.Organizer(request)
	if _, err := t.For(t.party(organizer).account).acquaintance(t.ctx, room.Address); err != nil {
		return false, err
	}
	at, err := t.copyOf(room, request)
	if err != nil || at.ID != 0 && t.organizerOf(at.Object, Parsed(at.Object)) != organizer {
		return false, err
	}
	return t.fits(at, request.Bytes())
}

func (t *transaction) isFree(calendars []Collection, request *calendar.Calendar) (bool, error) {
	from, last := request.Span()
	if from.Before(t.Now) && last.After(t.Now) && request.Main().Repeats() {
		from = t.Now
	}
	to := time.Unix(min(last.Unix(), from.AddDate(BookingYears, 0, 0).Unix()), 0)
	wanted, err := request.Instances(from.In(Zone(calendars[0])), to, MaxSeriesOccurrences)
	if err != nil {
		return false, invalid(err.Error())
	}
	busy, err := t.busy(calendars, from, to, request.Main().Text("UID"))
	return err == nil && !slices.ContainsFunc(wanted, func(i calendar.Instance) bool {
		taken := func(p Period) bool { return i.Overlaps(p.Start, p.End) }
		return !i.Event.Cancelled() && slices.ContainsFunc(busy, taken)
	}), err
}
