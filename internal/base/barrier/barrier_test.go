package barrier

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// Callers who arrive during a call share the next one, which does not wait long for a slow first.
func TestCallersShareALaterCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g Group
		var calls atomic.Int64
		errFirst := errors.New("the result of the first call")
		ask := func(context.Context) error {
			number := calls.Add(1)
			time.Sleep(time.Second)
			if number == 1 {
				return errFirst
			}
			return nil
		}

		began := time.Now()
		var callers sync.WaitGroup
		callers.Go(func() { _ = g.Do(t.Context(), ask) })
		synctest.Wait()

		for range 15 {
			callers.Go(func() {
				if err := g.Do(t.Context(), ask); err != nil {
					t.Errorf("a later caller got %v, want nil", err)
				}
			})
		}
		callers.Wait()

		if took := time.Since(began); calls.Load() != 2 || took != time.Second+maxDelay {
			t.Errorf("%d calls in %v, want 2 in %v", calls.Load(), took, time.Second+maxDelay)
		}
	})
}

func TestCallEndsWithItsLastCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g Group
		var callers sync.WaitGroup
		hang := func(ctx context.Context) error {
			<-ctx.Done() // the bubble fails if this never returns
			return ctx.Err()
		}

		for _, limit := range []time.Duration{time.Second, 0, time.Second, time.Minute} {
			callers.Go(func() {
				ctx, cancel := context.WithTimeout(context.Background(), limit)
				defer cancel()

				if err := g.Do(ctx, hang); err != context.DeadlineExceeded {
					t.Errorf("the caller with a limit of %v got %v, want its own deadline", limit, err)
				}
			})
			synctest.Wait()
		}
		callers.Wait()
	})
}
