package pgwire

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"

	"trivet/internal/pgsql/sqlfunc"
	"trivet/pgsql/types"
	"trivet/pgwire/catalog"
	"trivet/storage"
	"trivet/storage/database"
)

// This file asks the leader's lock manager about advisory locks.

// sessionName returns a new [sqlfunc.Context.Session].
func sessionName(pid uint32) string { return fmt.Sprintf("%d %x", pid, rand.Uint64()) }

// askLocks runs a [sqlfunc.LockQuery]. It finds nothing while the leader may be of an older release.
func (e *executor) askLocks(ctx context.Context, key string, waits bool) ([][]storage.SQLValue, error) {
	if !e.n.server.hasLevel(sqlfunc.AdvisoryLevel) || e.n.database == storage.MailDatabase {
		return nil, nil
	}
	in := storage.SQLStatement{Locks: &sqlfunc.LockQuery{Session: e.tx.context.Session, Key: key, Waits: waits}}
	rows, err := e.n.sql.Inspect(ctx, in)
	if database.StateOf(err) == database.StateConflict { // the leader has changed
		return e.n.sql.Inspect(ctx, in)
	}
	return rows, err
}

// heldByOthers reports whether another session has an advisory lock, and tells the leader whether
// this one waits for it.
func (e *executor) heldByOthers(ctx context.Context, key string, waits bool) (bool, error) {
	locks, err := e.askLocks(ctx, key, waits)
	return slices.ContainsFunc(locks, func(l []storage.SQLValue) bool {
		return l[1] != e.tx.context.Session && l[2] == true
	}), err
}

// abort fails the open transaction, and releases the advisory locks that any rollback would. The others
// in a deadlock so need not wait for the client.
func (n *session) abort() {
	n.sql.Fail()
	if marks := n.block.marks; len(marks) > 0 && n.sql.Status() == database.TxFailed {
		n.executor.unlockAfter(marks[len(marks)-1].holds)
	}
}

// listLocks returns the rows of pg_locks: the advisory locks of this database, on all nodes. Package
// bind relies on there being no others.
func (e *executor) listLocks() (rows []catalog.Row, err error) {
	locks, err := e.askLocks(e.ctx, "", false)
	for _, l := range locks {
		var high, low, pid int64
		numbers, _ := fmt.Sscanf(types.String(l[0]), "[%d %d]", &high, &low)
		if numbers == 1 {
			high, low = high>>32, high
		}
		_, _ = fmt.Sscan(types.String(l[1]), &pid) // a lease of an older release has none
		rows = append(rows, catalog.Row{"locktype": "advisory", "database": catalog.OID("database", e.n.database),
			"classid": int64(uint32(high)), "objid": int64(uint32(low)), "objsubid": numbers, "pid": pid,
			"mode": "ExclusiveLock", "granted": l[2], "fastpath": false})
	}
	return rows, err
}
