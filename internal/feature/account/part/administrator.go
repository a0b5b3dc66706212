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

// KeepAdministrator fails if leaving has an enabled administrator, and no other one can log in. Every operation
// that takes an account's role or login away calls it before its first write.
func KeepAdministrator(ctx context.Context, s *storage.Store, leaving ...storage.Account) error {
	all, err := feature.Query(ctx, s, "SELECT id, address FROM account WHERE admin AND NOT disabled",
		func(st *sqlite.Stmt) storage.Account {
			return storage.Account{ID: st.ColumnInt64(0), Address: st.ColumnText(1)}
		})
	if err != nil {
		return err
	}

	var refusal error
	for _, a := range all {
		if slices.ContainsFunc(leaving, func(l storage.Account) bool { return l.ID == a.ID }) {
			refusal = &storage.Error{Op: "change " + a.Address, Kind: storage.KindInvalid, Err: errLastAdministrator}
		} else if able, err := CanLogIn(ctx, s, a); err != nil || able {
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

// UnlessLastAdministrator calls write, which ends an account's login in one write. If two administrators do that to
// each other at once, it refuses the second.
func UnlessLastAdministrator(ctx context.Context, r *replica.Replica, address string, write func(context.Context) error) error {
	return r.Dispatcher.Edit(ctx, func(ctx context.Context) error {
		if err := KeepAdministratorAt(ctx, r.Store, address); err != nil {
			return err
		}
		return write(ctx)
	})
}

// Disable disables an account unless it is the last administrator.
func Disable(ctx context.Context, r *replica.Replica, address string) error {
	return UnlessLastAdministrator(ctx, r, address, func(ctx context.Context) error { return r.Store.SetDisabled(ctx, address, true) })
}

// CanLogIn reports whether an account has a way to log in while it is enabled.
func CanLogIn(ctx context.Context, s *storage.Store, a storage.Account) (bool, error) {
	if has, err := HasPassword(ctx, s, a.Address); err != nil || has {
		return has, err
	}
	return SignsOn(ctx, s, a)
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
	found, err := feature.Select(`SELECT address FROM account WHERE id = ?
		AND (domain_id IN (SELECT domain_id FROM identity_source) OR id IN (SELECT account_id FROM identity_link))`)(ctx, s, a)
	return len(found) > 0, err
}
