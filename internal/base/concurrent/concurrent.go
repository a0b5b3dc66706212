// Package concurrent runs the parts of one request side by side, and has a map that goroutines share.
package concurrent

import (
	"fmt"
	"runtime/debug"
	"sync"
)

// Each calls do for all items concurrently, for the first on the caller's goroutine, and waits for them. A panic
// continues in the caller, so that it ends one session and not the process.
func Each[T any](items []T, do func(T)) {
	if len(items) == 0 {
		return
	}

	panics := make(chan string, len(items))
	run := func(item T) {
		defer func() {
			if cause := recover(); cause != nil {
				panics <- fmt.Sprintf("%v\n\n%s", cause, debug.Stack())
			}
		}()
		do(item)
	}

	var running sync.WaitGroup
	for _, item := range items[1:] {
		running.Go(func() { run(item) })
	}
	run(items[0])
	running.Wait()

	if len(panics) > 0 {
		panic(<-panics)
	}
}
