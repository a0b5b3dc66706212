package automation

import (
	"cmp"
	"context"
	"fmt"

	"trivet/internal/feature/querymail"
	"trivet/internal/feature/webhook"
	"trivet/node/health"
	"trivet/web"
)

func (p *Part) language(ctx context.Context, account int64) querymail.Language {
	reader := p.outbound.Reader(ctx, account)
	return querymail.Language{Tag: reader.Language, T: reader.T}
}

func (p *Part) notifyOfHook(ctx context.Context, h webhook.Hook) error {
	t := p.language(ctx, h.Account).T
	return p.notify(ctx, h.Address, h.Revision, t("webhook.notice", h.Name), t("webhook.problem-"+h.Notice),
		"/account/webhooks/"+h.Name)
}

func (p *Part) notifyOfSchedule(ctx context.Context, s querymail.Schedule) error {
	t := p.language(ctx, s.Account).T
	return p.notify(ctx, s.Address, s.Due, t("schedule.notice", s.Name), s.Problem, "/sql/"+s.Database+"/schedules")
}

// notify mails an account. A retry with the same arguments makes no second message.
func (p *Part) notify(ctx context.Context, to string, occasion int64, subject, text, path string) error {
	page, _ := p.replica.PageURL(path) // without pages there is no link
	return p.outbound.Notify(ctx, fmt.Sprintln(to, occasion, subject, text, path), to, subject, text+"\n\n"+page)
}

// Findings reports the web hooks and the schedules that have a problem, if there are any of either.
func (p *Part) Findings(ctx context.Context) []health.Finding {
	hooks, hookErr := p.replica.Store.Webhooks.List(ctx, 0)
	schedules, scheduleErr := p.replica.Store.Schedules.List(ctx, 0)
	failing, total := 0, len(hooks)+len(schedules)
	for _, h := range hooks {
		if h.Problem != "" || h.Dropped > 0 {
			failing++
		}
	}
	for _, s := range schedules {
		if s.Problem != "" {
			failing++
		}
	}
	f := health.Finding{Check: health.Say("automation"), Status: health.OK,
		Found: health.Say("automation-found", failing, total)}
	switch err := cmp.Or(hookErr, scheduleErr); {
	case err != nil:
		f.Status, f.Found = health.Fail, web.Verbatim(err.Error())
	case failing > 0:
		f.Status, f.Advice = health.Warn, health.Say("automation-advice")
	case total == 0:
		return nil
	}
	return []health.Finding{f}
}
