package directory

import (
	"context"
	"slices"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// GuardPrivileged returns KindDenied if a change to one of some addresses or domains could give
// away the mail or the name of a privileged account: an administrator, an auditor, or the
// administrator of a domain that the actor does not administer. The actor is the id of a domain
// administrator, or 0 for an API token.
//
// An address is guarded if it leads to such an account alone, other than by a catch-all, or if the
// account's mail is forwarded to or through it. A domain is guarded if it has such an address.
func (s *Store) GuardPrivileged(ctx context.Context, actor int64, names ...string) error {
	err := s.engine.Snapshot(ctx, func(c *engine.Conn) error {
		g, err := newGuard(c, actor)
		for _, written := range names {
			for _, name := range readings(written) {
				if err == nil {
					err = g.check(name)
				}
			}
		}
		return err
	})
	return engine.ReadError("check the addresses of administrators", err)
}

// readings returns the canonical names that an operation might derive from written.
func readings(written string) (names []string) {
	if name, err := canonicalName(strings.TrimSpace(written)); err == nil {
		names = append(names, name)
	}
	if address, err := NewAddress(written); err == nil {
		names = append(names, address)
	}
	return slices.Compact(names)
}

// guard is a snapshot of the privileged accounts and the addresses that their mail reaches.
type guard struct {
	c        *engine.Conn
	accounts map[int64]string   // addresses of the guarded accounts, by ID
	reached  map[string]finding // the addresses that their mail goes to or through
	domains  map[string]bool    // domains of the guarded addresses
}

func newGuard(c *engine.Conn, actor int64) (*guard, error) {
	g := &guard{c, map[int64]string{}, map[string]finding{}, map[string]bool{}}
	err := c.Rows(`SELECT id, address FROM account WHERE id <> ?1 AND (admin
		OR id IN (SELECT account_id FROM archive_auditor)
		OR id IN (SELECT account_id FROM domain_administrator WHERE domain_id NOT IN
			(SELECT domain_id FROM domain_administrator WHERE account_id = ?1)))`,
		func(st *sqlite.Stmt) bool {
			g.accounts[st.ColumnInt64(0)] = st.ColumnText(1)
			return true
		}, actor)
	r := resolver{c: c, seen: g.reached, members: map[string]bool{}}
	for _, address := range g.accounts {
		if err == nil {
			err = r.expand(address)
		}
	}
	for address := range g.reached {
		g.domains[DomainOf(address)] = true
	}
	return g, err
}

func (g *guard) check(name string) error {
	guards := g.guardsDomain
	if strings.Contains(name, "@") {
		guards = g.guardsAddress
	}
	if guarded, err := guards(name); err != nil || !guarded {
		return err
	}
	return engine.Fail("change "+name, engine.KindDenied, "mail of an administrator or auditor "+
		"depends on it; ask an administrator of the whole system")
}

func (g *guard) guardsAddress(address string) (bool, error) {
	if g.reached[address] != 0 {
		return true, nil
	}
	_, owner, err := holderOf(g.c, address)
	privileged, guarded := g.accounts[owner]
	// A new domain aliases these to the first administrator until it has its own recipient.
	lent := DomainOf(privileged) != DomainOf(address) &&
		(strings.HasPrefix(address, "postmaster@") || strings.HasPrefix(address, "abuse@"))
	return guarded && !lent, err
}

// guardsDomain reports whether domain, or a domain that it is an alias of, has a guarded address.
func (g *guard) guardsDomain(domain string) (bool, error) {
	chain, err := g.c.Texts(`WITH RECURSIVE chain(name) AS (SELECT ? UNION
		SELECT p.alias_of FROM chain c JOIN domain d ON d.name = c.name
		JOIN domain_policy p ON p.domain_id = d.id WHERE p.alias_of <> '')
		SELECT name FROM chain`, domain)
	if err != nil {
		return false, err
	}
	for _, name := range chain {
		aliases, err := g.c.Texts(`SELECT a.address FROM domain d
			JOIN alias a ON a.domain_id = d.id WHERE d.name = ?`, name)
		if err != nil || g.domains[name] {
			return true, err
		}
		for _, alias := range aliases {
			if guarded, err := g.guardsAddress(alias); guarded || err != nil {
				return guarded, err
			}
		}
	}
	return false, nil
}
