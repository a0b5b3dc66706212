package sql

import (
	"context"

	"trivet/internal/pgsql/dialect"
	"trivet/web"
)

// askWithoutDialect opens a session for a released link or saved query on mail that names no dialect.
// Those were answered in SQLite's, or in PostgreSQL's if only that took them. Today's pages always name one.
func (c *Console) askWithoutDialect(ctx context.Context, v *web.Visit, q query) (*execution, error) {
	q.Dialect = dialect.SQLite
	if other := q.inOtherDialect(); !c.accepts(ctx, v, q) && c.accepts(ctx, v, other) {
		q = other
	}
	return c.ask(ctx, v, q)
}
