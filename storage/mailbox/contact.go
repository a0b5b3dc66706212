package mailbox

import (
	"context"
	"fmt"
	"strings"
	"unicode/utf8"

	"zombiezen.com/go/sqlite"

	"trivet/internal/base/printable"
	"trivet/internal/base/unicode15"
	"trivet/storage/engine"
)

// Limits on an account's contacts.
const (
	MaxContacts       = 5000 // per account
	MaxContactsAtOnce = 500  // per command
	MaxContactName    = 200  // bytes
	maxContactAddress = 254  // bytes (RFC 5321 section 4.5.3.1.3)
)

// AddressBookEntry holds an account's settings for one lower-case address.
type AddressBookEntry struct {
	Address string `cbor:"1,keyasint"`
	Name    string `cbor:"2,keyasint"`
	Hidden  bool   `cbor:"3,keyasint"` // never suggest the address
}

type setContacts struct {
	Account  int64              `cbor:"1,keyasint"`
	Contacts []AddressBookEntry `cbor:"2,keyasint"`
}

// Contacts lists an account's address book entries, ordered by address.
func (s *Store) Contacts(ctx context.Context, account int64) ([]AddressBookEntry, error) {
	return engine.List(ctx, s.engine,
		"SELECT address, name, hidden FROM contact WHERE account_id = (SELECT id FROM account WHERE id = ?) ORDER BY address",
		func(st *sqlite.Stmt) AddressBookEntry {
			return AddressBookEntry{st.ColumnText(0), st.ColumnText(1), st.ColumnInt(2) != 0}
		}, account)
}

// SetContacts atomically adds or replaces address book entries.
func (s *Store) SetContacts(ctx context.Context, account int64, contacts []AddressBookEntry) error {
	if len(contacts) > MaxContactsAtOnce {
		return engine.Fail("set contacts", engine.KindTooLarge,
			fmt.Sprintf("set at most %d contacts at a time", MaxContactsAtOnce))
	}
	for _, c := range contacts {
		switch {
		case len(c.Address) > maxContactAddress || !strings.Contains(c.Address, "@") ||
			c.Address != unicode15.Lower(c.Address) || !utf8.ValidString(c.Address):
			return engine.Fail("set contacts", engine.KindInvalid,
				"use an address such as ann@example.org")
		case len(c.Name) > MaxContactName || !printable.IsLine(c.Name):
			return engine.Fail("set contacts", engine.KindInvalid,
				fmt.Sprintf("the name must be one line of at most %d bytes", MaxContactName))
		}
	}
	return s.engine.Decide(ctx, kindSetContacts, setContacts{account, contacts})
}

func applySetContacts(t *engine.Tx, b setContacts) (any, error) {
	known, err := t.DB.Row("SELECT 1 FROM account WHERE id = ?", nil, b.Account)
	if err != nil {
		return nil, err
	}
	if !known {
		return nil, engine.Fail("set contacts", engine.KindNotFound, "the account no longer exists")
	}
	for _, c := range b.Contacts {
		if _, err := t.DB.Exec(`INSERT OR REPLACE INTO contact (account_id, address, name, hidden)
			VALUES (?, ?, ?, ?)`, b.Account, c.Address, c.Name, c.Hidden); err != nil {
			return nil, err
		}
	}
	n := 0
	if _, err := t.DB.Row("SELECT count(*) FROM contact WHERE account_id = ?",
		func(st *sqlite.Stmt) { n = st.ColumnInt(0) }, b.Account); err != nil {
		return nil, err
	}
	if n > MaxContacts {
		return nil, engine.Fail("set contacts", engine.KindOverQuota,
			fmt.Sprintf("an account can have at most %d contacts", MaxContacts))
	}
	return nil, nil
}
