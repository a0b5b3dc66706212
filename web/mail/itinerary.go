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

// Limits of an itinerary.
const (
	maxItineraryEvents = 100
	maxItineraryBytes  = 1 << 20
)

// itinerary holds the unrelated events of one message, such as the journeys of a return ticket.
// They cannot be answered, only added to the calendar together.
type itinerary struct {
	Events []*invitation
	More   int // the events above the limits; if there are any, none can be added
	CanAdd bool

	afterMeeting bool // the message's first event can be answered, and is not among Events
}

// itineraryOf returns the events in all calendar parts of a message, or nil if there are not several.
func itineraryOf(c *service.Content) *itinerary {
	objects, meeting := eventsOf(c)
	if len(objects) < 2 {
		return nil
	}
	if meeting {
		objects = objects[1:]
	}
	it := &itinerary{afterMeeting: meeting}
	size := 0
	for _, object := range objects[:min(len(objects), maxItineraryEvents)] {
		text := object.Bytes() // each has its own copy of the zones
		size += len(text)
		if size > maxItineraryBytes {
			break
		}
		if e := calendar.Read(bytes.NewReader(text)); e != nil {
			it.Events = append(it.Events, newInvitation(c, e))
		}
	}
	it.More = len(objects) - len(it.Events)
	return it
}

// eventsOf returns an object for each event of a message, and whether the first is a meeting. A
// request for several events is none, because iTIP allows only one. The result is nil if the parts
// are too large, or if one neither publishes nor requests.
func eventsOf(c *service.Content) (all []*calendar.Calendar, meeting bool) {
	var size int64
	seen := map[string]bool{}
	complete := c.Root.Walk(func(p *message.Part) bool {
		if p.Calendar() != p {
			return true
		}
		size += p.BodySize
		file := readCalendar(c, p)
		if file == nil || size > maxItineraryBytes {
			return false
		}
		objects := file.Calendar.Split()
		if all == nil {
			meeting = file.Method == "request" && len(objects) == 1 && file.Organizer.Address != ""
		}
		for _, object := range objects {
			if e := object.Main(); e.Kind == calendar.KindEvent && !seen[e.Text("UID")] {
				seen[e.Text("UID")] = true
				all = append(all, object)
			}
		}
		return file.Method == "publish" || file.Method == "request"
	})
	if !complete {
		return nil, false
	}
	return all, meeting
}

// describeEvents sets the invitation and the itinerary of a message, if it has them.
func (m *backend) describeEvents(ctx context.Context, v *web.Visit, view *messageView, c *service.Content) error {
	if it := itineraryOf(c); it != nil {
		view.Itinerary = it
		if err := m.describeItinerary(ctx, v, it); err != nil || !it.afterMeeting {
			return err
		}
	}
	if view.Event = invitationOf(c); view.Event == nil {
		return nil
	}
	return m.describeInvitation(ctx, v, view.Event)
}

// describeItinerary completes the events for the visitor, with one button in place of theirs.
func (m *backend) describeItinerary(ctx context.Context, v *web.Visit, it *itinerary) error {
	for _, i := range it.Events {
		if err := m.describeInvitation(ctx, v, i); err != nil {
			return err
		}
		it.CanAdd = it.CanAdd || it.More == 0 && i.Review.Action == groupware.ActionAdd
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
