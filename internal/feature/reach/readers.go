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

// Shares holds the colleagues who can log in and read an account's inbox, by that account's address.
type Shares map[string][]string

// ReadShares returns those of all accounts.
func ReadShares(ctx context.Context, s *storage.Store) (Shares, error) {
	rows, err := engine.List(ctx, engineOf(s), `SELECT a.address, identifier FROM acl
		CROSS JOIN mailbox m ON m.id = mailbox_id CROSS JOIN account a ON a.id = m.account_id
		WHERE m.name = ? AND instr(rights, ?)
		AND (identifier = ? OR EXISTS (SELECT 1 FROM account WHERE address = identifier AND NOT disabled)) ORDER BY 1, 2`,
		func(st *sqlite.Stmt) [2]string { return [2]string{st.ColumnText(0), st.ColumnText(1)} },
		mailbox.Inbox, string(mailbox.RightRead), mailbox.Anyone)

	shares := Shares{}
	for _, row := range rows {
		shares[row[0]] = append(shares[row[0]], row[1])
	}
	return shares, err
}

// Readers returns who can read the mail for a resolved address: accounts here, and addresses elsewhere.
func (shares Shares) Readers(to storage.Recipient) []string {
	accounts, readers := to.Destinations()
	if !to.Local && to.Shared != "" {
		readers = append(readers, to.Shared)
	}

	for _, a := range accounts {
		readers = append(readers, shares[a.Address]...)
		if !a.Disabled {
			readers = append(readers, a.Address)
		}
	}

	slices.Sort(readers)
	return slices.Compact(readers)
}

// Unread returns the addresses that accept mail which nobody can read.
func Unread(ctx context.Context, s *storage.Store) (unread []string, _ error) {
	disabled, disabledErr := engine.List(ctx, engineOf(s), "SELECT address FROM account WHERE disabled", engine.FirstText)
	links, linksErr := LinksTo(ctx, s, disabled...)
	shares, err := ReadShares(ctx, s)
	if err := cmp.Or(disabledErr, linksErr, err); err != nil {
		return nil, err
	}

	for _, address := range Names(links, disabled...) {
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
