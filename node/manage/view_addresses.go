package manage

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"

	"zombiezen.com/go/sqlite"

	"trivet/internal/feature"
	"trivet/internal/mail/sendas"
	"trivet/storage"
	"trivet/storage/engine"
)

var addressViews = []feature.View{
	{Section: feature.Addresses, Kind: "alias", List: aliasList.direct, Remove: aliasList.remove, Leave: aliasList.leave},
	{Section: feature.Addresses, Kind: "group", List: groupList.direct, Remove: groupList.remove, Leave: groupList.leave},
	{Section: feature.Addresses, Kind: "forward-from", List: forwardList.direct, Remove: forwardList.remove, Leave: leaveForward},
	{Section: feature.Addresses, Kind: "catch-all", List: catchAllList.direct, Remove: catchAllList.remove},
	{Section: feature.Addresses, Kind: "indirect", List: listIndirect},
}

// addressList is a kind of thing that passes mail to a list of targets.
type addressList struct {
	// rows selects the columns name and target.
	rows string
	// store replaces the targets. There may be none.
	store func(ctx context.Context, s *storage.Store, name string, targets []string) error
}

var (
	aliasList = addressList{"SELECT address AS name, target FROM alias JOIN alias_target ON alias_id = id", storeAlias}
	groupList = addressList{`SELECT g.address AS name, m.address AS target
		FROM mail_group g JOIN mail_group_member m ON m.group_id = g.id`, storeGroup}
	forwardList = addressList{`SELECT a.address AS name, t.value AS target FROM forward f JOIN account a ON a.id = f.account_id,
		json_each('[' || replace(json_quote(f.targets), ' ', '","') || ']') t`, storeForward}
	catchAllList = addressList{"SELECT name, catch_all AS target FROM domain JOIN domain_policy ON domain_id = id", storeCatchAll}
)

// ownAddresses returns the addresses that stand for an account alone, such as a former one.
func ownAddresses(ctx context.Context, s *storage.Store, a storage.Account) ([]string, error) {
	candidates, err := s.People.AddressesTo(ctx, a.Address)

	own := []string{a.Address}
	for _, address := range candidates {
		to, err := s.Resolve(ctx, address)
		if err != nil {
			return nil, err
		}
		if sendas.IsPersonal(to, a.ID) && len(to.Groups) == 0 {
			own = append(own, address)
		}
	}
	return own, err
}

// direct lists where an account is a target. The detail is the target, unless that is the account's address.
func (l addressList) direct(ctx context.Context, s *storage.Store, a storage.Account) ([]feature.Item, error) {
	own, err := ownAddresses(ctx, s, a)
	if err != nil {
		return nil, err
	}

	encoded, _ := json.Marshal(own) // strings
	query := "SELECT name, nullif(target, ?) FROM (" + l.rows + ") WHERE target IN (SELECT value FROM json_each(?)) ORDER BY 1, 2"
	return feature.Query(ctx, s, query, func(st *sqlite.Stmt) feature.Item {
		return feature.Item{Name: st.ColumnText(0), Detail: st.ColumnText(1), Scope: st.ColumnText(0)}
	}, a.Address, string(encoded))
}

// others returns the targets besides that of an item.
func (l addressList) others(ctx context.Context, s *storage.Store, a storage.Account, item feature.Item) ([]string, error) {
	return feature.Query(ctx, s, "SELECT target FROM ("+l.rows+") WHERE name = ? AND target <> ?",
		engine.FirstText, item.Name, cmp.Or(item.Detail, a.Address))
}

func (l addressList) remove(ctx context.Context, s *storage.Store, a storage.Account, item feature.Item) error {
	others, err := l.others(ctx, s, a, item)
	if err != nil {
		return err
	}
	return l.store(ctx, s, item.Name, others)
}

// leave keeps a team's mail from a leaver's successor. What reaches only the leaver stays, and is forwarded.
func (l addressList) leave(ctx context.Context, d feature.Departure, item feature.Item) error {
	others, err := l.others(ctx, d.Store, d.Account, item)
	if err != nil || len(others) == 0 {
		return err
	}
	return l.store(ctx, d.Store, item.Name, others)
}

// leaveForward also ends the copies that a colleague sends to the leaver alone.
func leaveForward(ctx context.Context, d feature.Departure, item feature.Item) error {
	f, err := forwardOf(ctx, d.Store, item.Name)
	switch {
	case err != nil:
		return err
	case f.Keep:
		return forwardList.remove(ctx, d.Store, d.Account, item)
	}
	return forwardList.leave(ctx, d, item)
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
	return s.SetForward(ctx, storage.Forward{Address: address, Targets: targets, Keep: f.Keep})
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

// listIndirect lists the addresses that reach an account through an alias domain, a wildcard, or an
// address that it shares.
func listIndirect(ctx context.Context, s *storage.Store, a storage.Account) (items []feature.Item, _ error) {
	aliases, aliasErr := aliasList.direct(ctx, s, a)
	groups, groupErr := groupList.direct(ctx, s, a)
	candidates, err := s.People.AddressesTo(ctx, a.Address)

	direct := slices.Concat(aliases, groups)
	for _, address := range candidates {
		if slices.ContainsFunc(direct, func(item feature.Item) bool { return item.Name == address }) {
			continue
		}

		reached, err := s.People.Reached(ctx, address)
		if err != nil && storage.KindOf(err) != storage.KindInvalid {
			return nil, err
		}
		if slices.Contains(reached, a.Address) {
			items = append(items, feature.Item{Name: address, Scope: address})
		}
	}
	return items, cmp.Or(aliasErr, groupErr, err)
}
