package groupware

import (
	"cmp"
	"context"
	"crypto/rand"
	"io"
	"slices"
	"strings"

	"trivet/internal/base/textutil"
	"trivet/storage"
	"trivet/storage/collection"
)

// Shares lists who else has access to a collection that the user manages, the owner's delegates included.
func (u *User) Shares(ctx context.Context, id int64) ([]collection.Share, error) {
	if _, err := u.need(ctx, id, collection.Manage); err != nil {
		return nil, err
	}

	shares, sharesErr := u.store.Shares(ctx, id)
	delegates, err := u.store.Delegates(ctx, id)
	for _, address := range delegates {
		if i := slices.IndexFunc(shares, func(s collection.Share) bool { return s.Grantee == address }); i >= 0 {
			shares[i].Access = max(shares[i].Access, collection.Write)
		} else {
			shares = append(shares, collection.Share{Grantee: address, Access: collection.Write})
		}
	}

	slices.SortFunc(shares, func(a, b collection.Share) int { return strings.Compare(a.Grantee, b.Grantee) })
	return shares, cmp.Or(sharesErr, err)
}

// WiderShares returns the shares with groups or the domain by which an account has more than some access. Like
// [User.Share] it takes any grantee, but finds none for a group or a domain.
func (u *User) WiderShares(ctx context.Context, id int64, grantee string, than collection.Access) ([]collection.Share, error) {
	p, err := u.service.resolve(ctx, grantee)
	if err != nil || p.account.ID == 0 {
		return nil, err
	}

	shares, sharesErr := u.Shares(ctx, id)
	if permanent(sharesErr) { // the user has just given up managing it
		return nil, nil
	}

	through, err := u.service.cfg.Store.People.GroupsOf(ctx, p.account.Address)
	through = append(slices.Clip(through), textutil.DomainOf(p.account.Address))
	return slices.DeleteFunc(shares, func(s collection.Share) bool {
		return s.Access <= than || !slices.Contains(through, s.Grantee)
	}), cmp.Or(sharesErr, err)
}

// Share grants an account, a group of the owner's domain or that whole domain access to a collection. None revokes it.
func (u *User) Share(
	ctx context.Context, id int64, grantee string, access collection.Access,
) error {
	c, err := u.need(ctx, id, collection.Manage)
	if err != nil {
		return err
	}
	if grantee = strings.TrimPrefix(grantee, "@"); strings.Contains(grantee, "@") {
		var p party
		p, err = u.service.resolve(ctx, grantee)
		grantee = cmp.Or(p.account.Address, p.group, strings.ToValidUTF8(grantee, "?"))
		if p.group != "" && access != collection.None {
			err = u.checkGroup(c, p.group)
		}
	} else if grantee, err = storage.CanonicalDomain(grantee); err == nil &&
		grantee != textutil.DomainOf(c.OwnerAddress) && access != collection.None {
		err = denied("share with an account, or with the owner's domain")
	}
	if err != nil {
		return err
	}
	if grantee == c.OwnerAddress && access >= collection.Write && c.Properties[collection.PropertyReadOnly] != "" {
		return u.audited("share", c, u.setOwnersProperty(ctx, c, collection.PropertyReadOnly, ""))
	}

	share := collection.Share{Grantee: grantee, Access: access}
	return u.audited("share", c, u.store.SetShare(ctx, id, share))
}

// checkGroup returns an error if a collection cannot be shared with a group.
func (u *User) checkGroup(c Collection, group string) error {
	if textutil.DomainOf(group) != textutil.DomainOf(c.OwnerAddress) {
		return denied("share with a group of the owner's domain")
	}
	return nil
}

