package directory

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// DefaultDelimiter separates a local part from its detail, in ann+lists@example.org.
const DefaultDelimiter = "+"

// Recipient is the result of resolving an address.
type Recipient struct {
	Local    bool      // the domain is hosted here
	Accounts []Account // local accounts that receive the mail
	Remote   []string  // remote addresses to forward to
	Groups   []Group   // groups whose members receive the mail
	// Owners lists the accounts that may send as the address: it is theirs directly, through an
	// alias or as a catch-all.
	Owners []int64
	// Away lists the Accounts that have a vacation reply, whether or not it is active.
	Away []int64
	// Missing lists alias and forward targets in hosted domains that do not exist.
	Missing []string
}

// Known reports whether mail for the address goes anywhere.
func (r Recipient) Known() bool {
	return len(r.Accounts) > 0 || len(r.Remote) > 0 || len(r.Groups) > 0
}

// Full reports whether all destinations are local mailboxes whose quota size bytes would exceed.
func (r Recipient) Full(size int64) bool {
	return len(r.Accounts) > 0 && len(r.Remote)+len(r.Groups) == 0 &&
		!slices.ContainsFunc(r.Accounts, func(a Account) bool { return !a.Over(size) })
}

// Resolve returns the destinations of mail for an address. An account, alias or group takes
// precedence, followed by the domain's alias, subaddress and catch-all settings. An unknown domain
// or address is not an error. Usage figures may be stale for accounts without a quota. The result
// is shared and must not be modified.
func (s *Store) Resolve(ctx context.Context, address string) (Recipient, error) {
	address, err := CanonicalRecipient(address)
	if err != nil {
		return Recipient{}, err
	}
	version := s.generation.Load()
	if r, ok := s.resolved.Lookup(version, address); ok {
		return r, nil
	}
	r := resolver{seen: map[string]bool{}}
	err = s.engine.Read(ctx, func(c *engine.Conn) error {
		r.c = c
		if _, err := r.follow(address, 0, true); err != nil || r.out.Known() {
			return err
		}
		var err error
		r.out.Local, err = c.Row("SELECT 1 FROM domain WHERE name = ?", nil, DomainOf(address))
		return err
	})
	if err != nil {
		return Recipient{}, engine.ReadError("resolve "+engine.Quote(address), err)
	}
	r.out.Local = r.out.Local || r.out.Known()
	// Results with a quota are not cached, because they need current usage.
	limited := func(a Account) bool { return a.QuotaBytes > 0 || a.QuotaMessages > 0 }
	if r.out.Known() && !slices.ContainsFunc(r.out.Accounts, limited) {
		s.resolved.Keep(version, address, r.out)
	}
	return r.out, nil
}

// Owner returns the ID of the account that owns a canonical address, or 0 unless there is exactly
// one.
func Owner(c *engine.Conn, address string) (int64, error) {
	if !strings.Contains(address, "@") {
		return 0, nil
	}
	r := resolver{c: c, seen: map[string]bool{}, ownersOnly: true}
	if _, err := r.follow(address, 0, true); err != nil || len(r.out.Owners) != 1 {
		return 0, err
	}
	return r.out.Owners[0], nil
}

// holderOf returns the account, alias or group that an address stands for through alias domains and
// subaddresses, and the one account that it leads to, or 0. Catch-alls do not count.
func holderOf(c *engine.Conn, address string) (entry string, owner int64, err error) {
	if !strings.Contains(address, "@") {
		return "", 0, nil
	}
	r := resolver{c: c, seen: map[string]bool{}, ownersOnly: true, noCatchAll: true}
	if _, err = r.follow(address, 0, true); len(r.out.Owners) == 1 {
		owner = r.out.Owners[0]
	}
	return r.entry, owner, err
}

// resolver expands an address to its destinations. It visits each address once, so loops end.
type resolver struct {
	c    *engine.Conn
	seen map[string]bool
	out  Recipient

	ownersOnly bool // forwards and the members of groups are not followed
	noCatchAll bool
	entry      string // the first account, alias or group that the address resolves through
	// members holds the direct members of the groups seen so far. It is nil outside a group.
	members map[string]bool
}

// exhausted reports whether a search for an owner, which runs in apply, has reached its limits.
// Resolving for delivery is not limited.
func (r *resolver) exhausted(depth int) bool {
	return depth > MaxAliasDepth || len(r.out.Accounts)+len(r.out.Remote) >= MaxAliasAccounts
}

// follow adds the destinations of address and reports whether the address exists. If owns is set,
// the owner of address also owns the address being resolved.
func (r *resolver) follow(address string, depth int, owns bool) (found bool, err error) {
	if r.seen[address] || r.ownersOnly && (!owns || r.exhausted(depth)) {
		return true, nil
	}
	r.seen[address] = true
	for _, kind := range [...]func(string, int, bool) (bool, error){r.account, r.alias, r.group} {
		if found, err = kind(address, depth, owns); found || err != nil {
			r.entry = address // the outermost call sets it last
			return found, err
		}
	}
	return r.domain(address, depth, owns)
}

