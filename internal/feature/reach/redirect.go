package reach

import (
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
