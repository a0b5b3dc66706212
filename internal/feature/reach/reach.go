// Package reach says who reads the mail of an address, and which addresses lead to somebody. The answers are
// those of the directory's resolver, which delivery uses too; this package only finds the addresses to ask about.
package reach

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/internal/base/textutil"
	"trivet/internal/mail/route"
	"trivet/storage"
	"trivet/storage/engine"
)

// Link is one stored target of an alias, a group, an account's forward or a domain's catch-all.
type Link struct {
	Kind   route.Kind
	Name   string // *@DOMAIN for a catch-all
	Target string
}

// selectLinks reads only the forwards whose targets contain the text ?1.
const selectLinks = `SELECT * FROM (SELECT 'alias', address AS name, target FROM alias JOIN alias_target ON alias_id = id
	UNION ALL SELECT 'group', g.address, m.address FROM mail_group g JOIN mail_group_member m ON m.group_id = g.id
	UNION ALL SELECT 'account', a.address, t.value FROM forward f JOIN account a ON a.id = f.account_id,
		json_each('[' || replace(json_quote(f.targets), ' ', '","') || ']') t WHERE instr(f.targets, ?1)
	UNION ALL SELECT 'catch-all', '*@' || name, catch_all FROM domain JOIN domain_policy ON domain_id = id WHERE catch_all <> '')
	WHERE `

// Conditions for selectLinks. ?2 is a domain, for which any alias domain may stand.
const (
	inDomain = `substr(target, instr(target, '@') + 1) IN
		(SELECT ?2 UNION ALL SELECT d.name FROM domain d JOIN domain_policy ON domain_id = id WHERE alias_of <> '')`
	// spellsLocalPart finds the local part ?1, also with a subaddress.
	spellsLocalPart = `target > ?1 AND target < ?1 || char(127) AND instr('@+-=_~', substr(target, length(?1) + 1, 1)) AND ` + inDomain
	hasNoEntry      = `target NOT IN (SELECT address FROM account) AND target NOT IN (SELECT address FROM alias)
		AND target NOT IN (SELECT address FROM mail_group) AND ` + inDomain
)

func engineOf(s *storage.Store) *engine.Engine { return s.Core.(*engine.Engine) }

func findLinks(ctx context.Context, s *storage.Store, condition string, args ...any) ([]Link, error) {
	return engine.List(ctx, engineOf(s), selectLinks+condition, func(st *sqlite.Stmt) Link {
		return Link{route.Kind(st.ColumnText(0)), st.ColumnText(1), st.ColumnText(2)}
	}, args...)
}

// Links returns all links.
func Links(ctx context.Context, s *storage.Store) ([]Link, error) {
	return findLinks(ctx, s, "true", "@")
}

// LinksOf returns the links that have a name.
func LinksOf(ctx context.Context, s *storage.Store, name string) ([]Link, error) {
	return findLinks(ctx, s, "name = ?2", "@", name)
}

// LinksTo returns the links whose targets may lead to some addresses, by name and target. The resolver
// decides whether one does.
func LinksTo(ctx context.Context, s *storage.Store, addresses ...string) (all []Link, _ error) {
	var queue []Link
	for _, address := range addresses {
		queue = append(queue, Link{Name: address})
	}

	for seen := map[Link]bool{}; len(queue) > 0; queue = queue[1:] {
		next := Link{Kind: queue[0].Kind, Name: queue[0].Name}
		if seen[next] {
			continue
		}
		seen[next] = true

		found, err := linksToName(ctx, s, next)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
		queue = append(append(queue, found...), Link{Name: "*@" + textutil.DomainOf(next.Name)}) // a group's wildcard
	}

	slices.SortFunc(all, func(a, b Link) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Target, b.Target), cmp.Compare(a.Kind, b.Kind))
	})
	return slices.Compact(all), nil
}

// linksToName returns the links whose targets may stand for the name of a link.
func linksToName(ctx context.Context, s *storage.Store, l Link) ([]Link, error) {
	domain := textutil.DomainOf(l.Name)
	if l.Kind == route.CatchAll {
		return findLinks(ctx, s, hasNoEntry, "@", domain)
	}
	return findLinks(ctx, s, spellsLocalPart, strings.TrimSuffix(l.Name, "@"+domain), domain)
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
