package sql

import (
	"context"
	"time"

	"trivet/storage/database"
)

// SQLObserver receives events for metrics. Its methods must be fast.
type SQLObserver interface {
	// Statement is called for each statement or transaction with its SQLSTATE, which is empty on
	// success, and its duration.
	Statement(state string, took time.Duration)
	// Effect is called with the size in bytes of each transaction's changes.
	Effect(octets int)
}

// observedSession is a session whose statements are counted.
type observedSession struct {
	SQLSession
	observer SQLObserver
}

func (o observedSession) note(began time.Time, err error) {
	state := ""
	if err != nil {
		state = string(database.StateOf(SQLErrorOf(err)))
	}
	o.observer.Statement(state, time.Since(began))
}

// Run implements [SQLSession].
func (o observedSession) Run(
	ctx context.Context, in SQLStatement, sink SQLSink,
) (out SQLOutcome, rest string, err error) {
	began := time.Now()
	out, rest, err = o.SQLSession.Run(ctx, in, sink)
	o.note(began, err)
	return out, rest, err
}

// Transaction implements [SQLSession].
func (o observedSession) Transaction(ctx context.Context, statements []SQLStatement) (SQLResult, error) {
	began := time.Now()
	done, err := o.SQLSession.Transaction(ctx, statements)
	o.note(began, err)
	return done, err
}

// Each implements [SQLSession].
func (o observedSession) Each(ctx context.Context, statements []SQLStatement) ([]SQLResult, []error) {
	began := time.Now()
	done, errs := o.SQLSession.Each(ctx, statements)

	// The statements share log entries, so divide the time evenly.
	each := time.Since(began) / time.Duration(max(len(errs), 1))
	for _, err := range errs {
		o.note(time.Now().Add(-each), err)
	}
	return done, errs
}
