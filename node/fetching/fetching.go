// Package fetching runs scheduled fetching on a node: it connects package fetch to the spam filter
// and the egress filter, and provides its operations, notices and health check.
package fetching

import (
	"context"
	"fmt"
	"slices"

	"trivet/internal/base/work"
	"trivet/internal/feature/fetch"
	"trivet/internal/feature/gate"
	"trivet/internal/mail/submit"
	"trivet/node/antispam"
	"trivet/node/health"
	"trivet/node/outbound"
	"trivet/node/replica"
	"trivet/storage"
	"trivet/web"
)

// Part is scheduled fetching on one node.
type Part struct {
	Service *fetch.Service

	replica   *replica.Replica
	spam      *antispam.Service
	outbound  *outbound.Sender
	submitter func() *submit.Service // returns nil while the node starts
}

// New returns the part. It fetches nothing until the jobs of [Part.Feature] run.
func New(
	r *replica.Replica, spam *antispam.Service, out *outbound.Sender, submitter func() *submit.Service,
) *Part {
	p := &Part{replica: r, spam: spam, outbound: out, submitter: submitter}
	imap := r.Egress()
	imap.Ports = []uint16{143, 993}
	p.Service = fetch.New(fetch.Config{
		Store: r.Store, Log: r.Log, Now: r.Now, Largest: func() int64 { return int64(r.Effective().MaxMessageSize) },
		Dial: imap.DialContext, Transport: r.Egress().Client().Transport,
		Prepare: p.prepare, Notify: p.notify, Key: r.Secret("fetch.key"), PageURL: r.PageURL,
	})
	return p
}

// Jobs returns the part's background work.
func (p *Part) Jobs() []work.Job {
	return []work.Job{p.Service.Job(func() bool { return p.submitter() != nil && p.replica.Room() == nil })}
}

func (p *Part) prepare(ctx context.Context, f submit.Fetched) ([]storage.Delivery, error) {
	f.Screen = p.screen
	return p.submitter().PrepareFetched(ctx, f)
}

// notify mails the problem of a source to its owner, in the owner's language.
func (p *Part) notify(ctx context.Context, s fetch.Source) error {
	t := p.outbound.Reader(ctx, s.Account).T
	page, _ := p.replica.PageURL("/mail/fetching") // without pages there is no link
	text := fmt.Sprintf("%s\n\n%s\n%s\n\n%s", t("fetch.problem-"+s.Problem), s.Server, s.Detail, page)
	return p.outbound.Notify(ctx, fmt.Sprint("fetch", s.ID, s.Checked), s.Address, t("fetch.notice", s.User), text)
}

// Findings reports each source that has a problem. There is no finding if nobody fetches.
func (p *Part) Findings(ctx context.Context) (all []health.Finding) {
	check := health.Say("fetch")
	sources, err := p.replica.Store.Fetching.All(ctx)
	if err != nil {
		return []health.Finding{{Check: check, Status: health.Fail, Found: web.Verbatim(err.Error())}}
	}

	total := len(sources)
	failing := slices.DeleteFunc(sources, func(s fetch.Source) bool { return s.Problem == "" || s.Disabled || s.Paused })
	found := health.Say("fetch-found", len(failing), total)
	if total > 0 && len(failing) == 0 {
		return []health.Finding{{Check: check, Status: health.OK, Found: found}}
	}

	for _, s := range failing {
		all = append(all, health.Finding{ID: fmt.Sprint("fetch ", s.ID), Check: check, Status: health.Warn,
			Found: found, Advice: health.Say("fetch-advice", s.Address)})
	}
	return all
}

// waiting lists the paused sources.
func (p *Part) waiting(ctx context.Context) (all []gate.Waiting, _ error) {
	sources, err := p.replica.Store.Fetching.All(ctx)
	for _, s := range sources {
		what := fmt.Sprintf("fetching from %s for %s", s.Server, s.Address)
		switch {
		case s.Paused && s.Problem == fetch.ProblemRestored:
			all = append(all, gate.UntilActivated("%s", what))
		case s.Paused:
			all = append(all, gate.Paused(what, fmt.Sprintf("trivet fetch set %s %d --paused=false", s.Address, s.ID)))
		}
	}
	return all, err
}
