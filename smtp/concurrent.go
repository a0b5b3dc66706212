package smtp

import (
	"context"
	"fmt"
	"runtime/debug"
	"sync"
)

// lookupTask is a check that may wait for the DNS.
type lookupTask func(context.Context)

// runConcurrently returns when all tasks have. A panic of a task continues in the caller, whose session
// recovers from it.
func runConcurrently(ctx context.Context, tasks []lookupTask) {
	panics := make(chan string, len(tasks))
	var running sync.WaitGroup
	for _, task := range tasks {
		running.Go(func() {
			defer func() {
				if cause := recover(); cause != nil {
					panics <- fmt.Sprintf("%v\n\n%s", cause, debug.Stack())
				}
			}()
			task(ctx)
		})
	}
	running.Wait()

	if len(panics) > 0 {
		panic(<-panics)
	}
}
