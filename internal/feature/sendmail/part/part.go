// Package part declares the node's end of sendmail.
package part

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"trivet/internal/base/work"
	"trivet/internal/feature"
	"trivet/internal/feature/sendmail"
	"trivet/internal/mail/submit"
	"trivet/node/health"
	"trivet/node/replica"
	"trivet/web"
)

type entrance struct {
	server *sendmail.Server
	dir    string
	closed atomic.Value // why the socket is not open, or ""
}

// Feature declares sendmail.
func Feature(r *replica.Replica, submitter func() *submit.Service) feature.Part {
	e := &entrance{dir: string(r.Dir), server: &sendmail.Server{Store: r.Store, Submitter: submitter, Hostname: r.Hostname,
		Outside: func() string { return string(r.Effective().SendmailOutside) }}}
	e.server.Ready = func() error { return r.Raft.Ready() }
	m := &maildrop{pickup: sendmail.Pickup{Server: e.server, Maildrop: sendmail.MaildropOf(e.dir), Log: r.Log}}

	return feature.Part{
		Name: "sendmail",
		Jobs: func() []work.Job {
			return append(feature.Loop("take mail from sendmail", work.Internal, e.run)(), feature.Loop("empty the maildrop", work.Internal, m.run)()...)
		},
		Findings: []feature.Check{
			{Topic: health.Network, Scope: feature.Machine, Run: e.check},
			{Topic: health.Setup, Scope: feature.Machine, Run: m.check},
			{Topic: health.Setup, Scope: feature.Machine, Run: checkLink(r)},
		},
		None: feature.Operations | feature.Pages,
	}
}

// run keeps trying to open the socket. Any user can occupy it, which must not stop the node.
func (e *entrance) run(ctx context.Context) {
	for {
		l, err := sendmail.Listen(e.dir)
		if errors.Is(err, errors.ErrUnsupported) {
			return
		}
		if err == nil {
			e.closed.Store("")
			err = e.server.Serve(ctx, l)
		}

		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Second):
			e.closed.Store(err.Error())
		}
	}
}

func (e *entrance) check(context.Context) []health.Finding {
	why, _ := e.closed.Load().(string)
	if why == "" {
		return nil
	}
	return []health.Finding{{Check: health.Say("sendmail"), Status: health.Warn, Found: web.Verbatim(why), Advice: health.Say("sendmail-advice")}}
}
