package hosting

import (
	"context"
	"slices"
	"strings"

	"trivet/hosting/rules"
	"trivet/storage"
)

// allows reports whether a rule's audience includes an account. A removal clears an address from the site's own
// rules, but cannot change a deployment. So there, an address counts only for whoever had it at the time, or got it
// first: a new Kim does not open what was deployed for the Kim who has left. The same holds for a group.
func (r *release) allows(ctx context.Context, store *storage.Store, rule *rules.Rule, a storage.Account) (bool, error) {
	if !slices.Contains(r.Config.Rules, rule) {
		return Includes(ctx, store, rule.Allow, a.Address)
	}

	// Others' addresses count only after a rename, and looking them up costs most.
	likely := slices.DeleteFunc(slices.Clone(rule.Allow), func(entry string) bool {
		return isAddress(entry) && !strings.EqualFold(entry, a.Address)
	})
	if allowed, err := r.includesHolder(ctx, store, likely, a); allowed || err != nil {
		return allowed, err
	}
	return r.includesHolder(ctx, store, rule.Allow, a)
}

// includesHolder is [Includes] without the entries that are void.
func (r *release) includesHolder(ctx context.Context, store *storage.Store, entries rules.Audience, a storage.Account) (bool, error) {
	var valid rules.Audience
	for _, entry := range entries {
		isVoid, err := r.isVoid(ctx, store, entry, a)
		if err != nil {
			return false, err
		}
		if !isVoid {
			valid = append(valid, entry)
		}
	}
	return Includes(ctx, store, valid, a.Address)
}

// Vacated lists, for each environment, the accounts and groups that its deployment names but does not admit.
func Vacated(ctx context.Context, store *storage.Store) (all []Change, _ error) {
	catalogue, err := store.Sites.Catalogue(ctx)
	if err != nil {
		return nil, err
	}

	for _, site := range catalogue.Sites {
		for _, e := range site.Environments {
			d, err := loadDeployment(ctx, store, site, e.Current().Deployment)
			if err != nil {
				continue // [Changes] reports it
			}

			names, err := d.laterHolders(ctx, store)
			if err != nil {
				return nil, err
			}
			if len(names) > 0 {
				all = append(all, Change{Site: site.Name, Environment: e.Name, Names: names})
			}
		}
	}
	return all, nil
}

func (d *Deployment) laterHolders(ctx context.Context, store *storage.Store) (addresses []string, _ error) {
	for _, rule := range d.Config.Rules {
		for _, entry := range rule.Allow {
			a, err := holderOf(ctx, store, entry)
			if kind := storage.KindOf(err); kind == storage.KindNotFound || kind == storage.KindInvalid {
				continue
			} else if err != nil {
				return nil, err
			}

			isVoid, err := d.isVoid(ctx, store, entry, a)
			if err != nil {
				return nil, err
			}
			if isVoid && !slices.Contains(addresses, a.Address) {
				addresses = append(addresses, a.Address)
			}
		}
	}
	return addresses, nil
}

// holderOf returns the account that an entry of an audience names. For a group, it has only the address.
func holderOf(ctx context.Context, store *storage.Store, entry string) (storage.Account, error) {
	if address, isGroup := groupOf(entry); isGroup {
		g, err := store.Group(ctx, address)
		return storage.Account{Address: g.Address}, err
	}
	return store.AccountByAddress(ctx, entry)
}

// isVoid reports whether an entry of an audience is a group that was removed since the deployment, or an address that
// somebody other than a has given up since then.
func (d *Deployment) isVoid(ctx context.Context, store *storage.Store, entry string, a storage.Account) (_ bool, err error) {
	var since int64
	if address, isGroup := groupOf(entry); isGroup {
		since, err = store.People.GroupSince(ctx, address)
	} else if isAddress(entry) {
		since, err = store.People.HeldSince(ctx, a.ID, entry)
	}
	return since > d.Position, err
}

func groupOf(entry string) (address string, isGroup bool) {
	return strings.CutPrefix(strings.ToLower(entry), "group:")
}

func isAddress(entry string) bool {
	return strings.Contains(entry, "@") && !strings.Contains(entry, ":")
}
