package pgwire

import (
	"slices"

	"trivet/storage"
)

// HasRight implements [pgddl.Session].
func (m *migration) HasRight(address string) (bool, error) {
	store := m.session.server.cfg.Databases
	databases, err := store.Databases(m.ctx, false)
	if err != nil {
		return false, err
	}

	granted := func(g storage.DatabaseGrant) bool { return g.Address == address }
	for _, d := range databases {
		if d.Name == m.session.database && (d.Owner == address || slices.ContainsFunc(d.Grants, granted)) {
			return true, nil
		}
	}

	accounts, err := store.Accounts(m.ctx)
	return slices.ContainsFunc(accounts, func(a storage.Account) bool { return a.Admin && a.Address == address }), err
}
