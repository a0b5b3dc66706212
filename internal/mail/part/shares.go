package part

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"zombiezen.com/go/sqlite"

	"trivet/internal/feature"
	"trivet/internal/feature/reach"
	"trivet/internal/mail"
	"trivet/storage"
	"trivet/storage/engine"
)

// levelOf names rights as [mail.GrantAt] does for a whole account.
func levelOf(rights storage.Rights) string {
	if mail.MayRead.Has(rights) {
		return "read"
	}
	return "edit"
}

// Colleagues returns the addresses with any right on an account's mail, or to send as it.
func Colleagues(ctx context.Context, s *storage.Store, account int64) ([]string, error) {
	return feature.Query(ctx, s, `SELECT identifier FROM mailbox m JOIN acl ON mailbox_id = m.id WHERE m.account_id = ?1
		UNION SELECT address FROM mail_delegate JOIN account ON id = delegate_id WHERE account_id = ?1`, engine.FirstText, account)
}

// Levels returns the level of access of each colleague with whom a whole account is shared.
func Levels(ctx context.Context, s *storage.Store, account int64) (map[string]string, error) {
	grants, err := s.AccountGrants(ctx, account)
	if err != nil || len(grants) == 0 {
		return nil, err
	}

	levels := map[string]string{}
	for _, g := range grants {
		levels[g.Identifier] = levelOf(g.Rights)
	}

	delegates, err := s.MailDelegates(ctx, account)
	for _, d := range delegates {
		if levels[d.Address] == "edit" {
			levels[d.Address] = "send"
		}
	}
	return levels, err
}

func listAccountShares(ctx context.Context, s *storage.Store, a storage.Account) (items []feature.Item, _ error) {
	grants, err := s.AccountGrants(ctx, a.ID)
	for _, g := range grants {
		items = append(items, feature.Item{Name: g.Identifier, Detail: levelOf(g.Rights)})
	}
	return items, err
}

// viewAccountShares also marks the shares from which the owner has withheld a folder.
func viewAccountShares(ctx context.Context, s *storage.Store, a storage.Account) (items []feature.Item, _ error) {
	grants, err := s.AccountGrants(ctx, a.ID)
	if err != nil {
		return nil, err
	}

	for _, g := range grants {
		withheld, err := s.WithheldMailboxes(ctx, a.ID, g.Identifier, g.Rights)
		if err != nil {
			return nil, err
		}
		items = append(items, feature.Item{Name: g.Identifier, Detail: levelOf(g.Rights), Partial: len(withheld) > 0})
	}
	return items, nil
}

// removeAccountShare also ends the right to send as the account, which is granted with the share.
func removeAccountShare(ctx context.Context, s *storage.Store, a storage.Account, item feature.Item) error {
	colleague, err := s.AccountByAddress(ctx, item.Name)
	if err != nil {
		return err
	}
	if err := s.SetMailDelegate(ctx, a.ID, colleague.ID, false); err != nil {
		return err
	}
	return s.ShareAccount(ctx, a.ID, item.Name, "")
}

// listFolderShares leaves out what follows from a share of the whole account.
var listFolderShares = feature.Select(`SELECT m.name, identifier || ': ' || acl.rights
	FROM mailbox m JOIN acl ON mailbox_id = m.id WHERE m.account_id = ?1 AND NOT EXISTS (
		SELECT 1 FROM account_share s JOIN account a ON a.id = s.grantee_id
		WHERE s.account_id = ?1 AND a.address = identifier AND s.rights = acl.rights)
	ORDER BY m.name, identifier`)

func removeFolderShare(ctx context.Context, s *storage.Store, a storage.Account, item feature.Item) error {
	folder, err := s.Mailbox(ctx, a.ID, item.Name)
	if err != nil {
		return err
	}
	return s.SetRights(ctx, folder.ID, item.Grantee(), 0, "")
}

func listDelegates(ctx context.Context, s *storage.Store, a storage.Account) ([]feature.Item, error) {
	return feature.Query(ctx, s, `SELECT a.id, a.address, iif(calendar, 'with the calendar', '')
		FROM mail_delegate JOIN account a ON a.id = delegate_id WHERE account_id = ? ORDER BY 2`,
		func(st *sqlite.Stmt) feature.Item {
			return feature.Item{Name: st.ColumnText(1), Detail: st.ColumnText(2), Value: st.ColumnInt64(0)}
		}, a.ID)
}

