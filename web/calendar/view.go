package calendar

import (
	"cmp"
	"slices"
	"time"

	"trivet/format/calendar"
	"trivet/internal/base/match"
	"trivet/web/collections"
)

const (
	listDays   = 28
	searchDays = 365  // before and after the date
	maxEntries = 2000 // most events on a page
)

// shown returns the range of days in the view.
func (p *page) shown() span {
	switch {
	case p.View == "day":
		return span{p.Date, p.Date.Add(day), true}
	case p.View == "week":
		return span{p.weekOf(p.Date), p.weekOf(p.Date).Add(week), true}
	case p.View == "month":
		return p.weeksOfMonth()
	case p.Search != "":
		return span{p.Date.Add(-searchDays * day), p.Date.Add(searchDays * day), true}
	}
	return span{p.Date, p.Date.Add(listDays * day), true}
}

func (p *page) weekOf(date time.Time) time.Time { return latest(p.WeekStart(), date) }

func (p *page) weeksOfMonth() span {
	first := firstOfMonth(p.Date)
	return span{p.weekOf(first), p.weekOf(first.AddDate(0, 1, -1)).Add(week), true}
}

// Step returns the URL of the previous or next view.
func (p *page) Step(by int) string {
	date := p.Date.Add(time.Duration(by) * p.shown().length())
	if p.View == "month" {
		date = p.MonthBy(by)
	}
	return p.To("", "date", date.Format(time.DateOnly))
}

// MonthBy returns the first day of the month at the given offset from the current one.
func (p *page) MonthBy(months int) time.Time { return firstOfMonth(p.Date).AddDate(0, months, 0) }

// Heading returns the title that names the days shown.
func (p *page) Heading() string {
	switch s := p.shown(); {
	case p.View == "tasks":
		return p.T("calendar.view-tasks")
	case p.View == "day":
		return p.LongDate(p.Date)
	case p.View == "month", p.View == "week" && s.Start.Month() == s.lastDay().Month():
		return p.Month(p.Date)
	case p.Search != "":
		return p.date(s.Start) + " – " + p.date(s.lastDay())
	default:
		return p.ShortDate(s.Start) + " – " + p.date(s.lastDay())
	}
}

// WeekNumber returns the ISO 8601 number of the week shown.
func (p *page) WeekNumber() int {
	_, n := p.weekOf(p.Date).Add(week / 2).ISOWeek()
	return n
}

// ZoneName returns the name of the visitor's time zone.
func (p *page) ZoneName() string {
	now := p.handlers.Now().In(p.Zone)
	return cmp.Or(calendar.At(now).TZID, now.Format("MST"))
}

// NowClass returns the CSS classes that position the current-time line.
func (p *page) NowClass() string { return timeClass("from", p.Now.Sub(p.Today)) }

// SmallMonth returns the days of the sidebar's month.
func (p *page) SmallMonth() []cell { return p.cells(p.weeksOfMonth()) }

func (p *page) cells(s span) (all []cell) {
	for date := s.Start; date.Before(s.End); date = date.Add(day) {
		all = append(all, cell{Date: date, ISO: date.Format(time.DateOnly),
			Today: date.Equal(p.Today), Outside: date.Month() != p.Date.Month(),
			Chosen: date.Equal(p.Date) || p.View == "week" && p.shown().touches(date)})
	}
	return all
}

func (p *page) loadDays() error {
	entries, err := p.entries(p.shown())
	days := p.cells(p.shown())
	switch p.View {
	case "list":
		listed, whole := listDaily(days, entries)
		p.Rows, p.Partial = [][]cell{listed}, p.Partial || !whole
	case "month":
		for row := range slices.Chunk(days, 7) {
			stackBars(row, entries)
			p.Rows = append(p.Rows, row)
		}
	default:
		isBar := func(e *entry) bool { return e.Long() || e.IsTask() }
		timed := slices.DeleteFunc(slices.Clone(entries), isBar)
		stackBars(days, slices.DeleteFunc(entries, func(e *entry) bool { return !isBar(e) }))
		for i := range days {
			days[i].placeBoxes(timed)
		}
		p.Rows = [][]cell{days}
	}
	return err
}

// entries returns the entries of the visible calendars, sorted by start, longer ones first.
func (p *page) entries(s span) ([]*entry, error) {
	all, err := p.birthdays(s)
	if err != nil {
		return nil, err
	}
	all = append(all, p.draft()...)
	for _, c := range p.Collections {
		if p.Hidden(c.ID) {
			continue
		}
		found, err := p.entriesIn(c, s)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	slices.SortStableFunc(all, func(a, b *entry) int {
		return cmp.Or(a.Start.Compare(b.Start), b.End.Compare(a.End), cmp.Compare(a.Title, b.Title))
	})
	p.Partial = p.Partial || len(all) > maxEntries
	return all[:min(len(all), maxEntries)], nil
}

// entriesIn returns one calendar's entries. It reads a series' texts and guests only once.
func (p *page) entriesIn(c collections.Shown, s span) (all []*entry, _ error) {
	found, whole, err := p.User.Occurrences(p.Context(), c.ID,
		moment(s.Start, p.Zone).Add(-time.Second), moment(s.End, p.Zone))
	p.Partial = p.Partial || !whole
	known := map[calendar.Event]*entry{} // nil if omitted
	for _, o := range found {
		e, has := known[o.Event]
		if !has && !isDone(o.Event) && (p.Search == "" || mentions(o.Event, match.New(p.Search))) {
			e, err = p.entryOf(c, o)
		}
		known[o.Event] = e
		if err != nil || len(all) > maxEntries {
			break
		}
		// A recurring task's next instance appears only once the current one is done.
		if e != nil && (!e.IsTask() || o.ID == "" || o.ID == o.Event.Start().Key()) {
			all = append(all, p.entryAt(*e, o.Instance))
		}
	}
	return all, err
}
