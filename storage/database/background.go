package database

import (
	"context"
	"time"
)

const (
	// timeSlice is how long a background statement runs before it yields.
	timeSlice = time.Millisecond
	// sliceCalls is the number of [progress] calls between checks of the time slice. Shorter
	// statements never wait.
	sliceCalls = 16
)

// Turn blocks until background work may use the CPU or ctx ends. The caller calls end when its time
// slice is over.
type Turn func(ctx context.Context) (end func())

type turnKey struct{}

// SetBackground sets the scheduler for background statements.
func (e *Engine) SetBackground(turn Turn) { e.scheduler.Store(&turn) }

// Background returns a context whose statements run in time slices at low priority, also when they
// are forwarded to the leader.
func (e *Engine) Background(ctx context.Context) context.Context {
	return context.WithValue(ctx, turnKey{}, e.scheduler.Load())
}

func turnOf(ctx context.Context) *Turn {
	turn, _ := ctx.Value(turnKey{}).(*Turn)
	return turn
}

// slicer divides a background statement into time slices.
type slicer struct {
	calls int
	begun time.Time
	end   func() // ends the current slice; nil between slices
}

// step is called while a statement runs. Once a background statement has used up its slice, step blocks
// until it gets the next.
func (s *slicer) step(ctx context.Context) {
	if s.calls++; s.calls%sliceCalls != 0 || s.end != nil && time.Since(s.begun) < timeSlice {
		return
	}

	if turn := turnOf(ctx); turn != nil {
		s.stop()
		s.end = (*turn)(ctx)
		s.begun = time.Now()
	}
}

func (s *slicer) stop() {
	if s.end != nil {
		s.end()
	}
	*s = slicer{}
}
