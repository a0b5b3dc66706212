// Package jmapcontacts serves address books and their cards by JMAP (RFC 9610). The cards stay
// vCards, which CardDAV and the pages share, and are converted on each read and write.
package jmapcontacts

import (
	"context"
	"slices"
	"time"

	"trivet/groupware"
	"trivet/internal/auth/oauth"
	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/email"
	"trivet/storage/collection"
)

// The prefixes of ids.
const (
	bookPrefix = "AB"
	cardPrefix = "C"
	BlobPrefix = "P"
)

// Service holds the module's dependencies.
type Service struct {
	Groupware *groupware.Service
	Store     *collection.Store
	Now       func() time.Time
	// OpenBlob opens a blob that the user may read. It fails with [email.ErrNoBlob] for any other id.
	OpenBlob func(ctx context.Context, u *jmap.User, account int64, id string) (email.Blob, error)
}

// Module returns the methods and states of AddressBook and ContactCard.
func (s *Service) Module() jmap.Module {
	return jmap.Module{
		URI: jmap.Contacts, Scope: oauth.Contacts, Accounts: s.accounts,
		Methods: map[string]jmap.Method{
			"AddressBook/get":          method(s, (*view).getBooks),
			"AddressBook/changes":      method(s, (*view).bookChanges),
			"AddressBook/set":          method(s, (*view).setBooks),
			"ContactCard/get":          method(s, (*view).getCards),
			"ContactCard/changes":      method(s, (*view).cardChanges),
			"ContactCard/query":        method(s, (*view).query),
			"ContactCard/queryChanges": method(s, (*view).queryChanges),
			"ContactCard/set":          method(s, (*view).setCards),
			"ContactCard/copy":         method(s, (*view).copyCards),
		},
		States: map[string]jmap.StateFunc{
			"AddressBook": s.state((*view).bookState), "ContactCard": s.state((*view).cardState),
		},
	}
}

// booksOf returns the address books that an account may read, without creating the default one.
func (s *Service) booksOf(ctx context.Context, reader int64) ([]groupware.Collection, error) {
	all, err := s.Store.List(ctx, reader)
	return slices.DeleteFunc(all, func(c groupware.Collection) bool { return c.Kind != collection.Cards }), err
}

// accounts marks no account as read-only, because a reader can still rename and hide a shared book.
func (s *Service) accounts(ctx context.Context, u *jmap.User) ([]jmap.Access, error) {
	access := func(owner int64) jmap.Access {
		return jmap.Access{Account: owner,
			Value: jmap.Record{"maxAddressBooksPerCard": 1, "mayCreateAddressBook": owner == u.Account.ID}}
	}
	all := []jmap.Access{access(u.Account.ID)}
	books, err := s.booksOf(ctx, u.Account.ID)
	for _, b := range books {
		all = append(all, access(b.Owner))
	}
	return all, err
}

// view holds the address books of one account that a user may read, during a call.
type view struct {
	*Service
	ctx   context.Context
	call  *jmap.Call // nil outside of methods
	user  *groupware.User
	owner int64
	mark  collection.Mark // not newer than books and whatever is read later
	books []groupware.Collection
}

func (s *Service) open(ctx context.Context, u *jmap.User, owner int64) (*view, error) {
	v := &view{Service: s, ctx: ctx, user: s.Groupware.For(u.Account), owner: owner}
	if err := v.reload(); err != nil || !v.own() || slices.ContainsFunc(v.books, groupware.IsDefault) {
		return v, err
	}
	if _, err := v.user.Default(ctx, collection.Cards); err != nil {
		return nil, err
	}
	return v, v.reload()
}

func (v *view) reload() (err error) {
	if v.mark, err = v.Store.CardMark(v.ctx, v.owner); err != nil {
		return err
	}
	all, err := v.booksOf(v.ctx, v.user.Account.ID)
	v.books = slices.DeleteFunc(all, func(b groupware.Collection) bool { return b.Owner != v.owner })
	return err
}

// fresh returns a function that reloads the view and returns one of its states.
func (v *view) fresh(state func() string) func() (string, error) {
	return func() (string, error) {
		err := v.reload()
		return state(), err
	}
}

func (v *view) own() bool { return v.owner == v.user.Account.ID }

// book returns a visible address book, or the zero Collection.
func (v *view) book(id int64) groupware.Collection {
	for _, b := range v.books {
		if b.ID == id {
			return b
		}
	}
	return groupware.Collection{}
}

func method[A, R any](s *Service, run func(*view, *A) (R, error)) jmap.Method {
	return func(ctx context.Context, c *jmap.Call) (any, error) {
		var args A
		if err := c.Decode(&args); err != nil {
			return nil, err
		}
		v, err := s.open(ctx, c.User, c.Account)
		if err != nil {
			return nil, err
		}
		v.call = c
		return run(v, &args)
	}
}

func (s *Service) state(of func(*view) string) jmap.StateFunc {
	return func(ctx context.Context, u *jmap.User, account int64) (string, error) {
		v, err := s.open(ctx, u, account)
		if err != nil {
			return "", err
		}
		return of(v), nil
	}
}
