package storage

import (
	"context"
	"fmt"

	"trivet/internal/base/printable"
	"trivet/storage/engine"
)

// MaxDisplayName limits an account's display name, in bytes.
const MaxDisplayName = 200

// ValidDisplayName reports whether a text can be a display name.
func ValidDisplayName(name string) bool {
	return len(name) <= MaxDisplayName && printable.IsLine(name)
}

// SetAccountName changes the display name of the account with a canonical address.
func (s *Store) SetAccountName(ctx context.Context, address, name string) error {
	if !ValidDisplayName(name) {
		return engine.Fail("set the name", KindInvalid,
			fmt.Sprintf("the name must be one line of at most %d bytes", MaxDisplayName))
	}
	return s.People.Provision(ctx, AccountChange{Address: address, Name: &name})
}
