package node

import (
	"context"
	"net/http"
	"strings"
	"time"

	"trivet/dav"
	"trivet/groupware"
	"trivet/internal/feature"
	"trivet/node/notify"
	"trivet/web"
)

func (n *Node) davServer() *dav.Server {
	return dav.New(dav.Config{
		Service: n.calendars.Service,
		Store:   n.Store,
		Logger:  n.Log,
		Memory:  n.Memory,
		Now:     n.Now,
		Auth:    n.authenticator.Load,
		Barrier: n.ReadBarrier,
		CutOff:  n.calendars.CutOff,
		Host:    n.LinkHost,
		Observe: n.calendars.Metrics.Request,
	})
}

// translate returns the text for key in the account's language, or in English if the preference
// cannot be read.
func (n *Node) translate(ctx context.Context, account int64, key string) string {
	return n.outbound.Reader(ctx, account).T(key)
}

// remind sends a calendar reminder by push or mail. It contains only the user's own text, so it
// needs no translation.
func (n *Node) remind(ctx context.Context, r groupware.Reminder) error {
	details := strings.TrimSpace(r.When + "\n" + r.Location)
	if !r.Mail {
		n.notifier.Notify(r.Account.ID, notify.Notification{
			Title: web.Verbatim(r.Title), Body: web.Verbatim(details), Tag: r.ID, TTL: time.Hour,
			Path: "/calendar",
		})
		return nil
	}

	return n.outbound.Notify(ctx, r.ID, r.Account.Address, r.Title+", "+r.When, r.Title+"\n"+details)
}

func (n *Node) davFeature() feature.Part {
	return feature.Part{
		Name:     "DAV",
		Handlers: func() map[string]http.Handler { return n.davServer().Handlers() },
		None:     feature.Operations | feature.Pages | feature.Findings | feature.Jobs,
	}
}
