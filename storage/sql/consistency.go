package sql

import (
	"context"
	"errors"

	"trivet/storage/database"
	"trivet/storage/engine"
)

// Consistency specifies how fresh a session's reads must be. The empty one is [ConsistencyLinearizable].
type Consistency string

// The consistencies.
const (
	// ConsistencyLocal reads what this node has.
	ConsistencyLocal Consistency = "local"
	// ConsistencySession is local, and includes what this session wrote.
	ConsistencySession Consistency = "session"
	// ConsistencyLinearizable includes all that was acknowledged anywhere before.
	ConsistencyLinearizable Consistency = "linearizable"
)

// confirmLevel is the feature level from which a leader confirms its office for SQL writes that change nothing.
const confirmLevel = 21

// SetSQLBarrier sets the function that waits until this node has applied all acknowledged writes.
// Without it, the store counts as the only one that writes.
func (s *Store) SetSQLBarrier(f func(ctx context.Context) error) {
	s.executor.SetBarrier(func(ctx context.Context) error { return SQLErrorOf(f(ctx)) })
}

// freshness returns how a new session gets consistency c. If all its statements have arrived, that is by
// catching up now.
func (s *Store) freshness(ctx context.Context, user SQLUser, c Consistency) (f database.Freshness, err error) {
	switch c {
	case ConsistencyLocal:
		return f, nil
	case ConsistencySession:
		return database.Freshness{Before: s.waitSettled}, nil
	case ConsistencyLinearizable, "":
		if user.AtOnce {
			return f, s.catchUp(ctx)
		}
		return database.Freshness{Before: s.catchUp, Confirm: true, BeforeWrites: s.engine.Level() < confirmLevel}, nil
	}

	return f, engine.Fail("open a session", engine.KindInvalid, "the consistency is local, session or linearizable")
}

// ErrUnconfirmed is the cause of the error of a read on a node that may lack acknowledged writes.
var ErrUnconfirmed = errors.New("this node cannot confirm with a majority (quorum) that it has every acknowledged write")

// catchUp waits until this node has every write that was acknowledged before the call.
func (s *Store) catchUp(ctx context.Context) error {
	err := s.executor.CatchUp(ctx)
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return &SQLError{State: database.StateCanceled, Err: ctx.Err(),
			Message: "the statement was cancelled while it waited for the leader"}
	}

	return &SQLError{State: database.StateUnavailable, Message: ErrUnconfirmed.Error(), Err: errors.Join(ErrUnconfirmed, err),
		Hint: `try again or ask another node; to read this node's copy, SET trivet.consistency = session, ` +
			`or use "consistency": "session" over HTTP, level=none in rqlite's API, or withSession() in an application`}
}

// waitSettled keeps a new leader from answering before it has applied its predecessor's commits.
func (s *Store) waitSettled(ctx context.Context) error {
	if err := s.executor.Cluster().WaitSettled(ctx); err != nil {
		return &SQLError{State: database.StateCanceled, Err: err,
			Message: "the statement was cancelled while the new leader caught up"}
	}
	return nil
}
