package work

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync"
	"time"
)

const (
	pollInterval = 100 * time.Millisecond // between checks of whether running jobs may go on
	wakePause    = 10 * time.Millisecond  // at least, between two calls of a job that is woken
)

var defaultRetry = Backoff{First: time.Second, Max: 30 * time.Second}

// Worker runs jobs. Its functions are called often and concurrently, and must not block.
type Worker struct {
	Leads func() bool       // reports whether this node is the leader; nil: always
	Held  func(Effect) bool // reports whether jobs with an effect other than Internal must wait; nil: never
	Log   *slog.Logger      // nil: slog.Default
}

// Run runs the jobs until ctx ends, and then waits for them. It panics if one fails [Job.Check].
func (w Worker) Run(ctx context.Context, jobs ...Job) {
	var runners []*runner
	for _, job := range jobs {
		if err := job.Check(); err != nil {
			panic(err)
		}
		job.Retry = cmp.Or(job.Retry, defaultRetry)
		runners = append(runners, &runner{Job: job, worker: w, again: NewSignal()})
	}
	var running sync.WaitGroup
	defer running.Wait()
	for _, r := range runners {
		running.Go(func() { r.loop(ctx) })
	}
	for Sleep(ctx, pollInterval) {
		for _, r := range runners {
			r.currentTerm(ctx)
		}
	}
}

func (w Worker) allows(j Job) bool {
	if !j.EveryNode && w.Leads != nil && !w.Leads() {
		return false
	}
	return j.Effect == Internal || w.Held == nil || !w.Held(j.Effect)
}

// runner runs one job.
type runner struct {
	Job
	worker Worker
	again  Signal // ends the interval early

	mu      sync.Mutex
	term    context.Context // lasts as long as the job may run; nil while it may not
	endTerm context.CancelFunc
}

// currentTerm begins or ends a term as necessary. It returns nil if the job may not run.
func (r *runner) currentTerm(ctx context.Context) context.Context {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch allowed := r.worker.allows(r.Job); {
	case allowed && r.term == nil:
		r.term, r.endTerm = context.WithCancel(ctx)
	case !allowed && r.term != nil:
		r.endTerm()
		r.term = nil
	}
	return r.term
}

func (r *runner) loop(ctx context.Context) {
	run := r.Run
	if r.Tasks != nil {
		d := &dispatcher{runner: r, keys: map[any]*keyState{}}
		defer d.goroutines.Wait()
		run = d.dispatch
	}
	ticker := time.NewTicker(cmp.Or(r.Every, pollInterval))
	defer ticker.Stop()
	if r.Every == 0 {
		r.again.Send()
	}
	for failures := 0; r.wait(ctx, ticker.C); {
		term := r.currentTerm(ctx)
		if term == nil {
			continue
		}
		if r.fails(term, run) {
			failures++
			Sleep(term, r.Retry.After(failures))
			continue
		}
		failures = 0
		if r.Every == 0 {
			<-term.Done()
		} else if r.Wake != nil || r.Limit > 0 {
			Sleep(term, wakePause)
		}
	}
}

// wait waits until the job is due, and reports whether ctx is still alive.
func (r *runner) wait(ctx context.Context, tick <-chan time.Time) bool {
	select {
	case <-ctx.Done():
	case <-tick:
	case <-r.Wake:
	case <-r.again:
	}
	return ctx.Err() == nil
}

// fails calls run, and logs and reports a failure. An error after ctx has ended is no failure.
func (r *runner) fails(ctx context.Context, run func(context.Context) error, attributes ...any) bool {
	err := Recover(ctx, run)
	if err == nil || ctx.Err() != nil {
		return false
	}
	log := cmp.Or(r.worker.Log, slog.Default())
	log.Warn("cannot "+r.Name+"; will retry", append(attributes, "error", err)...)
	return true
}

// Recover calls run, and returns a panic as an error with its stack. The data that caused the panic
// is replicated and stays due, so it would otherwise crash each leader in turn.
func Recover(ctx context.Context, run func(context.Context) error) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("panic: %v\n%s", cause, debug.Stack())
		}
	}()
	return run(ctx)
}
