package jmap

import (
	"context"
	"errors"
	"io"
	"mime"
	"net/http"
	"time"

	"github.com/klauspost/compress/gzhttp"
	"github.com/klauspost/compress/gzip"

	"trivet/internal/base/memory"
)

// stallTimeout limits one write of a response, so that a client that stops reading frees its memory.
const stallTimeout = 30 * time.Second

// withGzip leaves zstd out, whose encoder takes several times the memory.
var withGzip, _ = gzhttp.NewWrapper(gzhttp.EnableZstd(false), gzhttp.CompressionLevel(gzip.BestSpeed)) // valid options

// compressed compresses the responses of a route for clients that accept it. No other site can make
// a browser send the credentials, so their lengths reveal nothing.
func compressed(route Route) Route {
	return func(w http.ResponseWriter, r *http.Request, u *User) (err error) {
		withGzip(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { err = route(w, r, u) }))(w, r)
		return err
	}
}

func (s *Server) serveAPI(w http.ResponseWriter, r *http.Request, u *User) error {
	if kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); kind != "application/json" {
		return RequestError("notJSON", "the Content-Type must be application/json")
	}
	release, err := s.Count(u)
	if err != nil {
		return err
	}
	defer release()
	size := memory.BodySize(r, MaxSizeRequest)
	err = u.Receive(r.Context(), r.Body, size, func(ctx context.Context, body []byte) error {
		return s.Execute(ctx, u, body, nil, responseBody{ctx, memory.Response(ctx, w)})
	})
	if errors.Is(err, ErrBrokenOff) {
		panic(http.ErrAbortHandler)
	}
	return err
}

// responseBody writes JSON to a client that must keep reading.
type responseBody struct {
	ctx context.Context
	w   http.ResponseWriter
}

func (b responseBody) Write(p []byte) (int, error) {
	b.w.Header().Set("Content-Type", "application/json")
	// If the connection does not support deadlines, the HTTP server's apply.
	connection := http.NewResponseController(b.w)
	_ = connection.SetWriteDeadline(time.Now().Add(stallTimeout))
	end, _ := b.ctx.Deadline()
	defer connection.SetWriteDeadline(end) // HTTP/2 would reset the stream while the next method runs
	if err := b.ctx.Err(); err != nil {    // the new deadline may have replaced that of a revocation
		return 0, err
	}
	return b.w.Write(p)
}

// Count counts a request against maxConcurrentRequests until release is called.
func (s *Server) Count(u *User) (release func(), _ error) {
	if release = s.requests.Take(u.Account.ID, MaxConcurrentRequests); release == nil {
		return nil, LimitError(http.StatusTooManyRequests, "maxConcurrentRequests", MaxConcurrentRequests)
	}
	return release, nil
}

// Admit admits a request of the user to the node's memory budget, with n bytes more than is usual.
func (u *User) Admit(ctx context.Context, n int64) (_ context.Context, done func(), _ error) {
	return u.budget.Admit(ctx, u.Account.ID, memory.Base+n)
}

// Receive waits for the memory for a request of at most size bytes, reads it and passes it to serve.
func (u *User) Receive(ctx context.Context, r io.Reader, size int64, serve func(context.Context, []byte) error) error {
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	ctx, done, err := u.Admit(ctx, 2*size)
	if err != nil {
		return err
	}
	defer done()
	body, err := io.ReadAll(http.MaxBytesReader(nil, io.NopCloser(r), MaxSizeRequest))
	if _, large := errors.AsType[*http.MaxBytesError](err); large {
		return LimitError(http.StatusBadRequest, "maxSizeRequest", MaxSizeRequest)
	} else if err != nil {
		return RequestError("notJSON", "the request is incomplete")
	}
	return serve(ctx, body)
}
