package manage

import (
	"context"
	"net/netip"

	"trivet/internal/feature"
	accountpart "trivet/internal/feature/account/part"
	"trivet/storage"
)

var roleViews = []feature.View{{
	Section: feature.Rights,
	Kind:    "administrator-of",
	List: feature.Select(`SELECT '*' FROM account WHERE id = ?1 AND admin UNION
		SELECT d.name FROM domain_administrator JOIN domain d ON d.id = domain_id WHERE account_id = ?1`).With(feature.OfSystem),
	Remove: removeRole,
	Leave:  feature.Action(removeRole).AtDeparture,
}}

var listOwnDatabases = feature.Select("SELECT name FROM database WHERE owner_id = ? AND dropped = 0 ORDER BY 1")

var databaseViews = []feature.View{{
	Section: feature.Rights,
	List:    listOwnDatabases,
	Leave: func(ctx context.Context, d feature.Departure, item feature.Item) error {
		return d.Store.SetDatabaseOwner(ctx, item.Name, d.Successor.Address)
	},
}, {
	Section: feature.Rights,
	Kind:    "database-access",
	List: feature.Select(`SELECT name, CASE privilege WHEN 1 THEN 'read' WHEN 2 THEN 'write' ELSE 'own' END
		FROM database_grant JOIN database ON id = database_id WHERE account_id = ? AND dropped = 0 ORDER BY 1`),
	Remove: func(ctx context.Context, s *storage.Store, a storage.Account, item feature.Item) error {
		_, err := s.GrantDatabase(ctx, item.Name, a.Address, "")
		return err
	},
}}

func removeRole(ctx context.Context, s *storage.Store, a storage.Account, item feature.Item) error {
	if item.Name != feature.WholeSystem {
		return s.SetDomainAdministrator(ctx, item.Name, a.Address, true)
	}

	if err := accountpart.KeepAdministrator(ctx, s, a); err != nil {
		return err
	}
	return s.People.Provision(ctx, storage.AccountChange{Address: a.Address, Admin: new(false)})
}

func removeDatabaseGrant(ctx context.Context, s *storage.Store, _ storage.Account, item feature.Item) error {
	_, err := s.GrantDatabase(ctx, item.Name, item.Grantee(), "")
	return err
}

func removeDevice(ctx context.Context, s *storage.Store, _ storage.Account, item feature.Item) error {
	network, err := netip.ParsePrefix(item.Name)
	if err != nil {
		return err
	}
	return s.RemoveDevice(ctx, network)
}
