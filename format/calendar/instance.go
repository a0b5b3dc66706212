package calendar

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"trivet/format/recur"
)

// MaxSteps is the budget of one expansion: enough to count a daily series through 100 years.
const MaxSteps = 120_000

// ErrTooFar means that an expansion exhausted its budget, so instances may be missing.
var ErrTooFar = errors.New("the series is too long or complex to expand that far")

// Instance is one occurrence of an event.
type Instance struct {
	Event      Event  // the master or override that describes the instance
	ID         string // empty: the event does not repeat
	Start, End time.Time
	AllDay     bool
}

// Overlaps reports whether the instance overlaps a time range, as RFC 4791, 9.9 defines it.
func (i Instance) Overlaps(from, to time.Time) bool {
	return i.Start.Before(to) && (i.End.After(from) || !i.Start.Before(from))
}

// Each calls yield for each instance that overlaps a range, overrides first, until yield returns
// false. Dates and floating times are interpreted in from's location. If a rule is invalid or the
// error is [ErrTooFar], instances may be missing.
func (c *Calendar) Each(from, to time.Time, yield func(Instance) bool) error {
	w := walk{from: from, to: to, yield: yield, budget: MaxSteps, seen: map[string]bool{}}
	master, excluded := c.Master(), map[string]bool{}
	if master.Exists() {
		excluded = master.Excluded()
	}
	var onward []Event
	for _, e := range c.Events() {
		if e.Start().IsZero() || e.Repeats() {
			continue
		}
		if e.ID != "" && strings.EqualFold(e.Get("RECURRENCE-ID").Param("RANGE"), "THISANDFUTURE") {
			onward = append(onward, e)
		}
		if e.ID != "" && !excluded[e.ID] {
			w.offer(e, e.ID, e.Start(), e.length())
		}
	}
	switch {
	case !master.Exists() || master.Start().IsZero():
	case master.Repeats():
		w.series(master, onward, excluded)
	case !w.seen[master.Start().Key()]:
		w.offer(master, "", master.Start(), master.length())
	}
	if w.budget.Exhausted() || c.zoneBudget.Exhausted() {
		return ErrTooFar
	}
	return w.err
}

// Instances returns the results of [Calendar.Each] sorted by start. If there are more than limit,
// it returns limit instances and [ErrTooFar].
func (c *Calendar) Instances(from, to time.Time, limit int) (all []Instance, err error) {
	err = c.Each(from, to, func(i Instance) bool {
		all = append(all, i)
		return len(all) <= limit
	})
	slices.SortFunc(all, func(a, b Instance) int { return a.Start.Compare(b.Start) })
	if len(all) > limit {
		return all[:limit], ErrTooFar
	}
	return all, err
}

// walk holds the state of one expansion.
type walk struct {
	from, to time.Time
	yield    func(Instance) bool
	budget   recur.Budget
	seen     map[string]bool
	stopped  bool
	err      error
}

func (w *walk) offer(e Event, id string, start Time, length duration) {
	if w.stopped || w.seen[id] {
		return
	}
	w.seen[id] = true
	reader := w.from.Location()
	i := Instance{e, id, start.In(reader), start.add(length).In(reader), start.Date}
	w.stopped = i.Overlaps(w.from, w.to) && !w.yield(i)
}

// series expands each segment of a series: the master's, and one for each THISANDFUTURE override.
func (w *walk) series(master Event, onward []Event, excluded map[string]bool) {
	const clockChange = 2 * 3600
	slices.SortFunc(onward, func(a, b Event) int { return cmp.Compare(a.ID, b.ID) })
	first := master.Start()
	z := first.zoneFor(w.from.Location())
	exrules := w.rules(master, "EXRULE")
	ruledOut := func(t Time) bool {
		return slices.ContainsFunc(exrules, func(r recur.Rule) bool {
			return r.Includes(first.Wall, t.Wall, &w.budget) || w.budget.Exhausted()
		})
	}
	for n, e := range append([]Event{master}, onward...) {
		if w.stopped || !w.budget.Spend(len(master.Properties)) {
			return
		}
		original, _ := master.TimesOf(e.ID)
		shift, length := e.Start().like(first).Wall.Unix()-original.Wall.Unix(), e.length()
		from := plus(wallIn(z, w.from), -shift-length.roughly()-clockChange)
		to := plus(wallIn(z, w.to), -shift+clockChange)
		w.starts(master, from, to, func(t Time, own duration) {
			id := t.Key()
			if !excluded[id] && id > e.ID && (n == len(onward) || id < onward[n].ID) &&
				!ruledOut(t) {
				w.offer(e, id, t.withWall(plus(t.Wall, shift)), cmp.Or(own, length))
			}
		})
	}
}

