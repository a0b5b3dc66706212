package calendar

import (
	"cmp"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	"trivet/format/calendar"
	"trivet/storage/collection"
	"trivet/web"
	"trivet/web/calendar/quick"
	"trivet/web/collections"
)

// propose fills in the form of a new event from a line of text, another event, a message or a
// position in the grid.
func (e *editor) propose(p *page) error {
	start, ok := parseWall(p.Text("day"), cmp.Or(p.Text("time"), "00:00"))
	if !ok {
		start = p.Date.Add(time.Duration(min(p.Now.Hour()+1, 23)) * time.Hour)
	}
	length := cmp.Or(time.Duration(p.Number("minutes"))*time.Minute, time.Hour)
	e.Form = form{Times: timesOf(span{start, start.Add(length), ok && p.Text("time") == ""})}
	switch {
	case p.Text("copy") != "":
		return e.proposeCopy(p)
	case p.Text("message") != "":
		return e.proposeMessage(p)
	case p.Text("text") != "":
		line := p.readLine(p.Text("text"), p.Today)
		e.Form = form{Title: line.Title, Place: line.Place, Guests: strings.Join(line.Guests, ", ")}
		e.proposeTimes(p, line)
	}
	return nil
}

func (d dates) readLine(line string, today time.Time) quick.Event {
	words := func(list string) string { return d.visit.T("calendar.words-" + list) }
	return quick.Parse(fmt.Sprintf("%.500s", line), quick.Words{
		Weekdays: words("weekdays"), Months: words("months"), Relative: words("relative"),
		Repeats: words("repeats"), Units: words("units"), Every: words("every"),
		Next: words("next"), To: words("to"), OClock: words("oclock"), At: words("at"),
		Fillers: words("fillers"), Periods: words("periods"), Pairs: words("pairs"),
		Biweekly: words("biweekly"), Habits: words("habits"), DaySets: words("daysets"),
		Numbers: words("numbers"), Ordinals: words("ordinals"), OfMonth: words("ofmonth"),
		And: words("and"), In: words("in"), Times: words("times"), Noon: words("noon"),
		Halves: words("halves"), Hints: words("hints"), Vague: words("vague"),
	}, today)
}

// proposeTimes takes the times and the recurrence from a line, and says how it was understood.
func (e *editor) proposeTimes(p *page, line quick.Event) {
	s := span{line.Start, line.End, !line.Timed}
	p.Date, e.Form.Times, e.Form.Repeat = s.firstDay(), timesOf(s), repetitionIn(line)
	e.Reading = p.T("calendar.read-as",
		strings.TrimSuffix(p.period(s)+" · "+e.Form.Repeat.describe(p.dates), " · "))
	if line.Guessed {
		e.Warnings = append(e.Warnings, p.T("calendar.guessed",
			s.Start.Format(clockLayout), s.Start.Add(day/2).Format(clockLayout)))
	}
	if line.Unclear != nil {
		e.Warnings = append(e.Warnings, p.T("calendar.unclear", strings.Join(line.Unclear, ", ")))
	}
}

func repetitionIn(line quick.Event) repetition {
	r := repetition{Kind: line.Repeat, Interval: max(1, line.Interval), Count: line.Count}
	if line.Nth > 0 {
		r.Kind = "nth"
	} else if line.Nth < 0 {
		r.Kind = "last"
	}
	if !line.Until.IsZero() {
		r.Until = line.Until.Format(time.DateOnly)
	}
	for i := range r.Days {
		r.Days[i] = line.Days[(i+1)%7]
	}
	return r
}

// Reference returns the value of the field "copy" that names the entry.
func (e *entry) Reference() string {
	return url.Values{"in": {strconv.FormatInt(e.In.ID, 10)}, "name": {e.Name}, "at": {e.Instance}}.Encode()
}

// original opens the instance that is being duplicated.
func (p *page) original() (opened, error) {
	fields, err := url.ParseQuery(p.Text("copy"))
	if err != nil || fields.Get("name") == "" {
		return opened{}, web.ErrNotFound
	}
	return p.openBy(fields, collection.Events)
}

// proposeCopy duplicates one instance. The guests of somebody else's meeting are only suggested.
func (e *editor) proposeCopy(p *page) error {
	o, err := p.original()
	if err != nil {
		return err
	}
	e.Form = p.formOf(o)
	e.Form.Repeat = (repetition{})
	if o.Series() {
		e.Reading = p.T("calendar.copy-instance")
	}
	if o.Entry.Guest || !o.Entry.Writable {
		e.Suggested, e.Form.Guests = e.Form.Guests, ""
	}
	if e.Offers(o.Entry.In) {
		e.Into = o.Entry.In
	}
	return nil
}

// copyUnedited gives a duplicate the properties of its original that the form does not show.
func (p *page) copyUnedited(e calendar.Event) error {
	if p.Text("copy") == "" {
		return nil
	}
	o, err := p.original()
	if collections.IsMissing(err) { // the form has all that was shown
		return nil
	}
	if err == nil {
		e.CopyFrom(o.event.Component, "URL", "ATTACH", "CATEGORIES", "COLOR", "CONFERENCE", "PRIORITY", "RESOURCES")
	}
	return err
}
