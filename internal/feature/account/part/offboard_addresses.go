package part

import (
	"cmp"
	"context"
	"slices"

	"trivet/internal/feature"
	"trivet/internal/feature/reach"
	"trivet/storage"
)

// ownAddresses returns the aliases and catch-alls that still name the leaver. Only the administrator can tell
// sales@, which the successor should get, from a former name.
func ownAddresses(after View) (all []feature.Dependent) {
	for _, e := range after.In(feature.Addresses) {
		switch e.Kind {
		case "alias":
			all = append(all, feature.Dependent{Kind: "own-address", Name: e.Name, Fate: feature.Stays, Scope: e.Scope})
		case "catch-all":
			all = append(all, feature.Dependent{Kind: "own-address", Name: "*@" + e.Name, Fate: feature.Stays, Scope: e.Scope})
		}
	}
	return all
}

// idleAddresses returns the addresses that no longer reach the leaver, and whose other readers have no login
// on record. Such a reader may be a role's mailbox or a new colleague, so the successor does not get its mail.
func (p Accounts) idleAddresses(ctx context.Context, d feature.Departure, before View) (all []feature.Dependent, _ error) {
	shares, err := reach.ReadShares(ctx, p.Store)
	if err != nil {
		return nil, err
	}

	for _, e := range before.In(feature.Addresses) {
		idle := feature.Dependent{Kind: "idle-address", Name: e.Name, Fate: feature.Ends, Scope: e.Scope}
		if !e.Departs || slices.Contains(all, idle) {
			continue
		}

		to, resolveErr := reach.Resolve(ctx, p.Store, e.Name)
		readers := shares.Readers(to)
		active, err := p.anyLoggedIn(ctx, readers)
		if err := cmp.Or(resolveErr, err); err != nil {
			return nil, err
		}
		if !active && len(readers) > 0 && !slices.Contains(readers, d.Successor.Address) {
			all = append(all, idle)
		}
	}
	return all, nil
}

// anyLoggedIn reports whether the journal has a login of any local account among some addresses.
func (p Accounts) anyLoggedIn(ctx context.Context, addresses []string) (bool, error) {
	for _, address := range addresses {
		a, err := p.Store.AccountByAddress(ctx, address)
		if storage.KindOf(err) == storage.KindNotFound {
			continue
		}
		if err != nil {
			return false, err
		}

		summaries, err := Summarize(ctx, p.Store, []storage.Account{a})
		if err != nil {
			return false, err
		}
		if !summaries[0].LastLogin.IsZero() {
			return true, nil
		}
	}
	return false, nil
}
