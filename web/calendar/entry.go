package calendar

import (
	"cmp"
	"fmt"

	"trivet/format/calendar"
	"trivet/groupware"
	"trivet/storage/collection"
	"trivet/web/collections"
)

// entry is an instance of an event, or a task that is due.
type entry struct {
	span
	groupware.Role
	In                   collections.Shown
	Name, Instance, ETag string
	Version              string // like ETag, but the answers of guests do not change it
	Title, Place, Period string
	Key                  string // stays the same when the entry moves
	Path, Remark         string
	Chosen               bool // shown in the panel
	Cancelled, Writable  bool
	NoRoom               bool // a room has declined, as Remark says
}

// IsTask reports whether the entry is a task.
func (e *entry) IsTask() bool { return e.In.Kind == collection.Tasks }

// Movable reports whether the visitor may change the entry's times.
func (e *entry) Movable() bool { return e.Writable && !e.Guest && !e.IsTask() }

// Look returns the entry's CSS classes.
func (e *entry) Look() string {
	look := "color-" + e.In.Color.Name
	switch {
	case e.Cancelled || e.Status == calendar.Declined:
		return look + " off"
	case e.Status == calendar.NeedsAction || e.Status == calendar.Tentative || e.NoRoom:
		return look + " unsure"
	}
	return look
}

func (p *page) entryOf(in collections.Shown, o groupware.Occurrence) (*entry, error) {
	role, err := p.role(in.Collection, o.Event)
	e := entry{Role: role, In: in, Name: o.Object.Name, ETag: o.Object.ETag, Version: o.Object.ScheduleTag,
		Title: cmp.Or(excerpt(o.Event.Text("SUMMARY")), p.T("calendar.untitled")),
		Place: excerpt(o.Event.Text("LOCATION")), Cancelled: o.Event.Cancelled(),
		Writable: in.Writable() && !in.Conceals(o.Object)}
	switch {
	case in.Conceals(o.Object):
		e.Title = p.T("calendar.busy")
	case e.Cancelled:
		e.Remark = p.T("mail.event-cancelled")
	case e.Status != "" && e.Status != calendar.Accepted:
		e.Remark = p.T("calendar.status-" + statusWord(e.Status))
	case !e.Guest && err == nil:
		var room string
		if room, err = p.declinedRoom(o.Event); room != "" {
			e.NoRoom, e.Remark = true, p.T("calendar.room-declined", room)
		}
	}
	return p.entryAt(e, o.Instance), err
}

// entryAt returns an entry for another instance of the same event.
func (p *page) entryAt(e entry, i calendar.Instance) *entry {
	e.span, e.Instance = spanOf(i.Start, i.End, i.AllDay), i.ID
	e.Path = p.About("/event", &e)
	if e.IsTask() {
		e.Start, e.Instance = e.End, ""
		e.Path = p.About("/task", &e)
	}
	e.Key = collection.ETag(fmt.Appendln(nil, e.In.ID, e.Name, e.Instance))
	e.Period, e.Chosen = p.period(e.span), e.Key == p.chosen
	return &e
}

// excerpt shortens a text, which a series may repeat on every day, to one line.
func excerpt(text string) string { return collections.Line(fmt.Sprintf("%.200s", text)) }
