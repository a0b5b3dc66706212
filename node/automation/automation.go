// Package automation runs web hooks and scheduled queries on a node, and provides their operations,
// notices and health check.
package automation

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync"
	"time"

	"trivet/internal/feature/querymail"
	"trivet/internal/feature/webhook"
	"trivet/internal/mail/submit"
	"trivet/node/clock"
	"trivet/node/control"
	"trivet/node/outbound"
	"trivet/node/replica"
	"trivet/web/sql"
)

const (
	wakePause  = 10 * time.Millisecond // at least, between two searches for work
	errorPause = 10 * time.Second      // after work whose result could not be stored
	maxQueries = 4                     // that run at once
)

// Part is web hooks and scheduled queries on one node.
type Part struct {
	Webhooks  *webhook.Service
	Schedules *querymail.Service

	replica  *replica.Replica
	outbound *outbound.Sender
	running  sync.Map // has each task that is running as a key
	tasks    sync.WaitGroup
	queries  chan struct{}
}

// task names the deliveries of one hook, or the scheduled queries of one account.
type task struct {
	kind string
	id   int64
}

// New returns the part. submitter returns nil while the node starts.
func New(r *replica.Replica, out *outbound.Sender, submitter func() *submit.Service) *Part {
	p := &Part{replica: r, outbound: out, queries: make(chan struct{}, maxQueries)}
	p.Webhooks = webhook.New(webhook.Config{Store: r.Store, Egress: r.Egress(), Now: r.Now, Leads: r.Leads,
		Notify: p.notifyOfHook})
	p.Schedules = &querymail.Service{Store: r.Store, Now: r.Now, Query: sql.RunSaved, Submitter: submitter,
		Language: p.language, Notify: p.notifyOfSchedule}
	return p
}

// Operations returns the part's operations for the control socket.
func (p *Part) Operations() map[string]control.Operation {
	return control.Merge(AddHook.Bind(p.addHook), ListHooks.Bind(p.listHooks), SetHook.Bind(p.setHook),
		RotateHook.Bind(p.rotateHook), TestHook.Bind(p.testHook), HookLog.Bind(p.hookLog),
		ResendEvent.Bind(p.resendEvent), SkipEvent.Bind(p.skipEvent), RemoveHook.Bind(p.removeHook),
		SetSchedule.Bind(p.setSchedule), ListSchedules.Bind(p.listSchedules), RunSchedule.Bind(p.runSchedule),
		RemoveSchedule.Bind(p.removeSchedule))
}

// Run works while this node leads, until ctx ends.
func (p *Part) Run(ctx context.Context) {
	defer p.tasks.Wait()
	startQueries := p.replica.AsLeader(time.Second, p.startQueries)
	for clock.Sleep(ctx, wakePause) {
		work := p.replica.Store.Webhooks.Work.Changed()
		if p.replica.Leads() && p.Schedules.Submitter() != nil {
			p.startHooks(ctx)
			startQueries(ctx)
		}
		select {
		case <-ctx.Done():
		case <-work:
		case <-time.After(time.Second):
		}
	}
}

func (p *Part) startHooks(ctx context.Context) {
	hooks, err := p.replica.Store.Webhooks.Busy(ctx)
	p.logError(ctx, task{kind: "web hook"}, err)
	for _, h := range hooks {
		p.start(ctx, task{"web hook", h.ID}, func() error { return p.Webhooks.Deliver(ctx, h) })
	}
}

func (p *Part) startQueries(ctx context.Context) {
	due, err := p.replica.Store.Schedules.Due(ctx)
	p.logError(ctx, task{kind: "scheduled query"}, err)
	for _, first := range due {
		p.start(ctx, task{"scheduled query", first.Account}, func() (err error) {
			for _, s := range due {
				if s.Account == first.Account {
					err = errors.Join(err, p.runDue(ctx, s))
				}
			}
			return err
		})
	}
}

// runDue runs a scheduled query once fewer than maxQueries are running.
func (p *Part) runDue(ctx context.Context, s querymail.Schedule) error {
	p.queries <- struct{}{}
	defer func() { <-p.queries }()
	return p.Schedules.RunDue(ctx, s)
}

// start runs a task in its own goroutine, unless it is running.
func (p *Part) start(ctx context.Context, t task, do func() error) {
	if _, running := p.running.LoadOrStore(t, nil); running {
		return
	}
	p.tasks.Go(func() {
		defer p.running.Delete(t)
		if err := recovering(do); err != nil {
			p.logError(ctx, t, err)
			clock.Sleep(ctx, errorPause)
		}
	})
}

// recovering calls do, and returns a panic as an error. The message or query that caused it is
// replicated and stays due, so it would otherwise crash each leader in turn.
func recovering(do func() error) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("panic: %v\n%s", cause, debug.Stack())
		}
	}()
	return do()
}

func (p *Part) logError(ctx context.Context, t task, err error) {
	if err != nil && ctx.Err() == nil {
		p.replica.Log.Warn("a "+t.kind+" is delayed", "id", t.id, "error", err)
	}
}
