package overlap

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestTasksRunInTurn(t *testing.T) {
	var order []int
	task := func(n int) Task {
		return func(context.Context) { order = append(order, n) }
	}
	Run(t.Context(), task(1), task(2), task(3))
	if !slices.Equal(order, []int{1, 2, 3}) {
		t.Errorf("the order is %v", order)
	}
}

func TestWaitsOverlap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wait := func(d time.Duration) Task {
			return func(ctx context.Context) {
				Waiting(ctx)
				time.Sleep(d)
			}
		}
		begun := time.Now()
		Run(t.Context(), func(context.Context) {}, wait(time.Second), wait(3*time.Second), wait(2*time.Second))
		if took := time.Since(begun); took != 3*time.Second {
			t.Errorf("the tasks took %v, want the time of the longest", took)
		}
	})
}

func TestPanicReachesTheCaller(t *testing.T) {
	defer func() {
		if cause, _ := recover().(string); !strings.HasPrefix(cause, "fault\n") {
			t.Errorf("the panic is %v", cause)
		}
	}()
	Run(t.Context(), Waiting, func(context.Context) { panic("fault") })
}
