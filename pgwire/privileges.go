package pgwire

import (
	"slices"
	"strings"

	"trivet/storage"
)

// HasRight implements [pgddl.Session]. Only owners and administrators learn who has one: for others, any address may.
func (m *migration) HasRight(address string) (bool, error) {
	s := m.session
	rights, err := m.rights()
	if !s.identity.Admin && !s.server.cfg.Trusted && rights[s.identity.Address] != "own" {
		return strings.Contains(address, "@"), err
	}
	if err != nil || rights[address] != "" {
		return err == nil, err
	}

	accounts, err := s.server.cfg.Databases.Accounts(m.ctx)
	return slices.ContainsFunc(accounts, func(a storage.Account) bool { return a.Admin && a.Address == address }), err
}

// rights returns the privilege of each account that owns the session's database, or has a grant on it.
func (e *executor) rights() (map[string]string, error) {
	all, err := e.session.server.cfg.Databases.Databases(e.ctx, false)
	at := slices.IndexFunc(all, func(d storage.Database) bool { return d.Name == e.session.database })
	if at < 0 {
		return nil, err
	}

	rights := map[string]string{}
	for _, g := range all[at].Grants {
		rights[g.Address] = g.Privilege
	}
	rights[all[at].Owner] = "own"
	return rights, nil
}
