package mailindex

import (
	"context"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// How much of an account's change log is kept.
const (
	keptFor     = 30 * 24 * time.Hour
	keptEntries = 100_000
)

// pruneLog is the command that deletes an account's change-log entries up to an id. The leader
// proposes it, so all nodes expire the same client states.
type pruneLog struct {
	Account int64 `cbor:"1,keyasint"`
	Through int64 `cbor:"2,keyasint"`
}

func (x *Index) pruneLogs(ctx context.Context, clockTrusted bool) error {
	before := int64(0)
	if clockTrusted {
		// Round to whole days, so that a busy account does not need a command every minute.
		before = x.engine.Now().Add(-keptFor).Truncate(24 * time.Hour).UnixMilli()
	}
	for {
		due, err := x.findExpired(ctx, before)
		if err != nil || len(due) == 0 {
			return engine.ReadError("prune change logs", err)
		}
		for _, b := range due {
			if err := x.engine.Decide(ctx, kindPruneLog, b); err != nil {
				return err
			}
		}
	}
}

// findExpired returns the next batch of entries to delete from each change log that is too old or
// too long.
func (x *Index) findExpired(ctx context.Context, before int64) (due []pruneLog, err error) {
	err = x.engine.Snapshot(ctx, func(c *engine.Conn) error {
		var failed error
		err := c.Rows(`SELECT account_id,
			(SELECT id FROM mail_change c WHERE c.account_id = l.account_id ORDER BY id DESC LIMIT 1 OFFSET ?) FROM mail_log l`,
			func(st *sqlite.Stmt) bool {
				b, surplus := pruneLog{Account: st.ColumnInt64(0)}, st.ColumnInt64(1)
				n := 0
				failed = c.Rows("SELECT id, at FROM mail_change WHERE account_id = ? ORDER BY id",
					func(st *sqlite.Stmt) bool {
						if st.ColumnInt64(0) > surplus && st.ColumnInt64(1) >= before {
							return false
						}
						b.Through, n = st.ColumnInt64(0), n+1
						return n < engine.ForgetBatch
					}, b.Account)
				if n > 0 {
					due = append(due, b)
				}
				return failed == nil
			}, keptEntries)
		if err != nil {
			return err
		}
		return failed
	})
	return due, err
}

func applyPruneLog(t *engine.Tx, b pruneLog) (any, error) {
	return nil, t.ExecAll([]string{
		`UPDATE mail_log SET floor = ?2 WHERE account_id = ?1
			AND EXISTS (SELECT 1 FROM mail_change WHERE account_id = ?1 AND id = ?2)`,
		`DELETE FROM mail_change WHERE account_id = ?1
			AND id <= (SELECT floor FROM mail_log WHERE account_id = ?1)`,
	}, b.Account, b.Through)
}
