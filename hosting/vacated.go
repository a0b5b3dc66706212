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
// first: a new Kim does not open what was deployed for the Kim who has left.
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

// Vacated lists, for each environment, the accounts that its deployment names but does not admit.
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
			a, err := store.AccountByAddress(ctx, entry)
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

// isVoid reports whether an entry of an audience is an address that somebody other than a has given up since the
// deployment.
func (d *Deployment) isVoid(ctx context.Context, store *storage.Store, entry string, a storage.Account) (bool, error) {
	if !isAddress(entry) {
		return false, nil
	}

	since, err := store.People.HeldSince(ctx, a.ID, entry)
	return since > d.Position, err
}

func isAddress(entry string) bool {
	return strings.Contains(entry, "@") && !strings.Contains(entry, ":")
}
