package mail

import (
	"cmp"
	"context"
	netmail "net/mail"
	"slices"
	"strings"

	"trivet/internal/mail/sendas"
	"trivet/storage"
)

// MaxSignature is the longest signature, in bytes.
const MaxSignature = 4 << 10

// Identities are stored in the user's preferences and snippets, under these names.
const (
	prefSignature = "mail.signature" // followed by ":" and the address, except for the first one
	prefName      = "mail.name:"     // followed by the address
	snippetLogo   = "logo"           // a kind; the snippet is named like its signature
)

// Identity is an address that a user may send from.
type Identity struct {
	Address string
	Account storage.Colleague // the owner of the address
	Name    string            // empty: the name of Account
	// Signature is the identity's own text. If it is empty, DefaultSignature applies.
	Signature, DefaultSignature string
	Logo                        string // HTML below the signature, which the caller has sanitized
	OwnLogo                     bool   // false: Logo is inherited from the first identity
	Masked                      bool   // the identity inherits no name, signature or logo
	IdentityOptions
}

// From returns the value of the From field.
func (i Identity) From() netmail.Address {
	if i.Masked {
		return netmail.Address{Name: i.Name, Address: i.Address}
	}
	return netmail.Address{Name: cmp.Or(i.Name, i.Account.Name), Address: i.Address}
}

// Identities is a list of identities, with the default first.
type Identities []Identity

// Find returns the identity with an address, in any case.
func (all Identities) Find(address string) (Identity, bool) {
	for _, i := range all {
		if strings.EqualFold(i.Address, address) {
			return i, true
		}
	}
	return Identity{}, false
}

// Has reports whether an address is that of an identity.
func (all Identities) Has(address string) bool {
	_, found := all.Find(address)
	return found
}

// Of returns the identities that belong to some accounts, in the order of the accounts.
func (all Identities) Of(accounts ...int64) (some Identities) {
	for _, account := range slices.Compact(accounts) {
		for _, i := range all {
			if i.Account.ID == account {
				some = append(some, i)
			}
		}
	}
	return some
}

// Identities returns the user's address, then its aliases, then the addresses of the accounts
// that have made the user a delegate, then those that the user has added.
func (u *User) Identities(ctx context.Context) (Identities, error) {
	a := u.Account
	prefs, err := u.store.Preferences(ctx, a.ID)
	if err != nil {
		return nil, err
	}
	delegators, err := u.store.MailDelegators(ctx, a.ID)
	if err != nil {
		return nil, err
	}
	var all Identities
	self := storage.Colleague{ID: a.ID, Address: a.Address, Name: a.Name}
	for _, owner := range slices.Insert(delegators, 0, self) {
		addresses, err := u.service.addressesOf(ctx, owner)
		if err != nil {
			return nil, err
		}
		for _, address := range addresses {
			if !all.Has(address) {
				all = append(all, Identity{Address: address, Account: owner})
			}
		}
	}
	if all, err = u.service.withOptions(ctx, a.ID, all); err != nil {
		return nil, err
	}
	for n, i := range all {
		all[n].Name, all[n].Signature = prefs[prefName+i.Address], prefs[signatureKey(a, i.Address)]
		to, err := u.store.Resolve(ctx, i.Address)
		if err != nil {
			return nil, err
		}
		if all[n].Masked = to.Route.Masked(); !all[n].Masked {
			all[n].DefaultSignature = prefs[prefSignature]
		}
	}
	all[0].Name = a.Name
	return all, u.service.addLogos(ctx, a, all)
}

// UpdateIdentities stores the settings of identities. It stores nothing if one
// of them is invalid. The name of the first identity is the name of the account.
func (u *User) UpdateIdentities(ctx context.Context, changed ...Identity) error {
	current, err := u.Identities(ctx)
	if err != nil {
		return err
	}
	for _, i := range changed {
		if !current.Has(i.Address) {
			return ErrNoIdentity
		}
		if err := i.check(); err != nil {
			return err
		}
	}
	for _, i := range changed {
		old, _ := current.Find(i.Address)
		if err := u.service.updateIdentity(ctx, u.Account, old, i); err != nil {
			return err
		}
	}
	return nil
}

