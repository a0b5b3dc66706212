package calendar

import (
	"cmp"
	"net/url"
	"slices"
	"time"

	"trivet/format/calendar"
	"trivet/groupware"
	"trivet/storage"
	"trivet/storage/collection"
	"trivet/web"
	"trivet/web/collections"
)

var errDeleted = web.Refusal(storage.KindExists, "calendar.gone")

// onEvent returns the handler for an action on the instance that a page has shown. The action returns the next page.
// If the event has changed since, or the action is refused, the page shows the event as it is now.
func onEvent(act func(*page, opened) (next string, _ error)) func(*page) error {
	return func(p *page) error {
		o, err := p.open(collection.Events)
		if collections.IsMissing(err) || err == nil && o.Entry.Name == "" {
			return p.render(errDeleted)
		}
		if err != nil {
			return err
		}
		if !p.isAsShown(o.Entry) {
			return p.showDetails(o, collections.ErrChanged)
		}

		changed := o
		changed.object = o.object.Clone()
		next, err := act(p, changed)
		if err != nil {
			return p.showDetails(o, err)
		}
		return p.Redirect(next, nil)
	}
}

// answer responds to one instance, or to the series if the form says so.
func (p *page) answer(o opened) (string, error) {
	e, instance := o.Entry, o.Entry.Instance
	if p.Text("scope") == scopeAll {
		instance = ""
	}
	return p.About("/event", e), p.User.Answer(p.Context(), e.In.ID, e.Name, instance, p.Text("status"))
}

// moveEvent shifts one instance by the form's "by" minutes, and its end by a further "stretch".
func (p *page) moveEvent(o opened) (string, error) {
	if !o.Entry.Movable() {
		return "", web.ErrNotFound
	}

	s, by := o.Entry.span, time.Duration(p.Number("by"))*time.Minute
	s.Start, s.End = s.Start.Add(by), s.End.Add(by+time.Duration(p.Number("stretch"))*time.Minute)
	if s.End.Before(s.Start) || s.AllDay && s.length() < day {
		return "", collections.Invalid("calendar.bad-end")
	}

	e := o.object.Detach(o.Entry.Instance)
	e.SetTimes(s.like(e.Start(), p.Zone))
	if err := p.put(o.Entry, o.object); err != nil {
		return "", err
	}
	return p.withUndo(p.afterSaving(groupware.Place{Collection: o.Entry.In.ID, Name: o.Entry.Name}), o.Entry, didMove), nil
}

func (p *page) deleteEvent(o opened) (_ string, err error) {
	scope := p.Text("scope")
	if o.drop(scope) {
		err = p.put(o.Entry, o.object)
	} else {
		err = p.remove(o.Entry)
	}
	if err != nil {
		return "", err
	}
	return p.withUndo(p.To(""), o.Entry, scope), nil
}

// drop deletes the instances of a scope, and reports whether the object is still needed.
func (o opened) drop(scope string) bool {
	switch id := o.Entry.Instance; {
	case id == "" || scope == scopeAll:
		return false
	case scope == scopeFollowing:
		return o.object.CutAt(id, groupware.NewUID()) != nil
	default:
		o.object.Exclude(id)
		return slices.ContainsFunc(o.object.Events(),
			func(e calendar.Event) bool { return e.ID != "" || e.Repeats() })
	}
}

// didMove marks the Undo of a move. The Undo of a deletion has the scope instead.
const didMove = "move"

// withUndo returns the URL of a page that offers to undo the change of an entry.
func (p *page) withUndo(path string, e *entry, did string) string {
	edits := []groupware.Edit{{Name: e.Name, ETag: e.ETag}}
	field := p.UndoField(e.In.ID, edits, "name", e.Name, "at", e.Instance, "did", did)
	return path + "&" + url.Values{"undo": {field}}.Encode()
}

// undoNotice says what an action has done.
type undoNotice struct{ Text, Field, Name string }

// UndoNotice returns the notice of the action that has led to the page, or nil.
func (p *page) UndoNotice() *undoNotice {
	u := p.OfferedUndo()
	if u == nil {
		return nil
	}
	if u.About.Get("did") != didMove {
		return &undoNotice{p.T("collection.deleted", p.deletedDates(u)), u.Field, u.Steps[0].Former.Name}
	}

	o, err := p.openBy(u.About, collection.Events)
	if err != nil {
		return nil
	}
	text := p.T("calendar.moved") + " " + o.Entry.Title + ", " + o.Entry.Period + "."
	if told := o.Told(); told != "" && o.Entry.End.After(p.Now) {
		text += " " + p.T("calendar.told", told)
	}
	return &undoNotice{text, u.Field, u.Steps[0].Former.Name}
}

// deletedDates returns the title of what was deleted, with the date if the rest of its series remains.
func (p *page) deletedDates(u *collections.Undo) string {
	step := u.Steps[0]
	title := cmp.Or(excerpt(step.Former.Title), p.T("calendar.untitled"))
	former := groupware.Parsed(step.Former)
	if step.Present.ID == 0 || former == nil {
		return title
	}

	if e := former.Detach(u.About.Get("at")); e.Exists() {
		title += ", " + p.LongDate(e.Start().In(p.Zone))
	}
	if u.About.Get("did") == scopeFollowing {
		title += " …"
	}
	return title
}

func (p *page) undo() error {
	u, err := p.ReadUndo()
	if err == nil {
		err = p.Revert(u)
	}
	if err != nil {
		return p.render(err)
	}
	return p.Redirect(p.To(""), nil)
}
