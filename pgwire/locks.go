package pgwire

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"

	"trivet/internal/pgsql/sqlfunc"
	"trivet/pgsql"
	"trivet/pgsql/builtin"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
	"trivet/pgwire/catalog"
	"trivet/storage"
	"trivet/storage/database"
)

// This file asks the leader's lock manager about locks.

// sessionName returns a new [sqlfunc.Context.Session].
func sessionName(pid uint32) string { return fmt.Sprintf("%d %x", pid, rand.Uint64()) }

// processOf returns the process ID in a session's name.
func processOf(session string) (pid int64) {
	_, _ = fmt.Sscan(session, &pid)
	return pid
}

// queryLocks runs a query. The mail database has no locks.
func (e *executor) queryLocks(ctx context.Context, q sqlfunc.LockQuery) (locks []sqlfunc.Lock, err error) {
	if e.session.database == storage.MailDatabase {
		return nil, nil
	}

	q.Session = e.tx.context.Session
	in := storage.SQLStatement{Locks: &q}
	rows, err := e.session.sql.Inspect(ctx, in)
	if database.StateOf(err) == database.StateConflict { // the leader has changed
		rows, err = e.session.sql.Inspect(ctx, in)
	}

	for _, row := range rows {
		locks = append(locks, sqlfunc.LockOf(row))
	}
	return locks, err
}

// heldByOthers reports whether another session has an advisory lock, and tells the leader whether
// this one waits for it.
func (e *executor) heldByOthers(ctx context.Context, key string, waits bool) (bool, error) {
	locks, err := e.queryLocks(ctx, sqlfunc.LockQuery{Key: key, Waits: waits})
	return slices.ContainsFunc(locks, func(l sqlfunc.Lock) bool {
		return l.Session != e.tx.context.Session && l.Granted
	}), err
}

// abort fails the open transaction, and releases the locks that any rollback would. The others
// in a deadlock so need not wait for the client.
func (s *session) abort() {
	s.sql.Fail()
	marks := s.block.marks
	if len(marks) == 0 || s.sql.Status() != database.TxFailed {
		return
	}

	last := marks[len(marks)-1]
	s.executor.unlockAfter(last.holds)
	if len(marks) > 1 && s.executor.locksRows() {
		in := storage.SQLStatement{SQL: "ROLLBACK TO " + syntax.QuoteName(last.savepoint)}
		_, _, _ = s.sql.Run(context.Background(), in, &storage.SQLRows{}) // the client's own would fail too
		s.sql.Fail()
	}
}

// listLocks returns the rows of pg_locks: the locks of this database, on all nodes.
func (e *executor) listLocks() (rows []catalog.Row, err error) {
	defer pgsql.Recover(&err)

	for _, l := range pgsql.Must(e.queryLocks(e.ctx, sqlfunc.LockQuery{All: true})) {
		row := e.lockedObject(l)
		maps.Copy(row, catalog.Row{"locktype": l.Type, "pid": processOf(l.Session), "mode": l.Mode,
			"granted": l.Granted, "fastpath": false})
		rows = append(rows, row)
	}
	return rows, nil
}

// lockedObject returns the columns of pg_locks that identify the object of a lock.
func (e *executor) lockedObject(l sqlfunc.Lock) catalog.Row {
	db := catalog.OID("database", e.session.database)
	switch l.Type {
	case sqlfunc.TransactionLock:
		return catalog.Row{"transactionid": processOf(l.Key)}
	case sqlfunc.TableLock:
		name := l.Key
		if t := pgsql.Must(pgsql.Must(e.Schema()).Table(name)); t != nil {
			name = t.Name
		}
		return catalog.Row{"database": db, "relation": catalog.OID("class", name)}
	}

	var high, low int64
	numbers, _ := fmt.Sscanf(l.Key, "[%d %d]", &high, &low)
	if numbers == 1 {
		high, low = high>>32, high
	}
	return catalog.Row{"database": db, "classid": int64(uint32(high)), "objid": int64(uint32(low)), "objsubid": numbers}
}

// awaitedLocks returns the locks that sessions of this database wait for, by process ID.
func (e *executor) awaitedLocks() (map[int64]sqlfunc.Lock, error) {
	locks, err := e.queryLocks(e.ctx, sqlfunc.LockQuery{All: true})
	awaited := map[int64]sqlfunc.Lock{}
	for _, l := range locks {
		if !l.Granted {
			awaited[processOf(l.Session)] = l
		}
	}
	return awaited, err
}

// blockingProcesses implements pg_blocking_pids.
func (e *executor) blockingProcesses(a builtin.Args) any {
	var pids []int64
	for _, session := range pgsql.Must(e.awaitedLocks())[types.Int(a[0])].Blockers {
		pids = append(pids, processOf(session))
	}
	return types.ArrayOf(pids)
}
