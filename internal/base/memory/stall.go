package memory

import (
	"context"
	"net/http"
	"slices"
	"time"
)

// maxStall is the total time for which a request may wait for its client during an overdraft, before
// it must give way to other accounts.
const maxStall = 20 * time.Second

// Sending marks a write to the client of the request of ctx, until sent is called. If the request
// overdraws the budget, its client is slow and another account waits to overdraw, Sending calls abort,
// which must make the write fail.
func Sending(ctx context.Context, abort func()) (sent func()) {
	r, _ := ctx.Value(contextKey{}).(*request)
	if r == nil {
		return func() {}
	}
	b := r.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if !r.overdraws {
		return func() {}
	}
	began := time.Now()
	var check *time.Timer // nil after the write
	check = time.AfterFunc(maxStall-r.stalled, func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		switch {
		case check == nil:
		case r.blocksOthers():
			abort()
		default:
			check.Reset(time.Second)
		}
	})
	return func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		check.Stop()
		check = nil
		r.stalled += time.Since(began)
	}
}

// blocksOthers reports whether another account waits to overdraw the budget.
func (r *request) blocksOthers() bool {
	return slices.ContainsFunc(r.budget.turns, func(a *account) bool {
		return a != r.account && slices.ContainsFunc(a.waiting, func(d *demand) bool { return d.mayOverdraw })
	})
}

// Response returns a writer that marks each write to w with [Sending].
func Response(ctx context.Context, w http.ResponseWriter) http.ResponseWriter {
	return response{w, ctx}
}

type response struct {
	http.ResponseWriter
	ctx context.Context
}

func (w response) Write(p []byte) (int, error) {
	defer Sending(w.ctx, w.abort)()
	return w.ResponseWriter.Write(p)
}

func (w response) abort() {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now()) // otherwise the server's deadline applies
}

// Unwrap returns the original writer, for [http.ResponseController].
func (w response) Unwrap() http.ResponseWriter { return w.ResponseWriter }
