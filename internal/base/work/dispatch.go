package work

import (
	"context"
	"sync"
	"time"
)

// dispatcher runs the tasks of one job.
type dispatcher struct {
	*runner
	goroutines sync.WaitGroup

	keysMu  sync.Mutex
	keys    map[any]*keyState
	running int
	queued  bool // a task is waiting because of the limit
}

type keyState struct {
	cancel   context.CancelFunc // nil unless the task is running
	failures int
	retry    time.Time
}

// dispatch starts the tasks that are due.
func (d *dispatcher) dispatch(ctx context.Context) error {
	d.keysMu.Lock() // also while listing, or a task that ends meanwhile would be repeated
	defer d.keysMu.Unlock()
	tasks, err := d.Tasks(ctx)
	if err != nil || ctx.Err() != nil {
		return err
	}
	d.queued = false
	listed := map[any]bool{}
	for _, t := range tasks {
		listed[t.Key] = true
		d.start(ctx, t)
	}
	for key, state := range d.keys {
		switch {
		case listed[key]:
		case state.cancel == nil:
			delete(d.keys, key)
		case d.CancelUnlisted:
			state.cancel()
		}
	}
	return nil
}

// start runs a task in a goroutine, unless the task has to wait.
func (d *dispatcher) start(ctx context.Context, t Task) {
	state := d.keys[t.Key]
	if state == nil {
		state = &keyState{}
		d.keys[t.Key] = state
	}
	if state.cancel != nil || time.Now().Before(state.retry) {
		return
	}
	if d.Limit > 0 && d.running == d.Limit {
		d.queued = true
		return
	}
	d.running++
	ctx, state.cancel = context.WithCancel(ctx)
	d.goroutines.Go(func() {
		failed := d.fails(ctx, t.Run, "key", t.Key)
		d.finish(state, failed)
	})
}

func (d *dispatcher) finish(state *keyState, failed bool) {
	d.keysMu.Lock()
	defer d.keysMu.Unlock()
	d.running--
	state.cancel()
	state.cancel = nil
	if failed {
		state.failures++
		state.retry = time.Now().Add(d.Retry.After(state.failures))
	} else {
		state.failures = 0
	}
	if d.queued {
		d.again.Send()
	}
}
