// Package sendas decides who may send as whom, for SMTP, the webmail and JMAP.
//
// An account owns its address, also with a +detail or in an alias domain; an alias or a catch-all that
// leads to it; and the address of a group that lets its members send in its name. A user may send as
// what their account owns, and as what the accounts own that have made them a delegate. A delegate's
// own delegates get nothing by that.
package sendas

import (
	"context"
	"slices"

	"trivet/internal/mail/route"
	"trivet/storage"
)

// Resolver resolves addresses. [storage.Store] is one.
type Resolver interface {
	Resolve(ctx context.Context, address string) (storage.Recipient, error)
}

// Delegators lists the accounts that have made an account their delegate.
type Delegators func(ctx context.Context, delegate int64) ([]storage.Colleague, error)

// Rule answers from a directory.
type Rule struct {
	Directory  Resolver
	Delegators Delegators // nil for programs and automatic mail, which act for one account only
}

// Account returns the account by whose right a user may send as an address: the user's own, or else a
// delegator. It returns 0 if the user may not.
func (r Rule) Account(ctx context.Context, user int64, address string) (int64, error) {
	to, err := r.Directory.Resolve(ctx, address)
	switch {
	case err != nil && storage.KindOf(err) != storage.KindInvalid:
		return 0, err
	case slices.Contains(to.Owners, user):
		return user, nil
	case r.Delegators == nil:
		return 0, nil
	}

	delegators, err := r.Delegators(ctx, user)
	for _, d := range delegators {
		if slices.Contains(to.Owners, d.ID) {
			return d.ID, err
		}
	}
	return 0, err
}

// Allows reports whether a user may send as at least one of some addresses.
func (r Rule) Allows(ctx context.Context, user int64, addresses ...string) (bool, error) {
	for _, address := range addresses {
		account, err := r.Account(ctx, user, address)
		if err != nil || account != 0 {
			return err == nil, err
		}
	}
	return false, nil
}

// IsPersonal reports whether a resolved address is one account's alone: its mail ends nowhere but in
// that account, and where the account forwards it.
func IsPersonal(to storage.Recipient, account int64) bool {
	own := slices.IndexFunc(to.Route, func(s route.Step) bool { return s.Account == account })
	if own < 0 || !slices.Equal(to.Owners, []int64{account}) {
		return false
	}

	behind := map[string]bool{}
	for _, s := range to.Route.From(to.Route[own].Address) {
		behind[s.Address] = true
	}
	return !slices.ContainsFunc(to.Route, func(s route.Step) bool { return (s.Keeps || s.Leaves) && !behind[s.Address] })
}
