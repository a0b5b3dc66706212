package jobs

import (
	"context"
	"errors"
	"sync"
	"time"

	"trivet/internal/base/priority"
	"trivet/internal/base/work"
	"trivet/internal/feature"
	"trivet/node/control"
	"trivet/storage"
	"trivet/web"
)

// Job is the status of a background task started from the web pages. It is kept in memory only; an
// interrupted job can be started again.
type Job struct {
	Subject string    `json:"subject,omitempty"` // the address or name that the job concerns
	Began   time.Time `json:"began,omitzero"`    // zero: no such job has run
	Ended   time.Time `json:"ended,omitzero"`    // zero: still running
	Done    int64     `json:"done"`              // progress, in the same unit as Of
	Of      int64     `json:"of"`                // total; 0: not known yet
	Error   string    `json:"error,omitempty"`   // why the job failed
	Result  any       `json:"result,omitempty"`
}

// Runner runs one job at a time, and remembers the last job of each kind.
type Runner struct {
	mu   sync.Mutex
	last map[string]*Job
	stop context.CancelCauseFunc // nil: no job is running
	next chan func(context.Context)
}

// NewRunner returns a runner whose jobs wait for [Runner.Run].
func NewRunner() *Runner {
	return &Runner{last: map[string]*Job{}, next: make(chan func(context.Context), 1)}
}

// processorShare gives a job a tenth of a processor while the node is busy.
const processorShare = 10

// Run executes jobs until ctx ends. It runs at low priority so that mail goes first.
func (r *Runner) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case do := <-r.next:
			do(priority.Background(ctx, processorShare))
		}
	}
}

// errStopped is the error of a job that a user has stopped.
var errStopped = errors.New("the job was stopped")

// Begin starts do as a job, or fails if another job is running. do may call reach at any time to
// report its progress.
func (r *Runner) Begin(
	kind, subject string, now func() time.Time, do func(
		ctx context.Context, reach func(done, of int64),
	) (any, error),
) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stop != nil {
		return &storage.Error{
			Op:   "begin",
			Kind: storage.KindLimited,
			Hint: "this node is busy with something long: wait until that is done, or stop it",
		}
	}
	stopped, stop := context.WithCancelCause(context.Background())
	started := &Job{Subject: subject, Began: now()}
	r.stop, r.last[kind] = stop, started
	r.next <- func(ctx context.Context) { // never blocks: no job is running
		defer context.AfterFunc(ctx, func() { stop(ctx.Err()) })()
		result, err := do(stopped, func(done, of int64) {
			r.mu.Lock()
			defer r.mu.Unlock()
			started.Done, started.Of = done, of
		})
		r.mu.Lock()
		defer r.mu.Unlock()
		started.Ended, started.Result = now(), result
		if err != nil {
			started.Error = web.PlainError(err)
			if errors.Is(context.Cause(stopped), errStopped) {
				started.Error = errStopped.Error()
			}
		}
		stop(nil)
		r.stop = nil
	}
	return nil
}

// Last returns the last job of a kind, or the zero Job.
func (r *Runner) Last(kind string) Job {
	r.mu.Lock()
	defer r.mu.Unlock()
	if last := r.last[kind]; last != nil {
		return *last
	}
	return Job{}
}

// Operations returns the operations that show the last job of a kind and stop the running job.
func (r *Runner) Operations() map[string]control.Operation {
	return map[string]control.Operation{
		"errand.show": control.Op(func(_ context.Context, in control.Named) (Job, error) {
			return r.Last(in.Name), nil
		}),
		"errand.stop": control.Op(r.stopJob),
	}
}

// stopJob stops the running job. If shown has the time at which a job began, it stops no other.
func (r *Runner) stopJob(_ context.Context, shown Job) (none control.Nothing, _ error) {
	r.mu.Lock()
	defer r.mu.Unlock()

	for _, job := range r.last {
		if job.Ended.IsZero() && (shown.Began.IsZero() || shown.Began.Equal(job.Began)) {
			r.stop(errStopped)
			return none, nil
		}
	}
	return none, web.Refusal(storage.KindNotFound, "admin.errand-ended")
}

// Feature declares the jobs that administrators start.
func (r *Runner) Feature() feature.Part {
	return feature.Part{
		Name:       "requested jobs",
		Operations: r.Operations(),
		Reads:      []string{"errand.show"},
		Changes:    []string{"errand.stop"},
		Repairs:    []string{"errand.stop"},
		Jobs:       feature.Loop("run a requested job", work.Internal, r.Run),
		None:       feature.Pages | feature.Findings,
	}
}
