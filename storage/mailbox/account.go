package mailbox

import (
	"strings"

	"trivet/internal/mail/mailindex/thread"
	"trivet/storage/directory"
	"trivet/storage/engine"
)

// defaultMailboxes lists the mailboxes of a new account. The names match those that clients create
// themselves, so that they find them.
var defaultMailboxes = []struct {
	name string
	use  SpecialUse
}{
	{Inbox, UseNone}, {"Archive", UseArchive}, {"Drafts", UseDrafts}, {"Junk", UseJunk},
	{"Sent", UseSent}, {"Trash", UseTrash},
}

func createDefaults(t *engine.Tx, a directory.AccountCreated) error {
	if a.Service {
		return nil
	}
	for _, m := range defaultMailboxes {
		if _, err := createMailbox(t, a.ID, m.name, m.use); err != nil {
			return err
		}
		if err := setSubscribed(t, a.ID, m.name, true); err != nil {
			return err
		}
	}
	return nil
}

// removeAccount deletes an account's mailboxes, and its rights and annotations in others'.
func removeAccount(t *engine.Tx, a directory.AccountRemoved) error {
	mailboxes, err := t.DB.Integers("SELECT id FROM mailbox WHERE account_id = ? ORDER BY name", a.ID)
	if err != nil {
		return err
	}
	for _, m := range mailboxes {
		if err := removeMailbox(t, m); err != nil {
			return err
		}
		t.Touch(m, a.ID)
	}
	if err := thread.RemoveAccount(t, a.ID); err != nil {
		return err
	}
	if _, err := t.DB.Exec("DELETE FROM acl WHERE identifier = ?", a.Address); err != nil {
		return err
	}
	return t.ExecAll([]string{
		"DELETE FROM annotation WHERE reader = ?",
		"DELETE FROM account_share WHERE grantee_id = ?",
	}, a.ID)
}

// OthersPrefix starts the name of a shared mailbox and is followed by the owner's address.
const OthersPrefix = "Other Users" + Delimiter

// From renameSubscriptionsLevel on, subscriptions follow a renamed account.
const renameSubscriptionsLevel = 7

// renameSubscriptions updates subscriptions to shared mailboxes after a rename, so that clients
// keep showing them. An empty new name deletes the subscriptions.
func renameSubscriptions(t *engine.Tx, r directory.Renamed) error {
	if t.Level < renameSubscriptionsLevel {
		return nil
	}
	names, err := t.DB.Texts(`SELECT DISTINCT name FROM subscription
		WHERE instr(name, ?) = 1 AND instr(name, ?) ORDER BY 1`, OthersPrefix, r.From)
	for _, name := range names {
		path := strings.TrimPrefix(name, OthersPrefix)
		switch owner, _, _ := strings.Cut(path, Delimiter); {
		case err != nil, r.Of(owner) == owner:
		case r.To == "":
			_, err = t.DB.Exec("DELETE FROM subscription WHERE name = ?", name)
		default:
			_, err = t.DB.Exec("UPDATE OR REPLACE subscription SET name = ? WHERE name = ?",
				OthersPrefix+r.Of(owner)+path[len(owner):], name)
		}
	}
	return err
}

func eraseSubscriptions(t *engine.Tx, e directory.Erased) error {
	return renameSubscriptions(t, directory.Renamed{From: e.Address})
}
