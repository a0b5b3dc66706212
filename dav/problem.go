package dav

import (
	"errors"
	"io"
	"net/http"
	"net/url"

	"trivet/dav/wire"
	"trivet/groupware"
	"trivet/internal/base/memory"
	"trivet/storage"
	"trivet/storage/collection"
)

// problem is an error response to the client.
type problem struct {
	status    int
	condition wire.XML // the failed precondition, if it has a name
	text      string
}

func (p problem) Error() string { return p.text }

var (
	errLogin = problem{status: http.StatusUnauthorized,
		text: "log in with your address and your password, or an app password"}
	errNoTLS    = problem{status: http.StatusForbidden, text: "HTTPS is required"}
	errNotFound = problem{status: http.StatusNotFound, text: "not found"}
	errNoParent = problem{status: http.StatusConflict, text: "there is no such collection"}
	errMethod   = problem{status: http.StatusMethodNotAllowed, text: "method not allowed here"}
	errNoQuorum = problem{status: http.StatusServiceUnavailable,
		text: "this node is starting, or has no quorum; try again in a moment"}
)

func badRequest(text string) error { return problem{status: http.StatusBadRequest, text: text} }

func violates(condition, text string) error {
	return problem{http.StatusForbidden, wire.Tag(condition), text}
}

var problemsByKind = map[storage.Kind]problem{
	storage.KindNotFound:    {status: http.StatusNotFound},
	storage.KindExists:      {status: http.StatusMethodNotAllowed},
	storage.KindInvalid:     {status: http.StatusForbidden},
	storage.KindDenied:      {status: http.StatusForbidden, condition: "<D:need-privileges/>"},
	storage.KindTooLarge:    {status: http.StatusRequestEntityTooLarge},
	storage.KindLimited:     {status: http.StatusTooManyRequests},
	storage.KindUnavailable: {status: http.StatusServiceUnavailable},
	storage.KindUnknown:     {status: http.StatusServiceUnavailable},
	storage.KindNoQuorum:    {status: http.StatusServiceUnavailable},
	storage.KindOverQuota: {
		status: http.StatusInsufficientStorage, condition: "<D:quota-not-exceeded/>"},
	storage.KindDiskFull: {
		status: http.StatusInsufficientStorage, condition: "<D:sufficient-disk-space/>"},
}

var conditionsByCause = map[error]string{
	groupware.ErrSyntax:    "C:valid-calendar-data",
	groupware.ErrObject:    "C:valid-calendar-object-resource",
	groupware.ErrComponent: "C:supported-calendar-component",
	groupware.ErrAttendees: "C:max-attendees-per-instance",
	groupware.ErrOrganizer: "C:same-organizer-in-all-components",
	groupware.ErrInstances: "C:max-instances",
}

// writeProblem maps the error of a failed write to the precondition that it violates.
func writeProblem(target resource, err error) error {
	conflict, hasConflict := errors.AsType[groupware.UIDConflict](err)
	switch {
	case hasConflict:
		other := wire.Href(target.parent + url.PathEscape(conflict.Name))
		return problem{http.StatusConflict, wire.Tag(target.prefix()+"no-uid-conflict", other),
			err.Error()}
	case errors.Is(err, groupware.ErrChanged):
		return problem{status: http.StatusPreconditionFailed, text: err.Error()}
	case storage.KindOf(err) == storage.KindTooLarge:
		return violates(target.prefix()+"max-resource-size", err.Error())
	case errors.Is(err, groupware.ErrSyntax) && target.in.Kind == collection.Cards:
		return violates("CR:valid-address-data", err.Error())
	}
	for cause, condition := range conditionsByCause {
		if errors.Is(err, cause) {
			return violates(condition, err.Error())
		}
	}
	return err
}

func (r *request) refuse(err error) {
	if errors.Is(err, errNotFound) || storage.KindOf(err) == storage.KindNotFound {
		err = r.unlessStale(err)
	}
	if errors.Is(err, memory.ErrBusy) {
		err = problem{status: http.StatusServiceUnavailable, text: err.Error()}
	}
	p, known := errors.AsType[problem](err)
	if !known {
		p, known = problemsByKind[storage.KindOf(err)]
		p.text = err.Error()
	}
	if !known {
		p = problem{status: http.StatusInternalServerError, text: "internal error; see the log"}
		if r.ctx.Err() == nil {
			r.cfg.Logger.Error("DAV request failed", "method", r.Method, "error", err)
		}
	}
	h := r.w.Header()
	switch p.status {
	case http.StatusUnauthorized:
		h.Set("WWW-Authenticate", `Basic realm="Calendars and contacts", charset="UTF-8"`)
		r.challengeBearer("invalid_token")
	case http.StatusServiceUnavailable, http.StatusTooManyRequests:
		h.Set("Retry-After", "30")
	case http.StatusMethodNotAllowed:
		h.Set("Allow", "OPTIONS, PROPFIND, REPORT")
	}
	if p == errScope {
		r.challengeBearer("insufficient_scope")
	}
	if p.condition == "" {
		http.Error(r.w, p.text, p.status)
		return
	}
	// This fails only when the client has gone away.
	_ = r.document(p.status, "D:error", p.condition,
		wire.Tag("D:responsedescription", wire.Text(p.text)))
}

func (r *request) document(status int, root string, content ...wire.XML) error {
	r.w.Header().Set("Content-Type", wire.ContentType)
	r.w.WriteHeader(status)
	_, err := io.WriteString(r.w, wire.Document(root, content...))
	return err
}

// body parses the request's XML. It returns nil if the body is empty.
func (r *request) body() (*wire.Element, error) {
	const most = 500 // elements, besides the URLs of a multiget
	e, err := wire.Parse(http.MaxBytesReader(r.w.ResponseWriter, r.Body, MaxRequest), maxElements)
	if _, long := errors.AsType[*http.MaxBytesError](err); long ||
		e.Size()-len(e.All("D:href")) > most {
		return nil, problem{status: http.StatusRequestEntityTooLarge,
			text: "the request is too large; split it into smaller ones"}
	}
	if err != nil {
		return nil, badRequest(err.Error())
	}
	return e, nil
}
