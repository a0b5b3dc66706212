package groupware

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"trivet/format/calendar"
	"trivet/format/itip"
)

// describe returns the subject and text of a message, in the language of the account reader.
func (t *transaction) describe(reader int64, c itip.Mail) (subject, text string) {
	label := func(key string) string {
		if t.cfg.Translate == nil {
			return ""
		}
		return t.cfg.Translate(t.ctx, reader, key) + ": "
	}
	e, old := c.Main(), c.Before
	subject = label(verb(c)) + title(e.Text("SUMMARY"))
	if e.ID != "" {
		subject += " (" + cmp.Or(old, e).Start().Wall.Format(time.DateOnly) + ")"
	}
	lines := []string{subject, ""}
	add := func(key string, value func(calendar.Event) string, always bool) {
		switch is := value(e); {
		case old.Exists() && value(old) != is:
			lines = append(lines, label(key)+cmp.Or(value(old), "–")+" → "+cmp.Or(is, "–"))
		case always && is != "":
			lines = append(lines, label(key)+is)
		}
	}
	add("meeting.title", func(e calendar.Event) string { return title(e.Text("SUMMARY")) }, false)
	add("meeting.when", t.period, true)
	add("meeting.repeats", func(e calendar.Event) string { return t.repetition(reader, e) }, true)
	add("meeting.where", func(e calendar.Event) string { return e.Text("LOCATION") }, true)
	notes := e.Text("DESCRIPTION")
	if old.Exists() && old.Text("DESCRIPTION") != notes {
		notes = label("meeting.new-notes") + cmp.Or(notes, "–")
	}
	return subject, strings.Join(append(lines, "", notes), "\n")
}

// verb returns the translation key of the subject's prefix.
func verb(c itip.Mail) string {
	switch e, old := c.Main(), c.Before; {
	case c.Method() == itip.DeclineCounter:
		return "meeting.time-kept"
	case c.Method() == itip.Cancel && !e.Cancelled():
		return "meeting.uninvited"
	case c.Method() == itip.Cancel:
		return "meeting.cancelled"
	case c.Method() == itip.Reply:
		return cmp.Or(map[string]string{
			calendar.Accepted: "meeting.accepted", calendar.Declined: "meeting.declined",
			calendar.Tentative: "meeting.tentative",
		}[e.Attendees()[0].Status()], "meeting.reply")
	case !old.Exists():
		return "meeting.invitation"
	case old.Start().Key() != e.Start().Key():
		return "meeting.moved"
	}
	return "meeting.updated"
}

// period formats the start and the end of an event's next instance.
func (t *transaction) period(e calendar.Event) string {
	start := e.Upcoming(t.Now)
	end := start.Wall.Add(e.Start().MovedTo(e.End().In(time.UTC)).Wall.Sub(e.Start().Wall))
	text, zone, _ := strings.Cut(when(start), " (")
	switch last := end.AddDate(0, 0, -1); {
	case start.Date && last.After(start.Wall):
		text += " – " + last.Format(time.DateOnly)
	case start.Date, !end.After(start.Wall):
	case calendar.On(end) == calendar.On(start.Wall):
		text += "–" + end.Format("15:04")
	default:
		text += " – " + end.Format("2006-01-02 15:04")
	}
	if zone != "" {
		text += " (" + zone
	}
	return text
}

// repetition summarises an event's rule, such as "Weekly, Mon, Wed, Until 2030-06-30".
func (t *transaction) repetition(reader int64, e calendar.Event) string {
	rule, repeats := e.Rule()
	if !repeats || t.cfg.Translate == nil {
		return ""
	}
	word := func(key string) string { return t.cfg.Translate(t.ctx, reader, key) }
	text := word("calendar.repeat-custom")
	if key := frequencies[rule.Frequency.String()]; key != "" {
		text = word(key)
	}
	if rule.Interval > 1 {
		text += ", " + word("calendar.interval") + " " + strconv.Itoa(rule.Interval)
	}
	for _, d := range rule.Days {
		if names := strings.Fields(word("date.weekdays")); len(names) == 7 {
			text += ", " + names[d.Weekday]
		}
	}
	if end, ends := LastDay(e, calendar.Location(e.Start().TZID)); ends {
		text += ", " + word("calendar.until") + " " + end.Format(time.DateOnly)
	} else if rule.Count > 0 {
		text += ", " + strconv.Itoa(rule.Count) + "×"
	}
	return text
}

// LastDay returns the last date in a zone, by default UTC, on which UNTIL lets an instance of a series begin. A series
// that was cut before Tuesday at 9:00 has an UNTIL of Tuesday at 8:59, and Monday as its last day.
func LastDay(master calendar.Event, zone *time.Location) (_ time.Time, ends bool) {
	rule, _ := master.Rule()
	end, ends := rule.End()
	start := master.Start()
	if !ends || start.Date {
		return end, ends
	}

	first := start.Wall
	if zone = cmp.Or(zone, time.UTC); strings.HasSuffix(rule.Until, "Z") {
		first, end = start.In(zone), end.In(zone)
	}
	return LastStart(first, end), true
}

// LastStart returns the last day up to until that has the time of day of first. Both must be in one zone.
func LastStart(first, until time.Time) time.Time {
	if until.Format(time.TimeOnly) < first.Format(time.TimeOnly) {
		return until.AddDate(0, 0, -1)
	}
	return until
}

// frequencies has the translation keys of the common frequencies.
var frequencies = map[string]string{"DAILY": "calendar.repeat-daily",
	"WEEKLY": "calendar.repeat-weekly", "MONTHLY": "meeting.monthly", "YEARLY": "calendar.repeat-yearly"}

// when formats a time in its own zone, in a language-neutral form.
func when(t calendar.Time) string {
	if t.Date {
		return t.Wall.Format(time.DateOnly)
	}
	text := t.Wall.Format("2006-01-02 15:04")
	if t.TZID != "" || !t.Floating() {
		text += " (" + cmp.Or(t.TZID, "UTC") + ")"
	}
	return text
}
