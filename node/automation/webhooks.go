package automation

import (
	"context"

	"trivet/internal/feature/webhook"
	"trivet/node/control"
)

// The operations on webhooks.
var (
	AddHook = control.Spec[newHook, Secret]{Name: "webhook.add", Args: "ADDRESS NAME URL",
		Summary: "Post an account's mail events or changed rows to a URL"}
	ListHooks = control.Spec[selection, []webhook.Hook]{Name: "webhook.list",
		Summary: "List webhooks with their backlogs and problems"}
	SetHook = control.Spec[hookChange, webhook.Hook]{Name: "webhook.set", Args: "ADDRESS NAME",
		Summary: "Pause or resume a webhook, or change its URL"}
	RotateHook = control.Spec[hookName, Secret]{Name: "webhook.rotate", Args: "ADDRESS NAME",
		Summary: "Make a new signing secret; the old one also signs for a day"}
	TestHook = control.Spec[hookName, webhook.Hook]{Name: "webhook.test", Args: "ADDRESS NAME",
		Summary: "Queue a test event"}
	HookLog = control.Spec[hookName, []webhook.Attempt]{Name: "webhook.log", Args: "ADDRESS NAME",
		Summary: "Show the last attempts of a webhook"}
	ResendEvent = control.Spec[hookEvent, webhook.Hook]{Name: "webhook.resend", Args: "ADDRESS NAME EVENT",
		Summary: "Send an event of the log again"}
	SkipEvent = control.Spec[hookEvent, webhook.Hook]{Name: "webhook.skip", Args: "ADDRESS NAME EVENT",
		Summary: "Give up the event that holds up the others"}
	RemoveHook = control.Spec[hookName, control.Removed]{Name: "webhook.remove", Args: "ADDRESS NAME",
		Summary: "Remove a webhook with its backlog and its log"}
)

type (
	newHook struct {
		Address string `json:"address"`
		webhook.Request
	}
	selection struct {
		Account string `json:"account" help:"list only this account's"`
	}
	hookName struct {
		Address string `json:"address"`
		Name    string `json:"name"`
	}
	hookChange struct {
		hookName
		URL    string `json:"url" help:"the new URL"`
		Paused *bool  `json:"paused" help:"keep events without sending them; with =false, resume"`

		NoAttachments *bool `json:"no_attachments" help:"leave out the content of attachments; with =false, send it"`
	}
	hookEvent struct {
		hookName
		Event int64 `json:"event"`
	}
)

// Secret is the signing secret of a webhook, which is shown only once.
type Secret struct {
	Secret string `json:"secret"`
}

// selected returns the ID of the selected account, or 0 for all.
func (p *Part) selected(ctx context.Context, in selection) (int64, error) {
	if in.Account == "" {
		return 0, nil
	}
	account, err := p.replica.Store.AccountByAddress(ctx, in.Account)
	return account.ID, err
}

func (p *Part) addHook(ctx context.Context, in newHook) (out Secret, _ error) {
	account, err := p.replica.Store.AccountByAddress(ctx, in.Address)
	if err == nil {
		out.Secret, err = p.Webhooks.Add(ctx, account, in.Request)
	}
	return out, err
}

func (p *Part) listHooks(ctx context.Context, in selection) ([]webhook.Hook, error) {
	account, err := p.selected(ctx, in)
	if err != nil {
		return nil, err
	}
	return p.replica.Store.Webhooks.List(ctx, account)
}

func (p *Part) findHook(ctx context.Context, in hookName) (webhook.Hook, error) {
	account, err := p.replica.Store.AccountByAddress(ctx, in.Address)
	if err != nil {
		return webhook.Hook{}, err
	}
	return p.replica.Store.Webhooks.Named(ctx, account.ID, in.Name)
}

// changeHook calls change with a hook, and returns the hook as it is afterwards.
func (p *Part) changeHook(ctx context.Context, in hookName, change func(webhook.Hook) error) (webhook.Hook, error) {
	h, err := p.findHook(ctx, in)
	if err == nil {
		err = change(h)
	}
	if err != nil {
		return webhook.Hook{}, err
	}
	return p.findHook(ctx, in)
}

func (p *Part) setHook(ctx context.Context, in hookChange) (webhook.Hook, error) {
	return p.changeHook(ctx, in.hookName, func(h webhook.Hook) error {
		return p.Webhooks.Change(ctx, webhook.Change{Key: h.Key, URL: in.URL, NoAttachments: in.NoAttachments,
			Pause: in.Paused != nil && *in.Paused, Resume: in.Paused != nil && !*in.Paused})
	})
}

func (p *Part) testHook(ctx context.Context, in hookName) (webhook.Hook, error) {
	return p.resendEvent(ctx, hookEvent{hookName: in})
}

func (p *Part) resendEvent(ctx context.Context, in hookEvent) (webhook.Hook, error) {
	return p.changeHook(ctx, in.hookName, func(h webhook.Hook) error { return p.Webhooks.Send(ctx, h, in.Event) })
}

func (p *Part) skipEvent(ctx context.Context, in hookEvent) (webhook.Hook, error) {
	return p.changeHook(ctx, in.hookName, func(h webhook.Hook) error { return p.Webhooks.Skip(ctx, h, in.Event) })
}

func (p *Part) rotateHook(ctx context.Context, in hookName) (out Secret, _ error) {
	h, err := p.findHook(ctx, in)
	if err == nil {
		out.Secret, err = p.Webhooks.Rotate(ctx, h)
	}
	return out, err
}

func (p *Part) hookLog(ctx context.Context, in hookName) ([]webhook.Attempt, error) {
	h, err := p.findHook(ctx, in)
	if err != nil {
		return nil, err
	}
	return p.replica.Store.Webhooks.Log(ctx, h.Key)
}

func (p *Part) removeHook(ctx context.Context, in hookName) (control.Removed, error) {
	h, err := p.findHook(ctx, in)
	if err == nil {
		err = p.replica.Store.Webhooks.Remove(ctx, h.Key)
	}
	return control.Removed{Removed: "the web hook " + in.Name}, err // the released JSON
}
