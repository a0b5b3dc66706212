package calendar

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"trivet/groupware"
	"trivet/storage/collection"
	"trivet/web"
	"trivet/web/calendar/quick"
	"trivet/web/collections"
)

// editor is the panel with the form of an event.
type editor struct {
	opened
	Form      form
	ETag      string // of the version that the form began with
	Into      collections.Shown
	Slot      slot
	Schedules []schedule
}

// Offers reports whether the event may be saved to a calendar. An existing event must stay with its
// owner, in whose name the guests were invited.
func (e *editor) Offers(c collections.Shown) bool {
	return c.Kind == collection.Events && c.Writable() &&
		(e.Entry.Name == "" || c.Owner == e.Entry.In.Owner)
}

func (p *page) showEditor() error {
	o, err := p.open(collection.Events)
	if err != nil || !o.Entry.Writable {
		return cmp.Or(err, web.ErrNotFound)
	}
	p.Editor = &editor{opened: o, Form: p.formOf(o), ETag: o.Entry.ETag, Into: o.Entry.In}
	if o.Entry.Name == "" {
		p.Editor.Form = p.proposal()
	}
	return p.render(p.loadSchedules(p.Editor))
}

// draft returns a placeholder entry that shows where a new event will be.
func (p *page) draft() []*entry {
	e := p.Editor
	if e == nil || e.Entry.Name != "" {
		return nil
	}
	s, _, err := e.Form.Times.read(p.Zone)
	if err != nil {
		return nil
	}
	return []*entry{{span: s, In: e.Into, Title: p.T("calendar.new"), Period: p.period(s),
		Path: "#subject", Chosen: true}}
}

// proposal returns the initial form of a new event, from a line of text or a position in the grid.
func (p *page) proposal() form {
	if line := p.Text("text"); line != "" {
		e := p.readLine(line)
		p.Date = e.Start.Truncate(day)
		return form{Title: e.Title, Place: e.Place, Guests: strings.Join(e.Guests, ", "),
			Times: timesOf(span{e.Start, e.End, !e.Timed}), Repeat: repetition{Kind: e.Repeat}}
	}
	start, ok := parseWall(p.Text("day"), cmp.Or(p.Text("time"), "00:00"))
	if !ok {
		start = p.Date.Add(time.Duration(min(p.Now.Hour()+1, 23)) * time.Hour)
	}
	length := cmp.Or(time.Duration(p.Number("minutes"))*time.Minute, time.Hour)
	return form{Times: timesOf(span{start, start.Add(length), ok && p.Text("time") == ""})}
}

func (p *page) readLine(line string) quick.Event {
	words := func(list string) string { return p.T("calendar.words-" + list) }
	return quick.Parse(fmt.Sprintf("%.500s", line), quick.Words{
		Weekdays: words("weekdays"), Months: words("months"), Relative: words("relative"),
		Repeats: words("repeats"), Units: words("units"), Every: words("every"),
		Next: words("next"), To: words("to"), OClock: words("oclock"), At: words("at"),
		Fillers: words("fillers"),
	}, p.Today)
}

func (p *page) saveEvent() error {
	o, err := p.open(collection.Events)
	if err != nil {
		return err
	}
	e := &editor{opened: o, Form: readForm(p.Request), ETag: p.Text("etag")}
	e.Into, err = p.Find(cmp.Or(p.Text("into"), p.Text("in")), collection.Events)
	if err != nil || !e.Offers(e.Into) {
		return web.ErrNotFound
	}
	if o.Entry.Name == "" {
		o.Entry.In = e.Into
	}
	if sent := e.Form; o.Entry.Guest { // a guest cannot change the other fields
		e.Form = p.formOf(o)
		e.Form.Reminders, e.Form.Free = sent.Reminders, sent.Free
	}
	if p.Text("do") != "check" {
		if err = p.save(e); err == nil {
			return p.Redirect(p.To(""), nil)
		}
	}
	p.Editor = e
	return p.render(cmp.Or(err, p.loadSchedules(e)))
}

// save stores the form and moves the view to the event's date.
func (p *page) save(e *editor) error {
	c := change{opened: e.opened, old: p.formOf(e.opened), new: e.Form, zone: p.Zone}
	c.object = c.object.Clone() // keep the original, to redisplay a rejected form
	if e.Into.Own() {
		c.ownerName = p.Account.Name
	}
	whole := p.Text("scope") == scopeAll || p.Text("scope") == scopeFollowing
	if e.Into.ID != e.Entry.In.ID && e.Series() && !whole {
		return collections.Invalid("calendar.bad-scope")
	}
	rest, err := c.apply(p.Text("scope"), groupware.NewUID())
	if err != nil {
		return err
	}
	name, err := p.put(e.Entry, c.object, rest)
	if err == nil && e.Into.ID != e.Entry.In.ID {
		_, err = p.User.Move(p.Context(), groupware.Place{Collection: e.Entry.In.ID, Name: name},
			groupware.Place{Collection: e.Into.ID, Name: groupware.NewName(collection.Events)})
	}
	if date, ok := parseDate(e.Form.Times.StartDate); ok && !p.shown().touches(date) {
		p.Date = date
	}
	return err
}
