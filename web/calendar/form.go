package calendar

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"trivet/format/calendar"
	"trivet/web/collections"
)

// form holds an event's values in the editor.
type form struct {
	Title, Place, Notes, Guests string
	Times                       times
	Repeat                      repetition
	Reminders                   []reminder
	Private, Free               bool
}

// times holds the dates and times as typed. An all-day event's end date is inclusive.
type times struct {
	StartDate, StartTime, EndDate, EndTime string
	AllDay                                 bool
	Zone                                   string // empty: the visitor's; the event keeps its own
}

func timesOf(s span) times {
	t := times{StartDate: s.Start.Format(time.DateOnly), StartTime: s.Start.Format(clockLayout),
		EndDate: s.End.Format(time.DateOnly), EndTime: s.End.Format(clockLayout), AllDay: s.AllDay}
	if s.AllDay { // defaults for when "all day" is unticked
		t.StartTime, t.EndDate, t.EndTime = "09:00", s.lastDay().Format(time.DateOnly), "10:00"
	}
	return t
}

// read parses the fields and returns the wall times and their zone.
func (t times) read(visitor *time.Location) (span, *time.Location, error) {
	if t.AllDay {
		t.StartTime, t.EndTime, t.Zone = "00:00", "00:00", ""
	}
	start, hasStart := parseWall(t.StartDate, t.StartTime)
	end, hasEnd := parseWall(t.EndDate, t.EndTime)
	zone := visitor
	if t.Zone != "" {
		zone = calendar.Location(t.Zone)
	}
	switch {
	case !hasStart || !hasEnd:
		return span{}, nil, collections.Invalid("calendar.bad-time")
	case end.Before(start):
		return span{}, nil, collections.Invalid("calendar.bad-end")
	case zone == nil:
		return span{}, nil, collections.Invalid("calendar.bad-zone")
	case t.AllDay:
		end = end.Add(day)
	}
	return span{start, end, t.AllDay}, zone, nil
}

// like converts a span in zone to calendar times, in the zone of model unless that is zero or a
// date.
func (s span) like(model calendar.Time, zone *time.Location) (start, end calendar.Time) {
	if s.AllDay {
		return calendar.On(s.Start), calendar.On(s.End)
	}
	if model.IsZero() || model.Date {
		model = calendar.At(moment(s.Start, zone))
	}
	return model.MovedTo(moment(s.Start, zone)), model.MovedTo(moment(s.End, zone))
}

// formOf returns the form for an instance. A new event's form is empty.
func (p *page) formOf(o opened) form {
	e := o.event
	return form{Title: collections.Line(e.Text("SUMMARY")), Notes: e.Text("DESCRIPTION"),
		Place: collections.Line(e.Text("LOCATION")), Guests: guestsOf(e),
		Times: timesOf(o.Entry.span), Repeat: repetitionOf(o.object.Main(), p.Zone),
		Reminders: remindersOf(e), Private: e.Private(),
		Free: strings.EqualFold(e.Text("TRANSP"), "TRANSPARENT")}
}

func readForm(q *collections.Request) form {
	guests := q.Text("guests")
	if more := q.Text("suggested"); more != "" {
		guests = strings.Trim(more+", "+guests, ", ")
	}
	return form{Title: q.Text("title"), Place: q.Text("place"), Notes: q.Text("notes"),
		Guests: guests, Repeat: readRepetition(q), Reminders: readReminders(q),
		Private: q.Text("private") != "", Free: q.Text("free") != "",
		Times: times{q.Text("start-date"), q.Text("start-time"), q.Text("end-date"),
			q.Text("end-time"), q.Text("all-day") != "", q.Text("zone")}}
}

// change holds the form of a stored instance and the submitted form.
type change struct {
	opened
	old, new  form
	zone      *time.Location // the visitor's
	ownerName string
}