func (u *User) leave(ctx context.Context, c Collection) error {
	if c.ID == DirectoryID {
		return errDirectory()
	}
	shares, err := u.store.Shares(ctx, c.ID)
	toDomain := func(s collection.Share) bool { return s.Grantee == textutil.DomainOf(u.Account.Address) }
	if err != nil || slices.ContainsFunc(shares, toDomain) {
		return cmp.Or(err, denied("it is shared with the whole domain; hide it instead"))
	}

	groups, groupsErr := u.service.cfg.Store.People.GroupsOf(ctx, u.Account.Address)
	toGroup := func(s collection.Share) bool { return slices.Contains(groups, s.Grantee) }
	toUser := func(s collection.Share) bool { return s.Grantee == u.Account.Address }
	if groupsErr != nil || slices.ContainsFunc(shares, toGroup) || !slices.ContainsFunc(shares, toUser) {
		return cmp.Or(groupsErr, denied("you have it through a group or a shared mailbox; hide it instead"))
	}
	return u.store.SetShare(ctx, c.ID, collection.Share{Grantee: u.Account.Address})
}

// LinkPath returns the URL path of the published calendar with the given secret.
func LinkPath(secret string) string { return "/dav/public/" + secret + ".ics" }

// Publish gives a calendar a new secret for [LinkPath] if on is set, and otherwise unpublishes it.
// The previous link stops working in both cases.
func (u *User) Publish(ctx context.Context, id int64, on bool) (secret string, err error) {
	c, err := u.need(ctx, id, collection.Own)
	if err != nil || c.Kind == collection.Cards {
		return "", cmp.Or(err, invalid("an address book cannot be published"))
	}
	if on {
		secret = rand.Text()
	}
	err = u.store.Update(ctx, collection.Update{ID: id, Link: &secret})
	return secret, u.audited("publish", c, err)
}

// Published returns the calendar with the given secret. write exports it, revealing only the times
// of private events.
func (s *Service) Published(
	ctx context.Context, secret string,
) (c Collection, write func(io.Writer) error, err error) {
	if c, err = s.store.ByLink(ctx, secret); err != nil {
		return Collection{}, nil, err
	}
	return c, func(w io.Writer) error { return s.export(ctx, c, w) }, nil
}

// Principal is a person, room or resource that can be invited.
type Principal struct {
	Address, Name string
	Resource      string // room or resource; empty: a person
}

// Principals returns at most limit accounts in the user's domain whose name or address contains
// text. If an administrator has turned the directory off, it finds only the user, rooms and resources.
func (u *User) Principals(ctx context.Context, text string, limit int) (all []Principal, _ error) {
	searchable, err := u.service.cfg.Store.Lists.Searchable(ctx, u.Account.ID)
	if err != nil {
		return nil, err
	}
	accounts, err := u.service.cfg.Store.Accounts(ctx)
	for _, a := range accounts {
		if len(all) == limit || a.Service || a.Disabled || !u.colleague(a.Address) ||
			!strings.Contains(strings.ToLower(a.Name+" "+a.Address), strings.ToLower(text)) {
			continue
		}
		p, err := u.service.principal(ctx, a)
		if err != nil {
			return nil, err
		}
		if searchable || p.Resource != "" || a.ID == u.Account.ID {
			all = append(all, p)
		}
	}
	return all, err
}

// Principal returns the owner of an address, if that account is visible to the user.
func (u *User) Principal(ctx context.Context, address string) (Principal, error) {
	a, err := u.acquaintance(ctx, address)
	if err != nil {
		return Principal{}, err
	}
	return u.service.principal(ctx, a)
}

func (s *Service) principal(ctx context.Context, a storage.Account) (Principal, error) {
	all, err := s.store.List(ctx, a.ID)
	c, _ := findDefault(all, collection.Events)
	return Principal{a.Address, a.Name, c.Properties[collection.PropertyResource]}, err
}

func (u *User) colleague(address string) bool {
	return textutil.DomainOf(address) == textutil.DomainOf(u.Account.Address)
}

// acquaintance returns an address's account if it is in the user's domain or shares a calendar with
// the user.
func (u *User) acquaintance(ctx context.Context, address string) (storage.Account, error) {
	p, err := u.service.resolve(ctx, address)
	if err != nil || u.colleague(p.account.Address) {
		return p.account, err
	}
	all, err := u.store.List(ctx, u.Account.ID)
	theirs := func(c Collection) bool {
		return c.Owner == p.account.ID && c.Kind == collection.Events
	}
	if !slices.ContainsFunc(all, theirs) {
		return storage.Account{}, cmp.Or(err, notFound("calendar user"))
	}
	return p.account, nil
}