// starts calls found for DTSTART, for each RDATE (with its length if it is a period), and for the
// rules' occurrences between two wall times.
func (w *walk) starts(master Event, from, to time.Time, found func(Time, duration)) {
	first := master.Start()
	found(first, duration{})
	for _, p := range master.All("RDATE") {
		const bytesPerStep = 64
		if !w.budget.Spend(len(p.String()) / bytesPerStep) {
			return
		}
		tzid := p.Param("TZID")
		for _, text := range p.Split(',') {
			begin, end, _ := strings.Cut(text, "/")
			t := master.calendar.timeIn(begin, tzid)
			length, ok := parseDuration(end)
			if !ok {
				length = between(t, master.calendar.timeIn(end, tzid))
			}
			if w.budget.Spend(1) && !t.IsZero() {
				found(t.like(first), length)
			}
		}
	}
	for _, rule := range w.rules(master, "RRULE") {
		for wall := range rule.After(first.Wall, from, to, &w.budget) {
			found(first.withWall(wall), duration{})
			if w.stopped {
				return
			}
		}
	}
}

// rules returns the valid rules in the named property, converted to wall time.
func (w *walk) rules(master Event, name string) (all []recur.Rule) {
	start := master.Start()
	for _, p := range master.All(name) {
		if w.stopped || !w.budget.Spend(len(p.Value)) {
			break
		}
		if rule, err := recur.Parse(p.Text()); err != nil {
			w.err = err
		} else {
			all = append(all, w.inWallTime(rule, start))
		}
	}
	return all
}

// inWallTime adapts a rule to its series' start: no times for a date, and UNTIL in wall time.
func (w *walk) inWallTime(r recur.Rule, start Time) recur.Rule {
	if start.Date {
		r.Hours, r.Minutes, r.Seconds = nil, nil, nil
	}
	if until := parseTime(r.Until); !until.Floating() && !start.Floating() {
		// If UNTIL is in the second pass of a repeated hour, the whole first pass is included.
		wall := wallIn(start.zone, until.Wall)
		for momentIn(start.zone, wall.Add(time.Minute)).Before(until.Wall) && w.budget.Spend(1) {
			wall = wall.Add(time.Minute)
		}
		if wall.Before(Latest) {
			r.Until = wall.Format(recur.LayoutLocal)
		}
	}
	return r
}

// Span returns bounds on all instances of an object that hold in any time zone and under any future
// change to daylight saving rules.
func (c *Calendar) Span() (first, last time.Time) {
	first, last = Latest, Earliest
	endless := false
	for _, e := range c.Events() {
		if e.Start().IsZero() {
			return Earliest, Latest
		}
		if start := e.Start().Wall; start.Before(first) {
			first = start
		}
		r, repeats := e.Rule()
		endless = endless || repeats && isLong(r, e.Start().Wall)
	}
	to := Latest
	if endless {
		to = first // an RDATE may come before the start
	}
	err := c.Each(Earliest, to, func(i Instance) bool {
		if i.Start.Before(first) {
			first = i.Start
		}
		if i.End.After(last) {
			last = i.End
		}
		return true
	})
	if endless || err != nil {
		last = Latest
	}
	return first.Add(-day), last.Add(day)
}

// isLong reports whether a rule is endless, or too long for its end to be worth computing.
func isLong(r recur.Rule, start time.Time) bool {
	if end, ends := r.End(); ends {
		return end.After(start.AddDate(20, 0, 0))
	}
	return r.Count == 0 || r.Count > 5000
}

// Expanded returns the instance as an event of its own, in UTC (RFC 4791, 9.6.5).
func (i Instance) Expanded() Event {
	e := i.detached()
	for _, p := range e.All("DTSTART", "DTEND", "DUE", "RECURRENCE-ID") {
		e.calendar.TimeOf(p).inUTC().Write(p)
	}
	return e
}

// detached returns an override that describes the instance unchanged.
func (i Instance) detached() Event {
	e, start := Event{i.Event.Clone(), i.ID, i.Event.calendar}, i.Event.Start()
	e.Remove("RRULE", "RDATE", "EXDATE", "EXRULE")
	if i.ID != i.Event.ID {
		parseTime(i.ID).like(start).Write(e.Set("RECURRENCE-ID", ""))
		e.writeTimes(start.MovedTo(i.Start), start.MovedTo(i.End))
	}
	return e
}
