package sql

import (
	"context"

	"trivet/storage/database"
)

// SetSQLBackground calls [database.Engine.SetBackground].
func (s *Store) SetSQLBackground(turn database.Turn) { s.executor.SetBackground(turn) }

// SQLBackground calls [database.Engine.Background].
func (s *Store) SQLBackground(ctx context.Context) context.Context {
	return s.executor.Background(ctx)
}
