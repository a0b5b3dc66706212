package upgrade

import (
	"context"
	"slices"

	"trivet/internal/feature/reach"
)

// ownMailLevel is the feature level of the first release whose rules forward the server's own mail.
const ownMailLevel = 19

// forwardingRules names the accounts whose rules or script will send more mail.
func (t *trial) forwardingRules(ctx context.Context) error {
	if t.level >= ownMailLevel {
		return nil
	}

	redirects, err := reach.Redirects(ctx, t.store)
	if err != nil {
		return err
	}

	// A script may compute its targets.
	accounts, err := t.selecting(`SELECT address FROM account WHERE id IN (SELECT account_id FROM sieve_script WHERE active)
		AND id IN (SELECT account_id FROM sieve_script WHERE instr(lower(source), 'redirect')) ORDER BY 1`)(ctx)
	if err != nil {
		return err
	}

	var names []string
	for _, r := range redirects {
		names = append(names, r.Account+" (to "+r.Target+")")
		accounts = slices.DeleteFunc(accounts, func(address string) bool { return address == r.Account })
	}

	t.name("rules and scripts that will now also forward forms, alerts, notices, bounces and automatic replies: %s; "+
		"ask their owners to check them", append(names, accounts...))
	return nil
}

// sendmail names the nodes on which programs have sent mail, as far as the traces go back.
func (t *trial) sendmail(ctx context.Context) error {
	if t.level >= ownMailLevel {
		return nil
	}

	nodes, err := t.selecting("SELECT DISTINCT node FROM trail WHERE via GLOB 'sendmail*' ORDER BY 1")(ctx)
	t.name("programs use sendmail on: %s; if it exits with 67 or 77, the recipients that were not refused will now "+
		"have the message, so a script must not send it to them again", nodes)
	return err
}