func removeDelegate(ctx context.Context, s *storage.Store, a storage.Account, item feature.Item) error {
	return s.SetMailDelegate(ctx, a.ID, item.Value.(int64), false)
}

// listSharedWith lists the accounts whose mail an account may read, or as which it may send.
var listSharedWith = feature.Select(`SELECT address FROM account WHERE id <> ?1 AND id IN (
	SELECT m.account_id FROM account a JOIN acl ON identifier = a.address JOIN mailbox m ON m.id = mailbox_id WHERE a.id = ?1
	UNION SELECT account_id FROM mail_delegate WHERE delegate_id = ?1) ORDER BY 1`).With(feature.OfName)

func leaveSharedMailbox(ctx context.Context, s *storage.Store, a storage.Account, item feature.Item) error {
	owner, err := s.AccountByAddress(ctx, item.Name)
	if err != nil {
		return err
	}
	return errors.Join(s.ShareAccount(ctx, owner.ID, a.Address, ""), s.SetMailDelegate(ctx, owner.ID, a.ID, false))
}

// handOverSharedMailbox ends a leaver's access to an account. If the leaver was the last who could read it, as
// for a shared mailbox or the mail of an earlier leaver, the successor gets those rights.
func handOverSharedMailbox(ctx context.Context, d feature.Departure, item feature.Item) error {
	owner, ownerErr := d.Store.AccountByAddress(ctx, item.Name)
	shares, err := reach.ReadShares(ctx, d.Store)
	if err := cmp.Or(ownerErr, err); err != nil {
		return err
	}

	unread := shares.Unattended(owner.Address) && len(shares.Colleagues[owner.Address]) == 0
	if unread && !d.NoAccess && owner.ID != d.Successor.ID {
		if err := passOnFolders(ctx, d, owner); err != nil {
			return err
		}
	}
	return leaveSharedMailbox(ctx, d.Store, d.Account, item)
}

// passOnFolders adds the leaver's rights to the successor's own, on each folder of an account.
func passOnFolders(ctx context.Context, d feature.Departure, owner storage.Account) error {
	folders, err := feature.Query(ctx, d.Store, `SELECT m.id, (SELECT group_concat(rights, '') FROM acl
		WHERE mailbox_id = m.id AND identifier IN (?, ?)) FROM mailbox m WHERE m.account_id = ?`,
		func(st *sqlite.Stmt) mail.Grant {
			letters := slices.Sorted(slices.Values([]byte(st.ColumnText(1))))
			return mail.Grant{Mailbox: st.ColumnInt64(0), Rights: storage.Rights(slices.Compact(letters))}
		}, d.Account.Address, d.Successor.Address, owner.ID)
	if err != nil {
		return err
	}

	whole, err := passOnAccountShare(ctx, d, owner)
	if whole == "" && owner.Disabled {
		return err // a person has shared single folders with the leaver, and may come back
	}

	for _, f := range folders {
		if f.Rights != whole {
			err = errors.Join(err, d.Store.SetRights(ctx, f.Mailbox, d.Successor.Address, 0, f.Rights))
		}
	}
	return err
}

// passOnAccountShare gives the successor the leaver's share of a whole account, and returns its rights.
func passOnAccountShare(ctx context.Context, d feature.Departure, owner storage.Account) (storage.Rights, error) {
	grants, grantsErr := d.Store.AccountGrants(ctx, owner.ID)
	levels, err := Levels(ctx, d.Store, owner.ID)
	if err := cmp.Or(grantsErr, err); err != nil {
		return "", err
	}

	for _, g := range grants {
		if g.Identifier != d.Account.Address {
			continue
		}
		if err := d.Store.ShareAccount(ctx, owner.ID, d.Successor.Address, g.Rights); err != nil {
			return "", err
		}
		if levels[g.Identifier] == "send" && !owner.Disabled {
			err = passOnSending(ctx, d, owner)
		}
		return g.Rights, err
	}
	return "", nil
}

// passOnSending lets the successor send as an account. Its calendars pass on only if none was closed to the leaver.
func passOnSending(ctx context.Context, d feature.Departure, owner storage.Account) error {
	closed, err := mail.Opens(ctx, d.Store, owner, d.Account, mail.Grant{Delegate: true})
	switch {
	case err != nil:
		return err
	case len(closed) > 0:
		return d.Store.AddMailSender(ctx, owner.ID, d.Successor.ID)
	}
	return d.Store.SetMailDelegate(ctx, owner.ID, d.Successor.ID, true)
}
