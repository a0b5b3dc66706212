package directory

import (
	"context"
	"slices"
	"strings"

	"trivet/internal/base/memo"
	"trivet/internal/mail/route"
	"trivet/storage/engine"
)

// DefaultDelimiter separates a local part from its detail, in ann+lists@example.org.
const DefaultDelimiter = "+"

// Recipient is the result of resolving an address.
type Recipient struct {
	Local    bool      // the domain is hosted here, and the address is not left to a server that shares it
	Accounts []Account // local accounts that receive the mail
	Remote   []string  // remote addresses to forward to
	Groups   []Group   // groups whose members receive the mail
	// Owners lists the accounts that may send as the address: it is theirs directly, through an
	// alias or as a catch-all.
	Owners []int64
	// Away lists the accounts on the route that have a vacation reply, whether or not it is active.
	Away []int64
	// Missing lists alias and forward targets in hosted domains that do not exist.
	Missing []string
	// Shared is the address itself, or one of Remote, if that is on a server which shares its domain.
	Shared string `json:"-"`
	// Route says how the address leads to all of these.
	Route route.Route `json:"-"`
}

// Known reports whether mail for the address goes anywhere.
func (r Recipient) Known() bool {
	return len(r.Accounts) > 0 || len(r.Remote) > 0 || len(r.Groups) > 0
}

// Destinations returns all mailboxes and remote addresses that get the mail, also through groups.
func (r Recipient) Destinations() (accounts []Account, remote []string) {
	accounts, remote = slices.Clone(r.Accounts), slices.Clone(r.Remote)
	for _, g := range r.Groups {
		accounts = append(accounts, g.Accounts...)
		remote = append(remote, g.Remote...)
	}
	return uniqueAccounts(accounts), uniqueTexts(remote)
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
	if r, ok := memo.Lookup(&s.resolved, version, address); ok {
		return r, nil
	}

	r, err := s.ResolveAvoiding(ctx, address, nil)

	// Results with a quota are not cached, because they need current usage.
	limited := func(a Account) bool { return a.QuotaBytes > 0 || a.QuotaMessages > 0 }
	if r.Known() && !slices.ContainsFunc(r.Accounts, limited) {
		memo.Keep(&s.resolved, version, address, r)
	}
	return r, err
}

// ResolveAvoiding is [Store.Resolve] for a canonical address, and a message that some groups refuse.
func (s *Store) ResolveAvoiding(ctx context.Context, address string, closed []string) (Recipient, error) {
	var r Recipient
	err := s.engine.Read(ctx, func(c *engine.Conn) (err error) {
		r, err = resolve(c, address, closed, nil)
		if stranded := r.Route.Stranded(); err == nil && stranded != nil {
			r, err = resolve(c, address, closed, stranded)
		}
		return err
	})
	if err != nil {
		return Recipient{}, engine.ReadError("resolve "+engine.Quote(address), err)
	}
	return r, nil
}

func resolve(c *engine.Conn, address string, closed, stranded []string) (_ Recipient, err error) {
	r := resolver{c: c, seen: map[string]finding{}, expanded: map[string][]int64{}, closed: closed, stranded: stranded}
	if err := r.expand(address); err != nil {
		return Recipient{}, err
	}

	r.out.Local = r.out.Known()
	r.out = r.out.along(r.out.Route.WithoutOutside(false))
	if !r.out.Local && r.out.Shared == "" {
		r.out.Local, err = c.Row("SELECT 1 FROM domain WHERE name = ?", nil, DomainOf(address))
	}
	return r.out, err
}

// Owner returns the ID of the account that owns a canonical address, or 0 unless there is exactly
// one.
func Owner(c *engine.Conn, address string) (int64, error) {
	if !strings.Contains(address, "@") {
		return 0, nil
	}
	r := resolver{c: c, seen: map[string]finding{}, ownersOnly: true}
	if _, err := r.follow(visit{address: address, owns: true}); err != nil || len(r.out.Owners) != 1 {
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
	r := resolver{c: c, seen: map[string]finding{}, ownersOnly: true, noCatchAll: true}
	_, err = r.follow(visit{address: address, owns: true})
	if len(r.out.Owners) == 1 {
		owner = r.out.Owners[0]
	}
	return r.entry, owner, err
}
