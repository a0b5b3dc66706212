package raft

import (
	"context"
	"sync/atomic"
	"time"
)

// A window has minWindow appends, and one more for each windowStep of the link's round trip.
const (
	minWindow  = 2
	maxWindow  = 16
	windowStep = 5 * time.Millisecond
)

// window limits the unanswered appends to one follower. Nearby, a small window makes entries share the
// follower's fsyncs. Over a distance, it would make them wait for earlier appends, even for empty ones.
//
// One goroutine may call sent, and another answered.
type window struct {
	unanswered atomic.Int64
	roundTrip  atomic.Int64 // the shortest so far, so that a slow disk does not count as distance
	freed      broadcaster
}

// sent counts an append, and waits until the next may be sent or ctx ends.
func (w *window) sent(ctx context.Context) {
	w.unanswered.Add(1)

	for {
		freed := w.freed.next()
		if w.unanswered.Load() < w.size() {
			return
		}

		select {
		case <-freed:
		case <-ctx.Done():
			return
		}
	}
}

// answered counts the response to an append.
func (w *window) answered(took time.Duration) {
	shortest := w.roundTrip.Load()
	if shortest == 0 || int64(took) < shortest {
		w.roundTrip.Store(int64(took))
	}

	w.unanswered.Add(-1)
	w.freed.wake()
}

func (w *window) size() int64 {
	return min(minWindow+w.roundTrip.Load()/int64(windowStep), maxWindow)
}
