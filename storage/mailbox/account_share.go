package mailbox

import (
	"context"

	"zombiezen.com/go/sqlite"

	"trivet/storage/directory"
	"trivet/storage/engine"
)

// accountShareLevel is the feature level from which a share can include later mailboxes.
const accountShareLevel = 15

var kindShareAccount = engine.Declare(&commands, 1000, applyShareAccount).
	Since(accountShareLevel).Changing(directory.RightsChanged)

type shareAccount struct {
	Account int64  `cbor:"1,keyasint"`
	Grantee string `cbor:"2,keyasint"`
	Rights  Rights `cbor:"3,keyasint,omitempty"`
}

// ShareAccount replaces a colleague's rights on all mailboxes of an account. Empty rights end the share.
// Later mailboxes get these rights too, and the colleague is subscribed to all.
func (s *Store) ShareAccount(ctx context.Context, account int64, colleague string, rights Rights) error {
	rights, err := ParseRights(string(rights))
	if err != nil {
		return err
	}

	return directory.DecideFor(ctx, s.engine, kindShareAccount, colleague, func(address string) any {
		return shareAccount{account, address, rights}
	})
}

// AccountGrants lists the colleagues with whom a whole account is shared.
func (s *Store) AccountGrants(ctx context.Context, account int64) ([]Grant, error) {
	return engine.List(ctx, s.engine, `SELECT a.address, s.rights FROM account_share s
		JOIN account a ON a.id = s.grantee_id WHERE s.account_id = ? ORDER BY 1`,
		func(st *sqlite.Stmt) Grant { return Grant{st.ColumnText(0), Rights(st.ColumnText(1))} }, account)
}

func applyShareAccount(t *engine.Tx, b shareAccount) (any, error) {
	return nil, shareMailboxes(t, b, nil)
}

// shareMailboxes stores the share of a whole account. except has the mailboxes that get other rights.
func shareMailboxes(t *engine.Tx, b shareAccount, except map[int64]Rights) error {
	op := "share mail with " + b.Grantee
	grantee, err := directory.AccountID(t, op, b.Grantee)
	if err != nil {
		return err
	}

	boxes, err := t.DB.Integers("SELECT id FROM mailbox WHERE account_id = ? ORDER BY id", b.Account)
	if err != nil || len(boxes) == 0 {
		return directory.OrNotFound(err, op, "the mailbox")
	}
	for _, box := range boxes {
		rights, differs := except[box]
		if !differs {
			rights = b.Rights
		}
		if _, err := applySetRights(t, setRights{Mailbox: box, Identifier: b.Grantee, Rights: rights}); err != nil {
			return err
		}
	}

	if b.Rights == "" { // the share has ended with its last mailbox
		_, err = t.DB.Exec(`DELETE FROM subscription WHERE account_id = ?
			AND instr(name, ? || (SELECT address FROM account WHERE id = ?) || '/') = 1`, grantee, OthersPrefix, b.Account)
		return err
	}
	return t.ExecAll([]string{
		"INSERT OR REPLACE INTO account_share (account_id, grantee_id, rights) VALUES (?1, ?2, ?3)",
		subscribeGrantees + "s.account_id = ?1 AND s.grantee_id = ?2",
	}, b.Account, grantee, string(b.Rights))
}

// subscribeGrantees needs a condition at its end. Many mail programs show only subscribed mailboxes.
const subscribeGrantees = `INSERT OR IGNORE INTO subscription (account_id, name)
	SELECT s.grantee_id, '` + OthersPrefix + `' || o.address || '/' || m.name FROM account_share s
	JOIN account o ON o.id = s.account_id JOIN mailbox m ON m.account_id = o.id
	JOIN account g ON g.id = s.grantee_id JOIN acl ON acl.mailbox_id = m.id AND acl.identifier = g.address WHERE `

// extendAccountShares adds a new mailbox to the shares of its whole account, with each colleague's rights on
// the nearest mailbox above it, if there is one. It leaves out the colleagues from whom the owner has
// withheld a mailbox above it.
func extendAccountShares(t *engine.Tx, account, mailbox int64, name string) error {
	added, err := t.DB.Exec(`INSERT INTO acl (mailbox_id, identifier, rights) SELECT ?1, a.address, ifnull((
			SELECT acl.rights FROM mailbox above JOIN acl ON acl.mailbox_id = above.id
			WHERE above.account_id = ?2 AND instr(?3, above.name || '/') = 1 AND acl.identifier = a.address
			ORDER BY length(above.name) DESC LIMIT 1), s.rights)
		FROM account_share s JOIN account a ON a.id = s.grantee_id WHERE s.account_id = ?2 AND NOT EXISTS (
			SELECT 1 FROM mailbox above WHERE above.account_id = ?2 AND instr(?3, above.name || '/') = 1
			AND NOT EXISTS (SELECT 1 FROM acl WHERE mailbox_id = above.id AND identifier = a.address))`, mailbox, account, name)
	if err != nil || added == 0 {
		return err
	}

	t.Changes(directory.RightsChanged)
	_, err = t.DB.Exec(subscribeGrantees+"m.id = ?", mailbox)
	return err
}

// endEmptyAccountShare ends the share of a whole account if the colleague has no mailbox of it left.
// IMAP can only revoke rights one mailbox at a time.
func endEmptyAccountShare(t *engine.Tx, account int64, colleague string) error {
	_, err := t.DB.Exec(`DELETE FROM account_share WHERE account_id = ?1
		AND grantee_id = (SELECT id FROM account WHERE address = ?2) AND NOT EXISTS (
		SELECT 1 FROM acl JOIN mailbox m ON m.id = mailbox_id WHERE identifier = ?2 AND m.account_id = ?1)`,
		account, colleague)
	return err
}
