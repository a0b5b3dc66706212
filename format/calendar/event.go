package calendar

import (
	"slices"
	"strconv"
	"strings"

	"trivet/format/contentline"
	"trivet/format/recur"
)

// Event is a VEVENT or VTODO of a calendar. The zero value means no event; see [Event.Exists].
type Event struct {
	*contentline.Component
	ID       string // id of the overridden instance; empty for the master
	calendar *Calendar
}

// Exists reports whether there is an event.
func (e Event) Exists() bool { return e.Component != nil }

// Master returns the object's event that has no RECURRENCE-ID. The copy of an attendee who is
// invited only to single instances has no master.
func (c *Calendar) Master() Event {
	for _, e := range c.Children {
		if slices.Contains(eventKinds, e.Kind) && e.Get("RECURRENCE-ID") == nil {
			return Event{e, "", c}
		}
	}
	return Event{}
}

// Main returns the master, or else the first event.
func (c *Calendar) Main() Event {
	if master := c.Master(); master.Exists() {
		return master
	}
	if events := c.Events(); len(events) > 0 {
		return events[0]
	}
	return Event{}
}

// Events returns the master and the overrides of an object.
func (c *Calendar) Events() []Event { return c.EventsFor(c) }

// EventsFor returns the events of c, with ids in the form that object's master uses.
func (c *Calendar) EventsFor(object *Calendar) (all []Event) {
	var start Time
	if master := object.Master(); master.Exists() {
		start = master.Start()
	}
	for _, e := range c.Components(eventKinds...) {
		all = append(all, Event{e, c.TimeOf(e.Get("RECURRENCE-ID")).like(start).Key(), c})
	}
	return all
}

// Index maps instance ids to the events of an object.
type Index map[string]Event

// Index returns the latest revision of each event, or nil for a nil calendar.
func (c *Calendar) Index() Index {
	if c == nil {
		return nil
	}
	index, latest := Index{}, map[string]int{}
	for _, e := range c.Events() {
		if n := e.Sequence(); n >= latest[e.ID] {
			index[e.ID], latest[e.ID] = e, n
		}
	}
	return index
}

// For returns the event that describes an instance: its override, or else the master.
func (x Index) For(id string) Event {
	if e, overridden := x[id]; overridden {
		return e
	}
	return x[""]
}

// Time parses the named date or date-time property.
func (e Event) Time(name string) Time { return e.calendar.TimeOf(e.Get(name)) }

// Start returns the event's start. A task without DTSTART starts when it is due.
func (e Event) Start() Time {
	if e.Get("DTSTART") == nil {
		return e.Time("DUE")
	}
	return e.Time("DTSTART")
}

// End returns the event's exclusive end.
func (e Event) End() Time { return e.Start().add(e.length()) }

// TimesOf returns the start and the end of an instance that the event describes.
func (e Event) TimesOf(id string) (start, end Time) {
	start = e.Start()
	if id != e.ID {
		start = parseTime(id).like(start)
	}
	return start, start.add(e.length())
}

func (e Event) endName() string {
	if e.Kind == KindTask {
		return "DUE"
	}
	return "DTEND"
}

func (e Event) length() (d duration) {
	start := e.Start()
	if end := e.Time(e.endName()); !end.IsZero() && !start.IsZero() {
		d = between(start, end)
	} else if given, _ := parseDuration(e.Text("DURATION")); given.roughly() > 0 {
		d = given
	}
	if start.Date && e.Kind != KindTask {
		return duration{days: max(1, d.roughly()/86400)}
	}
	return d
}

// Rule returns the event's recurrence rule and whether it has a valid one.
func (e Event) Rule() (recur.Rule, bool) {
	r, err := recur.Parse(e.Text("RRULE"))
	return r, err == nil
}

// Repeats reports whether the event is the master of a series.
func (e Event) Repeats() bool { return e.ID == "" && len(e.All("RRULE", "RDATE")) > 0 }

// Excluded returns the ids of the instances that were deleted.
func (e Event) Excluded() map[string]bool {
	ids, start := map[string]bool{}, e.Start()
	for _, p := range e.All("EXDATE") {
		tzid := p.Param("TZID")
		for _, text := range p.Split(',') {
			ids[e.calendar.timeIn(text, tzid).like(start).Key()] = true
		}
	}
	delete(ids, "")
	return ids
}

// Sequence returns the event's revision number.
func (e Event) Sequence() int {
	n, _ := strconv.ParseUint(e.Text("SEQUENCE"), 10, 30) // 0 if there is none
	return int(n)
}

// Status returns the event's STATUS in upper case, or "".
func (e Event) Status() string { return strings.ToUpper(e.Text("STATUS")) }

// Cancelled reports whether the event was called off.
func (e Event) Cancelled() bool { return e.Status() == "CANCELLED" }

// Private reports whether the event has a class other than PUBLIC.
func (e Event) Private() bool {
	return e.Text("CLASS") != "" && !strings.EqualFold(e.Text("CLASS"), "PUBLIC")
}