// apply applies the change to the instances in scope. If that splits a series, it returns the
// second part.
func (c change) apply(scope, uid string) (rest *calendar.Calendar, err error) {
	id, object := c.Entry.Instance, c.object
	if id != "" && (!c.Series() || scope != scopeAll && scope != scopeFollowing) {
		if c.new.Repeat != c.old.Repeat {
			return nil, collections.Invalid("calendar.bad-scope")
		}
		e := object.Detach(id)
		return nil, cmp.Or(c.setTimes(e), c.setFields(e))
	}
	if scope == scopeFollowing && !c.Entry.Guest {
		rest = object.CutAt(id, uid)
		object = cmp.Or(rest, object)
	}
	master, own := object.Master(), object.Index()[id]
	if id != "" {
		err = c.shiftSeries(master)
	}
	if own.Exists() {
		err = cmp.Or(err, c.setTimes(own))
	}
	if err == nil && c.new.Repeat != c.old.Repeat {
		rule, _ := master.Rule()
		if count := c.new.Repeat.Count; count > 0 && count == c.old.Repeat.Count {
			c.new.Repeat.Count = max(rule.Count, 1) // the count that remains after a split
		}
		err = c.new.Repeat.set(master, c.zone)
	}
	for _, e := range object.Events() {
		err = cmp.Or(err, c.setFields(e))
	}
	return rest, err
}

// newTimes returns the form's start and end for an event.
func (c change) newTimes(e calendar.Event) (start, end calendar.Time, _ error) {
	s, zone, err := c.new.Times.read(c.zone)
	if c.new.Times.Zone == "" {
		start = e.Start()
	}
	if err == nil {
		start, end = s.like(start, zone)
	}
	return start, end, err
}

func (c change) setTimes(e calendar.Event) error {
	if c.new.Times == c.old.Times {
		return nil
	}
	start, end, err := c.newTimes(e)
	if err == nil {
		e.SetTimes(start, end)
	}
	return err
}

// shiftSeries gives a master the instance's new time of day, and moves it by the same number of
// days.
func (c change) shiftSeries(master calendar.Event) error {
	if c.new.Times == c.old.Times {
		return nil
	}
	start, end, err := c.newTimes(master)
	if err != nil {
		return err
	}
	first := master.Start()
	was, _ := c.Entry.like(first, c.zone)
	days := int(start.Wall.Truncate(day).Sub(was.Wall.Truncate(day)) / day)
	back := int((first.Wall.Truncate(day).Unix() - was.Wall.Truncate(day).Unix()) / 86400)
	start.Wall, end.Wall = start.Wall.AddDate(0, 0, back), end.Wall.AddDate(0, 0, back)
	master.SetTimes(start, end)
	if days == 0 || c.new.Repeat != c.old.Repeat {
		return nil
	}
	rule, _ := master.Rule()
	if back == 0 && c.new.Repeat.Kind == "nth" {
		rule.Days = c.new.Repeat.rule(start, c.zone).Days
		master.SetRule(rule)
		return nil
	}
	return shiftRule(master, days)
}

func (c change) setFields(e calendar.Event) error {
	class := map[bool]string{true: "PRIVATE", false: "PUBLIC"}
	transparency := map[bool]string{true: "TRANSPARENT", false: "OPAQUE"}
	setChanged(e, "SUMMARY", c.old.Title, c.new.Title)
	setChanged(e, "LOCATION", c.old.Place, c.new.Place, "GEO", "X-APPLE-STRUCTURED-LOCATION")
	setChanged(e, "DESCRIPTION", c.old.Notes, c.new.Notes, "X-ALT-DESC")
	setChanged(e, "CLASS", class[c.old.Private], class[c.new.Private])
	setChanged(e, "TRANSP", transparency[c.old.Free], transparency[c.new.Free])
	if !slices.Equal(c.old.Reminders, c.new.Reminders) {
		e.SetAlarms(alarmsOf(c.new.Reminders, c.event.Alarms()), c.Entry.In.OwnerAddress)
	}
	if c.old.Guests == c.new.Guests {
		return nil
	}
	return c.setGuests(e)
}

// setChanged sets a property if it was edited, and removes the properties that hold its old value
// in another format.
func setChanged(e calendar.Event, name, old, text string, outdated ...string) {
	if text != old {
		e.SetText(name, text)
		e.Remove(outdated...)
	}
}
