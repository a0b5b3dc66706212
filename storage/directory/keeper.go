package directory

import (
	"context"
	"slices"
	"strings"

	"trivet/internal/mail/route"
	"trivet/storage/engine"
)

// Keepers returns the people who look after the mail that a hosted address cannot or must not pass on: the
// account itself, the accounts of an alias, or the owner of a group. If none of them can log in, they are
// the postmasters of its domain, or else an administrator. But a disabled account that has no successor keeps
// its own mail. The address may be empty, or only "@DOMAIN".
func (s *Store) Keepers(ctx context.Context, address string) ([]Account, error) {
	administrators, err := engine.List(ctx, s.engine,
		"SELECT address FROM account WHERE admin AND NOT service ORDER BY id", engine.FirstText)
	if err != nil {
		return nil, err
	}

	var unfit []Account
	for _, candidate := range append([]string{address, "postmaster@" + DomainOf(address)}, administrators...) {
		accounts, err := s.caretakers(ctx, candidate, candidate == address)
		if err != nil {
			return nil, err
		}
		if len(unfit) == 0 {
			unfit = slices.Clone(accounts)
		}

		accounts = slices.DeleteFunc(accounts, func(a Account) bool { return a.Disabled })
		if len(accounts) > 0 {
			return accounts, nil
		}
		if len(unfit) > 0 && strings.EqualFold(unfit[0].Address, address) {
			return unfit[:1], nil
		}
	}
	return unfit, nil
}

// caretakers returns the accounts that an address stands for, and the successors of those who have left. With
// toOwner, a group stands for its owner.
func (s *Store) caretakers(ctx context.Context, address string, toOwner bool) (all []Account, _ error) {
	to, err := s.Resolve(ctx, address)
	if err != nil && engine.KindOf(err) != engine.KindInvalid {
		return nil, err
	}
	if toOwner && len(to.Groups) > 0 && to.Route[0].Kind == route.Group {
		return s.caretakers(ctx, to.Groups[0].Owner, false)
	}

	last := func(s route.Step) bool { return s.Account != 0 && !s.Disabled || toOwner && s.Kind == route.Group }
	for _, step := range to.Route.Until(last) {
		found, err := engine.List(ctx, s.engine, "SELECT "+accountColumns+" FROM account WHERE id = ?", scanAccount, step.Account)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}
