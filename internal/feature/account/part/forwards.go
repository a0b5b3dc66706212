package part

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/internal/feature"
	"trivet/internal/mail/route"
	"trivet/storage"
)

// Forwarding is one way in which an account passes mail on: its forward, a rule, its script, a webhook and the like.
type Forwarding struct {
	Address string   `json:"address"`
	Targets []string `json:"targets"`        // a script can also compute further ones
	Keep    *bool    `json:"keep,omitempty"` // only of a forward
	Kind    string   `json:"kind"`
	Name    string   `json:"name,omitempty"` // of all but a forward
	// LocalOnly means that it passes nothing outside, because the account is disabled.
	LocalOnly bool `json:"local_only,omitempty"`
}

// Forwards lists all that passes mail on and is switched on: the forwards proper by address, and then the others.
// With an address, it lists only that account's.
func Forwards(ctx context.Context, s *storage.Store, address string) (all []Forwarding, _ error) {
	for _, view := range feature.Views(feature.Delivery) {
		if view.Forwarders == "" {
			continue
		}

		accounts, err := feature.Query(ctx, s, `SELECT id, address, disabled FROM account
			WHERE ?1 IN ('', address) AND id IN (`+view.Forwarders+")", func(st *sqlite.Stmt) storage.Account {
			return storage.Account{ID: st.ColumnInt64(0), Address: st.ColumnText(1), Disabled: st.ColumnBool(2)}
		}, address)
		if err != nil {
			return nil, err
		}

		for _, a := range accounts {
			items, err := view.List.Where(passesOn)(ctx, s, a)
			if err != nil {
				return nil, err
			}
			for _, item := range items {
				all = append(all, newForwarding(a, newEntry(a, view, item)))
			}
		}
	}

	slices.SortStableFunc(all, func(a, b Forwarding) int {
		return cmp.Or(cmp.Compare(a.rank(), b.rank()), strings.Compare(a.Address, b.Address))
	})
	return all, nil
}

func (f Forwarding) rank() int {
	if f.Kind == "forward" {
		return 0
	}
	return 1
}

func passesOn(item feature.Item) bool { return item.Forwards && !item.Suspended }

func newForwarding(a storage.Account, e Entry) Forwarding {
	f := Forwarding{Address: a.Address, Targets: e.item.Targets, Kind: e.Kind, Name: e.Name, LocalOnly: e.LocalOnly}
	if stored, is := e.item.Value.(storage.Forward); is {
		f.Name, f.Keep = "", &stored.Keep
	}
	return f
}

// DisabledForwarders describes the disabled accounts that pass mail outside all the same. Their forward was set after
// they were disabled, or they were disabled below feature level 21.
func DisabledForwarders(ctx context.Context, s *storage.Store) (names []string, _ error) {
	all, err := s.Forwards(ctx)
	if err != nil {
		return nil, err
	}

	for _, f := range all {
		to, err := s.Resolve(ctx, f.Address)
		if err != nil {
			return nil, err
		}
		if outside := outsideTargets(to.Route); len(outside) > 0 && to.Route[0].Disabled {
			names = append(names, f.Address+" ("+strings.Join(outside, ", ")+")")
		}
	}
	return names, nil
}

// outsideTargets returns the outside addresses of the route of an account, without those of its colleagues' forwards.
func outsideTargets(way route.Route) (outside []string) {
	isColleague := func(s route.Step) bool { return s.Account != 0 && s.Account != way[0].Account }
	for _, s := range way.Until(isColleague) {
		for _, address := range s.Remote {
			if !isColleague(s) && !slices.Contains(s.Colleagues, address) {
				outside = append(outside, address)
			}
		}
	}
	return outside
}
