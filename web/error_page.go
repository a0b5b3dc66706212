package web

import (
	"cmp"
	"errors"
	"net/http"
	"time"

	"trivet/internal/base/opening"
	"trivet/internal/storage/tier"
	"trivet/storage"
)

// problem holds the data of an error page.
type problem struct {
	Text   string
	Detail string
	Node   string // the error in English, if Detail is only a generic text
	Login  bool   // the session has ended
	Link   *linkedError
}

// linkedError is an error whose page links to where the visitor can go on.
type linkedError struct {
	error
	Path, Label string
}

func (e *linkedError) Unwrap() error { return e.error }

// WithLink adds a link to the page of an error. label is a key of the catalogue.
func WithLink(err error, path, label string) error { return &linkedError{err, path, label} }

// errorKinds maps each kind of storage error to an HTTP status and to the catalogue key "wrong.WORD".
var errorKinds = map[storage.Kind]struct {
	status int
	word   string
}{
	storage.KindNotFound: {http.StatusNotFound, "missing"}, storage.KindExists: {http.StatusConflict, "exists"}, storage.KindInvalid: {http.StatusBadRequest, "invalid"},
	storage.KindOverQuota: {http.StatusInsufficientStorage, "quota"}, storage.KindHasChildren: {http.StatusConflict, "children"},
	storage.KindTooLarge: {http.StatusRequestEntityTooLarge, "large"}, storage.KindUnavailable: {http.StatusServiceUnavailable, "unavailable"},
	storage.KindUnknown: {http.StatusServiceUnavailable, "unknown"}, storage.KindDiskFull: {http.StatusInsufficientStorage, "disk"},
	storage.KindNoQuorum: {http.StatusServiceUnavailable, "quorum"}, storage.KindDenied: {http.StatusForbidden, "denied"},
	storage.KindLimited: {http.StatusTooManyRequests, "limited"},
}

// keyOfKind returns the catalogue key of the text for all errors of a kind.
func keyOfKind(kind storage.Kind) string { return "wrong." + cmp.Or(errorKinds[kind].word, "internal") }

// statusTexts maps an HTTP status to the catalogue key of its explanation.
var statusTexts = map[int]string{
	http.StatusNotFound: "problem.not-found", http.StatusForbidden: "problem.forbidden", http.StatusUnauthorized: "problem.logged-out",
	http.StatusServiceUnavailable: "problem.unavailable", http.StatusRequestEntityTooLarge: "problem.too-large",
	http.StatusInternalServerError: "problem.internal",
}

// StatusOf returns the HTTP status for err, for a page that shows the error beside its form.
func StatusOf(err error) int {
	var typed *storage.Error
	if errors.As(err, &typed) && errorKinds[typed.Kind].status != 0 {
		return errorKinds[typed.Kind].status
	}
	return http.StatusInternalServerError
}

// fail renders an error page. Internal errors are logged and their details are not shown.
func (s *Shell) fail(w http.ResponseWriter, r *http.Request, v *Visit, err error) {
	if v == nil {
		v = &Visit{Language: languageOf(""), Zone: time.Local}
	}

	if question, asks := errors.AsType[*Question](err); asks {
		if err = s.showQuestion(w, r, v, question); err == nil {
			return
		}
	}
	if question, asks := errors.AsType[*opening.Question](err); asks {
		if err = s.askToOpen(w, r, v, question); err == nil {
			return
		}
	}

	status := http.StatusInternalServerError
	var p problem
	var typed *storage.Error
	var tooLarge *http.MaxBytesError

	switch {
	case errors.Is(err, errNoPage):
		status = http.StatusNotFound
	case errors.Is(err, errForbidden):
		status = http.StatusForbidden
	case errors.Is(err, errLoggedOut):
		status = http.StatusUnauthorized
		p.Login = true
	case errors.As(err, &tooLarge):
		status = http.StatusRequestEntityTooLarge
	case tier.IsLost(err):
		status = http.StatusServiceUnavailable
		p.Detail = v.T("tier.message-lost")
	case errors.As(err, new(tier.ReadError)):
		status = http.StatusServiceUnavailable
		p.Detail = v.T("tier.unavailable")
	case errors.As(err, &typed) && errorKinds[typed.Kind].status != 0:
		status = errorKinds[typed.Kind].status
		p.Detail, p.Node = v.Wrong(typed)
	}

	if status == http.StatusInternalServerError {
		s.log.Error("web page failed", "path", r.URL.Path, "error", err)
	}

	p.Link, _ = errors.AsType[*linkedError](err)
	p.Text = v.T(cmp.Or(statusTexts[status], "problem.refused"))
	if statusTexts[status] != "" && p.Detail == v.T(keyOfKind(storage.KindOf(err))) {
		p.Detail = "" // Text already describes the kind
	}
	if err := s.Render(w, r, v, View{Title: "problem.title", Page: s.pages.problem, Data: p, Status: status, Narrow: true}); err != nil {
		s.log.Error("cannot render the error page", "error", err)
		answer(w, http.StatusInternalServerError, "internal error")
	}
}
