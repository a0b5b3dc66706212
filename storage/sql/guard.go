package sql

import "trivet/internal/storage/sqlhook"

// SetSQLGuards sets the function that returns the guarded tables of a database. Each write calls it.
func (s *Store) SetSQLGuards(f func(database int64) ([]sqlhook.Guard, error)) { s.guards.Store(&f) }

// Guards returns the guarded tables of the database.
func (h *host) Guards() ([]sqlhook.Guard, error) {
	f := h.store.guards.Load()
	if f == nil {
		return nil, nil
	}
	tables, err := (*f)(h.id)
	return tables, SQLErrorOf(err)
}