func (r *resolver) account(address string, depth int, owns bool) (bool, error) {
	var a Account
	found, err := r.c.Row("SELECT "+accountColumns+" FROM account WHERE address = ?",
		func(st *sqlite.Stmt) { a = scanAccount(st) }, address)
	if err != nil || !found {
		return false, err
	}
	if a.Service { // service accounts receive no mail
		return true, nil
	}
	if owns {
		r.out.Owners = append(r.out.Owners, a.ID)
	}
	keep, targets := true, ""
	_, err = r.c.Row("SELECT keep, targets FROM forward WHERE account_id = ?",
		func(st *sqlite.Stmt) {
			keep, targets = st.ColumnBool(0), st.ColumnText(1)
		}, a.ID)
	if err != nil {
		return true, err
	}
	away, err := r.c.Row("SELECT 1 FROM vacation WHERE account_id = ? AND enabled", nil, a.ID)
	if err != nil {
		return true, err
	}
	if keep {
		r.out.Accounts = append(r.out.Accounts, a)
		if away {
			r.out.Away = append(r.out.Away, a.ID)
		}
	}
	return true, r.followAll(strings.Fields(targets), depth, false)
}

func (r *resolver) followAll(targets []string, depth int, owns bool) error {
	for _, target := range targets {
		if found, err := r.follow(target, depth+1, owns); err != nil {
			return err
		} else if !found {
			r.out.Missing = append(r.out.Missing, target)
		}
	}
	return nil
}

func (r *resolver) alias(address string, depth int, owns bool) (bool, error) {
	targets, err := r.c.Texts(`SELECT t.target FROM alias a JOIN alias_target t ON t.alias_id = a.id
		WHERE a.address = ? ORDER BY t.target`, address)
	if err != nil || len(targets) == 0 {
		return false, err
	}
	return true, r.followAll(targets, depth, owns)
}

// group adds a group with its members' destinations. Nested groups are flattened.
func (r *resolver) group(address string, depth int, _ bool) (bool, error) {
	var g Group
	found, err := r.c.Row("SELECT "+groupColumns+" FROM mail_group WHERE address = ?",
		func(st *sqlite.Stmt) { g = scanGroup(st) }, address)
	if err != nil || !found || r.ownersOnly {
		return found, err
	}
	if err := g.readAddresses(r.c); err != nil {
		return true, err
	}
	if r.members != nil {
		return true, r.followMembers(g, depth)
	}
	all := resolver{c: r.c, seen: map[string]bool{address: true}, members: map[string]bool{}}
	if err := all.followMembers(g, depth); err != nil {
		return true, err
	}
	g.Accounts, g.Remote = uniqueAccounts(all.out.Accounts), uniqueTexts(all.out.Remote)
	g.Missing = all.out.Missing
	for _, address := range g.Remote {
		if all.members[address] {
			g.Subscribed = append(g.Subscribed, address)
		}
	}
	r.out.Groups = append(r.out.Groups, g)
	if g.SendAs {
		for _, a := range g.Accounts {
			r.out.Owners = append(r.out.Owners, a.ID)
		}
	}
	return true, nil
}

func (r *resolver) followMembers(g Group, depth int) error {
	for _, member := range g.Members {
		r.members[member] = true
	}
	return r.followAll(g.Members, depth, false)
}

func uniqueAccounts(list []Account) []Account {
	slices.SortFunc(list, func(a, b Account) int { return cmp.Compare(a.ID, b.ID) })
	return slices.CompactFunc(list, func(a, b Account) bool { return a.ID == b.ID })
}

func uniqueTexts(list []string) []string {
	slices.Sort(list)
	return slices.Compact(list)
}

// domain applies the domain's policy to an address without an account, alias or group.
func (r *resolver) domain(address string, depth int, owns bool) (bool, error) {
	local, name := address[:strings.LastIndexByte(address, '@')], DomainOf(address)
	p := domainPolicy{Delimiter: DefaultDelimiter}
	hosted, err := r.c.Row(`SELECT ifnull(p.alias_of, ''), ifnull(p.delimiter, '`+
		DefaultDelimiter+`'), ifnull(p.catch_all, '')
		FROM domain d LEFT JOIN domain_policy p ON p.domain_id = d.id WHERE d.name = ?`,
		func(st *sqlite.Stmt) {
			p.AliasOf, p.Delimiter, p.CatchAll = st.ColumnText(0), st.ColumnText(1),
				st.ColumnText(2)
		}, name)
	switch {
	case err != nil:
		return false, err
	case !hosted:
		if depth > 0 { // a remote target of an alias or forward
			r.out.Remote = append(r.out.Remote, address)
		}
		return depth > 0, nil
	}
	if p.AliasOf != "" {
		if found, err := r.follow(local+"@"+p.AliasOf, depth+1, owns); found || err != nil {
			return found, err
		}
	}
	if base, _, ok := cutDetail(local, p.Delimiter); ok {
		if found, err := r.follow(base+"@"+name, depth+1, owns); found || err != nil {
			return found, err
		}
	}
	if p.CatchAll != "" && !r.noCatchAll {
		return r.follow(p.CatchAll, depth+1, owns)
	}
	return false, nil
}

// cutDetail splits a local part at its first delimiter.
func cutDetail(local, delimiter string) (base, detail string, ok bool) {
	if delimiter == "" {
		return local, "", false
	}
	base, detail, ok = strings.Cut(local, delimiter)
	return base, detail, ok && base != ""
}
