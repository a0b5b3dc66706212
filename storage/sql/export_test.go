package sql

import (
	"context"
	"sync/atomic"
)

// What the tests, which go through a whole store, need from inside.

type (
	ChangeDatabase = changeDatabase
)

var (
	ErrNoVersion       = errNoVersion
	KindChangeDatabase = kindChangeDatabase
)

func (s *Store) SQLAccess(ctx context.Context, user SQLUser, name string) (Privilege, error) {
	a, err := s.sqlAccess(ctx, user, name)
	return a.may, err
}

// RowsRead returns how many rows a session on the views has read from mail.db.
func RowsRead(s SQLSession) int64 { return s.(viewSession).viewer.work.rows }

// JoinBytes returns the memory that the join indexes of the node hold.
func (s *Store) JoinBytes() *atomic.Int64 { return &s.joinBytes }
