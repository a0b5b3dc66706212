package queue

import (
	"context"
	"fmt"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// applySetSenderRoute removes the route when it has no host.
func applySetSenderRoute(t *engine.Tx, r QueueRoute) (any, error) {
	return nil, putRoute(t, "sender_route", r)
}

// putRoute writes a route into its table, or removes it when it has no host.
func putRoute(t *engine.Tx, table string, r QueueRoute) error {
	if err := putOptions(t, r, table == "sender_route"); err != nil {
		return err
	}

	if r.Host == "" {
		n, err := t.DB.Exec("DELETE FROM "+table+" WHERE domain = ?", r.Domain)
		if err == nil && n == 0 {
			err = engine.Fail("remove route of "+engine.Quote(r.Domain), engine.KindNotFound,
				"see 'trivet route list'")
		}
		return err
	}

	n := 0
	if _, err := t.DB.Row("SELECT count(*) FROM "+table+" WHERE domain <> ?",
		func(st *sqlite.Stmt) { n = st.ColumnInt(0) }, r.Domain); err != nil {
		return err
	}
	if n >= MaxRoutes {
		return engine.Fail("set route", engine.KindTooLarge,
			fmt.Sprintf("at most %d routes are allowed", MaxRoutes))
	}

	mode := 0
	for i, name := range routeTLS {
		if name == r.TLS {
			mode = i
		}
	}

	_, err := t.DB.Exec("INSERT OR REPLACE INTO "+
		table+" (domain, host, port, tls, user, password) VALUES (?, ?, ?, ?, ?, ?)",
		r.Domain, r.Host, int(r.Port), mode, r.User, r.Password)
	return err
}

// SenderRoutes returns the sender domains that have their own route. Usually there are none.
func (s *Store) SenderRoutes(ctx context.Context) (map[string]bool, error) {
	var found map[string]bool
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		return c.Rows("SELECT domain FROM sender_route", func(st *sqlite.Stmt) bool {
			if found == nil {
				found = map[string]bool{}
			}
			found[st.ColumnText(0)] = true
			return true
		})
	})

	return found, engine.ReadError("find routes of senders", err)
}

// SenderRouteFor returns the route, including its password, for mail from the domain sender to
// destination. It returns nil if there is no such route or if the destination has its own route,
// which takes precedence.
func (s *Store) SenderRouteFor(
	ctx context.Context, sender, destination string,
) (*QueueRoute, error) {
	var r *QueueRoute
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		_, err := c.Row(selectRoutes+`
			WHERE sender AND domain = ? AND NOT EXISTS (SELECT 1 FROM route WHERE domain = ?)`,
			func(st *sqlite.Stmt) {
				route := scanRoute(st)
				r = &route
			}, sender, destination)
		return err
	})

	return r, engine.ReadError("find route", err)
}
