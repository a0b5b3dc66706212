package collections

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"net/url"
	"strings"

	"trivet/storage"
	"trivet/web"
)

// Merge combines a posted form with what others have stored since the form was shown. The form's hidden field "shown"
// has a digest of each value that it began with.
type Merge struct {
	shown, stored url.Values
	// Conflicts lists the fields that both have changed.
	Conflicts []Conflict
}

// Conflict is a field's label and its stored value, as the visitor reads them.
type Conflict struct{ Label, Stored string }

// NewMerge returns a merge for the value of the field "shown".
func NewMerge(shown string) *Merge {
	digests, _ := url.ParseQuery(shown) // a field without a digest was empty
	return &Merge{shown: digests, stored: url.Values{}}
}

// MergeField gives typed the stored value, unless the visitor has changed the field. If somebody else has changed it
// too, and to another value, it records the conflict.
func MergeField[T any](m *Merge, name string, stored T, typed *T, conflict Conflict) {
	was, theirs, mine := m.shown.Get(name), digest(stored), digest(*typed)
	if theirs != "" {
		m.stored.Set(name, theirs)
	}

	switch {
	case mine == was:
		*typed = stored
	case theirs != was && theirs != mine:
		m.Conflicts = append(m.Conflicts, conflict)
	}
}

// BeganAs reports whether a field of the form was shown with a text.
func (m *Merge) BeganAs(name, text string) bool { return m.shown.Get(name) == digest(text) }

// digest identifies a value, whatever a browser does to the white space around it. It is empty for the zero value.
func digest[T any](value T) string {
	text := strings.TrimSpace(fmt.Sprint(value))
	if text == strings.TrimSpace(fmt.Sprint(*new(T))) {
		return ""
	}
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(strings.ReplaceAll(text, "\r\n", "\n"))))
}

// Shown returns the field "shown" for a form with the merged values. Saving that form overwrites the conflicts.
func (m *Merge) Shown() string { return m.stored.Encode() }

// Err returns a refusal that names the conflicts, or nil if there are none.
func (m *Merge) Err(v *web.Visit) error {
	if m.Conflicts == nil {
		return nil
	}

	var list []string
	for _, c := range m.Conflicts {
		list = append(list, v.T("collection.conflict-field", v.T(c.Label), cmp.Or(c.Stored, v.T("form.nothing"))))
	}
	return web.Refusal(storage.KindExists, "collection.conflict", strings.Join(list, "; "))
}

// ErrGone refuses the form of an object that was deleted meanwhile. The page shows it as that of a new object.
var ErrGone = web.Refusal(storage.KindExists, "collection.gone")
