package automation

import (
	"slices"
	"strconv"
	"time"

	"trivet/internal/feature/webhook"
	"trivet/storage"
	"trivet/web"
)

const hooksPath = "/account/webhooks"

// hooksPage lists the visitor's hooks and adds one.
type hooksPage struct {
	*request
	Hooks     []webhook.Hook
	Databases []string // that the visitor may read
	Form      webhook.Request
}

// Events returns the mail events that can be chosen.
func (*hooksPage) Events() []string { return webhook.MailEvents }

// Chosen reports whether the form has an event.
func (p *hooksPage) Chosen(event string) bool { return slices.Contains(p.Form.Events, event) }

func (p *hooksPage) load() error {
	ctx, a := p.http.Context(), p.visit.Account
	all, err := p.cfg.Store.Databases(ctx, false)
	if err != nil {
		return err
	}
	for _, d := range all {
		if a.Admin || d.Owner == a.Address ||
			slices.ContainsFunc(d.Grants, func(g storage.DatabaseGrant) bool { return g.Address == a.Address }) {
			p.Databases = append(p.Databases, d.Name)
		}
	}
	p.Form.Database = p.http.URL.Query().Get("database")
	p.Hooks, err = p.cfg.Store.Webhooks.List(ctx, a.ID)
	return err
}

func (p *hooksPage) post() (string, error) {
	p.Form = webhook.Request{Name: p.text("name"), URL: p.text("url"), Database: p.text("database"),
		Tables: p.list("tables"), NoAttachments: p.text("no_attachments") != ""}
	p.Form.Events = p.http.PostForm["event"]
	secret, err := p.cfg.Webhooks.Add(p.http.Context(), p.visit.Account, p.Form)
	if err == nil {
		p.Secret = secret
	}
	return "", p.note("webhook.add", err)
}

// hookPage shows one hook with its log.
type hookPage struct {
	*request
	Hook  webhook.Hook
	Log   []webhook.Attempt
	First int64 // the number of the next event to be sent, or 0
}

// Due returns the time of the next attempt.
func (p *hookPage) Due() time.Time { return time.UnixMilli(p.Hook.Due) }

func (p *hookPage) load() (err error) {
	ctx, hooks := p.http.Context(), p.cfg.Store.Webhooks
	if p.Hook, err = hooks.Named(ctx, p.visit.Account.ID, p.http.PathValue("name")); err != nil {
		return err
	}
	if p.Log, err = hooks.Log(ctx, p.Hook.Key); err != nil {
		return err
	}
	backlog, err := hooks.Backlog(ctx, p.Hook.Key, 1)
	if len(backlog) > 0 {
		p.First = backlog[0].Number
	}
	return err
}

func (p *hookPage) post() (string, error) {
	ctx, service, here := p.http.Context(), p.cfg.Webhooks, hooksPath+"/"+p.Hook.Name
	event, _ := strconv.ParseInt(p.text("event"), 10, 64) // a test has none
	switch do := p.text("do"); do {
	case "test", "resend":
		return here, p.note("webhook."+do, service.Send(ctx, p.Hook, event))
	case "skip":
		return here, p.note("webhook.skip", service.Skip(ctx, p.Hook, event))
	case "pause", "resume", "save":
		change := webhook.Change{Key: p.Hook.Key, URL: p.text("url"), Pause: do == "pause", Resume: do == "resume"}
		if chosen := p.text("no_attachments") != ""; do == "save" && chosen != p.Hook.NoAttachments {
			change.NoAttachments = &chosen
		}
		return here, p.note("webhook.set", service.Change(ctx, change))
	case "rotate":
		secret, err := service.Rotate(ctx, p.Hook)
		if err == nil {
			p.Secret = secret
		}
		return "", p.note("webhook.rotate", err)
	case "remove":
		return hooksPath, p.note("webhook.remove", p.cfg.Store.Webhooks.Remove(ctx, p.Hook.Key))
	}
	return "", web.ErrNotFound
}
