package database

import (
	"context"
	"errors"
	"time"

	"trivet/internal/pgsql/sqlfunc"
	"trivet/internal/storage/writeset"
)

// A statement on the writer takes an advisory lock as a claim, and then looks for a lease. A session
// takes a lease, and then asks for claims. So of two that want one lock, at least one sees the other.

// leaseConflict is the error of a statement that needs an advisory lock on which another session has
// a lease.
type leaseConflict struct{ key, session string }

func (leaseConflict) Error() string { return "another session holds an advisory lock" }

// leasePause is the time between two attempts of such a statement.
const leasePause = 50 * time.Millisecond

var (
	errSerializableLock = fail(StateUnsupported, "take the lock with a SELECT of its own, or use READ COMMITTED",
		"a serializable transaction cannot take an advisory lock in this statement")
	errTooManyLocks = fail(StateTooLong, "take fewer", "the transaction holds too many advisory locks")
	errNeedsBlock   = fail(sqlfunc.StateNeedsBlock, "use BEGIN and COMMIT", "this advisory lock needs a transaction block")
)

// RequireBlock implements [sqlfunc.Connection].
// It stops an autocommit statement, which its session then repeats within BEGIN and COMMIT.
func (v *invocation) RequireBlock() error {
	if !v.Context().Autocommit {
		return nil
	}
	v.c.blocked = errNeedsBlock
	return errNeedsBlock
}

// Lock implements [sqlfunc.Connection].
// It takes an advisory lock, and never blocks: if another has the lock, it returns false, or with wait
// stops the statement for a later attempt. A trial gets the recorded answer.
func (v *invocation) Lock(key string, wait bool) (bool, error) {
	c := v.c
	if c.writer == nil {
		return false, errSerializableLock
	}
	if c.observer.inTrial() {
		return !c.observer.wasBusy(rowLock{table: key}), nil
	}

	switch err := c.lockAdvisory(key, v.Context().Session); {
	case err == writeset.ErrTooManyLocks:
		return false, errTooManyLocks
	case needsLock(err) && !wait:
		c.observer.noteBusy(rowLock{table: key})
		return false, nil
	default:
		return err == nil, c.stopIfLocked(err)
	}
}

// lockAdvisory claims an advisory lock for the running transaction or job. It returns a conflict if
// another has a claim or a lease, and errRepeat if the workspace must catch up first.
func (c *conn) lockAdvisory(key, session string) error {
	if c.set.HoldsAdvisory(key) {
		return nil
	}
	if t := c.tx; t != nil && !t.snapshot && t.behind() { // it may lack the commit of the last holder
		t.mustKeepTurn = true
		return errRepeat
	}

	c.writer.usesAdvisoryLocks.Store(true)
	c.set.SetSession(session)
	return c.set.LockAdvisory(key, func() error {
		leases, err := c.writer.d.host.Leases(key)
		if holder, held := leases[key]; held && holder != session {
			return leaseConflict{key, session}
		}
		return err
	})
}

// pollLease records that the transaction waits for a lease, and returns the statement's error.
func (t *sharedTx) pollLease(c leaseConflict) error {
	leases, err := t.wr.d.host.Leases("")
	if err != nil {
		return err
	}
	if t.wr.locks.Poll(c.session, c.key, leases) != nil {
		return errDeadlock
	}

	t.polling = c.session
	return c
}

// endPoll records that the transaction no longer waits for a lease.
func (t *sharedTx) endPoll() {
	if t.polling != "" {
		t.wr.locks.EndPoll(t.polling)
		t.polling = ""
	}
}

func needsLease(err error) bool {
	_, is := errors.AsType[leaseConflict](err)
	return is
}

// queryLocks sends a [sqlfunc.LockQuery] to the leader.
func (s *Session) queryLocks(ctx context.Context, in Statement) ([][]Value, error) {
	if _, err := s.access(ctx); err != nil {
		return nil, err
	}

	var rows Rows
	c := s.db.newStepClient(PrivilegeRead, 0, time.Time{})

	query := step{Kind: stepLocks}
	if open := s.lockingClient(); open != nil {
		query.Beside = open.id
	}

	_, err := c.send(ctx, query, in, &rows)
	return rows.Data, err
}

// answerLocks answers a query from the session of the transaction beside, if that is not 0.
// It also records whether that session waits for the key, and fails if that is a deadlock.
func (wr *writer) answerLocks(ctx context.Context, q sqlfunc.LockQuery, beside uint64, sink Sink) error {
	leases, err := wr.d.host.Leases("")
	if err != nil {
		return err
	}
	if !q.Waits {
		wr.locks.EndPoll(q.Session)
	} else if wr.locks.Poll(q.Session, q.Key, leases) != nil {
		return errDeadlock
	}

	var locks []sqlfunc.Lock
	if q.All {
		locks = wr.locks.List(leases)
	} else {
		locks = wr.locks.Advisories(q.Key, leases)
	}

	rows := Rows{Names: make([]Column, 3)}
	for _, l := range locks {
		rows.Data = append(rows.Data, l.Row())
	}
	if leases[q.Key] == q.Session && wr.usesAdvisoryLocks.Load() {
		if err := wr.awaitCommits(ctx, beside); err != nil {
			return err
		}
	}
	return rows.send(sink)
}

// awaitCommits waits until the file has the commits so far. They have released their locks before,
// and the next holder must read what they wrote.
func (wr *writer) awaitCommits(ctx context.Context, beside uint64) error {
	wr.mu.Lock()
	t := wr.open[beside]
	wr.mu.Unlock()

	if wr.turn.Acquire(ctx, t) != nil {
		return canceled(ctx)
	}

	seen := wr.pending()
	wr.releaseTurn()
	_, _ = seen.Wait() // each committer gets its own result
	return nil
}
