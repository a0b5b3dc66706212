// Package dbmail runs package sqlmail on a node: its operations, health and unsubscribe links.
package dbmail

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"trivet/internal/feature/sqlmail"
	"trivet/internal/mail/submit"
	"trivet/node/health"
	"trivet/node/replica"
	"trivet/node/sites"
	"trivet/web"
	"trivet/web/release"
)

// Part is the node's part for the mail of databases.
type Part struct {
	Service *sqlmail.Service
	replica *replica.Replica
}

// New returns the part, and makes the forms of sites use it.
func New(r *replica.Replica, hosted *sites.Service, submitter func() *submit.Service) *Part {
	p := &Part{replica: r}
	p.Service = sites.NewOutbox(hosted, sqlmail.Config{Store: r.Store, Logger: r.Log, Now: r.Now,
		Submitter: submitter, UnsubscribeURL: p.unsubscribeURL, FormKey: r.Secret("sites.form-key")})
	return p
}

// Findings reports the databases whose mail needs attention.
func (p *Part) Findings(ctx context.Context) (all []health.Finding) {
	names, total, err := p.Service.Troubled(ctx)
	check := health.Say("dbmail")
	found := health.Say("fetch-found", len(names), total)

	switch {
	case err != nil:
		return []health.Finding{{Check: check, Status: health.Fail, Found: web.Verbatim(err.Error())}}
	case total > 0 && len(names) == 0:
		return []health.Finding{{Check: check, Status: health.OK, Found: found}}
	}

	for _, name := range names {
		all = append(all, health.Finding{ID: health.IDOf(check, name), Check: check, Status: health.Warn,
			Found: found, Advice: health.Say("dbmail-advice", name)})
	}
	return all
}

// unsubscribeURL returns a link to the page for leaving a group. In place of the group's address it has
// an account and a list on two lines.
func (p *Part) unsubscribeURL(ctx context.Context, s sqlmail.Suppression) (string, error) {
	links, err := p.replica.Links(ctx)
	if err != nil {
		return "", err
	}
	return p.replica.PageURL("/leave/" +
		links.Leave(release.Membership{List: fmt.Sprintf("%d\n%s", s.Account, s.List), Member: s.Address}))
}

// Lists returns the backend of that page. It passes the links of groups on.
func (p *Part) Lists(groups release.Lists) release.Lists { return lists{groups, p.Service} }

type lists struct {
	groups  release.Lists
	service *sqlmail.Service
}

func (l lists) List(ctx context.Context, m release.Membership) (string, error) {
	if _, list, ours := strings.Cut(m.List, "\n"); ours {
		return list, nil
	}
	return l.groups.List(ctx, m)
}

func (l lists) Leave(ctx context.Context, m release.Membership) error {
	number, list, ours := strings.Cut(m.List, "\n")
	if !ours {
		return l.groups.Leave(ctx, m)
	}
	account, err := strconv.ParseInt(number, 10, 64)
	if err != nil {
		return err
	}
	return l.service.SetSuppressed(ctx,
		sqlmail.Suppression{Account: account, Address: m.Member, List: list, Reason: "unsubscribe"}, true)
}
