package queue

import (
	"context"

	"zombiezen.com/go/sqlite"

	"trivet/storage/directory"
	"trivet/storage/engine"
)

// Bounds of the tables.
const (
	MaxRoutes      = 1000
	MaxSTSPolicy   = 64 << 10 // octets of one policy (RFC 8461 section 3.3)
	maxSTSPolicies = 10_000   // what expires first goes first
)

// QueueRoute is a host that takes mail for a domain instead of its MX.
type QueueRoute struct {
	Domain string `json:"domain" cbor:"1,keyasint"` // "*": all that have no route of their own
	Host   string `json:"host" cbor:"2,keyasint,omitempty"`
	Port   uint16 `json:"port" cbor:"3,keyasint,omitempty"`
	// "verify", "starttls" (whoever it is) or "none"
	TLS      string `json:"tls" cbor:"4,keyasint,omitempty"`
	User     string `json:"user,omitempty" cbor:"5,keyasint,omitempty"`
	Password string `json:"-" cbor:"6,keyasint,omitempty"`
	// Sender: Domain is that of senders; the host takes all that they send elsewhere.
	Sender bool `json:"sender,omitempty" cbor:"-"`
}

var routeTLS = [...]string{"verify", "starttls", "none"}

// SetRoute makes a route or replaces it.
func (s *Store) SetRoute(ctx context.Context, r QueueRoute) error {
	domain, err := routeDomain(r.Domain, r.Sender)
	if err != nil {
		return err
	}
	r.Domain = domain
	known := false
	for _, name := range routeTLS {
		known = known || name == r.TLS
	}
	if !known || r.Host == "" || len(r.Host) > directory.MaxDomain || engine.HasControl(r.Host) ||
		r.Port == 0 {
		return engine.Fail("set route of "+engine.Quote(r.Domain), engine.KindInvalid,
			"give a host, a port, and verify, starttls or none for TLS")
	}
	if len(r.User) > directory.MaxAddress || len(r.Password) > directory.MaxAddress*4 {
		return engine.Fail("set route of "+engine.Quote(r.Domain), engine.KindTooLarge, "")
	}
	if r.User != "" && r.TLS == "none" {
		return engine.Fail("set route of "+engine.Quote(r.Domain), engine.KindInvalid,
			"a password is sent over TLS only")
	}
	return s.engine.Decide(ctx, routeKind(r.Sender), r)
}

// RemoveRoute removes a route, of a destination or of a domain's senders. KindNotFound: there is
// none.
func (s *Store) RemoveRoute(ctx context.Context, domain string, sender bool) error {
	domain, err := routeDomain(domain, sender)
	if err != nil {
		return err
	}
	return s.engine.Decide(ctx, routeKind(sender), QueueRoute{Domain: domain})
}

// routeDomain is what a route is for, as it is written down.
func routeDomain(domain string, sender bool) (string, error) {
	switch {
	case sender:
		return directory.CanonicalDomain(domain)
	case domain == "*":
		return domain, nil
	}
	return directory.RecipientDomain(domain)
}

func routeKind(sender bool) *engine.Command {
	if sender {
		return kindSetSenderRoute
	}
	return kindSetRoute
}

// applySetRoute removes the route when it has no host.
func applySetRoute(t *engine.Tx, r QueueRoute) (any, error) { return nil, putRoute(t, "route", r) }

func scanRoute(st *sqlite.Stmt) QueueRoute {
	return QueueRoute{Domain: st.ColumnText(0), Host: st.ColumnText(1),
		Port: uint16(st.ColumnInt(2)),
		TLS:  routeTLS[st.ColumnInt(3)%len(routeTLS)], User: st.ColumnText(4),
		Password: st.ColumnText(5)}
}

// Routes lists the routes, those of destinations first, by domain.
func (s *Store) Routes(ctx context.Context) ([]QueueRoute, error) {
	found := []QueueRoute{}
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		return c.Rows(`SELECT domain, host, port, tls, user, '', 0 AS sender FROM route UNION ALL
			SELECT domain, host, port, tls, user, '', 1 FROM sender_route ORDER BY sender, domain`,
			func(st *sqlite.Stmt) bool {
				r := scanRoute(st)
				r.Sender = st.ColumnBool(6)
				found = append(found, r)
				return true
			})
	})
	return found, engine.ReadError("list routes", err)
}

// RouteFor returns the route of a domain with its password, or nil: to its MX.
func (s *Store) RouteFor(ctx context.Context, domain string) (*QueueRoute, error) {
	var r *QueueRoute
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		_, err := c.Row(`SELECT domain, host, port, tls, user, password FROM route
			WHERE domain IN (?, '*') ORDER BY domain = '*'`, func(st *sqlite.Stmt) {
			route := scanRoute(st)
			r = &route
		}, domain)
		return err
	})
	return r, engine.ReadError("find route", err)
}
