package automation

import (
	"context"
	"fmt"

	"trivet/internal/feature/querymail"
	"trivet/internal/feature/webhook"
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

func (p *Part) notifyOfReadings(ctx context.Context, s querymail.Schedule) error {
	t := p.language(ctx, s.Account).T
	return p.notify(ctx, s.Address, 0, t("schedule.readings", s.Name), t("schedule.readings-about"), "/sql/"+s.Database)
}

// notify mails an account. A retry with the same arguments makes no second message.
func (p *Part) notify(ctx context.Context, to string, occasion int64, subject, text, path string) error {
	page, _ := p.replica.PageURL(path) // without pages there is no link
	return p.outbound.Notify(ctx, fmt.Sprintln(to, occasion, subject, text, path), to, subject, text+"\n\n"+page)
}
