package itip

import (
	"errors"
	"strings"
	"time"

	"trivet/format/calendar"
)

// The iTIP methods.
const (
	Request = "REQUEST"
	Reply   = "REPLY"
	Cancel  = "CANCEL"
	// Counter proposes another time to the organizer, and DeclineCounter rejects that.
	Counter        = "COUNTER"
	DeclineCounter = "DECLINECOUNTER"
)

// ErrInstances is returned when a change affects too many single instances at once. The object may
// then be partly modified and must be discarded.
var ErrInstances = errors.New("too many changed instances")

// maxInstances returns how many single instances one reply or cancellation may affect. Each one
// adds a copy of an event to the object.
// A message with more changes no calendar, and is logged as too-many-instances.
func maxInstances(object *calendar.Calendar) int {
	const most, mostBytes = 50, 4 << 20
	largest := 1
	for _, e := range object.Components(calendar.KindEvent) {
		largest = max(largest, len(e.Bytes()))
	}
	return min(most, mostBytes/largest)
}

// Scheduler supplies identities and the current time to the scheduling functions.
type Scheduler struct {
	// Identify maps all addresses of one person to the same string, which identifies that person.
	Identify func(address string) string
	Now      time.Time
}

// Organizer returns the identity of an object's organizer, or "" if it has none.
func (s Scheduler) Organizer(c *calendar.Calendar) string {
	if c == nil {
		return ""
	}
	for _, e := range c.Components(calendar.KindEvent) {
		if p := e.Get("ORGANIZER"); p != nil {
			return s.Identify(calendar.Person{Property: p}.Address())
		}
	}
	return ""
}

// OneOrganizer reports whether every ORGANIZER matches [Scheduler.Organizer], so that the organizer
// shown is the one that was checked.
func (s Scheduler) OneOrganizer(c *calendar.Calendar) bool {
	organizer := s.Organizer(c)
	for _, e := range c.Children {
		for _, p := range e.All("ORGANIZER") {
			if s.Identify(calendar.Person{Property: p}.Address()) != organizer {
				return false
			}
		}
	}
	return true
}

// Attendee looks up who among an event's attendees. e may be the zero Event.
func (s Scheduler) Attendee(e calendar.Event, who string) (calendar.Person, bool) {
	if e.Exists() {
		for _, p := range e.Attendees() {
			if s.Identify(p.Address()) == who {
				return p, true
			}
		}
	}
	return calendar.Person{}, false
}

// SetStatus sets the PARTSTAT of each of who's addresses and reports whether who is an attendee.
func (s Scheduler) SetStatus(e calendar.Event, who, status string) (invited bool) {
	for _, p := range e.Attendees() {
		if s.Identify(p.Address()) == who {
			p.SetStatus(status)
			invited = true
		}
	}
	return invited
}

// KeepAnswers copies into a new version the responses that other attendees gave after the writer
// read the object (RFC 6638, 3.2.10).
func (s Scheduler) KeepAnswers(stored, written *calendar.Calendar, writer string) error {
	before, after, remaining := stored.Index(), written.Index(), maxInstances(written)
	for _, old := range stored.Events() {
		e := after[old.ID]
		if !e.Exists() && onlyAnswers(before[""], old) {
			if remaining--; remaining < 0 {
				return ErrInstances
			}
			e = written.Detach(old.ID)
		}
		if !e.Exists() {
			continue
		}
		answers := map[string]calendar.Person{}
		for _, p := range old.Attendees() {
			answers[s.Identify(p.Address())] = p
		}
		for _, p := range e.Attendees() {
			who := s.Identify(p.Address())
			if last, known := answers[who]; known && who != writer && ByServer(p) {
				p.SetStatus(last.Status())
				p.SetParam(Received, last.Param(Received))
			}
		}
	}
	return nil
}

// onlyAnswers reports whether an override differs from its master only in attendance.
func onlyAnswers(master, e calendar.Event) bool {
	return master.Exists() && !moved(master, e) && content(master) == content(e)
}

// ByServer reports whether the server is responsible for sending messages to p (SCHEDULE-AGENT).
func ByServer(p calendar.Person) bool {
	agent := p.Param("SCHEDULE-AGENT")
	return p.Address() != "" && (agent == "" || strings.EqualFold(agent, "SERVER"))
}

// moved reports whether e's times differ from those in old, which invalidates responses.
func moved(old, e calendar.Event) bool {
	start, end := old.TimesOf(e.ID)
	return start.Key() != e.Start().Key() || end.Key() != e.End().Key() ||
		e.ID == "" && pattern(old) != pattern(e)
}

// pattern returns the event's recurrence rule without COUNT and UNTIL.
func pattern(e calendar.Event) string {
	r, _ := e.Rule()
	r.Count, r.Until = 0, ""
	return r.String()
}

// content returns the fields other than times whose change attendees must be told about.
func content(e calendar.Event) string {
	var texts []string
	for _, name := range []string{"SUMMARY", "LOCATION", "DESCRIPTION", "URL", "ATTACH"} {
		texts = append(texts, e.Text(name))
	}
	if e.Cancelled() {
		texts = append(texts, e.Status())
	}
	return strings.Join(texts, "\x00")
}
