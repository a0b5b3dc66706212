// Package polled provides deadlines without timers, which are too costly for short statements.
package polled

import (
	"context"
	"time"
)

// WithTimeout returns a context with a deadline, for callers that poll Err. Its Done channel is the
// parent's.
func WithTimeout(parent context.Context, timeout time.Duration) context.Context {
	return polledContext{parent, time.Now().Add(timeout)}
}

type polledContext struct {
	context.Context
	until time.Time
}

// Deadline implements [context.Context].
func (t polledContext) Deadline() (time.Time, bool) {
	if until, ok := t.Context.Deadline(); ok && until.Before(t.until) {
		return until, true
	}
	return t.until, true
}

// Err implements [context.Context].
func (t polledContext) Err() error {
	if err := t.Context.Err(); err != nil {
		return err
	}
	if time.Now().After(t.until) {
		return context.DeadlineExceeded
	}
	return nil
}
