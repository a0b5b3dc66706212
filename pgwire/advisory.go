package pgwire

import (
	"context"
	"time"

	"trivet/internal/pgsql/sqlfunc"
	"trivet/pgsql"
	"trivet/pgsql/builtin"
	"trivet/storage"
)

// An advisory lock is a lease in the replicated state, so it is exclusive across nodes and survives
// a change of leader. Its session renews it, and is terminated before the lease could expire.
// Writes and triggers take theirs in the leader's lock manager; see locks.go.
const (
	leaseLife  = 30 * time.Second
	leaseRenew = leaseLife / 6
	maxLocks   = 64          // per session
	maxPause   = time.Second // between attempts
)

// advisoryLock is a lock that a session holds. [sqlfunc.Context.Locks] counts its session-level holds.
type advisoryLock struct {
	transaction bool // held by the current transaction
	since       int  // the number of that hold among the session's; see [executor.holds]
	release     func()
}

// lockFunctions returns pg_advisory_lock and its relatives for queries that run on the catalogue. They
// hold their locks as leases.
func (e *executor) lockFunctions() map[string]builtin.Function {
	key := sqlfunc.AdvisoryKey
	all := map[string]builtin.Function{
		"pg_advisory_unlock": {Signature: "int8 int8? -> bool", Body: func(a builtin.Args) any {
			held := e.tx.context.Locks[key(a)] > 0
			if held {
				e.tx.context.Locks[key(a)]--
			}
			e.unlock(false, false)
			return held
		}},
		"pg_advisory_unlock_all": {Signature: "-> text", Body: func(builtin.Args) any {
			e.unlock(true, false)
			return ""
		}},
	}

	scopes := map[string]bool{"advisory_lock": false, "advisory_xact_lock": true}
	for name, transaction := range scopes {
		try := func(a builtin.Args) any { return pgsql.Must(e.tryLock(key(a), transaction)) }
		wait := func(a builtin.Args) any {
			pgsql.Abort(e.lock(key(a), transaction))
			return ""
		}
		all["pg_try_"+name] = builtin.Function{Signature: "int8 int8? -> bool", Body: try}
		all["pg_"+name] = builtin.Function{Signature: "int8 int8? -> text", Body: wait}
	}
	return all
}

// maxWait limits the wait for a lock, because not every deadlock is detected.
const maxWait = 10 * time.Minute

// lock waits for an advisory lock, polling with a growing pause.
func (e *executor) lock(key string, transaction bool) (err error) {
	timeLimit := maxWait
	if limit := e.session.lockTimeout(false); limit > 0 {
		timeLimit = min(limit, maxWait)
	}

	late := time.After(timeLimit)
	busy := false
	defer func() {
		if err != nil {
			_, _ = e.heldByOthers(context.WithoutCancel(e.ctx), key, false) // or else the wait expires
		}
	}()

	for pause := 10 * time.Millisecond; ; pause = min(pause*3/2, maxPause) {
		if !busy {
			if had, err := e.tryLock(key, transaction); had || err != nil {
				return err
			}
		}

		e.catalog.Extend(pause)
		select {
		case <-time.After(pause):
		case <-late:
			return pgsql.Errorf("55P03", "canceling statement due to lock timeout")
		case <-e.ctx.Done():
			return pgsql.Errorf("57014", "the statement was cancelled while it waited for a lock")
		}

		if busy, err = e.heldByOthers(e.ctx, key, true); err != nil {
			return err
		}
	}
}

// tryLock takes an advisory lock for the transaction or the session, and reports whether it was available.
// A new lock needs a lease, and then a check that no other transaction holds it on the leader.
func (e *executor) tryLock(key string, transaction bool) (bool, error) {
	if e.locks[key] == nil {
		store := e.session.server.cfg.Databases
		if e.session.database == storage.MailDatabase { // all accounts share the mail database
			return false, pgsql.Unsupported("an advisory lock in this database", "use another")
		}
		if len(e.locks) >= maxLocks {
			return false, tooMany("advisory locks")
		}

		if _, err := e.catalog.Schema(); err != nil { // checks that the grant still exists
			return false, err
		}

		asked := time.Now()
		lease, err := store.LockCertificates(context.WithoutCancel(e.ctx), sqlfunc.LeasePrefix(e.session.database)+key,
			e.tx.context.Session, leaseLife)
		if storage.KindOf(err) == storage.KindExists {
			return false, nil
		}
		if err != nil {
			return false, err
		}

		release := e.session.renewLease(store, lease, asked)
		if busy, err := e.heldByOthers(e.ctx, key, false); busy || err != nil {
			release()
			return false, err
		}
		e.locks[key] = &advisoryLock{release: release}
	}

	l := e.locks[key]
	if !transaction {
		e.tx.context.Locks[key]++
	} else if !l.transaction {
		e.holds++
		l.transaction = true
		l.since = e.holds
	}
	return true, nil
}

// adoptLocks takes and releases leases, until the session-level holds are those that a write reports.
func (e *executor) adoptLocks(counts map[string]int) error {
	defer e.unlock(false, false)

	for key, count := range counts {
		if count > 0 && e.locks[key] == nil {
			if err := e.lock(key, false); err != nil {
				return err
			}
		}
		if e.locks[key] != nil {
			e.tx.context.Locks[key] = count
		}
	}
	return nil
}

// renewLease renews a lease until it is released.
// If renewal fails, it ends the session before the lease can expire. asked is when the lease was
// requested.
func (s *session) renewLease(
	store Databases, lease storage.CertificateLock, asked time.Time,
) (release func()) {
	const safe = leaseLife - leaseRenew
	lost := time.AfterFunc(safe-time.Since(asked), func() {
		s.askToEnd("terminating connection because its advisory lock could not be renewed")
		s.interrupt()
	})

	ctx, stop := context.WithCancel(context.Background())
	go func() {
		defer lost.Stop()

		for {
			select {
			case <-ctx.Done():
				return
			case asked := <-time.After(leaseRenew):
				if err := store.ExtendCertificateLock(ctx, lease, leaseLife); err == nil {
					lost.Reset(safe - time.Since(asked))
				} else if storage.KindOf(err) == storage.KindDenied && ctx.Err() == nil {
					lost.Reset(0)
				}
			}
		}
	}()

	return func() {
		stop()
		if err := store.UnlockCertificates(context.Background(), lease); err != nil {
			s.log.Debug("cannot release an advisory lock; it will expire", "error", err)
		}
	}
}

// unlock drops the session-level holds, the transaction-level holds, or both, and releases each
// lock that is no longer held.
func (e *executor) unlock(session, transaction bool) {
	counts := e.tx.context.Locks
	if session {
		clear(counts)
	}

	for key, l := range e.locks {
		l.transaction = l.transaction && !transaction
		if counts[key] == 0 && !l.transaction {
			l.release()
			delete(counts, key)
			delete(e.locks, key)
		}
	}
}

// unlockAfter drops the transaction-level holds that were taken after a savepoint. holds is the value that
// [executor.holds] had there.
func (e *executor) unlockAfter(holds int) {
	for _, l := range e.locks {
		l.transaction = l.transaction && l.since <= holds
	}
	e.unlock(false, false)
}
