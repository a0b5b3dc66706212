package automation

import (
	"cmp"
	"context"
	"fmt"

	"trivet/internal/base/work"
	"trivet/internal/feature/gate"
	gatestate "trivet/internal/feature/gate/state"
	schedulestate "trivet/internal/feature/querymail/state"
	hookstate "trivet/internal/feature/webhook/state"
	"trivet/node/health"
	"trivet/web"
)

// Findings reports each webhook and schedule that has a problem. The gate reports those that wait for it.
func (p *Part) Findings(ctx context.Context) (all []health.Finding) {
	check := health.Say("automation")
	hooks, hookErr := p.replica.Store.Webhooks.List(ctx, 0)
	schedules, scheduleErr := p.replica.Store.Schedules.List(ctx, 0)
	if err := cmp.Or(hookErr, scheduleErr); err != nil {
		return []health.Finding{{Check: check, Status: health.Fail, Found: web.Verbatim(err.Error())}}
	}

	var failing []string
	for _, h := range hooks {
		if h.Problem != "" && !h.AwaitsActivation || h.Dropped > 0 {
			failing = append(failing, describeHook(h))
		}
	}
	for _, s := range schedules {
		if s.Problem != "" && !s.AwaitsActivation() {
			failing = append(failing, describeSchedule(s))
		}
	}

	total := len(hooks) + len(schedules)
	found := health.Say("automation-found", len(failing), total)
	if total > 0 && len(failing) == 0 {
		return []health.Finding{{Check: check, Status: health.OK, Found: found}}
	}

	for _, name := range failing {
		all = append(all, health.Finding{ID: name, Check: check, Status: health.Warn, Found: found,
			Advice: health.Say("automation-advice", name)})
	}
	return all
}

func describeHook(h hookstate.Hook) string {
	return fmt.Sprintf("webhook %s of %s", h.Name, h.Address)
}

func describeSchedule(s schedulestate.Schedule) string {
	return fmt.Sprintf("scheduled query %q of %s in %s", s.Name, s.Address, s.Database)
}

func (p *Part) waitingHooks(ctx context.Context) (all []gate.Waiting, _ error) {
	hooks, err := p.replica.Store.Webhooks.List(ctx, 0)
	for _, h := range hooks {
		switch {
		case h.AwaitsActivation:
			all = append(all, gate.UntilActivated("%s", describeHook(h)))
		case h.Paused:
			all = append(all, gate.Paused(describeHook(h), fmt.Sprintf("trivet webhook set %s %s --paused=false", h.Address, h.Name)))
			continue
		}

		if h.Held > 0 {
			all = append(all, gate.UntilReleased("events for %s: %d", describeHook(h), h.Held))
		}
	}
	return all, err
}

func (p *Part) waitingSchedules(ctx context.Context) (all []gate.Waiting, _ error) {
	schedules, err := p.replica.Store.Schedules.List(ctx, 0)
	for _, s := range schedules {
		switch {
		case s.AwaitsActivation():
			all = append(all, gate.UntilActivated("%s", describeSchedule(s)))
		case s.Due == 0:
			all = append(all, gate.Paused(describeSchedule(s), "trivet schedule list"))
		}
	}
	return all, err
}

func (p *Part) resumeSchedules(ctx context.Context, _ gatestate.Decision) error {
	schedules, err := p.Schedules.Restored(ctx)
	if err != nil {
		return err
	}
	return work.All(ctx, schedules, p.Schedules.Resume)
}
