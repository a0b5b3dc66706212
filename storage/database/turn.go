package database

import (
	"context"
	"slices"
	"sync"
	"time"
)

// turnLock is the lock by which transactions share one connection.
//
// It is granted in order of arrival, except that a transaction may keep precedence for a moment
// between its statements, to save being parked. The zero value is unlocked. It is safe for concurrent use, and
// need not be released by the goroutine that acquired it.
type turnLock struct {
	mu     sync.Mutex // guards all fields
	busy   bool
	keeper *sharedTx // has precedence until the time until; may be nil
	until  time.Time
	since  time.Time // when the turn last changed hands
	queue  []chan struct{}
	timer  *time.Timer // ends the precedence
}

// TryAcquire takes the turn if that needs no waiting. tx may be nil.
func (t *turnLock) TryAcquire(tx *sharedTx) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.take(tx)
}

// take is TryAcquire for a caller that holds mu.
func (t *turnLock) take(tx *sharedTx) bool {
	if t.busy {
		return false
	}

	if tx == nil || tx != t.keeper {
		now := time.Now()
		if len(t.queue) > 0 || t.keeper != nil && now.Before(t.until) {
			return false
		}
		t.since = now
	}

	t.busy = true
	return true
}

// Acquire waits for the turn. tx may be nil.
func (t *turnLock) Acquire(ctx context.Context, tx *sharedTx) error {
	t.mu.Lock()
	if t.take(tx) {
		t.mu.Unlock()
		return nil
	}

	granted := make(chan struct{})
	t.queue = append(t.queue, granted)
	if len(t.queue) == 1 {
		t.dispatch()
	}
	t.mu.Unlock()

	select {
	case <-granted:
		return nil
	case <-ctx.Done():
	}

	t.mu.Lock()
	defer t.mu.Unlock()

	if i := slices.Index(t.queue, granted); i >= 0 {
		t.queue = slices.Delete(t.queue, i, i+1)
		return ctx.Err()
	}
	return nil // it was granted meanwhile
}

// Release gives up the turn. keeper, if not nil, has precedence for the time grace, unless it has
// had the turn for longer than slice while others wait.
func (t *turnLock) Release(keeper *sharedTx, grace, slice time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()

	now := time.Now()
	if len(t.queue) > 0 && now.Sub(t.since) > slice {
		keeper = nil
	}

	t.busy = false
	t.keeper = keeper
	t.until = now.Add(grace)
	t.dispatch()
}

// Waiting returns how many wait for the turn.
func (t *turnLock) Waiting() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.queue)
}

// dispatch grants the turn to the first waiter, now or when the precedence ends. The caller holds mu.
func (t *turnLock) dispatch() {
	if t.busy || len(t.queue) == 0 {
		return
	}

	now := time.Now()
	switch wait := t.until.Sub(now); {
	case t.keeper == nil || wait <= 0:
		t.busy = true
		t.keeper = nil
		t.since = now
		close(t.queue[0])
		t.queue = t.queue[1:]
	case t.timer != nil:
		t.timer.Reset(wait)
	default:
		t.timer = time.AfterFunc(wait, func() {
			t.mu.Lock()
			defer t.mu.Unlock()
			t.dispatch()
		})
	}
}
