package upgrade

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"zombiezen.com/go/sqlite"

	accountpart "trivet/internal/feature/account/part"
	"trivet/internal/feature/reach"
	"trivet/storage/engine"
)

// dataTrialLevel is the feature level of the first release without the faults whose traces affectedData seeks.
const dataTrialLevel = 18

// affectedData names the data that faults of earlier releases may have left wrong.
func (t *trial) affectedData(ctx context.Context) error {
	if t.level >= dataTrialLevel {
		return nil
	}

	var failed error
	for _, search := range []struct {
		find   finder
		format string
	}{
		{t.bans, "bans that now block logins over HTTP too: %s; if users or your proxy are there, use 'trivet ban remove'"},
		{t.selecting(sharedWithPassword), "shared mailboxes that may have a password: %s; unless one is a person's own, " +
			"run 'trivet account set ADDRESS --remove-password' after the upgrade"},
		{t.selecting("SELECT DISTINCT on_for FROM held_copy WHERE NOT virus AND NOT spare AND reader = 0 ORDER BY 1"),
			"mail is quarantined for: %s; look through it with 'trivet spam quarantine list' after the upgrade"},
		{t.unread, "nobody can read the mail for: %s; see 'trivet preview ADDRESS' after the upgrade"},
		{t.onlyOutside, "addresses of disabled accounts that lead only outside: %s; see 'trivet preview ADDRESS' after the upgrade"},
		{t.chainedRules, "accounts whose rules now also forward what a colleague's rule or script has sent them: %s; " +
			"ask their owners to check those rules"},
		{t.selecting(leaversWhoShare), "disabled accounts that own shared calendars or address books: %s; " +
			"after the upgrade, run 'trivet account offboard' before you remove them, " +
			"with --no-access and --no-forward unless the successor may read their mail and calendars"},
	} {
		names, err := search.find(ctx)
		t.name(search.format, names)
		failed = errors.Join(failed, err)
	}
	return errors.Join(failed, t.delegates(ctx))
}

const (
	sharedWithPassword = `SELECT address FROM account WHERE NOT disabled AND id IN (SELECT account_id FROM credential WHERE stored_key <> server_key)
		AND id IN (SELECT account_id FROM account_share UNION SELECT account_id FROM mail_delegate) ORDER BY 1`
	leaversWhoShare = `SELECT address FROM account WHERE disabled AND id IN (
		SELECT account_id FROM collection c JOIN collection_share ON collection_id = c.id) ORDER BY 1`
)

type finder func(context.Context) ([]string, error)

func (t *trial) selecting(query string) finder {
	return func(ctx context.Context) ([]string, error) {
		return engine.List(ctx, t.store.Core.(*engine.Engine), query, engine.FirstText)
	}
}

// name adds one line for all names, if there are any.
func (t *trial) name(format string, names []string) {
	if len(names) > 0 {
		t.lines = append(t.lines, fmt.Sprintf(format, strings.Join(names, ", ")))
	}
}

// bans lists the bans that an operator has set, or from whose networks somebody has logged in.
func (t *trial) bans(ctx context.Context) (networks []string, _ error) {
	all, err := t.store.Bans(ctx)
	for _, b := range all {
		used, failure := t.store.HasLoggedIn(ctx, b.Network)
		if err = cmp.Or(err, failure); used || b.Node == "" {
			networks = append(networks, b.Network.String())
		}
	}
	return networks, err
}

func (t *trial) unread(ctx context.Context) ([]string, error) { return reach.Unread(ctx, t.store) }

func (t *trial) onlyOutside(ctx context.Context) (addresses []string, _ error) {
	disabled, err := t.selecting("SELECT address FROM account WHERE disabled")(ctx)
	links, linksErr := reach.LinksTo(ctx, t.store, disabled...)
	for _, address := range reach.Names(links, disabled...) {
		to, failure := reach.Resolve(ctx, t.store, address)
		err = cmp.Or(err, failure)
		if mailboxes, remote := to.Destinations(); len(mailboxes) == 0 && len(remote) > 0 {
			addresses = append(addresses, address)
		}
	}
	return addresses, cmp.Or(err, linksErr)
}

// chainedRules lists the accounts that have a forwarding rule, and to which another account redirects.
func (t *trial) chainedRules(ctx context.Context) (addresses []string, _ error) {
	redirects, err := reach.Redirects(ctx, t.store)
	reached := map[string]bool{}
	for _, r := range redirects {
		to, failure := reach.Resolve(ctx, t.store, r.Target)
		err = cmp.Or(err, failure)
		mailboxes, _ := to.Destinations()
		for _, a := range mailboxes {
			reached[a.Address] = reached[a.Address] || a.Address != r.Account
		}
	}

	for _, r := range redirects {
		if r.ByRule && reached[r.Account] {
			addresses = append(addresses, r.Account)
		}
	}
	return slices.Compact(addresses), err
}

// delegates names who may send as an account but lacks its calendar, and for whom a new grant would open more.
func (t *trial) delegates(ctx context.Context) error {
	pairs, err := engine.List(ctx, t.store.Core.(*engine.Engine), `SELECT a.address, d.address FROM mail_delegate JOIN account a ON a.id = account_id
		JOIN account d ON d.id = delegate_id WHERE NOT calendar AND NOT a.disabled AND NOT d.disabled ORDER BY 1, 2`,
		func(st *sqlite.Stmt) [2]string { return [2]string{st.ColumnText(0), st.ColumnText(1)} })

	var whole, partial []string
	for _, pair := range pairs {
		withheld, failure := accountpart.Opens(ctx, t.store, accountpart.AccessRequest{Address: pair[0], Colleague: pair[1], Level: "edit"})
		if err = cmp.Or(err, failure); len(withheld) == 0 {
			whole = append(whole, pair[1]+" for "+pair[0])
		} else {
			partial = append(partial, pair[1]+" for "+pair[0])
		}
	}

	t.name("delegates without the calendar: %s; to add it, repeat 'trivet account access add' after the upgrade", whole)
	t.name("delegates without the calendar, and with only some folders: %s; 'trivet account access add' would open all, "+
		"so let the owner share one folder again in the webmail after the upgrade", partial)
	return err
}
