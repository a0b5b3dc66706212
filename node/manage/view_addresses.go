package manage

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"trivet/internal/feature"
	"trivet/internal/feature/reach"
	"trivet/internal/mail/route"
	"trivet/storage"
)

var addressViews = []feature.View{
	{Section: feature.Addresses, Kind: "alias", List: aliasList.direct, Remove: aliasList.remove, Leave: aliasList.leave},
	{Section: feature.Addresses, Kind: "group", List: groupList.direct, Remove: groupList.remove, Leave: groupList.leave},
	{Section: feature.Addresses, Kind: "forward-from", List: forwardList.direct, Remove: forwardList.remove, Leave: leaveForward},
	{Section: feature.Addresses, Kind: "catch-all", List: catchAllList.direct, Remove: catchAllList.remove},
	{Section: feature.Addresses, Kind: "redirect-from", List: listRedirects},
	{Section: feature.Addresses, Kind: "indirect", List: listIndirect},
}

// addressList is a kind of thing that passes mail to a list of targets.
type addressList struct {
	kind route.Kind
	// store replaces the targets. There may be none.
	store func(ctx context.Context, s *storage.Store, name string, targets []string) error
}

var (
	aliasList    = addressList{route.Alias, storeAlias}
	groupList    = addressList{route.Group, storeGroup}
	forwardList  = addressList{route.Account, storeForward}
	catchAllList = addressList{route.CatchAll, storeCatchAll}
)

// nameOf returns the name of a link's item. That of a catch-all is its domain.
func nameOf(l reach.Link) string {
	if l.Kind == route.CatchAll {
		return strings.TrimPrefix(l.Name, "*@")
	}
	return l.Name
}

// linksTo returns the links whose target is a name of an account alone, and the others that may lead to it.
func linksTo(ctx context.Context, s *storage.Store, a storage.Account) (direct, others []reach.Link, _ error) {
	links, err := reach.LinksTo(ctx, s, a.Address)
	for _, l := range links {
		switch to, err := reach.Resolve(ctx, s, l.Target); {
		case err != nil:
			return nil, nil, err
		case l.Target == a.Address || to.Route.Names(a.ID):
			direct = append(direct, l)
		default:
			others = append(others, l)
		}
	}
	return direct, others, err
}

// direct lists where an account is a target. The detail is the target, unless that is the account's address.
func (l addressList) direct(ctx context.Context, s *storage.Store, a storage.Account) (items []feature.Item, _ error) {
	links, _, err := linksTo(ctx, s, a)
	for _, link := range links {
		item := feature.Item{Name: nameOf(link), Scope: nameOf(link)}
		if link.Target != a.Address {
			item.Detail = link.Target
		}
		if link.Kind == l.kind {
			items = append(items, item)
		}
	}
	return items, err
}

// others returns the targets besides that of an item.
func (l addressList) others(ctx context.Context, s *storage.Store, a storage.Account, item feature.Item) (targets []string, _ error) {
	links, err := reach.LinksOf(ctx, s, item.Name) // a catch-all has no others
	for _, link := range links {
		if link.Kind == l.kind && link.Target != cmp.Or(item.Detail, a.Address) {
			targets = append(targets, link.Target)
		}
	}
	return targets, err
}

func (l addressList) remove(ctx context.Context, s *storage.Store, a storage.Account, item feature.Item) error {
	others, err := l.others(ctx, s, a, item)
	if err != nil {
		return err
	}
	return l.store(ctx, s, item.Name, others)
}

func storeAlias(ctx context.Context, s *storage.Store, address string, targets []string) error {
	if len(targets) == 0 {
		return s.RemoveAlias(ctx, address)
	}

	_, err := s.SetAlias(ctx, address, targets)
	return err
}

func storeGroup(ctx context.Context, s *storage.Store, address string, members []string) error {
	g, err := s.Group(ctx, address)
	if err != nil {
		return err
	}

	g.Members = members
	return s.SetGroup(ctx, g)
}

func storeForward(ctx context.Context, s *storage.Store, address string, targets []string) error {
	f, err := forwardOf(ctx, s, address)
	if err != nil {
		return err
	}
	return s.SetForward(ctx, storage.Forward{Address: address, Targets: targets, Keep: f.Keep, LocalOnly: f.LocalOnly})
}

func storeCatchAll(ctx context.Context, s *storage.Store, name string, targets []string) error {
	domains, err := s.Domains(ctx)
	for _, domain := range domains {
		if domain.Name == name {
			domain.CatchAll = cmp.Or(targets...)
			return s.SetDomainPolicy(ctx, domain)
		}
	}
	return err
}

// listIndirect lists the addresses that reach an account through an alias domain, a wildcard, an address
// that it shares, or somebody's forward.
func listIndirect(ctx context.Context, s *storage.Store, a storage.Account) (items []feature.Item, _ error) {
	direct, others, linksErr := linksTo(ctx, s, a)
	spellings, err := s.People.AddressesTo(ctx, a.Address)

	shown := reach.Names(direct, a.Address)
	for _, address := range reach.Names(others, spellings...) {
		to, err := reach.Resolve(ctx, s, address)
		if err != nil {
			return nil, err
		}
		if to.Route.Find(a.Address).Account == a.ID && !slices.Contains(shown, address) {
			items = append(items, feature.Item{Name: address, Scope: address})
		}
	}
	return items, cmp.Or(linksErr, err)
}

// listRedirects lists the colleagues whose rules or scripts name an account as a recipient.
func listRedirects(ctx context.Context, s *storage.Store, a storage.Account) (items []feature.Item, _ error) {
	redirects, err := reach.Redirects(ctx, s)
	for _, r := range redirects {
		to, err := reach.Resolve(ctx, s, r.Target)
		if err != nil {
			return nil, err
		}
		if r.Account != a.Address && to.Route.Find(a.Address).Account == a.ID {
			items = append(items, feature.Item{Name: r.Account, Scope: r.Account, Detail: r.Target})
		}
	}
	return items, err
}
