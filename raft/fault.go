package raft

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"
)

// The range of the delay between retries.
const (
	retryFirst = 20 * time.Millisecond
	retryMax   = time.Second
)

// faults holds the current faults of this node, by component.
// It is safe for concurrent use. mu protects current and stuck.
type faults struct {
	logger *slog.Logger

	mu      sync.Mutex
	current map[string]error
	// stuck is closed while a fault blocks pending operations, so that their callers stop waiting.
	// A failed append blocks nothing: it returns an error.
	stuck chan struct{}
}

func newFaults(logger *slog.Logger) *faults {
	return &faults{logger: logger, current: map[string]error{}, stuck: make(chan struct{})}
}

// set records that part fails with err.
func (f *faults) set(part string, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()

	if f.current[part] == nil {
		f.logger.Error("node has a fault and refuses work", "part", part, "error", err)
	}
	if part != partAppend && !f.blocking() {
		close(f.stuck)
	}
	f.current[part] = err
}

// blocking reports whether a fault blocks pending operations. The caller holds mu.
func (f *faults) blocking() bool {
	for part := range f.current {
		if part != partAppend {
			return true
		}
	}
	return false
}

// clear records that part works again.
func (f *faults) clear(part string) {
	f.mu.Lock()
	defer f.mu.Unlock()

	if f.current[part] == nil {
		return
	}

	delete(f.current, part)
	if part != partAppend && !f.blocking() {
		f.stuck = make(chan struct{})
	}
	f.logger.Info("fault cleared", "part", part)
}

// get returns a current fault, or nil. Of several it always returns the same one.
func (f *faults) get() error {
	f.mu.Lock()
	defer f.mu.Unlock()

	if len(f.current) == 0 {
		return nil
	}

	part := slices.Min(slices.Collect(maps.Keys(f.current)))
	return &Error{Op: part, Kind: kindOf(f.current[part]), Cause: f.current[part]}
}

// has reports whether part has a fault.
func (f *faults) has(part string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.current[part] != nil
}

// watch returns a channel that is closed when a fault blocks pending operations.
func (f *faults) watch() <-chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.stuck
}

// backoff is an exponential delay from retryFirst to retryMax.
type backoff struct{ next time.Duration }

// wait sleeps for the next delay. It returns false if ctx is done.
func (b *backoff) wait(ctx context.Context) bool {
	timer := time.NewTimer(b.step())
	defer timer.Stop()

	select {
	case <-timer.C:
		return ctx.Err() == nil
	case <-ctx.Done():
		return false
	}
}

// step returns the next delay.
func (b *backoff) step() time.Duration {
	b.next = min(max(2*b.next, retryFirst), retryMax)
	return b.next
}
