package calendar

import (
	"cmp"
	"net/url"
	"regexp"
	"time"

	"trivet/format/calendar"
	"trivet/groupware"
	"trivet/storage/collection"
	"trivet/web"
	"trivet/web/collections"
)

// Scopes of a change to a series, other than a single instance.
const (
	scopeFollowing = "following"
	scopeAll       = "all"
)

// opened is the event instance that a request refers to.
type opened struct {
	Entry  *entry
	object *calendar.Calendar
	event  calendar.Event // the master or override that describes the instance
}

// open loads the instance named by the form fields in, name and at. Without a name it returns a new
// object.
func (p *page) open(kind collection.Kind) (o opened, err error) {
	if o, err = p.openBy(p.Form, kind); err == nil {
		p.chosen = o.Entry.Key
	}
	return o, err
}

// openNew returns a new object in the form's collection or, if that is gone, in the default one.
func (p *page) openNew(kind collection.Kind) (opened, error) {
	if o, err := p.openBy(url.Values{"in": {p.Text("in")}}, kind); err == nil {
		return o, nil
	}
	return p.openBy(nil, kind)
}

func (p *page) openBy(fields url.Values, kind collection.Kind) (o opened, _ error) {
	in, err := p.Find(fields.Get("in"), kind)
	if err != nil || fields.Get("name") == "" {
		o = opened{Entry: &entry{In: in, Writable: true}, object: calendar.New()}
		o.event = o.object.AddEvent(groupware.Component(kind), groupware.NewUID())
		return o, err
	}
	stored, err := p.User.Object(p.Context(), in.ID, fields.Get("name"))
	if err != nil {
		return o, err
	}
	o.object = groupware.Parsed(stored)
	id := fields.Get("at")
	o.event = o.object.Main()
	if id == "" || kind == collection.Tasks {
		id = o.event.ID
		if o.event.Repeats() && kind == collection.Events {
			id = upcoming(o.object, p.handlers.Now())
		}
	}
	if instance := o.object.Clone().Detach(id); instance.Exists() {
		o.event = instance
	} else if fields.Get("at") != "" {
		return o, web.ErrNotFound
	}
	o.Entry, err = p.entryOf(in, p.occurrence(stored, o.event))
	return o, err
}

// upcoming returns the id of a future instance of a series, or else of its first.
func upcoming(object *calendar.Calendar, now time.Time) string {
	// A partial result is enough.
	coming, _ := object.Instances(now, calendar.Latest, len(object.Events()))
	if len(coming) == 0 {
		return object.Main().Start().Key()
	}
	return coming[0].ID
}

func (p *page) occurrence(o groupware.Object, e calendar.Event) groupware.Occurrence {
	return groupware.Occurrence{Object: o, Instance: calendar.Instance{Event: e, ID: e.ID,
		Start: e.Start().In(p.Zone), End: e.End().In(p.Zone), AllDay: e.Start().Date}}
}

// Series reports whether the instance belongs to a recurring series.
func (o opened) Series() bool { return o.Entry.Instance != "" && o.object.Main().Repeats() }

// ScopeText names a scope with the date at which it begins.
func (p *page) ScopeText(scope string, e *entry) string {
	return p.ShortDate(e.Start) + ": " + p.T("calendar.scope-"+scope)
}

// isAsShown reports whether an entry is still as the page with the form has shown it.
func (p *page) isAsShown(e *entry) bool { return p.Text("etag") == e.Version }

// edit returns the edit that stores an object, under a new name if it has none yet.
func (p *page) edit(kind collection.Kind, name, etag string, object *calendar.Calendar) groupware.Edit {
	for _, event := range object.Events() {
		event.Stamp(p.handlers.Now())
		event.Set("LAST-MODIFIED", event.Text("DTSTAMP"))
	}
	return groupware.Edit{Name: cmp.Or(name, groupware.NewName(kind)), ETag: etag, Data: object.Bytes()}
}

// put saves the object of an entry, unless it has changed since it was opened.
func (p *page) put(e *entry, object *calendar.Calendar) error {
	return p.putAll(e.In, p.edit(e.In.Kind, e.Name, e.ETag, object))
}

func (p *page) putAll(in collections.Shown, edits ...groupware.Edit) error {
	for i := range edits {
		edits[i].Zone = calendar.At(p.handlers.Now().In(p.Zone)).TZID
	}
	return p.User.PutAll(p.Context(), in.ID, edits)
}

func (p *page) remove(e *entry) error {
	return p.User.Delete(p.Context(), e.In.ID, e.Name, groupware.IfMatch(e.ETag))
}

// details is the panel that shows an event.
type details struct {
	opened
	Repeats, Organizer string
	Place, Notes       []run
	Guests             []calendar.Person
	Reminders          []reminder
	Private            bool
}

// Answers returns the responses that a guest can give.
func (*details) Answers() []string {
	return []string{calendar.Accepted, calendar.Tentative, calendar.Declined}
}

// Answer returns the suffix of the translation key for a guest's status.
func (*details) Answer(status string) string { return statusWord(status) }

// Unreached reports whether the invitation of a guest has failed (RFC 6638, 3.2.9).
func (*details) Unreached(p calendar.Person) bool { return p.Param("SCHEDULE-STATUS") >= "3" }

func statusWord(status string) string {
	return cmp.Or(map[string]string{calendar.Accepted: "accepted", calendar.Tentative: "tentative",
		calendar.Declined: "declined"}[status], "waiting")
}

// AnswersSeries reports whether an answer is proposed for the whole series. That is so only for a new invitation, and
// not for a date that differs from the others.
func (d *details) AnswersSeries() bool {
	return d.Entry.Status == calendar.NeedsAction && !d.object.Index()[d.Entry.Instance].Exists()
}

// Told lists who is mailed when the event changes or is deleted.
func (o opened) Told() string {
	if o.Entry.Guest {
		return typed(o.event.Organizer().Mailbox())
	}
	return guestsOf(o.event)
}

func (p *page) showEvent() error {
	o, err := p.open(collection.Events)
	if err != nil || o.Entry.Name == "" {
		return cmp.Or(err, web.ErrNotFound)
	}
	return p.showDetails(o, nil)
}

func (p *page) showDetails(o opened, refused error) error {
	if p.Text("date") == "" {
		p.Date = o.Entry.firstDay()
	}
	f := p.formOf(o)
	p.Event = &details{opened: o, Repeats: f.Repeat.describe(p.dates), Private: f.Private,
		Organizer: typed(o.event.Organizer().Mailbox()), Guests: o.event.Attendees(),
		Place: linked(f.Place), Notes: linked(f.Notes + "\n" + o.event.Text("URL")),
		Reminders: f.Reminders}
	return p.render(refused)
}

// run is a piece of text followed by an optional link.
type run struct{ Text, Link string }

var linkSyntax = regexp.MustCompile(`https?://[^\s<>"]*[^\s<>".,;:!?)]`)

func linked(text string) (runs []run) {
	const maxLinks = 100
	done := 0
	for _, at := range linkSyntax.FindAllStringIndex(text, maxLinks) {
		runs, done = append(runs, run{text[done:at[0]], text[at[0]:at[1]]}), at[1]
	}
	if rest := text[done:]; rest != "" && rest != "\n" {
		runs = append(runs, run{Text: rest})
	}
	return runs
}
