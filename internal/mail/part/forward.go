package part

import (
	"context"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/internal/feature"
	"trivet/storage"
)

// prefSuspended holds the targets of the forward that a lock-out has switched off, for the owner's review.
const prefSuspended = "mail.suspended-forward"

// SetForward sets or ends the forward of an account, and forgets a suspended one.
func SetForward(ctx context.Context, s *storage.Store, f storage.Forward) error {
	if err := s.SetForward(ctx, f); err != nil {
		return err
	}

	a, err := s.AccountByAddress(ctx, f.Address)
	if err != nil {
		return err
	}
	suspended, err := SuspendedForward(ctx, s, a.ID)
	if err != nil || suspended == "" {
		return err
	}
	return s.SetPreference(ctx, a.ID, prefSuspended, "")
}

// CurrentForward returns the forward of an account. It has no targets if there is none.
func CurrentForward(ctx context.Context, s *storage.Store, a storage.Account) (storage.Forward, error) {
	rows, err := feature.Query(ctx, s, "SELECT targets, keep, local_only FROM forward WHERE account_id = ?",
		func(st *sqlite.Stmt) storage.Forward {
			return storage.Forward{Address: a.Address, Targets: strings.Fields(st.ColumnText(0)),
				Keep: st.ColumnBool(1), LocalOnly: st.ColumnBool(2)}
		}, a.ID)
	if len(rows) == 0 {
		return storage.Forward{}, err
	}
	return rows[0], err
}

// SuspendedForward returns the targets of the forward that a lock-out has switched off, or "".
func SuspendedForward(ctx context.Context, s *storage.Store, account int64) (string, error) {
	preferences, err := s.Preferences(ctx, account)
	return preferences[prefSuspended], err
}

func listForward(ctx context.Context, s *storage.Store, a storage.Account) ([]feature.Item, error) {
	f, err := CurrentForward(ctx, s, a)
	if err != nil {
		return nil, err
	}
	if len(f.Targets) > 0 {
		return []feature.Item{{Name: strings.Join(f.Targets, ", "), Forwards: true, Targets: f.Targets, Exempt: !f.LocalOnly, Value: f}}, nil
	}

	targets, err := SuspendedForward(ctx, s, a.ID)
	if targets == "" {
		return nil, err
	}
	return []feature.Item{{Name: targets, Forwards: true, Suspended: true}}, err
}

// suspendForward ends the forward first, since a thief can make the note fail by filling the preferences.
func suspendForward(ctx context.Context, s *storage.Store, a storage.Account, item feature.Item) error {
	if err := s.SetForward(ctx, storage.Forward{Address: a.Address}); err != nil {
		return err
	}
	return s.SetPreference(ctx, a.ID, prefSuspended, item.Name)
}

func removeForward(ctx context.Context, s *storage.Store, a storage.Account, _ feature.Item) error {
	return SetForward(ctx, s, storage.Forward{Address: a.Address})
}