func signatureKey(a storage.Account, address string) string {
	if address == a.Address {
		return prefSignature
	}
	return prefSignature + ":" + address
}

// addLogos gives each identity its logo. One that inherits the signature inherits the logo too.
func (s *Service) addLogos(ctx context.Context, a storage.Account, all Identities) error {
	for n, i := range all {
		logo, err := s.store.Snippet(ctx, a.ID, snippetLogo, signatureKey(a, i.Address))
		if err != nil {
			return err
		}
		all[n].Logo, all[n].OwnLogo = logo.HTML, logo.HTML != ""
		if logo.HTML == "" && i.Signature == "" && !i.Masked {
			all[n].Logo = all[0].Logo
		}
	}
	return nil
}

func (s *Service) updateIdentity(
	ctx context.Context, a storage.Account, old, i Identity,
) (err error) {
	key := signatureKey(a, old.Address)
	err = s.updateOptions(ctx, a.ID, old, i.IdentityOptions)
	if err == nil && (i.Logo != old.Logo || i.OwnLogo != old.OwnLogo) {
		err = s.store.SetSnippet(ctx,
			storage.Snippet{Account: a.ID, Kind: snippetLogo, Name: key, HTML: i.Logo})
	}
	switch {
	case err != nil || i.Name == old.Name:
	case old.Address == a.Address:
		err = s.store.SetAccountName(ctx, a.Address, i.Name)
	default:
		err = s.store.SetPreference(ctx, a.ID, prefName+old.Address, i.Name)
	}
	if err == nil && i.Signature != old.Signature {
		err = s.store.SetPreference(ctx, a.ID, key, i.Signature)
	}
	return err
}

// addressesOf returns an account's address, followed by the others that it may send from.
func (s *Service) addressesOf(ctx context.Context, a storage.Colleague) ([]string, error) {
	if s.directoryVersion == nil {
		return s.findAddresses(ctx, a)
	}
	version := s.directoryVersion()
	entry, _ := s.addresses.Load(a.ID)
	if cached, ok := entry.(cachedAddresses); ok && cached.version == version && cached.list[0] == a.Address {
		return cached.list, nil
	}
	list, err := s.findAddresses(ctx, a)
	if err == nil {
		s.addresses.Store(a.ID, cachedAddresses{version, list})
	}
	return list, err
}

// cachedAddresses spares JMAP's push a scan of all aliases after each delivery.
type cachedAddresses struct {
	version uint64
	list    []string
}

func (s *Service) findAddresses(ctx context.Context, a storage.Colleague) ([]string, error) {
	candidates, err := s.candidates(ctx, a.Address)
	if err != nil {
		return nil, err
	}

	addresses := []string{a.Address}
	for _, address := range candidates {
		account, err := s.sendAs().Account(ctx, a.ID, address)
		if err != nil {
			return nil, err
		}
		if account == a.ID {
			addresses = append(addresses, address)
		}
	}
	return addresses, nil
}

// candidates lists the addresses that may lead to an account.
func (s *Service) candidates(ctx context.Context, account string) (addresses []string, _ error) {
	if s.addressesTo != nil {
		return s.addressesTo(ctx, account)
	}

	aliases, err := s.store.Aliases(ctx)
	for _, alias := range aliases {
		addresses = append(addresses, alias.Address)
	}
	return addresses, err
}

func (s *Service) sendAs() sendas.Rule {
	return sendas.Rule{Directory: s.store, Delegators: s.store.MailDelegators}
}

// sendingAccount returns the account that sends for an author: the owner of the From address if
// the author is its delegate, or else the author. Submission then decides whether that account may
// use the address.
func (s *Service) sendingAccount(
	ctx context.Context, author storage.Account, from string,
) (storage.Account, error) {
	account, err := s.sendAs().Account(ctx, author.ID, from)
	if err != nil || account == 0 || account == author.ID || author.Disabled {
		return author, err
	}
	return s.store.Account(ctx, account)
}
