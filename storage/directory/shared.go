package directory

import (
	"slices"

	"trivet/storage/engine"
)

// isShared reports whether another server has the addresses of a domain that are not here. The queue
// stores that with the route to the server.
func isShared(c *engine.Conn, domain string) (bool, error) {
	return c.Row("SELECT 1 FROM route_option WHERE domain = ? AND shared", nil, domain)
}

// isElsewhere reports whether an address belongs to the server that shares its domain. A catch-all
// does not count, because it would take that server's mail.
func (r *resolver) isElsewhere(address string) (bool, error) {
	shared, err := isShared(r.c, DomainOf(address))
	if err != nil || !shared || r.ownersOnly {
		return false, err
	}

	entry, _, err := holderOf(r.c, address)
	return entry == "", err
}

// forwardToItself follows an account's forward to its own address. In a shared domain, that means its
// mailbox on the other server.
func (r *resolver) forwardToItself(f forwarding) error {
	if !slices.Contains(f.targets, f.from.address) {
		return nil
	}

	shared, err := isShared(r.c, DomainOf(f.from.address))
	if shared {
		r.out.Route[f.from.step].Leaves = true
		r.out.Route[f.from.step].Twin = true
		r.out.Remote = append(r.out.Remote, f.from.address)
		r.out.Shared = f.from.address
	}
	return err
}
