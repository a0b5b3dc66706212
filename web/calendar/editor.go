package calendar

import (
	"cmp"
	"strings"

	"trivet/format/calendar"
	"trivet/groupware"
	"trivet/storage/collection"
	"trivet/web"
	"trivet/web/collections"
)

// editor is the panel with the form of an event.
type editor struct {
	opened
	Form      form
	Shown     string // see [collections.Merge]
	Into      collections.Shown
	Slot      slot
	Schedules []schedule

	// These describe the proposal for a new event.
	Reading   string   // how a line or a message was understood
	Warnings  []string // what was guessed or not understood
	Suggested string   // people who are invited only if the user asks for it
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
	p.Editor = &editor{opened: o, Into: o.Entry.In}
	if o.Entry.Name != "" {
		p.Editor.Form = p.formOf(o)
		p.Editor.Shown = p.merge(o, &p.Editor.Form).Shown()
	} else if err := p.Editor.propose(p); err != nil {
		return err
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

func (p *page) saveEvent() error {
	o, err := p.open(collection.Events)
	if collections.IsMissing(err) && p.Text("name") != "" {
		return p.offerAsNew()
	}
	if err != nil {
		return err
	}

	e := &editor{opened: o, Form: readForm(p.Request)}
	if err = e.read(p); err == nil && p.Text("do") != "check" {
		var at groupware.Place
		if at, err = p.save(e); err == nil {
			return p.Redirect(p.afterSaving(at), nil)
		}
	}

	p.Editor = e
	return p.render(cmp.Or(err, p.loadSchedules(e)))
}

// read completes a posted form with its calendar, and with what is stored.
func (e *editor) read(p *page) (err error) {
	if sent := e.Form; e.Entry.Guest { // a guest cannot change the other fields
		e.Form = p.formOf(e.opened)
		e.Form.Reminders, e.Form.Free = sent.Reminders, sent.Free
	}
	if e.Entry.Name != "" {
		m := p.merge(e.opened, &e.Form)
		e.Shown, err = m.Shown(), m.Err(p.Visit)
	}

	into, missing := p.Find(cmp.Or(p.Text("into"), p.Text("in")), collection.Events)
	if missing != nil || !e.Offers(into) {
		e.Into = e.Entry.In
		return cmp.Or(err, collections.Invalid("calendar.bad-calendar")) // the next Save overwrites a conflict
	}

	if e.Into = into; e.Entry.Name != "" {
		return err
	}
	e.Entry.In = into
	return p.copyUnedited(e.event)
}

// merge adds to a form what others have changed in its event since it was shown.
func (p *page) merge(o opened, f *form) *collections.Merge {
	m, stored := collections.NewMerge(p.Text("shown")), p.formOf(o)
	conflict := func(label, text string) collections.Conflict {
		return collections.Conflict{Label: "calendar." + label, Stored: text}
	}

	var leads []string
	for _, r := range stored.Reminders {
		leads = append(leads, r.Lead.In(p.Visit))
	}

	collections.MergeField(m, "title", stored.Title, &f.Title, conflict("summary", stored.Title))
	collections.MergeField(m, "place", stored.Place, &f.Place, conflict("place", stored.Place))
	collections.MergeField(m, "notes", stored.Notes, &f.Notes, conflict("notes", stored.Notes))
	collections.MergeField(m, "guests", stored.Guests, &f.Guests, conflict("guests", stored.Guests))
	collections.MergeField(m, "times", stored.Times, &f.Times, conflict("start", o.Entry.Period))
	collections.MergeField(m, "repeat", stored.Repeat, &f.Repeat, conflict("repeat", stored.Repeat.describe(p.dates)))
	collections.MergeField(m, "reminders", stored.Reminders, &f.Reminders, conflict("reminder", strings.Join(leads, ", ")))
	collections.MergeField(m, "private", stored.Private, &f.Private, collections.Conflict{}) // two values cannot conflict
	collections.MergeField(m, "free", stored.Free, &f.Free, collections.Conflict{})
	return m
}

// offerAsNew shows the form of a deleted event or date as that of a new event.
func (p *page) offerAsNew() error {
	o, err := p.openNew(collection.Events)
	if err != nil {
		return err
	}

	p.Editor = &editor{opened: o, Form: readForm(p.Request), Into: o.Entry.In}
	if p.Text("scope") == "one" {
		p.Editor.Form.Repeat = repetition{}
	}
	return p.render(collections.ErrGone)
}

// save stores the form and moves the view to the event's date.
func (p *page) save(e *editor) (at groupware.Place, _ error) {
	c := change{opened: e.opened, old: p.formOf(e.opened), new: e.Form, zone: p.Zone}
	c.object = c.object.Clone() // keep the original, to redisplay a rejected form
	if e.Into.Own() {
		c.ownerName = p.Account.Name
	}
	whole := p.Text("scope") == scopeAll || p.Text("scope") == scopeFollowing
	if e.Into.ID != e.Entry.In.ID && e.Series() && !whole {
		return at, collections.Invalid("calendar.bad-scope")
	}
	rest, err := c.apply(p.Text("scope"), groupware.NewUID())
	if err != nil {
		return at, err
	}

	at, err = p.store(e, c.object, rest)
	if date, ok := parseDate(e.Form.Times.StartDate); ok && !p.shown().touches(date) {
		p.Date = date
	}
	return at, err
}

// store saves an object, and also rest, the second part of a split series, if it is not nil. The last of them goes into
// the form's calendar, and store returns its place.
func (p *page) store(e *editor, object, rest *calendar.Calendar) (groupware.Place, error) {
	edits := []groupware.Edit{p.edit(collection.Events, e.Entry.Name, e.Entry.ETag, object)}
	if rest != nil {
		edits = append(edits, p.edit(collection.Events, "", "", rest))
	}

	last := &edits[len(edits)-1]
	at := groupware.Place{Collection: e.Into.ID, Name: last.Name}
	if e.Into.ID != e.Entry.In.ID {
		at.Name, last.To = groupware.NewName(collection.Events), &at
	}
	return at, p.putAll(e.Entry.In, edits...)
}
