package collections

import (
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"trivet/groupware"
	"trivet/storage"
	"trivet/storage/collection"
	"trivet/web"
)

// Shown is a collection with its display title and colour.
type Shown struct {
	groupware.Collection
	Title string
	Color Color
}

// Own reports whether the visitor owns the collection.
func (s Shown) Own() bool { return s.Access == collection.Own }

// Default reports whether the collection is one of the visitor's default collections.
func (s Shown) Default() bool { return groupware.IsDefault(s.Collection) }

func show(v *web.Visit, c groupware.Collection, unused Color) Shown {
	s := Shown{c, c.Name(), unused}
	if value := c.Properties[collection.PropertyColor]; value != "" {
		s.Color = nearestColor(value)
	}
	if slug := groupware.DefaultSlug(c.Kind); c.Slug == slug && strings.EqualFold(s.Title, slug) {
		s.Title = v.T("collection.default-" + c.Kind.String())
	}
	if !s.Own() {
		s.Title += " (" + c.OwnerAddress + ")"
	}
	return s
}

// Request is a request to a calendar or contacts page.
type Request struct {
	*http.Request
	*web.Visit
	Writer      http.ResponseWriter
	User        *groupware.User
	Collections []Shown // collections that the visitor may read, their own first

	service *groupware.Service
}

// Handler returns a web handler that calls h with the visitor's collections of the given kinds.
func Handler(s *groupware.Service, h func(*Request) error, kinds ...collection.Kind) web.Handler {
	return func(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
		q := &Request{Request: r, Visit: v, Writer: w, User: s.For(v.Account), service: s}
		if err := q.list(kinds); err != nil {
			return err
		}
		// A truncated form must not be mistaken for one whose fields were cleared.
		if err := r.ParseForm(); err != nil {
			return &storage.Error{Op: "read the form", Kind: storage.KindInvalid, Err: err}
		}
		return worded(h(q))
	}
}

func (q *Request) list(kinds []collection.Kind) error {
	all, err := q.User.Collections(q.Context())
	q.Collections = nil
	for _, c := range all {
		if slices.Contains(kinds, c.Kind) {
			q.Collections = append(q.Collections, show(q.Visit, c, unusedColor(q.Collections)))
		}
	}
	return err
}

// Find returns the collection with the given ID if it has one of the kinds. An empty ID selects the
// default collection.
func (q *Request) Find(id string, kinds ...collection.Kind) (Shown, error) {
	for _, c := range q.Collections {
		if slices.Contains(kinds, c.Kind) &&
			(id == strconv.FormatInt(c.ID, 10) || id == "" && c.Default()) {
			return c, nil
		}
	}
	return Shown{}, web.ErrNotFound
}

// Text returns a form field, trimmed and with LF line endings.
func (q *Request) Text(field string) string {
	return strings.TrimSpace(strings.ReplaceAll(q.Form.Get(field), "\r\n", "\n"))
}

// Number returns a form field as an integer, or 0 if it is not one.
func (q *Request) Number(field string) int {
	n, _ := strconv.ParseInt(q.Text(field), 10, 32)
	return int(n)
}

// Redirect redirects to path if err is nil, and returns err.
func (q *Request) Redirect(path string, err error) error {
	if err == nil {
		http.Redirect(q.Writer, q.Request, path, http.StatusSeeOther)
	}
	return err
}

// Refuse returns the HTTP status and the message to show beside a form for err. An internal error
// is returned instead of shown.
func (q *Request) Refuse(err error) (status int, text string, _ error) {
	if err == nil || web.StatusOf(err) == http.StatusInternalServerError {
		return http.StatusOK, "", err
	}
	message, more := q.Wrong(worded(err))
	return web.StatusOf(err), strings.TrimSpace(message + " " + more), nil
}

// ErrChanged rejects a form that was based on an earlier version of an object.
var ErrChanged = web.Refusal(storage.KindExists, "collection.changed")

// Invalid returns a form error with the given translation key.
func Invalid(key string, args ...any) error {
	return web.Refusal(storage.KindInvalid, key, args...)
}

// IsMissing reports whether an error says that something does not exist.
func IsMissing(err error) bool {
	return err != nil && (errors.Is(err, web.ErrNotFound) || storage.KindOf(err) == storage.KindNotFound)
}

func worded(err error) error {
	if errors.Is(err, groupware.ErrChanged) {
		return ErrChanged
	}
	return err
}

// Line converts text to the form that a single-line input shows and submits.
func Line(text string) string { return strings.ReplaceAll(text, "\n", ", ") }
