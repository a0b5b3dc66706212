package directory

import (
	"context"
	"fmt"
	"slices"

	"trivet/storage/engine"
)

// People changes accounts in bulk and renames accounts and domains.
type People struct{ engine *engine.Engine }

// NewPeople returns the People of a directory.
func NewPeople(s *Store) *People { return &People{s.engine} }

// MaxAccountChanges limits one call of [People.Provision], because a command can allocate only so
// many IDs.
const MaxAccountChanges = 4000

// AccountChange creates or changes an account. Nil fields are left unchanged.
type AccountChange struct {
	Address       string    `cbor:"1,keyasint"` // canonical
	Create        bool      `cbor:"2,keyasint,omitempty"`
	Name          *string   `cbor:"3,keyasint"`
	Disabled      *bool     `cbor:"4,keyasint"`
	Admin         *bool     `cbor:"5,keyasint"`
	QuotaBytes    *int64    `cbor:"6,keyasint"`
	QuotaMessages *int64    `cbor:"7,keyasint"`
	Verifier      *Verifier `cbor:"8,keyasint"` // required with Create
	// ImportedHash sets [Credentials.ImportedHash]. It is refused if the account has or had a password.
	ImportedHash string `cbor:"9,keyasint,omitempty"`
}

type provision struct {
	Changes []AccountChange `cbor:"1,keyasint"`
}

// Layout implements [engine.Layered]. Layout 2 adds imported hashes.
func (b provision) Layout() uint8 {
	if slices.ContainsFunc(b.Changes, func(c AccountChange) bool { return c.ImportedHash != "" }) {
		return 2
	}
	return 1
}

// Provision applies changes atomically.
func (s *People) Provision(ctx context.Context, changes ...AccountChange) error {
	if len(changes) > MaxAccountChanges {
		return engine.Fail("change accounts", engine.KindTooLarge,
			fmt.Sprintf("change at most %d accounts at a time", MaxAccountChanges))
	}
	for _, c := range changes {
		if c.Name != nil {
			if err := checkDisplayName(c.Address, *c.Name); err != nil {
				return err
			}
		}
	}
	return s.engine.Decide(ctx, kindProvision, provision{changes})
}

func applyProvision(t *engine.Tx, b provision) (any, error) {
	for _, change := range b.Changes {
		if err := change.apply(t); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

func (c AccountChange) apply(t *engine.Tx) error {
	if c.Create && c.Verifier != nil {
		_, err := applyCreateAccount(t, createAccount{Address: c.Address, Verifier: *c.Verifier})
		if err != nil {
			return err
		}
	}
	id, err := AccountID(t, "change "+c.Address, c.Address)
	if err != nil {
		return err
	}
	Revoke(t, id)
	t.Touch(-id, id)
	_, err = t.DB.Exec(`UPDATE account SET name = ifnull(?, name), quota_bytes = ifnull(?, quota_bytes),
		quota_messages = ifnull(?, quota_messages) WHERE id = ?`, orNull(c.Name),
		orNull(c.QuotaBytes), orNull(c.QuotaMessages), id)
	if err == nil && c.Admin != nil {
		err = setAdmin(t, id, *c.Admin)
	}
	if err == nil && c.Disabled != nil {
		err = Disable(t, id, *c.Disabled)
	}
	if err == nil && c.ImportedHash != "" {
		err = importPassword(t, id, c.Address, c.ImportedHash)
	}
	if err != nil || c.Create || c.Verifier == nil {
		return err
	}
	return ResetPassword(t, id, c.Address, *c.Verifier)
}

// ResetPassword gives an account a new password, and logs its browsers out.
func ResetPassword(t *engine.Tx, id int64, address string, v Verifier) error {
	if _, err := applySetPassword(t, setPassword{Address: address, Verifier: v}); err != nil {
		return err
	}
	_, err := applyEndWebSessions(t, endWebSessions{Account: id})
	return err
}

func setAdmin(t *engine.Tx, id int64, admin bool) error {
	n, err := t.DB.Exec("UPDATE account SET admin = NOT admin WHERE id = ? AND admin <> (? AND NOT service)", id, admin)
	if err != nil || n == 0 {
		return err
	}
	return engine.Emit(t, RoleChanged{id, !admin})
}

func orNull[T any](value *T) any {
	if value == nil {
		return nil
	}
	return *value
}
