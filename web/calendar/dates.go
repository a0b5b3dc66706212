package calendar

import (
	"strings"
	"time"

	"trivet/web"
)

// Pages calculate in wall time: the visitor's local time, represented as UTC. Every day then has 24
// hours, as in the grid.
const (
	day         = 24 * time.Hour
	week        = 7 * day
	clockLayout = "15:04"
)

func wall(t time.Time) time.Time { return moment(t, time.UTC) }

// moment converts a wall time in a zone to an instant.
func moment(t time.Time, zone *time.Location) time.Time {
	return time.Date(t.Year(), t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second(), 0, zone)
}

// latest returns the last given weekday on or before a date.
func latest(weekday time.Weekday, date time.Time) time.Time {
	return date.AddDate(0, 0, -int(date.Weekday()-weekday+7)%7)
}

func firstOfMonth(date time.Time) time.Time { return date.AddDate(0, 0, 1-date.Day()) }

func parseDate(text string) (time.Time, bool) {
	date, err := time.Parse(time.DateOnly, text)
	return date, err == nil && date.Year() > 1 && date.Year() < 9999
}

func parseWall(date, clock string) (time.Time, bool) {
	_, ok := parseDate(date)
	t, err := time.Parse(time.DateOnly+" "+clockLayout, date+" "+clock)
	return t, ok && err == nil
}

// span is a range of wall time.
type span struct {
	Start, End time.Time
	AllDay     bool
}

// spanOf converts instants to wall time. An all-day span starts at midnight even if daylight saving
// skips it.
func spanOf(start, end time.Time, allDay bool) span {
	if allDay {
		return span{wall(start).Round(day), wall(end).Round(day), true}
	}
	return span{wall(start), wall(end), false}
}

func (s span) length() time.Duration { return max(0, s.End.Sub(s.Start)) }

func (s span) firstDay() time.Time { return s.Start.Truncate(day) }

func (s span) lastDay() time.Time {
	if s.length() == 0 {
		return s.firstDay()
	}
	return s.End.Add(-time.Second).Truncate(day)
}

func (s span) touches(date time.Time) bool {
	return !s.firstDay().After(date) && !s.lastDay().Before(date)
}

// Long reports whether the span is drawn as a bar across days rather than in the hour grid.
func (s span) Long() bool { return s.AllDay || s.length() >= day }

// dates formats wall times in the visitor's language.
type dates struct{ visit *web.Visit }

func (d dates) word(list string, i int) string { return strings.Fields(d.visit.T(list))[i] }

// Weekday returns a weekday abbreviation such as "Fri".
func (d dates) Weekday(t time.Time) string { return d.word("date.weekdays", int(t.Weekday())) }

// NarrowWeekday returns a weekday name that fits a column of the sidebar's month.
func (d dates) NarrowWeekday(t time.Time) string {
	return d.word("calendar.narrow-weekdays", int(t.Weekday()))
}

// Month formats a month as in "January 2027".
func (d dates) Month(t time.Time) string {
	return d.visit.T("calendar.month-year", d.word("calendar.months", int(t.Month())-1), t.Year())
}

// ShortDate formats a date as in "15 Jan".
func (d dates) ShortDate(t time.Time) string {
	return d.visit.T("date.day", t.Day(), d.word("date.months", int(t.Month())-1))
}

func (d dates) date(t time.Time) string {
	return d.visit.T("date.date", t.Day(), d.word("date.months", int(t.Month())-1), t.Year())
}

// LongDate formats a date as in "Fri, 15 Jan 2027".
func (d dates) LongDate(t time.Time) string { return d.Weekday(t) + ", " + d.date(t) }

func (d dates) period(s span) string {
	first := d.LongDate(s.Start)
	from, to := s.Start.Format(clockLayout), s.End.Format(clockLayout)
	switch oneDay := s.firstDay().Equal(s.lastDay()); {
	case s.AllDay && oneDay:
		return first
	case s.AllDay:
		return first + " – " + d.LongDate(s.lastDay())
	case s.length() == 0:
		return first + ", " + from
	case oneDay:
		return first + ", " + from + "–" + to
	}
	return first + ", " + from + " – " + d.LongDate(s.End) + ", " + to
}
