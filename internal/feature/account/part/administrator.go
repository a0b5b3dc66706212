package part

import (
	"context"
	"errors"
	"slices"

	"zombiezen.com/go/sqlite"

	"trivet/auth"
	"trivet/internal/feature"
	"trivet/node/replica"
	"trivet/storage"
)

var errLastAdministrator = errors.New("this is the last administrator; appoint another one first")

// signsOn is the condition for an account whose password an identity provider may check.
const signsOn = "(domain_id IN (SELECT domain_id FROM identity_source) OR id IN (SELECT account_id FROM identity_link))"

// KeepAdministrator fails if leaving has an enabled administrator, and no other one can log in. Every operation
// that takes an account's role or login away calls it before its first write.
func KeepAdministrator(ctx context.Context, s *storage.Store, leaving ...storage.Account) error {
	type administrator struct {
		id        int64
		address   string
		federated bool
	}
	all, err := feature.Query(ctx, s, "SELECT id, address, "+signsOn+" FROM account WHERE admin AND NOT disabled",
		func(st *sqlite.Stmt) administrator {
			return administrator{st.ColumnInt64(0), st.ColumnText(1), st.ColumnBool(2)}
		})
	if err != nil {
		return err
	}

	var refusal error
	for _, a := range all {
		if slices.ContainsFunc(leaving, func(l storage.Account) bool { return l.ID == a.id }) {
			refusal = &storage.Error{Op: "change " + a.address, Kind: storage.KindInvalid, Err: errLastAdministrator}
		} else if has, err := HasPassword(ctx, s, a.address); err != nil || has || a.federated {
			return err
		}
	}
	return refusal
}

// KeepAdministratorAt is [KeepAdministrator] for an address. It leaves a missing account to the caller's change.
func KeepAdministratorAt(ctx context.Context, s *storage.Store, address string) error {
	a, err := s.AccountByAddress(ctx, address)
	if storage.KindOf(err) == storage.KindNotFound {
		return nil
	}
	if err != nil {
		return err
	}
	return KeepAdministrator(ctx, s, a)
}

// Disable disables an account unless it is the last administrator, even if two of them disable each other at once.
func Disable(ctx context.Context, r *replica.Replica, address string) error {
	return r.Dispatcher.Edit(ctx, func(ctx context.Context) error {
		if err := KeepAdministratorAt(ctx, r.Store, address); err != nil {
			return err
		}
		return r.Store.SetDisabled(ctx, address, true)
	})
}

// HasPassword reports whether an account has a password of its own, or an invitation to choose one.
func HasPassword(ctx context.Context, s *storage.Store, address string) (bool, error) {
	have, err := s.Credentials(ctx, address)
	if err != nil {
		return false, err
	}
	if !auth.IsNoPassword(have.Verifier) || have.ImportedHash != "" {
		return true, nil
	}
	return s.PasswordLinks.IsInvited(ctx, address)
}

// SignsOn reports whether an account can log in by single sign-on or a directory.
func SignsOn(ctx context.Context, s *storage.Store, a storage.Account) (bool, error) {
	found, err := feature.Select("SELECT address FROM account WHERE id = ? AND "+signsOn)(ctx, s, a)
	return len(found) > 0, err
}
