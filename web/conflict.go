package web

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"strings"

	"trivet/internal/storage/dispatch"
	"trivet/internal/storage/precondition"
	"trivet/storage"
	"trivet/web/internal/htmlform"
)

var errFormOutdated = Refusal(storage.KindExists, "form.outdated")

// guardEdits wraps a handler so that a form does not overwrite what has changed since it was shown.
// It renders the form's page again, and compares the form with its stamp. Saves of one form take turns.
func (s *Shell) guardEdits(h Handler) Handler {
	return func(w http.ResponseWriter, r *http.Request, v *Visit) error {
		if err := parseForm(r); err != nil {
			return err
		}

		seen, stamped := htmlform.ReadStamp(r.PostForm)
		if !stamped {
			return h(w, r, v)
		}

		unlock, err := s.saving.lock(r.Context(), s.formKeyOf(r, v, seen))
		if err != nil {
			return err
		}
		defer unlock()
		return s.saveAtomically(w, r, v, s.unlessChanged(seen, h))
	}
}

// maxConditionalSaves limits how often changes to other objects make a save start again. The next attempt
// still compares the form but sets no condition, so that nobody can keep others from saving. An operation
// that the form calls then sets its own.
const maxConditionalSaves = 10

// saveAtomically calls save until no related command has come between its reads and its first write.
func (s *Shell) saveAtomically(w http.ResponseWriter, r *http.Request, v *Visit, save Handler) error {
	for attempt := 0; s.applied != nil && attempt < maxConditionalSaves; attempt++ {
		answer := &recorder{header: w.Header().Clone()}
		outdated, err := dispatch.Attempt(r.Context(), s.applied(), func(ctx context.Context) error {
			return save(answer, r.WithContext(ctx), v)
		})
		if outdated {
			continue
		}

		if err == nil {
			answer.sendTo(w)
		}
		return err
	}
	return save(w, r, v)
}

// unlessChanged wraps a handler so that it gets the posted form merged with what others have changed
// since the stamp. If both have changed a field, it shows the conflict instead.
func (s *Shell) unlessChanged(seen htmlform.Stamp, h Handler) Handler {
	return func(w http.ResponseWriter, r *http.Request, v *Visit) error {
		page, err := s.currentPage(r, seen.Page)
		if err != nil {
			return err
		}

		form := page.Stamped(seen)
		if form == nil {
			return errFormOutdated
		}

		merged := r.Clone(r.Context()) // a repeated attempt starts from what was posted
		form.Merge(seen, merged.PostForm)
		changed := form.Conflicts(seen, merged.PostForm)
		if len(changed) == 0 {
			merged.Form = nil
			_ = merged.ParseForm() // only joins the query and PostForm
			return h(w, merged, v)
		}

		for _, field := range changed {
			field.Mark(v.T("form.changed-to", cmp.Or(field.Text(), v.T("form.nothing"))))
		}

		form.Warn(v.T("form.conflict"))
		form.KeepEdits(seen, r.PostForm)
		form.MarkTyped(r.PostForm)
		sendPage(w, r, page.Bytes(), http.StatusConflict)
		return nil
	}
}

// parseForm parses the body of a POST, whether it is URL-encoded or multipart. It ignores other
// methods.
func parseForm(r *http.Request) error {
	if r.Method != http.MethodPost {
		return nil
	}

	err := cmp.Or(r.ParseForm(), r.ParseMultipartForm(DefaultBody))
	if err == nil || errors.Is(err, http.ErrNotMultipart) {
		return nil
	}
	return &storage.Error{Op: "read the form", Kind: storage.KindInvalid, Err: err}
}

// currentPage returns a page as the sender of a form would get it now. The form must be posted to
// that page, or below it.
func (s *Shell) currentPage(r *http.Request, address string) (*htmlform.Page, error) {
	target, err := url.ParseRequestURI(address)
	if err != nil || !below(r.URL.Path, target.Path) {
		return nil, errFormOutdated
	}

	get, err := newGet(r, target)
	if err != nil {
		return nil, err
	}

	answer := &recorder{header: http.Header{}}
	s.mux.ServeHTTP(answer, get)
	if answer.status >= http.StatusInternalServerError {
		return nil, Refusal(storage.KindUnavailable, "wrong.unavailable")
	}
	return htmlform.Parse(answer.Bytes()), nil
}

// below reports whether a path is parent, or lies under it.
func below(path, parent string) bool { return path == parent || strings.HasPrefix(path, parent+"/") }

// newGet returns a request for target from the client of r.
func newGet(r *http.Request, target *url.URL) (*http.Request, error) {
	ctx, _ := precondition.With(r.Context(), 0) // renewing the session is not the form's write
	get, err := http.NewRequestWithContext(ctx, http.MethodGet, target.RequestURI(), http.NoBody)
	if err != nil {
		return nil, err
	}

	get.Host = r.Host
	get.TLS = r.TLS
	get.RemoteAddr = r.RemoteAddr
	get.Header = r.Header.Clone()
	get.Header.Del("Accept-Encoding")
	get.Header.Del("Content-Type")
	return get, nil
}

// recorder keeps a response in memory.
type recorder struct {
	bytes.Buffer
	header http.Header
	status int
}

func (r *recorder) Header() http.Header    { return r.header }
func (r *recorder) WriteHeader(status int) { r.status = status }

func (r *recorder) sendTo(w http.ResponseWriter) {
	maps.Copy(w.Header(), r.header)
	w.WriteHeader(cmp.Or(r.status, http.StatusOK))
	_, _ = r.WriteTo(w) // fails only when the client has gone away
}
