package work

import (
	"context"
	"time"
)

// Backoff is a delay that doubles with each failure, from First up to Max. If Max is not above
// First, the delay is constant.
type Backoff struct {
	First, Max time.Duration
	Linear     bool // add First each time, in place of doubling
}

// After returns the delay after a number of failures in a row. It is never less than First.
func (b Backoff) After(failures int) time.Duration {
	delay := b.First
	for ; failures > 1 && delay < b.Max; failures-- {
		step := delay
		if b.Linear {
			step = b.First
		}
		delay += min(step, b.Max-delay)
	}
	return delay
}

// Sleep waits for d or until ctx ends, and reports whether ctx is still alive.
func Sleep(ctx context.Context, d time.Duration) bool { return Signal(nil).Wait(ctx, d) }

// Signal wakes one waiting goroutine, or the next that waits. It can be a [Job.Wake].
type Signal chan struct{}

// NewSignal returns a signal that has not been sent.
func NewSignal() Signal { return make(Signal, 1) }

// Send never blocks. Signals that nobody has received yet count as one.
func (s Signal) Send() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// Wait is like [Sleep], but also returns when the signal is sent.
func (s Signal) Wait(ctx context.Context, timeout time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-s:
	case <-time.After(timeout):
	}
	return ctx.Err() == nil
}
