package mail

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"trivet/internal/mail/envelope"
	"trivet/storage"
)

// snippetOptions is the kind of snippet that holds an identity's options as JSON, under its address.
const snippetOptions = "identity"

// IdentityOptions holds the settings of an identity that mail programs share through the server.
type IdentityOptions struct {
	ReplyTo       []NamedAddress `json:"reply_to,omitzero"`
	Bcc           []NamedAddress `json:"bcc,omitzero"`
	HTMLSignature string         `json:"html_signature,omitzero"` // not sanitized: never put it on a page
	Added         bool           `json:"added,omitzero"`          // by [User.AddIdentity]
}

// NamedAddress is an address with an optional display name.
type NamedAddress struct {
	Name    *string `json:"name"`
	Address string  `json:"email"`
}

// ID returns an id that stays as long as the address does.
func (i Identity) ID() string {
	sum := sha256.Sum256([]byte(strings.ToLower(i.Address)))
	return fmt.Sprintf("I%x", sum[:6])
}

func (i Identity) check() error {
	for _, a := range slices.Concat(i.ReplyTo, i.Bcc) {
		if _, ok := envelope.ParseAddress(a.Address); !ok {
			return newError(storage.KindInvalid, fmt.Sprintf("%.100q is not of the form user@domain", a.Address))
		}
	}
	switch {
	case len(i.Signature) > MaxSignature:
		return ErrSignatureTooLong
	case !storage.ValidDisplayName(i.Name):
		return ErrInvalidName
	}
	return nil
}

// AddIdentity lists another address that the user may send from, such as one with a +detail or of
// a catch-all. It fails with [ErrNoIdentity] for any other address.
func (u *User) AddIdentity(ctx context.Context, i Identity) error {
	all, err := u.Identities(ctx)
	if err != nil {
		return err
	}
	if all.Has(i.Address) {
		return ErrIdentityExists
	}
	i.Address, i.Added = strings.ToLower(i.Address), true
	if _, err := u.service.ownerAmong(ctx, all, i.Address); err != nil {
		return err
	}
	if err := i.check(); err != nil {
		return err
	}
	return u.service.updateIdentity(ctx, u.Account, Identity{Address: i.Address}, i)
}

// RemoveIdentity undoes [User.AddIdentity].
func (u *User) RemoveIdentity(ctx context.Context, address string) error {
	all, err := u.Identities(ctx)
	old, _ := all.Find(address)
	if err != nil || !old.Added {
		return cmp.Or(err, newError(storage.KindDenied, "only an identity that you added can be removed"))
	}
	return u.service.updateIdentity(ctx, u.Account, old, Identity{})
}

// ownerAmong returns the account by whose right the user of some identities may send from an address, or
// [ErrNoIdentity].
func (s *Service) ownerAmong(ctx context.Context, all Identities, address string) (storage.Colleague, error) {
	account, err := s.sendAs().Account(ctx, all[0].Account.ID, address)
	owned := all.Of(account)
	if err != nil || len(owned) == 0 {
		return storage.Colleague{}, cmp.Or(err, ErrNoIdentity)
	}
	return owned[0].Account, nil
}

// withOptions gives identities their options, and appends the added ones that are still allowed.
func (s *Service) withOptions(ctx context.Context, account int64, all Identities) (Identities, error) {
	addresses, err := s.store.SnippetNames(ctx, account, snippetOptions)
	if err != nil {
		return nil, err
	}
	for _, address := range addresses {
		var options IdentityOptions
		stored, err := s.store.Snippet(ctx, account, snippetOptions, address)
		if err = cmp.Or(err, json.Unmarshal([]byte(cmp.Or(stored.HTML, "{}")), &options)); err != nil {
			return nil, err
		}
		if n := slices.IndexFunc(all, func(i Identity) bool { return i.Address == address }); n >= 0 {
			options.Added = false // it may have become an alias since
			all[n].IdentityOptions = options
		} else if owner, err := s.ownerAmong(ctx, all, address); err == nil && options.Added {
			all = append(all, Identity{Address: address, Account: owner, IdentityOptions: options})
		} else if ignoreNotFound(err) != nil {
			return nil, err
		}
	}
	return all, nil
}

func (s *Service) updateOptions(ctx context.Context, account int64, old Identity, options IdentityOptions) error {
	if reflect.DeepEqual(old.IdentityOptions, options) {
		return nil
	}
	text, _ := json.Marshal(options) // strings
	if string(text) == "{}" {
		text = nil
	}
	return s.store.SetSnippet(ctx,
		storage.Snippet{Account: account, Kind: snippetOptions, Name: old.Address, HTML: string(text)})
}
