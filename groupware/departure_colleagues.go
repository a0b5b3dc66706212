package groupware

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"trivet/internal/base/textutil"
	"trivet/storage"
	"trivet/storage/collection"
)

// Removing Kim would delete her calendar Rota for her team. So the removal first gives it to a member of that team.

func (u *User) setOwnersProperty(ctx context.Context, c Collection, name, value string) error {
	return u.store.Update(ctx, collection.Update{ID: c.ID, Account: c.Owner, Properties: map[string]string{name: value}})
}

// LeaveToColleagues gives each collection that [User.Passes] names to one of the people who use it.
// Nobody gains a right to read or write. It describes what has passed on, and can be repeated.
func (u *User) LeaveToColleagues(ctx context.Context) (passed []string, _ error) {
	all, err := u.store.List(ctx, u.Account.ID)
	if err != nil {
		return nil, err
	}

	for _, c := range all {
		to, err := u.leaveToColleague(ctx, c)
		switch {
		case err != nil:
			return passed, fmt.Errorf("hand over %q: %w", c.Name(), err)
		case to.readOnly:
			passed = append(passed, fmt.Sprintf("%q, which %s now holds, and only reads", c.Name(), to.Address))
		case to.ID != 0:
			passed = append(passed, fmt.Sprintf("%q, which %s now owns", c.Name(), to.Address))
		}
	}
	return passed, nil
}

// leaveToColleague returns the first heir who has room for a collection, or none if it does not pass on.
func (u *User) leaveToColleague(ctx context.Context, c Collection) (heir, error) {
	if passes, err := u.Passes(ctx, c); !passes {
		return heir{}, err
	}

	heirs, err := u.heirsOf(ctx, c)
	if err != nil {
		return heir{}, err
	}

	for _, to := range heirs {
		err = u.passOn(ctx, c, to)
		if err == nil {
			// The team's events have not made the heir busy before.
			c.Owner = to.ID
			return to, errors.Join(u.passMeetingsOn(ctx, to.Account), u.setOwnersProperty(ctx, c, collection.PropertyTransparent, "1"))
		}
		if storage.KindOf(err) != storage.KindOverQuota {
			break
		}
	}
	return heir{}, err
}

// heirsOf returns the people who use a collection and can log in, with the most rights first. Among equals, a share by
// name comes before a group's, and a group's before the domain's.
func (u *User) heirsOf(ctx context.Context, c Collection) (heirs []heir, _ error) {
	accounts, accountsErr := u.service.cfg.Store.Accounts(ctx)
	shares, err := u.store.Shares(ctx, c.ID)
	if err := cmp.Or(accountsErr, err); err != nil {
		return nil, err
	}

	accounts = slices.DeleteFunc(accounts, func(a storage.Account) bool { return a.Disabled || a.Service || a.ID == u.Account.ID })
	slices.SortFunc(accounts, func(a, b storage.Account) int { return cmp.Compare(a.ID, b.ID) })

	breadth := func(s collection.Share) int {
		switch {
		case !strings.Contains(s.Grantee, "@"):
			return 2
		case !slices.ContainsFunc(accounts, func(a storage.Account) bool { return a.Address == s.Grantee }):
			return 1
		}
		return 0
	}
	slices.SortStableFunc(shares, func(a, b collection.Share) int {
		return cmp.Or(cmp.Compare(b.Access, a.Access), cmp.Compare(breadth(a), breadth(b)))
	})

	for _, s := range shares {
		members, err := u.store.Members(ctx, s.Grantee)
		if err != nil {
			return nil, err
		}

		accounts = slices.DeleteFunc(accounts, func(a storage.Account) bool {
			_, isMember := slices.BinarySearch(members, a.Address)
			uses := isMember || a.Address == s.Grantee || textutil.DomainOf(a.Address) == s.Grantee
			if uses {
				heirs = append(heirs, heir{Account: a, known: true, final: true, readOnly: s.Access < collection.Write || c.Subscribed})
			}
			return uses
		})
	}
	return heirs, nil
}
