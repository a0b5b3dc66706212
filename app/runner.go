package app

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"net/http"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"trivet/app/monitor"
	"trivet/app/wire"
	"trivet/internal/app/workers"
)

const (
	// Time limits for a module's top-level code, independent of the per-event limits.
	startCPU  = 2 * time.Second
	startWall = 2 * time.Minute
	// restartPause is the delay before an application that failed to start is tried again.
	restartPause = 2 * time.Second
	// maxHead is the size limit in bytes of a frame, excluding its body.
	maxHead = 256 << 10
)

// Config holds a program and the resources that it may use.
type Config struct {
	Program    []byte // from [Pool.Build]
	Deployment int    // deployment number, for traces
	Variables  map[string]string
	Secrets    map[string]string // variables that are kept out of logs
	Bindings   []workers.Binding
	Limits     Limits
	ShowErrors bool // visitors see exceptions
	Workerd    bool // D1 bindings, headers and encodings behave as in workerd

	Database  Database
	D1        Database                                                        // serves D1 bindings if Workerd is set
	Split     func(ctx context.Context, script string) iter.Seq2[int, string] // into statements
	Send      func(ctx context.Context, from string, to []string, message []byte) error
	Files     http.Handler
	Cache     *Cache
	Transport http.RoundTripper // used by fetch
	Log       func(level, text string)
	Monitor   *monitor.Monitor
	// Storage runs an operation on a KV namespace or an R2 bucket. A get also returns the bytes.
	Storage func(ctx context.Context, store string, request json.RawMessage, body []byte) (
		json.RawMessage, *io.LimitedReader, error)
}

// Runner runs a program. It starts a child when it needs one.
type Runner struct {
	Config
	pool     *Pool
	redactor redactor
	slots    *semaphore.Weighted // limits concurrent events
	buffers  *semaphore.Weighted // limits the bytes that this process buffers for events

	mu                sync.Mutex
	current, draining *process
	failure           error // error of the last attempt to start the process
	failedAt          time.Time
	closed            bool
}

// NewRunner returns a runner for c. No child is started until the first event.
func (p *Pool) NewRunner(c Config) *Runner {
	return &Runner{Config: c, pool: p, redactor: newRedactor(c.Secrets),
		slots:   semaphore.NewWeighted(c.Limits.of(Requests)),
		buffers: semaphore.NewWeighted(c.Limits.of(ChildMemory))}
}

// Close makes the child exit after its last event. An event that arrives later is still served.
func (r *Runner) Close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closed = true
	if r.current != nil {
		r.current.retire()
	}
}

func (r *Runner) maxFrame() int64 { return r.Limits.of(Body) + maxHead }

// place assigns an event to the current child, starting a new child if necessary.
func (r *Runner) place(e *event) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.current != nil && r.current.add(e) {
		return nil
	}
	if time.Since(r.failedAt) < restartPause {
		return r.failure
	}
	if r.draining != nil && !r.closed {
		r.draining.kill(unavailable("its process was ended, because requests exceeded limits"))
	}
	p, err := r.pool.start(r)
	if err != nil {
		return err
	}
	r.current, r.draining = p, r.current
	if !p.add(e) {
		return cmp.Or(context.Cause(p.ctx), ErrUnavailable)
	}
	load := r.newEvent("start")
	load.cpuLimit.Value = max(load.cpuLimit.Value, int64(startCPU))
	if !p.add(load) {
		load.process = p
		load.end(ErrUnavailable)
	}
	go r.load(p, load)
	if r.closed {
		p.retire()
	}
	return nil
}

// load makes a new child evaluate the program.
func (r *Runner) load(p *process, e *event) {
	defer close(p.loaded)
	defer e.close()
	setup := wire.Setup{
		CPU: time.Duration(r.Limits.of(CPU)), StartCPU: time.Duration(e.cpuLimit.Value),
		JobCPU: time.Duration(r.Limits.jobCPU().Value),
		Memory: r.Limits.of(Memory), ChildMemory: r.Limits.of(ChildMemory),
		MaxFrame: r.maxFrame(), TooLarge: r.Limits.exceeded(Body).Error(),
		Variables: map[string]string{}, Bindings: r.Bindings, Workerd: r.Workerd,
	}
	maps.Copy(setup.Variables, r.Variables)
	maps.Copy(setup.Variables, r.Secrets)
	e.begin(wire.Frame{Op: wire.Load, Head: encode(setup), Body: r.Program}, startWall)
	answer, err := e.await(p.ctx)
	if err == nil {
		err = json.Unmarshal(answer.Head[:min(len(answer.Head), maxText)], &p.handlers)
	}
	if err != nil {
		p.loadErr = fmt.Errorf("the application failed to start: %w", err)
		r.mu.Lock()
		r.failure, r.failedAt = p.loadErr, time.Now()
		r.mu.Unlock()
		p.kill(p.loadErr)
	}
}

// Start starts the program and returns an error if it fails to load.
func (r *Runner) Start(ctx context.Context) error {
	if err := r.run(ctx, r.newEvent(""), wire.Frame{}); !errors.Is(err, ErrNoHandler) {
		return err
	}
	return nil
}

// Scheduled runs the application's scheduled handler and waits for it to finish.
func (r *Runner) Scheduled(ctx context.Context, cron string, at time.Time) error {
	head := encode(map[string]any{"cron": cron, "scheduledTime": at.UnixMilli()})
	return r.run(ctx, r.newEvent("scheduled "+cron), wire.Frame{Op: wire.Scheduled, Head: head})
}

func (r *Runner) run(ctx context.Context, e *event, f wire.Frame) error {
	defer e.close()
	e.cpuLimit = r.Limits.jobCPU()
	if err := e.start(ctx, f); err != nil {
		return err
	}
	if _, err := e.await(ctx); !errors.Is(err, errNoAnswer) {
		return err
	}
	return nil
}
