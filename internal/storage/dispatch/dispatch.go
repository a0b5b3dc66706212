// Package dispatch runs the requests that read the state and then change it, so that none undoes another.
// node/DESIGN.md has the rules.
package dispatch

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"trivet/internal/storage/precondition"
	"trivet/storage/engine"
)

const (
	// retryTime limits the attempts of an edit. It is shorter than a command waits for its answer.
	retryTime = 45 * time.Second
	// maxQueueTime limits the wait for the turn, so that one slow edit cannot block the others.
	maxQueueTime = 10 * time.Second
	// starving is the number of failed retries after which an edit asks all other requests to yield.
	starving = 2
	// yieldTime is how long they then delay their writes.
	yieldTime = 500 * time.Millisecond
)

// ErrContended means that an edit has met a concurrent change in every attempt, and has stored nothing.
var ErrContended error = &engine.Error{
	Kind: engine.KindUnavailable,
	Err:  errors.New("the change was not stored, because other changes kept coming between"),
	Hint: "try again",
}

// Dispatcher runs the changing requests of one node. It is safe for concurrent use.
type Dispatcher struct {
	// AskToYield calls Yield on the other nodes. It must be set before the first request.
	AskToYield func(context.Context)

	barrier    func(context.Context) error
	applied    func() uint64
	turn       chan struct{} // full while an edit retries
	yieldUntil atomic.Pointer[time.Time]
}

// New returns a dispatcher. barrier waits until the node has all acknowledged writes, and applied returns
// a log index that the state and its caches include.
func New(barrier func(context.Context) error, applied func() uint64) *Dispatcher {
	return &Dispatcher{AskToYield: func(context.Context) {}, barrier: barrier, applied: applied, turn: make(chan struct{}, 1)}
}

// The keys of a request's context.
type (
	dispatcherKey struct{} // *Dispatcher
	turnKey       struct{} // set while the request has the turn
	guardedKey    struct{} // *atomic.Bool: the request's next write has a condition
)

// Begin catches up with the leader, and returns the context for a request. Without a leader the request
// still runs: it may turn out to write nothing, and a write reports the cause itself.
func (d *Dispatcher) Begin(ctx context.Context) context.Context {
	_ = d.barrier(ctx)
	return context.WithValue(ctx, dispatcherKey{}, d)
}

// Attempt calls edit once. Its first write is refused if a related command was applied after index;
// edit has then stored nothing, and outdated is true.
func Attempt(ctx context.Context, index uint64, edit func(context.Context) error) (outdated bool, err error) {
	guarded := new(atomic.Bool)
	guarded.Store(true)
	defer guarded.Store(false)

	ctx, basis := precondition.With(context.WithValue(ctx, guardedKey{}, guarded), index)
	err = edit(ctx)
	return basis.End(), err
}

// Edit calls edit until no related command has come between its reads and its first write, so edit must
// have no other effect before that write. A request that edits several values calls Edit for each.
func (d *Dispatcher) Edit(ctx context.Context, edit func(context.Context) error) error {
	if guarded, ok := ctx.Value(guardedKey{}).(*atomic.Bool); ok && guarded.Load() {
		return edit(ctx) // the caller has read the state too, and repeats the whole
	}
	if err := precondition.Write(ctx, func(uint64) error { return nil }); err != nil {
		return err // the caller's attempt is outdated, and must store nothing
	}

	outdated, err := Attempt(ctx, d.applied(), edit)
	if !outdated {
		return err
	}
	return d.retry(ctx, edit)
}

// retry repeats an outdated edit. A refused write has brought the node up to date.
func (d *Dispatcher) retry(ctx context.Context, edit func(context.Context) error) error {
	deadline := time.Now().Add(retryTime)
	ctx, release := d.takeTurn(ctx)
	defer release()

	for failed := 0; ctx.Err() == nil && time.Now().Before(deadline); failed++ {
		if failed >= starving {
			d.Yield()
			d.AskToYield(ctx)
			sleep(ctx, min(time.Duration(failed)*time.Millisecond, yieldTime/2)) // for the writes in flight
		}

		if outdated, err := Attempt(ctx, d.applied(), edit); !outdated {
			return err
		}
	}
	return ErrContended
}

// takeTurn queues the retries on this node, which would otherwise outdate each other.
func (d *Dispatcher) takeTurn(ctx context.Context) (_ context.Context, release func()) {
	release = func() {}
	if ctx.Value(turnKey{}) != nil {
		return ctx, release
	}

	select {
	case d.turn <- struct{}{}:
		release = func() { <-d.turn }
	case <-time.After(maxQueueTime):
	case <-ctx.Done():
	}
	return context.WithValue(ctx, turnKey{}, true), release
}

// Yield briefly delays the writes of this node's requests, except those that are being retried.
func (d *Dispatcher) Yield() { d.yieldUntil.Store(new(time.Now().Add(yieldTime))) }

// BeforeWrite must be called before each proposal to the log. It delays only the requests of a dispatcher.
func BeforeWrite(ctx context.Context) {
	if guarded, ok := ctx.Value(guardedKey{}).(*atomic.Bool); ok {
		guarded.Store(false)
	}

	d, dispatched := ctx.Value(dispatcherKey{}).(*Dispatcher)
	if !dispatched || ctx.Value(turnKey{}) != nil {
		return
	}
	if until := d.yieldUntil.Load(); until != nil {
		sleep(ctx, time.Until(*until))
	}
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
