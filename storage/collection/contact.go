package collection

import (
	"context"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// Contact is an address and the name under which an account stores it.
type Contact struct {
	Account int64  `cbor:"1,keyasint"`
	Address string `cbor:"2,keyasint"`
	Name    string `cbor:"3,keyasint"`
}

// Contacts returns the addresses on an account's own cards and then, if shared is set, on cards
// shared from within its domain. Other domains are excluded: anyone can share a book unasked, and a
// stranger must not control address completion.
func (s *Store) Contacts(ctx context.Context, account int64, shared bool) ([]Contact, error) {
	books, err := s.collections(ctx, account, visibleTo+`WHERE a.domain_id =
		(SELECT domain_id FROM account WHERE id = ?1) `+ownFirst, account)
	var all []Contact
	for _, book := range books {
		if book.Kind != Cards || book.Access != Own && !shared {
			continue
		}
		for o, err := range s.Objects(ctx, book.ID, Query{}) {
			if err != nil {
				return nil, err
			}
			for address := range strings.FieldsSeq(o.Addresses) {
				all = append(all, Contact{account, address, o.Title})
			}
		}
	}
	return all, err
}

// Unadopted returns up to 500 rows of the table contact that must become cards, all of the first
// account with an ID above after that has any. Rows that hide an address are never converted.
func (s *Store) Unadopted(ctx context.Context, after int64) ([]Contact, error) {
	return readAll(ctx, s, func(st *sqlite.Stmt) Contact {
		return Contact{st.ColumnInt64(0), st.ColumnText(1), st.ColumnText(2)}
	}, `SELECT account_id, address, name FROM contact WHERE NOT hidden AND account_id =
		(SELECT min(account_id) FROM contact WHERE account_id > ? AND NOT hidden) LIMIT 500`, after)
}

func adoptContact(t *engine.Tx, c Contact) error {
	return expect(t, `DELETE FROM contact
		WHERE account_id = ? AND address = ? AND name = ? AND NOT hidden RETURNING 1`,
		c.Account, c.Address, c.Name)
}
