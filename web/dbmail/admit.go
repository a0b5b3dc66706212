package dbmail

import (
	"bytes"
	"errors"
	"io"
	"net/http"

	"trivet/internal/base/jsonstream"
	"trivet/internal/base/memory"
	"trivet/storage"
)

// admit receives the body of a request, and waits for the memory to decode it and compose its message.
func (a api) admit(r *http.Request, account int64) (done func(), _ error) {
	ctx, done, err := a.Memory.Admit(r.Context(), account, memory.Base+2*memory.BodySize(r, maxRequest))
	if err != nil {
		return nil, unreadable(err)
	}
	body, err := io.ReadAll(r.Body)
	if err == nil {
		err = jsonstream.Reserve(ctx, body)
	}
	if err == nil {
		err = memory.Reserve(ctx, 6*int64(len(body)))
	}
	if err != nil {
		done()
		return nil, unreadable(err)
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	return done, nil
}

// unreadable returns the refusal of a request whose body cannot be read or decoded.
func unreadable(err error) error {
	const op = "read the request"
	kind := storage.KindInvalid
	switch _, long := errors.AsType[*http.MaxBytesError](err); {
	case errors.Is(err, memory.ErrBusy):
		return &storage.Error{Op: op, Kind: storage.KindUnavailable, Err: err}
	case long, errors.Is(err, jsonstream.ErrTooManyValues):
		kind = storage.KindTooLarge
	}
	return &storage.Error{Op: op, Kind: kind, Err: err, Hint: "see /api/v1/mail/openapi.json"}
}
