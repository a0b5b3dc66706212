// Package reach says who reads the mail of an address, and which addresses lead to somebody. The answers are
// those of the directory's resolver, which delivery uses too; this package only finds the addresses to ask about.
package reach

import (
	"context"
	"slices"

	"zombiezen.com/go/sqlite"

	"trivet/internal/base/textutil"
	"trivet/internal/feature"
	"trivet/internal/mail/route"
	"trivet/storage"
)

// Link is one stored target of an alias, a group, an account's forward or a domain's catch-all.
type Link struct {
	Kind   route.Kind
	Name   string // *@DOMAIN for a catch-all
	Target string

	indirect bool // the target is hosted here, but is no account, alias or group
}

const selectLinks = `SELECT *, substr(target, instr(target, '@') + 1) IN (SELECT name FROM domain)
	AND target NOT IN (SELECT address FROM account) AND target NOT IN (SELECT address FROM alias)
	AND target NOT IN (SELECT address FROM mail_group)
	FROM (SELECT 'alias', address, target FROM alias JOIN alias_target ON alias_id = id
	UNION ALL SELECT 'group', g.address, m.address FROM mail_group g JOIN mail_group_member m ON m.group_id = g.id
	UNION ALL SELECT 'account', a.address, t.value FROM forward f JOIN account a ON a.id = f.account_id,
		json_each('[' || replace(json_quote(f.targets), ' ', '","') || ']') t
	UNION ALL SELECT 'catch-all', '*@' || name, catch_all FROM domain JOIN domain_policy ON domain_id = id WHERE catch_all <> '')
	ORDER BY 2, 3`

// Links returns all links, by name and target.
func Links(ctx context.Context, s *storage.Store) ([]Link, error) {
	return feature.Query(ctx, s, selectLinks, func(st *sqlite.Stmt) Link {
		return Link{route.Kind(st.ColumnText(0)), st.ColumnText(1), st.ColumnText(2), st.ColumnBool(3)}
	})
}

// LinksTo returns the links whose targets may lead to some addresses. The resolver decides whether one does.
func LinksTo(ctx context.Context, s *storage.Store, addresses ...string) ([]Link, error) {
	links, err := Links(ctx, s)
	if err != nil {
		return nil, err
	}

	sources := map[string][]string{}
	addWildcard := func(account string) { sources[account] = append(sources[account], "*@"+textutil.DomainOf(account)) }
	for _, address := range addresses {
		addWildcard(address)
	}

	for _, l := range links {
		sources[l.Target] = append(sources[l.Target], l.Name)
		if l.Kind == route.Account {
			addWildcard(l.Name)
		}
		if !l.indirect {
			continue
		}

		to, err := Resolve(ctx, s, l.Target)
		if err != nil {
			return nil, err
		}
		for _, step := range to.Route {
			sources[step.Address] = append(sources[step.Address], l.Target)
		}
	}

	leading := route.Upstream(sources, addresses)
	return slices.DeleteFunc(links, func(l Link) bool { return !leading[l.Target] }), nil
}

// Resolve resolves a stored address. One that is no longer valid reaches nobody.
func Resolve(ctx context.Context, s *storage.Store, address string) (storage.Recipient, error) {
	to, err := s.Resolve(ctx, address)
	if err != nil && storage.KindOf(err) == storage.KindInvalid {
		return storage.Recipient{Local: true}, nil
	}
	return to, err
}

// Names returns the names of some links and some more addresses, sorted and each once.
func Names(links []Link, more ...string) []string {
	names := slices.Clone(more)
	for _, l := range links {
		names = append(names, l.Name)
	}

	slices.Sort(names)
	return slices.Compact(names)
}
