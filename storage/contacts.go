package storage

import (
	"context"
	"slices"
	"strings"
)

// Contacts lists an account's address book entries by address, from its own and shared vCards and
// from SetContacts. The latter take precedence until the leader converts them to vCards.
func (s *Store) Contacts(ctx context.Context, account int64) ([]AddressBookEntry, error) {
	// This order cannot miss an entry that is converted between the two reads.
	all, err := s.mailboxStore.Contacts(ctx, account)
	if err != nil {
		return nil, err
	}
	cards, err := s.Collections.Contacts(ctx, account, true)
	for _, c := range cards {
		all = append(all, AddressBookEntry{Address: c.Address, Name: c.Name})
	}
	order := func(a, b AddressBookEntry) int { return strings.Compare(a.Address, b.Address) }
	slices.SortStableFunc(all, order)
	same := func(a, b AddressBookEntry) bool { return a.Address == b.Address }
	return slices.CompactFunc(all, same), err
}
