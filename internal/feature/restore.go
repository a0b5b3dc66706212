package feature

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/gob"

	"trivet/internal/base/unicode15"
	"trivet/storage"
)

// Saved is an item on its way from a backup to the node.
type Saved struct {
	Item
	Digest  []byte
	Encoded []byte // Item.Value
	// Renamed maps the former addresses of the accounts in Name and Detail to the current ones, which
	// are empty for removed accounts.
	Renamed map[string]string
}

// Sum returns a digest that is equal for equal items.
func (i Item) Sum() []byte {
	sum := sha256.Sum256(unicode15.Quotef("%q%q%q", i.Name, i.Detail, i.Content))
	return sum[:]
}

// Save encodes the item.
func (i Item) Save(renamed map[string]string) (_ Saved, err error) {
	var value bytes.Buffer
	if i.Value != nil {
		err = gob.NewEncoder(&value).Encode(i.Value)
	}
	return Saved{i, i.Sum(), value.Bytes(), renamed}, err
}

// Missing is an item of a backup that the receiving account lacks.
type Missing struct {
	Saved
	Store   *storage.Store
	Account storage.Account
	Taken   bool   // the account has another item of this name
	Foreign bool   // the item was that of another account with another address
	AsOf    string // the time of the backup, for a new name
}

// Decode reads the item's Value.
func (m Missing) Decode(value any) error {
	return gob.NewDecoder(bytes.NewReader(m.Encoded)).Decode(value)
}

// Restorer adds an item, paused if it would act, and overwrites nothing. It returns an outcome for the
// report, or "" if there was nothing to do.
type Restorer func(context.Context, Missing) (outcome string, _ error)

// Omission is the error of a [Restorer] that leaves an item out. The report lists it.
type Omission string

func (o Omission) Error() string { return string(o) }

// Omit returns a [Restorer] that lists every item, with a reason or the next step.
func Omit(reason Omission) Restorer {
	return func(context.Context, Missing) (string, error) { return "", reason }
}

// OmitAccess is the [Restorer] of shares, roles and credentials, which cannot be paused.
var OmitAccess = Omit("it may have been revoked on purpose; add it again if not")

// Add returns a [Restorer] that passes the item's Value to add, unless its name is taken.
func Add[T any](outcome string, add func(context.Context, Missing, T) error) Restorer {
	return func(ctx context.Context, m Missing) (string, error) {
		if m.Taken {
			return "", Omission("the account has another version, which stays")
		}
		var value T
		if err := m.Decode(&value); err != nil {
			return "", err
		}
		return outcome, add(ctx, m, value)
	}
}
