package database

import (
	"context"
	"time"
)

const (
	// timeSlice is how long a statement in the background runs in one turn.
	timeSlice = time.Millisecond
	// sliceCalls is after how many calls of [progress] a statement looks at its turn. One that ends
	// before never waits.
	sliceCalls = 16
)

// Turn waits until work in the background may use the processor, or ctx ends.
type Turn func(ctx context.Context) (end func())

type turnKey struct{}

// SetBackground says how statements in the background get their turns.
func (e *Engine) SetBackground(turn Turn) { e.turn.Store(&turn) }

// Background returns a context whose statements run in turns, also where the leader runs them.
func (e *Engine) Background(ctx context.Context) context.Context {
	return context.WithValue(ctx, turnKey{}, e.turn.Load())
}

func turnOf(ctx context.Context) *Turn {
	turn, _ := ctx.Value(turnKey{}).(*Turn)
	return turn
}

// slicer cuts a statement into turns.
type slicer struct {
	calls int
	begun time.Time
	end   func() // nil: it has no turn
}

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
