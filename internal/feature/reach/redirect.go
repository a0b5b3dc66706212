package reach

import (
	"cmp"
	"context"

	"zombiezen.com/go/sqlite"

	"trivet/storage"
	"trivet/storage/engine"
)

// Redirect is an address to which an account's rules or its active script send mail.
type Redirect struct{ Account, Target string }

// Redirects returns those of all accounts, sorted. It misses the addresses that a script computes.
func Redirects(ctx context.Context, s *storage.Store) ([]Redirect, error) {
	return engine.List(ctx, s.Core.(*engine.Engine), `SELECT a.address, target FROM (
		SELECT account_id, address AS target FROM sieve_recipient
		WHERE account_id IN (SELECT account_id FROM sieve_script WHERE active)
		UNION SELECT account_id, lower(trim(forward)) FROM mail_filter
		UNION SELECT account_id, lower(trim(t.value ->> 'value')) FROM mail_rules, json_tree(iif(json_valid(rules), rules, '[]')) t
		WHERE instr(rules, 'forward') AND iif(t.type = 'object', t.value ->> 'do', '') = 'forward')
		JOIN account a ON a.id = account_id WHERE target <> '' GROUP BY 1, 2 ORDER BY 1, 2`,
		func(st *sqlite.Stmt) Redirect { return Redirect{st.ColumnText(0), st.ColumnText(1)} })
}

// resolveRedirects returns where the rules and scripts of the unattended accounts send mail. Those of a disabled one
// skip outside addresses.
func (shares Shares) resolveRedirects(ctx context.Context, s *storage.Store) (map[string][]storage.Recipient, error) {
	if len(shares.unattended) == 0 {
		return nil, nil
	}

	all := map[string][]storage.Recipient{}
	redirects, err := Redirects(ctx, s)
	for _, r := range redirects {
		if !shares.Unattended(r.Account) {
			continue
		}

		from, fromErr := s.AccountByAddress(ctx, r.Account)
		to, err := Resolve(ctx, s, r.Target)
		if err := cmp.Or(fromErr, err); err != nil {
			return nil, err
		}

		switch accounts, _ := to.Destinations(); {
		case from.Disabled:
			to = storage.Recipient{Local: to.Local, Shared: to.Shared, Accounts: accounts}
		case !to.Local:
			to = storage.Recipient{Remote: []string{r.Target}}
		}
		all[r.Account] = append(all[r.Account], to)
	}
	return all, err
}
