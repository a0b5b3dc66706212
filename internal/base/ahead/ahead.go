// Package ahead produces the values of a sequence while earlier ones are used.
package ahead

import (
	"context"
	"iter"

	"golang.org/x/sync/semaphore"
)

// Read runs values in a goroutine. Up to count values wait to be used, whose sizes add up to at most budget, or else
// one larger value. The goroutine ends with the loop, which also gets its panic.
func Read[T any](values iter.Seq[T], count, budget int, size func(T) int) iter.Seq[T] {
	weight := func(v T) int64 { return int64(min(size(v), budget)) } // or a large value would wait forever

	return func(yield func(T) bool) {
		ready := make(chan T, count)
		room := semaphore.NewWeighted(int64(budget))
		ctx, stop := context.WithCancel(context.Background())
		var panicked any

		go func() {
			defer close(ready)
			defer func() { panicked = recover() }()
			for v := range values {
				if room.Acquire(ctx, weight(v)) != nil {
					return
				}
				ready <- v
			}
		}()

		defer func() {
			stop()
			for range ready {
			}
			if panicked != nil {
				panic(panicked)
			}
		}()

		for v := range ready {
			if !yield(v) {
				return
			}
			room.Release(weight(v))
		}
	}
}
