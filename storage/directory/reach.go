package directory

import (
	"context"
	"slices"
	"strings"

	"trivet/internal/mail/route"
	"trivet/internal/storage/membership"
	"trivet/storage/engine"
)

// expandMember returns the accounts that a wildcard stands for, or else the member itself.
func expandMember(c *engine.Conn, member string) ([]string, error) {
	if strings.HasPrefix(member, "*@") {
		all, err := c.Texts("SELECT address FROM ("+membership.Wildcard+") WHERE wildcard = ? ORDER BY 1", member)
		if err != nil || len(all) > 0 {
			return all, err
		}
	}
	return []string{member}, nil
}

// AddressesTo lists the aliases, groups and names in alias domains that may lead to a canonical address,
// directly or through each other. [Store.Resolve] decides whether one does.
func (s *People) AddressesTo(ctx context.Context, address string) ([]string, error) {
	return engine.List(ctx, s.engine, `WITH RECURSIVE reach (address) AS (SELECT ?1
		UNION SELECT wildcard FROM (`+membership.Wildcard+`) WHERE address = ?1
		UNION SELECT l.address FROM reach r JOIN alias_target t ON t.target = r.address JOIN alias l ON l.id = t.alias_id
		UNION SELECT g.address FROM reach r CROSS JOIN mail_group g
			CROSS JOIN mail_group_member m ON m.group_id = g.id AND m.address = r.address
		UNION SELECT substr(r.address, 1, instr(r.address, '@')) || d.name FROM reach r
			JOIN domain_policy p ON p.alias_of = substr(r.address, instr(r.address, '@') + 1)
			JOIN domain d ON d.id = p.domain_id)
		SELECT address FROM reach WHERE address <> ?1 AND address NOT LIKE '*@%' ORDER BY 1`, engine.FirstText, address)
}

// Reached returns the accounts and remote addresses that get a group's mail for one member, before their
// own forwards. It is empty for a member that does not exist.
func (s *People) Reached(ctx context.Context, member string) ([]string, error) {
	member, err := CanonicalRecipient(member)
	if err != nil {
		return nil, err
	}

	r := resolver{seen: map[string]finding{}, members: map[string]bool{}}
	r.out.Route = route.Route{{}} // the group
	err = s.engine.Snapshot(ctx, func(c *engine.Conn) error {
		r.c = c
		return r.passToMembers(visit{}, Group{Members: []string{member}})
	})

	accounts, remote := r.out.Route.Members()
	reached := slices.DeleteFunc(remote, func(address string) bool { return strings.HasPrefix(address, "*@") })
	for _, step := range accounts {
		reached = append(reached, step.Address)
	}
	return uniqueTexts(reached), engine.ReadError("resolve "+engine.Quote(member), err)
}
