package collections

import (
	"net/url"
	"strconv"
	"strings"

	"trivet/groupware"
	"trivet/storage"
	"trivet/web"
)

// Undo takes back an action from the collection's history. The field "undo" describes it: first in the URL of the
// page that follows the action, and then in that page's form.
type Undo struct {
	Field string
	About url.Values // what the section has noted for its notice
	Steps []Step
	in    int64
}

// Step records the effect of an action on one object.
type Step struct {
	Former, Present groupware.Object // Present is zero if the object is deleted
	Outdated        bool             // it was changed again
}

var errTooLate = web.Refusal(storage.KindExists, "collection.too-late")

// UndoField returns the field "undo" for edits that have just been stored. about holds pairs of names and values.
func (q *Request) UndoField(in int64, edits []groupware.Edit, about ...string) string {
	field := url.Values{"in": {strconv.FormatInt(in, 10)}}
	for i := 0; i < len(about); i += 2 {
		field.Set(about[i], about[i+1])
	}

	for _, e := range edits {
		present, _ := q.User.Object(q.Context(), in, e.Name) // after an error, Undo is not offered
		field.Add("step", e.ETag+" "+present.ScheduleTag+" "+e.Name)
	}
	return field.Encode()
}

// ReadUndo returns the action that the field "undo" describes.
func (q *Request) ReadUndo() (*Undo, error) {
	u := &Undo{Field: q.Text("undo")}
	u.About, _ = url.ParseQuery(u.Field) // what is invalid is not found
	u.in, _ = strconv.ParseInt(u.About.Get("in"), 10, 64)
	for _, text := range u.About["step"] {
		step, err := q.readStep(u.in, text)
		if err != nil {
			return nil, err
		}
		u.Steps = append(u.Steps, step)
	}

	if u.Steps == nil {
		return nil, errTooLate
	}
	return u, nil
}

func (q *Request) readStep(in int64, text string) (s Step, err error) {
	before, rest, _ := strings.Cut(text, " ")
	after, name, _ := strings.Cut(rest, " ")
	if s.Former, err = q.User.Former(q.Context(), in, name, before); IsMissing(err) {
		return s, errTooLate
	} else if err != nil {
		return s, err
	}

	if s.Present, err = q.User.Object(q.Context(), in, name); err != nil && !IsMissing(err) {
		return s, err
	}
	if s.Outdated = s.Present.ScheduleTag != after; !s.Outdated && s.Present.ETag != after {
		s.Outdated, err = q.isInvitation(in, s.Present)
		return s, err
	}
	return s, nil
}

// isInvitation reports whether an event is a guest's copy. An organizer's event changes under the same schedule tag only
// by answers, which Undo keeps. A guest's copy also changes so when the organizer invites somebody else, for example.
func (q *Request) isInvitation(in int64, o groupware.Object) (bool, error) {
	c, err := q.User.Collection(q.Context(), in)
	event := groupware.Parsed(o)
	if err != nil || event == nil {
		return false, err
	}

	role, err := q.service.Roles(q.Context())(c, event.Main())
	return role.Guest, err
}

// OfferedUndo returns the action that has led to the page, or nil if there is none that can be undone.
func (q *Request) OfferedUndo() *Undo {
	u, err := q.ReadUndo()
	if err != nil || u.Steps[0].Outdated {
		return nil
	}
	return u
}

// Revert restores all objects of an action, or none. Answers to a meeting that have come in since are kept.
func (q *Request) Revert(u *Undo) error {
	var edits []groupware.Edit
	for _, s := range u.Steps {
		if s.Outdated {
			return errTooLate
		}
		edits = append(edits, groupware.Edit{Name: s.Former.Name, ETag: s.Present.ETag, Data: s.Former.Data, Restores: true})
	}
	return q.User.PutAll(q.Context(), u.in, edits)
}
