// Package await lets a test wait for a condition that it cannot be notified of, such as the
// state of another process. Code that only waits for timers is tested with testing/synctest.
package await

import (
	"errors"
	"time"
)

// timeout is long because a busy machine can stall a process for seconds.
const timeout = time.Minute

// T is the part of [testing.TB] that waiting needs.
type T interface {
	Helper()
	Fatalf(format string, args ...any)
}

// Success calls check until it returns nil. After a minute it fails the test with the last error.
func Success(t T, what string, check func() error) {
	t.Helper()
	for start := time.Now(); ; {
		waited := time.Since(start) // read first, so that a stall is followed by one more check
		err := check()
		if err == nil {
			return
		}
		if waited > timeout {
			t.Fatalf("waiting for %q timed out: %v", what, err)
		}
		time.Sleep(min(time.Millisecond+waited/20, 100*time.Millisecond))
	}
}

// True calls condition until it returns true. After a minute it fails the test.
func True(t T, what string, condition func() bool) {
	t.Helper()
	Success(t, what, func() error {
		if condition() {
			return nil
		}
		return errors.New("the condition is false")
	})
}
