package database

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// TestGather: a batch waits for the clients that the last ones had, and no longer.
func TestGather(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, Limits{})
		f.mu.Lock()
		f.committerRunning = true // nobody takes the jobs
		f.mu.Unlock()

		gathered := make(chan struct{})
		start := time.Now()
		go func() {
			defer close(gathered)
			f.gather(3, time.Hour)
		}()

		for n := range 3 {
			synctest.Wait()
			select {
			case <-gathered:
				t.Fatalf("%d jobs were enough", n)
			default:
			}

			if err := f.enqueue(&job{ctx: context.Background(), done: make(chan struct{})}); err != nil {
				t.Fatal(err)
			}
		}

		<-gathered
		f.gather(3, time.Hour) // they are there
		f.gather(4, time.Second)

		if waited := time.Since(start); waited != time.Second {
			t.Errorf("waited %v in all, want %v", waited, time.Second)
		}

		for range 3 {
			<-f.jobs
		}

		if f.gatherTarget != 0 {
			t.Errorf("%d jobs are still waited for", f.gatherTarget)
		}
	})
}
