package jmap

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"

	"trivet/internal/base/jsonstream"
	"trivet/internal/base/memory"
	"trivet/storage"
)

// Error is a method-level error or a SetError (RFC 8620 sections 3.6.2 and 5.3).
type Error struct {
	Type        string
	Description string
	Extra       Record // further properties, such as existingId
}

// Errors that need no details.
var (
	ErrNotFound        = Errorf("notFound", "there is no such record")
	ErrStateMismatch   = Errorf("stateMismatch", "the state has changed; fetch the changes first")
	ErrCannotCalculate = Errorf("cannotCalculateChanges",
		"the changes since this state are not known; fetch the records again")
	ErrAnchorNotFound = Errorf("anchorNotFound", "the anchor is not among the results")
)

// Errorf returns an error of a type.
func Errorf(kind, format string, args ...any) *Error {
	return &Error{Type: kind, Description: fmt.Sprintf(format, args...)}
}

// InvalidArguments returns the error of that name.
func InvalidArguments(format string, args ...any) *Error {
	return Errorf("invalidArguments", format, args...)
}

// InvalidProperties returns the SetError of that name.
func InvalidProperties(description string, properties ...string) *Error {
	return &Error{"invalidProperties", description, Record{"properties": List(properties)}}
}

func (e *Error) Error() string { return e.Type + ": " + e.Description }

// MarshalJSON writes the error as one object.
func (e *Error) MarshalJSON() ([]byte, error) {
	r := Record{"type": e.Type, "description": e.Description}
	maps.Copy(r, e.Extra)
	return jsonstream.Marshal(r)
}

// Problem is a request-level error (RFC 8620 section 3.6.1, RFC 7807).
type Problem struct {
	Type   string `json:"type"`
	Status int    `json:"status"`
	Detail string `json:"detail"`
	Limit  string `json:"limit,omitempty"`
}

func (p *Problem) Error() string { return p.Detail }

// HTTPError returns a problem that only its status describes.
func HTTPError(status int, detail string) *Problem {
	return &Problem{Type: "about:blank", Status: status, Detail: detail}
}

// RequestError returns a problem of one of JMAP's types, such as notJSON.
func RequestError(kind, detail string) *Problem {
	return &Problem{Type: "urn:ietf:params:jmap:error:" + kind, Status: http.StatusBadRequest,
		Detail: detail}
}

// LimitError returns the problem of an exceeded limit of the session.
func LimitError(status int, limit string, value int) *Problem {
	p := RequestError("limit", fmt.Sprintf("the request exceeds %s, which is %d", limit, value))
	p.Status, p.Limit = status, limit
	return p
}

// mapping is how a kind of storage error is reported at each level.
type mapping struct {
	status         int
	method, record string
}

var unavailable = mapping{http.StatusServiceUnavailable, "serverUnavailable", "serverUnavailable"}

var mappings = map[storage.Kind]mapping{
	storage.KindNotFound:    {http.StatusNotFound, "invalidArguments", "notFound"},
	storage.KindExists:      {http.StatusConflict, "invalidArguments", "invalidProperties"},
	storage.KindInvalid:     {http.StatusBadRequest, "invalidArguments", "invalidProperties"},
	storage.KindOverQuota:   {http.StatusInsufficientStorage, "forbidden", "overQuota"},
	storage.KindHasChildren: {http.StatusConflict, "invalidArguments", "mailboxHasChild"},
	storage.KindTooLarge:    {http.StatusRequestEntityTooLarge, "requestTooLarge", "tooLarge"},
	storage.KindDenied:      {http.StatusForbidden, "forbidden", "forbidden"},
	storage.KindLimited:     {http.StatusTooManyRequests, "serverUnavailable", "rateLimit"},
	storage.KindUnknown:     {http.StatusServiceUnavailable, "serverPartialFail", "serverPartialFail"},
	storage.KindUnavailable: unavailable,
	storage.KindDiskFull:    unavailable,
	storage.KindNoQuorum:    unavailable,
}

// classify returns the mapping of an error and its text for the client. It logs defects.
func (s *Server) classify(err error) (mapping, string) {
	if m, known := mappings[storage.KindOf(err)]; known {
		return m, err.Error()
	}
	if errors.Is(err, memory.ErrBusy) {
		return unavailable, err.Error()
	}
	if errors.Is(err, jsonstream.ErrTooManyValues) {
		return mappings[storage.KindTooLarge], err.Error()
	}
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return unavailable, "the request took too long; try again"
	}
	s.cfg.Logger.Error("JMAP request failed", "error", err)
	return mapping{http.StatusInternalServerError, "serverFail", "serverFail"},
		"internal error; the server's log has the cause"
}

// Problem converts any error to a request-level error.
func (s *Server) Problem(err error) *Problem {
	if p, ok := errors.AsType[*Problem](err); ok {
		return p
	}
	m, text := s.classify(err)
	return HTTPError(m.status, text)
}

func (s *Server) methodError(err error) *Error {
	if e, ok := errors.AsType[*Error](err); ok {
		return e
	}
	m, text := s.classify(err)
	return &Error{Type: m.method, Description: text}
}

// SetError converts any error to the SetError of a record.
func (c *Call) SetError(err error) *Error {
	if e, ok := errors.AsType[*Error](err); ok {
		return e
	}
	m, text := c.request.server.classify(err)
	return &Error{Type: m.record, Description: text}
}
