package mailbox

import (
	"trivet/internal/mail/guest"
	"trivet/storage/engine"
)

// Layout implements [engine.Layered].
func (b storeFlags) Layout() uint8 { return guest.Layout(b.Guest) }

// Layout implements [engine.Layered].
func (b transferBody) Layout() uint8 { return guest.Layout(b.Guest) }

// Layout implements [engine.Layered].
func (b appendMessage) Layout() uint8 { return guest.Layout(b.Guest) }

// Layout implements [engine.Layered].
func (b appendAll) Layout() uint8 { return guest.Layout(b.Guest) }

// isOutsider reports whether an account is a guest who may neither label nor delete messages in the
// owner's inbox. What an outsider does says nothing about the mail that the owner wants.
func isOutsider(t *engine.Tx, account, owner int64) (bool, error) {
	if account == 0 {
		return false, nil
	}

	trusted, err := t.DB.Row(`SELECT 1 FROM mailbox b JOIN acl ON mailbox_id = b.id
		WHERE b.account_id = ? AND b.name = ? AND rights GLOB '*[wt]*'
		AND identifier IN ('anyone', (SELECT address FROM account WHERE id = ?))`, nil, owner, Inbox, account)
	return !trusted, err
}
