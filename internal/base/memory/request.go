package memory

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"
)

// Base is the estimate in bytes for an ordinary request, with its buffers and its compressor.
const Base = 1 << 20

// RequestTime is the least deadline for an HTTP request that calls [Reserve]. It leaves time for several
// waits, because net/http cancels a request, and later ones on its connection, at the read deadline.
const RequestTime = 10 * time.Minute

const (
	maxWait      = 90 * time.Second // lets several accounts overdraw the budget in turn
	maxAdmission = 25 * time.Second // less than the time for reading an HTTP request
	maxWaiting   = 256              // requests of an account, from which no further one is admitted
)

// ErrBusy means that a request has not got its memory in time.
var ErrBusy = errors.New("the server is busy with other large requests; try again in a moment")

// holding is the memory that a request has.
type holding struct {
	bytes     int64
	overdraws bool // it uses more, which is not counted
}

// request is an admitted request. The budget's mutex guards it.
type request struct {
	holding
	budget  *Budget
	account *account
	ended   bool
	stalled time.Duration // in writes to its client, during the current overdraft
}

type contextKey struct{}

// Admit waits until a request of an account can have n bytes, and returns the context for [Reserve]
// and [Scope], which serves one goroutine at a time. done frees all memory of the request.
//
// Admit never overdraws the budget, so the n bytes may be kept while a slow client is served. It
// counts at most an account's share.
func (b *Budget) Admit(ctx context.Context, accountID, n int64) (_ context.Context, done func(), _ error) {
	if b == nil {
		return ctx, func() {}, nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	a := cmp.Or(b.accounts[accountID], &account{})
	if len(a.waiting) >= maxWaiting {
		return ctx, nil, ErrBusy
	}
	a.requests++
	b.accounts[accountID] = a
	r := &request{budget: b, account: a}
	if err := b.await(ctx, &demand{request: r, bytes: min(n, b.share())}, maxAdmission); err != nil {
		r.end(accountID)
		return ctx, nil, err
	}
	return context.WithValue(ctx, contextKey{}, r), func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		r.end(accountID)
	}, nil
}

// Reserve waits until the request of ctx can have n more bytes, which it keeps to the end of the
// current [Scope] or of the request. It fails with [ErrBusy] or the error of ctx. Outside a request
// it does nothing.
func Reserve(ctx context.Context, n int64) error {
	r, _ := ctx.Value(contextKey{}).(*request)
	if r == nil || n <= 0 {
		return nil
	}
	r.budget.mu.Lock()
	defer r.budget.mu.Unlock()
	if r.overdraws || r.ended {
		return nil
	}
	return r.budget.await(ctx, &demand{request: r, bytes: n, mayOverdraw: true}, maxWait)
}

// Scope returns a function that frees whatever the request of ctx reserves from now on. The function
// may be called repeatedly, as in a loop.
func Scope(ctx context.Context) (free func()) {
	r, _ := ctx.Value(contextKey{}).(*request)
	if r == nil {
		return func() {}
	}
	r.budget.mu.Lock()
	defer r.budget.mu.Unlock()
	before := r.holding
	return func() {
		r.budget.mu.Lock()
		defer r.budget.mu.Unlock()
		r.shrink(before)
	}
}

// await waits until a demand is granted. It releases the mutex meanwhile.
func (b *Budget) await(ctx context.Context, d *demand, limit time.Duration) error {
	d.granted = make(chan struct{})
	b.enqueue(d)
	b.dispatch()
	if !d.waits() {
		return nil
	}
	b.mu.Unlock()
	select {
	case <-d.granted:
	case <-ctx.Done():
	case <-time.After(limit):
	}
	b.mu.Lock()
	if !d.waits() {
		return nil
	}
	b.dequeue(d)
	b.dispatch()
	return cmp.Or(ctx.Err(), ErrBusy)
}

func (d *demand) waits() bool { return slices.Contains(d.request.account.waiting, d) }

func (r *request) add(n int64) {
	r.bytes += n
	r.account.used += n
	r.budget.used += n
}

// shrink frees what the request has beyond an earlier holding.
func (r *request) shrink(to holding) {
	if r.holding == to {
		return
	}
	r.add(min(to.bytes-r.bytes, 0))
	if r.overdraws && !to.overdraws {
		r.overdraws = false
		r.stalled = 0
		r.budget.overdrawn = false
		r.budget.endTurn(r.account)
	}
	r.budget.dispatch()
}

func (r *request) end(accountID int64) {
	r.ended = true
	r.shrink(holding{})
	r.account.requests--
	if r.account.requests == 0 {
		delete(r.budget.accounts, accountID)
	}
}
