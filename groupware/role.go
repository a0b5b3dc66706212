package groupware

import (
	"context"

	"trivet/format/calendar"
)

// Role describes the calendar owner's part in an event. The zero value means their own event.
type Role struct {
	Guest  bool   // somebody else organizes it
	Status string // a guest's PARTSTAT; empty if not listed as an attendee
}

// Roles returns a function that finds roles during one request. It resolves each address once.
func (s *Service) Roles(ctx context.Context) func(Collection, calendar.Event) (Role, error) {
	p := s.newPeople(ctx)
	return func(c Collection, e calendar.Event) (r Role, _ error) {
		organizer := e.Organizer().Address()
		if organizer == "" || len(e.Attendees()) == 0 || p.Identify(organizer) == c.OwnerAddress {
			return r, p.err
		}
		if status, invited := p.status(e, c.OwnerAddress); invited {
			r.Status = status
		}
		r.Guest = true
		return r, p.err
	}
}
