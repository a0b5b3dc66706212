package calendar

import (
	"slices"
	"strings"
	"time"

	"trivet/format/contentline"
	"trivet/format/recur"
)

// AddEvent adds an empty event or task.
func (c *Calendar) AddEvent(kind, uid string) Event {
	e := Event{&contentline.Component{Kind: kind}, "", c}
	e.SetText("UID", uid)
	c.Children = append(c.Children, e.Component)
	return e
}

// Drop removes the events for which gone is true.
func (c *Calendar) Drop(gone func(Event) bool) {
	dropped := map[*contentline.Component]bool{}
	for _, e := range c.Events() {
		dropped[e.Component] = gone(e)
	}
	c.Children = slices.DeleteFunc(c.Children,
		func(child *contentline.Component) bool { return dropped[child] })
}

// Stamp sets the event's DTSTAMP to now.
func (e Event) Stamp(now time.Time) { e.Set("DTSTAMP", now.UTC().Format(recur.LayoutUTC)) }

// SetTimes moves an event and adds any missing VTIMEZONE. A series' exceptions move with its
// master, but days named in its rule do not.
func (e Event) SetTimes(start, end Time) {
	if old := e.Start(); e.Repeats() && !old.IsZero() {
		e.moveExceptions(old, start)
	}
	e.writeTimes(start, end)
	for _, t := range []Time{start, end} {
		name := strings.ToLower(t.TZID)
		if p, ok := t.zone.(place); ok && name != "" && e.calendar.descriptions()[name] == nil {
			tz := Describe(p.Location, t.Wall.Year())
			tz.SetText("TZID", t.TZID)
			e.calendar.addZones(map[string]*contentline.Component{name: tz})
		}
	}
}

func (e Event) writeTimes(start, end Time) {
	if e.Kind != KindTask || e.Get("DTSTART") != nil {
		start.Write(e.Set("DTSTART", ""))
	}
	e.Remove("DURATION")
	end.Write(e.Set(e.endName(), ""))
}

func (e Event) moveExceptions(old, start Time) {
	moved := func(t Time) Time {
		return start.withWall(plus(t.like(old).Wall, start.Wall.Unix()-old.Wall.Unix()))
	}
	e.mapDates(moved)
	for _, override := range e.calendar.Events() {
		if override.ID == "" {
			continue
		}
		id := moved(override.Time("RECURRENCE-ID"))
		id.Write(override.Get("RECURRENCE-ID"))
		if override.Start().Key() == override.ID {
			override.writeTimes(id, id.add(override.length()))
		}
	}
	if r, ok := e.Rule(); ok && r.Until != "" {
		r.Until = moved(parseTime(r.Until)).Key()
		e.Set("RRULE", r.String())
	}
}

// mapDates applies replace to each EXDATE and RDATE. A zero result removes the date.
func (e Event) mapDates(replace func(Time) Time) {
	lists := e.All("EXDATE", "RDATE")
	e.Remove("EXDATE", "RDATE")
	for _, p := range lists {
		tzid := p.Param("TZID")
		for _, text := range p.Split(',') {
			begin, _, _ := strings.Cut(text, "/")
			if t := replace(e.calendar.timeIn(begin, tzid)); !t.IsZero() {
				t.Write(e.Add(p.Name, ""))
			}
		}
	}
}

// SetRule sets a master's recurrence rule, and drops the overrides of instances that it no longer
// has. A rule without a frequency makes it a single event.
func (e Event) SetRule(r recur.Rule) {
	if r.Frequency != 0 {
		e.Set("RRULE", r.String())
		e.dropStrays()
		return
	}
	e.Remove("RRULE", "RDATE", "EXDATE", "EXRULE")
	e.calendar.Drop(func(other Event) bool { return other.ID != "" })
}

// Detach returns the override of an instance, adding one if necessary. It returns the master for
// the empty id, and the zero Event if id names no instance.
func (c *Calendar) Detach(id string) (e Event) {
	if e = c.Index()[id]; e.Exists() || id == "" {
		return e
	}
	const reach = 8 * day // how far a THISANDFUTURE override may have moved the instance
	at := parseTime(id).Wall
	_ = c.Each(at.Add(-reach), at.Add(reach), func(i Instance) bool { // on error: not found
		if i.ID == id {
			e = i.detached()
		}
		return !e.Exists()
	})
	if e.Exists() {
		c.Children = append(c.Children, e.Component)
	}
	return e
}

// Exclude deletes instances.
func (c *Calendar) Exclude(ids ...string) {
	c.Drop(func(e Event) bool { return e.ID != "" && slices.Contains(ids, e.ID) })
	if master := c.Master(); master.Exists() {
		start := master.Start()
		for _, id := range ids {
			if t := parseTime(id); !t.IsZero() {
				t.like(start).Write(master.Add("EXDATE", ""))
			}
		}
	}
}

// CutAt ends a series before the instance id and returns the remainder as an object with the given
// UID. If no instance precedes id, it changes nothing and returns nil.
func (c *Calendar) CutAt(id, uid string) *Calendar {
	head := c.Master()
	if !head.Exists() || !head.Repeats() || parseTime(id).IsZero() || id <= head.Start().Key() {
		return nil
	}
	rest, first := c.Clone(), head.Start()
	c.keep(func(other string) bool { return other < id })
	rest.keep(func(other string) bool { return other >= id })
	start, end := head.TimesOf(id)
	rest.Master().writeTimes(start, end)
	for _, e := range rest.Events() {
		e.SetText("UID", uid)
	}
	if r, ok := head.Rule(); ok {
		budget := recur.Budget(MaxSteps)
		if r.Count > 0 {
			before := slices.Collect(r.After(first.Wall, first.Wall, start.Wall, &budget))
			r.Count -= len(before)
			rest.Master().SetRule(r)
		}
		r.Count, r.Until = 0, start.add(duration{seconds: -1}).Key()
		head.SetRule(r)
	}
	return rest
}

// keep drops the exceptions of a series whose ids are not wanted.
func (c *Calendar) keep(wanted func(id string) bool) {
	c.Drop(func(e Event) bool { return e.ID != "" && !wanted(e.ID) })
	start := c.Master().Start()
	c.Master().mapDates(func(t Time) Time {
		if !wanted(t.like(start).Key()) {
			return Time{}
		}
		return t
	})
}
