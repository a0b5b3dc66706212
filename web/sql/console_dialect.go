package sql

import (
	"context"

	"trivet/internal/pgsql/dialect"
	"trivet/storage"
	"trivet/web"
)

// withDefaultDialect returns q in the dialect in which new queries of mail start, unless it names one.
func (q query) withDefaultDialect() query {
	if q.Database == storage.MailDatabase && q.Dialect == "" {
		q.Dialect = dialect.PostgreSQL
	}
	return q
}

// inOtherDialect returns a query of mail in the dialect that it does not have.
func (q query) inOtherDialect() query {
	if q.Dialect == dialect.PostgreSQL {
		q.Dialect = dialect.SQLite
	} else {
		q.Dialect = dialect.PostgreSQL
	}
	return q
}

// accepts reports whether the first statement of q can be prepared. It tries in a session of its own,
// and also returns false if that cannot be opened.
func (c *Console) accepts(ctx context.Context, v *web.Visit, q query) bool {
	e, err := c.newExecution(ctx, v, q)
	if err != nil {
		return false
	}
	defer e.close()

	_, err = e.session.Describe(ctx, q.SQL)
	return err == nil
}

// offerDialect returns the URL of a query of mail in the other dialect, if only that accepts it.
func (c *Console) offerDialect(ctx context.Context, v *web.Visit, q query) string {
	other := q.inOtherDialect()
	if q.Database != storage.MailDatabase || c.accepts(ctx, v, q) || !c.accepts(ctx, v, other) {
		return ""
	}
	return other.url()
}
