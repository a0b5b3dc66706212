package sql

import (
	"context"

	"zombiezen.com/go/sqlite"

	"trivet/storage/database"
	"trivet/storage/engine"
)

// DatabaseVersions returns the ID, name and version of each database that is not dropped. Unlike
// [Store.Databases], it opens none of them.
func (s *Store) DatabaseVersions(ctx context.Context) ([]Database, error) {
	return engine.List(ctx, s.engine, "SELECT id, name, version FROM database WHERE dropped = 0 ORDER BY id",
		func(st *sqlite.Stmt) Database {
			return Database{ID: st.ColumnInt64(0), Name: st.ColumnText(1), Version: uint64(st.ColumnInt64(2))}
		})
}

// InspectDatabase runs a query in SQLite's SQL on this node's copy of a database. It does not leave the database
// open, since its callers look at all of them.
func (s *Store) InspectDatabase(ctx context.Context, id int64, query SQLStatement) ([][]SQLValue, error) {
	s.mu.Lock()
	h := s.open[id]
	s.mu.Unlock()

	if h == nil {
		h = newHost(s, id)
		defer h.Close()
	}

	reader := func(context.Context) (Privilege, error) { return database.PrivilegeRead, nil }
	return h.NewSession(reader).Inspect(ctx, query)
}
