package feature

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"trivet/storage"
)

// Credentials describes each [Data.Credential] of an account, such as `app-password "phone"`.
func Credentials(ctx context.Context, s *storage.Store, a storage.Account) (names []string, _ error) {
	sessions, err := s.WebSessions(ctx, a.ID) // they are unlisted
	if err != nil {
		return nil, err
	}
	for _, session := range sessions {
		names = append(names, strings.TrimSpace("session "+session.Address))
	}

	for _, d := range credentials() {
		items, err := d.List(ctx, s, a)
		if err != nil {
			return nil, err
		}
		for _, item := range items {
			names = append(names, d.Kind+" "+strconv.Quote(item.Name))
		}
	}

	slices.Sort(names)
	return names, nil
}

// EndCredentials revokes each [Data.Credential] of an account. A kind that fails does not stop the others.
func EndCredentials(ctx context.Context, s *storage.Store, a storage.Account) (err error) {
	for _, d := range credentials() {
		err = errors.Join(err, d.Lock(ctx, &Lockout{Store: s, Account: a}, d))
	}
	return err
}

func credentials() []Data {
	return slices.DeleteFunc(slices.Clone(declared), func(d Data) bool { return !d.Credential })
}
