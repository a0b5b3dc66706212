package sql

import (
	"context"

	"trivet/internal/pgsql/dialect"
	"trivet/web"
)

// newExecutionWithoutDialect opens a session for a released link or saved query on mail that names no dialect.
// Those were answered in SQLite's, or in PostgreSQL's if only that took them. Today's pages always name one.
func (c *Console) newExecutionWithoutDialect(ctx context.Context, v *web.Visit, q query) (*execution, error) {
	q.Dialect = dialect.SQLite
	if other := q.inOtherDialect(); !c.accepts(ctx, v, q) && c.accepts(ctx, v, other) {
		q = other
	}

	e, err := c.newExecution(ctx, v, q)
	if err == nil {
		e.guessed = true
	}
	return e, err
}

// unsharedQueries returns the visitor's saved queries from a [Catalogue] that is no [teamStore].
//
// Deprecated: It serves only stores that were written for the released interface.
func (c *Console) unsharedQueries(ctx context.Context, v *web.Visit, database string) (all []savedEntry, err error) {
	own, err := c.store.SavedQueries(ctx, v.Account.ID, database)
	for _, q := range own {
		all = append(all, savedEntry{query: query{Database: database, SQL: q.SQL, SavedAs: q.Name}, Name: q.Name})
	}
	return all, err
}
