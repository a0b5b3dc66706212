package mail

import (
	"bytes"
	"context"
	"errors"

	"trivet/format/calendar"
	"trivet/groupware"
	service "trivet/internal/mail"
	"trivet/storage/message"
	"trivet/web"
)

// Limits of an itinerary. A message above them shows only its first event.
const (
	maxItineraryEvents = 100
	maxItineraryBytes  = 1 << 20
)

// itinerary holds the unrelated events of one message, such as the journeys of a return ticket.
// They cannot be answered, only added to the calendar together.
type itinerary struct {
	Events []*invitation
	CanAdd bool
}

// itineraryOf returns the events in all calendar parts of a message, or nil if there are not several.
func itineraryOf(c *service.Content) *itinerary {
	it := new(itinerary)
	seen := map[string]bool{}
	size := 0
	for _, object := range plainEvents(c) {
		text := object.Bytes() // each has its own copy of the zones
		size += len(text)
		if size > maxItineraryBytes {
			return nil
		}
		uid := object.Main().Text("UID")
		if e := calendar.Read(bytes.NewReader(text)); e != nil && !seen[uid] {
			seen[uid] = true
			it.Events = append(it.Events, newInvitation(c, e))
		}
	}
	if len(it.Events) < 2 {
		return nil
	}
	return it
}

// plainEvents returns an object for each event of a message, or nil if a part schedules a meeting.
// A request for several events does not, because iTIP allows only one.
func plainEvents(c *service.Content) (all []*calendar.Calendar) {
	var size int64
	plain := c.Root.Walk(func(p *message.Part) bool {
		if p.Calendar() != p {
			return true
		}
		size += p.BodySize
		file := readCalendar(c, p)
		if file == nil || size > maxItineraryBytes {
			return false
		}
		objects := file.Calendar.Split()
		all = append(all, objects...)
		informs := file.Method == "publish" || file.Method == "request" && len(objects) > 1
		return informs && len(all) <= maxItineraryEvents
	})
	if !plain {
		return nil
	}
	return all
}

// describeItinerary completes the events for the visitor, with one button in place of theirs.
func (m *backend) describeItinerary(ctx context.Context, v *web.Visit, it *itinerary) error {
	for _, i := range it.Events {
		if err := m.describeInvitation(ctx, v, i); err != nil {
			return err
		}
		it.CanAdd = it.CanAdd || i.Review.Action == groupware.ActionAdd
		i.Review.Action = ""
	}
	return nil
}

// addTo adds the events that a user's calendar lacks and can store. After a failure, a second
// call adds the rest.
func (it *itinerary) addTo(ctx context.Context, user *groupware.User) error {
	result := groupware.ErrChanged
	for _, i := range it.Events {
		opened := user.Mail(i.contentID, i.Calendar)
		review, err := opened.Review(ctx)
		if err == nil && review.Action == groupware.ActionAdd {
			result = nil
			err = opened.Apply(ctx, false)
		}
		if err != nil && !errors.Is(err, groupware.ErrChanged) {
			return err
		}
	}
	return result
}
