// Package automation runs webhooks and scheduled queries on a node, and provides their operations,
// notices and health check.
package automation

import (
	"time"

	"trivet/internal/base/work"
	"trivet/internal/feature/querymail"
	"trivet/internal/feature/webhook"
	"trivet/internal/mail/submit"
	"trivet/node/control"
	"trivet/node/outbound"
	"trivet/node/replica"
	"trivet/web/sql"
)

const maxQueries = 4 // that run at once

// Part is webhooks and scheduled queries on one node.
type Part struct {
	Webhooks  *webhook.Service
	Schedules *querymail.Service

	replica  *replica.Replica
	outbound *outbound.Sender
}

// New returns the part. submitter returns nil while the node starts.
func New(r *replica.Replica, out *outbound.Sender, submitter func() *submit.Service) *Part {
	p := &Part{replica: r, outbound: out}
	p.Webhooks = webhook.New(webhook.Config{Store: r.Store, Egress: r.Egress(), Now: r.Now, Notify: p.notifyOfHook,
		Memory: r.Memory})
	p.Schedules = &querymail.Service{Store: r.Store, Now: r.Now, Query: sql.RunSaved, Submitter: submitter,
		Language: p.language, Notify: p.notifyOfSchedule, NotifyOfReadings: p.notifyOfReadings}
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

// Jobs returns the part's background work. An account runs one query at a time.
func (p *Part) Jobs() []work.Job {
	store := p.replica.Store
	retry := work.Backoff{First: 10 * time.Second} // after work whose result could not be stored
	return []work.Job{{
		Name: "deliver a webhook", Effect: work.Resumed, Every: time.Second, Table: "webhook", Retry: retry,
		Wake:  store.Webhooks.Work.Changed(),
		Tasks: work.Each(store.Webhooks.Busy, func(h webhook.Hook) int64 { return h.ID }, p.Webhooks.Deliver),
	}, {
		Name: "run a scheduled query", Effect: work.Resumed, Every: time.Second, Table: "query_schedule", Retry: retry,
		Limit: maxQueries,
		Tasks: work.Grouped(p.Schedules.Due, func(s querymail.Schedule) int64 { return s.Account },
			p.Schedules.RunDue),
	}}
}
