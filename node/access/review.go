package access

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"trivet/storage"
	"trivet/storage/collection"
)

// Leftover is a setting that a thief may have made, and that a lock-out leaves in effect: only the
// owner can tell it from their own.
type Leftover struct {
	Kind   string `json:"kind"`
	Name   string `json:"name"`
	Detail string `json:"detail,omitempty"`
}

func (l *lockout) review(ctx context.Context) (err error) {
	for _, find := range []func(context.Context) error{
		l.findForward, l.findRules, l.findAutomaticReply, l.findFolderShares, l.findDelegates,
		l.findCollectionShares, l.findFactors, l.findDevices, l.findDatabaseGrants, l.findSiteRoles,
		l.findAdministration, l.findFetching, l.findScript, l.findAutomation,
	} {
		err = errors.Join(err, find(ctx))
	}
	return err
}

func (l *lockout) found(kind, name, detail string) {
	l.result.Review = append(l.result.Review, Leftover{kind, name, detail})
}

func (l *lockout) findForward(ctx context.Context) error {
	forwards, err := l.Store.Forwards(ctx)
	for _, f := range forwards {
		if f.Address == l.account.Address {
			l.found("forward", strings.Join(f.Targets, ", "), "")
		}
	}
	return err
}

func (l *lockout) findFetching(ctx context.Context) error {
	sources, err := l.Store.Fetching.Sources(ctx, l.account.ID)
	for _, s := range sources {
		l.found("fetching", s.User, s.Server)
	}
	return err
}

func (l *lockout) findAutomation(ctx context.Context) error {
	hooks, hookErr := l.Store.Webhooks.List(ctx, l.account.ID)
	for _, h := range hooks {
		l.found("webhook", h.Name, h.Host())
	}
	schedules, err := l.Store.Schedules.List(ctx, l.account.ID)
	for _, s := range schedules {
		l.found("scheduled-query", s.Database+": "+s.Name, strings.Join(s.To, ", "))
	}
	return cmp.Or(hookErr, err)
}

// findRules lists all rules: thieves also file replies away, so that the owner does not see them.
func (l *lockout) findRules(ctx context.Context) error {
	rules, err := l.Store.Rules(ctx, l.account.ID)
	for i, r := range rules {
		var actions []string
		for _, a := range r.Then {
			actions = append(actions, strings.TrimSpace(string(a.Do)+" "+a.Value))
		}
		l.found("rule", cmp.Or(r.Name, "#"+strconv.Itoa(i+1)), strings.Join(actions, ", "))
	}
	return err
}

// findScript lists the active Sieve script, with the addresses that the account's scripts send to.
func (l *lockout) findScript(ctx context.Context) error {
	scripts, listErr := l.Store.Sieve.List(ctx, l.account.ID)
	recipients, err := l.Store.Sieve.Recipients(ctx, l.account.ID)
	for _, s := range scripts {
		if s.Active {
			l.found("sieve-script", s.Name, strings.Join(recipients, ", "))
		}
	}
	return cmp.Or(listErr, err)
}

func (l *lockout) findAutomaticReply(ctx context.Context) error {
	reply, err := l.Store.Vacation(ctx, l.account.ID)
	if reply.Text != "" {
		first, _, _ := strings.Cut(strings.TrimSpace(reply.Text), "\n")
		l.found("automatic-reply", reply.Subject, strings.TrimSpace(first))
	}
	return err
}

func (l *lockout) findFolderShares(ctx context.Context) error {
	folders, err := l.Store.Mailboxes(ctx, l.account.ID)
	for _, folder := range folders {
		grants, grantsErr := l.Store.Grants(ctx, folder.ID)
		for _, g := range grants {
			l.found("folder-share", folder.Name, g.Identifier+": "+string(g.Rights))
		}
		err = cmp.Or(err, grantsErr)
	}
	return err
}

func (l *lockout) findDelegates(ctx context.Context) error {
	delegates, err := l.Store.MailDelegates(ctx, l.account.ID)
	for _, d := range delegates {
		l.found("delegate", d.Address, "")
	}
	return err
}

func (l *lockout) findCollectionShares(ctx context.Context) error {
	all, err := l.Store.Collections.List(ctx, l.account.ID)
	for _, c := range all {
		if c.Access < collection.Manage {
			continue
		}
		shares, sharesErr := l.Store.Collections.Shares(ctx, c.ID)
		for _, s := range shares {
			if s.Grantee != l.account.Address {
				l.found("collection-share", c.Name(), s.Grantee+": "+s.Access.String())
			}
		}
		err = cmp.Or(err, sharesErr)
	}
	return err
}

func (l *lockout) findFactors(ctx context.Context) error {
	second, err := l.Store.SecondFactor(ctx, l.account.ID)
	for _, f := range second.Factors {
		l.found("second-factor", f.Name, f.Kind.String()+", "+f.Created.UTC().Format("2006-01-02"))
	}
	return err
}

func (l *lockout) findDevices(ctx context.Context) error {
	devices, err := l.Store.Devices(ctx)
	for _, d := range devices {
		if d.Account == l.account.Address {
			l.found("device", d.Network.String(), "")
		}
	}
	return err
}

// findDatabaseGrants lists the others' grants on the databases that the account could grant.
func (l *lockout) findDatabaseGrants(ctx context.Context) error {
	databases, err := l.Store.Databases(ctx, false)
	owns := storage.DatabaseGrant{Address: l.account.Address, Privilege: "own"}
	for _, d := range databases {
		if d.Owner != l.account.Address && !slices.Contains(d.Grants, owns) {
			continue
		}
		for _, g := range d.Grants {
			if g.Address != l.account.Address {
				l.found("database-grant", d.Name, g.Address+": "+g.Privilege)
			}
		}
	}
	return err
}

// findSiteRoles lists the roles on the sites that the account could deploy to or share.
func (l *lockout) findSiteRoles(ctx context.Context) error {
	catalogue, err := l.Store.Sites.Catalogue(ctx)
	if err != nil {
		return err
	}
	for _, site := range catalogue.Sites {
		if site.RoleOf(storage.Account{ID: l.account.ID}).Includes(storage.SiteDeployer) {
			for _, m := range site.Members {
				l.found("site-role", site.Name, m.Address+": "+string(m.Role))
			}
		}
	}
	return nil
}

// findAdministration names the roles with which a thief may have changed other accounts too.
func (l *lockout) findAdministration(ctx context.Context) error {
	domains, err := l.Store.AdministeredDomains(ctx, l.account.ID)
	if l.account.Admin {
		domains = []string{"*"}
	}
	for _, domain := range domains {
		l.found("administrator", domain, "")
	}
	return err
}
