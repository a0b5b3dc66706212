package reach

import (
	"cmp"
	"context"
	"slices"

	"zombiezen.com/go/sqlite"

	"trivet/storage"
	"trivet/storage/engine"
	"trivet/storage/mailbox"
)

// Shares tells who reads an account's inbox, by that account's address.
type Shares struct {
	Colleagues map[string][]string            // those that are not disabled
	unattended []string                       // sorted
	passedOn   map[string][]storage.Recipient // by the rules and scripts of those
}

// selectUnattended finds the accounts that nobody can log in to or is invited to, and that feed no program.
// Equal keys mean that there is no password.
const selectUnattended = `SELECT address FROM account a WHERE disabled OR NOT (
	EXISTS (SELECT 1 FROM credential WHERE account_id = a.id AND stored_key <> server_key)
	OR id IN (SELECT account_id FROM app_password UNION SELECT account_id FROM password_link UNION SELECT account_id FROM imported_password
		UNION SELECT account_id FROM identity_link UNION SELECT account_id FROM app_inbox UNION SELECT account_id FROM webhook)
	OR domain_id IN (SELECT domain_id FROM identity_source) AND id NOT IN (SELECT account_id FROM account_share)) ORDER BY 1`

// Unattended reports whether only colleagues can read an account's mail.
func (shares Shares) Unattended(address string) bool {
	_, found := slices.BinarySearch(shares.unattended, address)
	return found
}

// ReadShares returns those of all accounts.
func ReadShares(ctx context.Context, s *storage.Store) (Shares, error) {
	rows, err := engine.List(ctx, engineOf(s), `SELECT a.address, identifier FROM acl
		CROSS JOIN mailbox m ON m.id = mailbox_id CROSS JOIN account a ON a.id = m.account_id
		WHERE m.name = ? AND instr(rights, ?)
		AND (identifier = ? OR EXISTS (SELECT 1 FROM account WHERE address = identifier AND NOT disabled)) ORDER BY 1, 2`,
		func(st *sqlite.Stmt) [2]string { return [2]string{st.ColumnText(0), st.ColumnText(1)} },
		mailbox.Inbox, string(mailbox.RightRead), mailbox.Anyone)

	unattended, unattendedErr := engine.List(ctx, engineOf(s), selectUnattended, engine.FirstText)
	shares := Shares{Colleagues: map[string][]string{}, unattended: unattended}
	for _, row := range rows {
		shares.Colleagues[row[0]] = append(shares.Colleagues[row[0]], row[1])
	}

	if err = cmp.Or(err, unattendedErr); err == nil {
		shares.passedOn, err = shares.resolveRedirects(ctx, s)
	}
	return shares, err
}

// WithoutRedirects returns shares that count no rules and scripts, whose targets may be in any domain.
func (shares Shares) WithoutRedirects() Shares {
	shares.passedOn = nil
	return shares
}

// Readers returns who can read the mail for a resolved address: accounts here, and addresses elsewhere. For an
// unattended account, the targets of its rules and script count.
func (shares Shares) Readers(to storage.Recipient) (readers []string) {
	seen := map[string]bool{}
	for queue := []storage.Recipient{to}; len(queue) > 0; queue = queue[1:] {
		accounts, remote := queue[0].Destinations()
		readers = append(readers, remote...)
		if !queue[0].Local && queue[0].Shared != "" {
			readers = append(readers, queue[0].Shared)
		}

		for _, a := range accounts {
			readers = append(readers, shares.Colleagues[a.Address]...)
			if !shares.Unattended(a.Address) {
				readers = append(readers, a.Address)
			} else if !seen[a.Address] {
				seen[a.Address] = true
				queue = append(queue, shares.passedOn[a.Address]...)
			}
		}
	}

	slices.Sort(readers)
	return slices.Compact(readers)
}

// Unread returns the addresses that accept mail which nobody can read.
func Unread(ctx context.Context, s *storage.Store) (unread []string, _ error) {
	shares, err := ReadShares(ctx, s)
	links, linksErr := LinksTo(ctx, s, shares.unattended...)
	if err := cmp.Or(err, linksErr); err != nil {
		return nil, err
	}

	for _, address := range Names(links, shares.unattended...) {
		to, err := Resolve(ctx, s, address)
		if err != nil {
			return nil, err
		}
		if mailboxes, _ := to.Destinations(); len(mailboxes) > 0 && len(shares.Readers(to)) == 0 {
			unread = append(unread, address)
		}
	}
	return unread, nil
}

// Restricted returns the groups to which an account's forward leads, and to which not everybody may write.
// to is the account's resolved address.
func Restricted(to storage.Recipient) (groups []string) {
	for _, g := range to.Groups {
		if g.Senders != storage.SendersAnyone && to.Route.Find(g.Address).Behind == to.Route[0].Address {
			groups = append(groups, g.Address)
		}
	}
	return groups
}

// OnlyForwards reports whether an address is that of an account which keeps no copy of its mail.
func OnlyForwards(ctx context.Context, s *storage.Store, address string) (bool, error) {
	to, err := Resolve(ctx, s, address)
	own := to.Route.Find(address)
	return own.Account != 0 && !own.Keeps, err
}
