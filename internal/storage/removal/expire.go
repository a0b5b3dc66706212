package removal

import (
	"context"
	"slices"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

const (
	held = `EXISTS (SELECT 1 FROM removal_owner JOIN legal_hold ON account_id = owner_id
		WHERE removal_id = removal.id)`
	// selectExpired selects a removal from before a time, or one whose spans are partly deleted.
	selectExpired = `SELECT id FROM (SELECT id FROM removal WHERE at < ? AND NOT ` + held + `
		UNION SELECT removal_id FROM removed_span WHERE removal_id NOT IN (SELECT id FROM removal))
		ORDER BY id LIMIT 1`

	// expireBatch limits the rows of spans that one command deletes, because it delays other commands.
	expireBatch = 1000
)

type expireRemoved struct {
	Before int64 `cbor:"1,keyasint"` // Unix milliseconds
}

func (s *Store) expire(ctx context.Context, clockTrusted bool) error {
	var b expireRemoved
	if clockTrusted {
		b.Before = s.engine.Now().Add(-Retention).UnixMilli()
	}
	for {
		due, err := engine.List(ctx, s.engine, selectExpired,
			engine.FirstInteger, b.Before)
		if err != nil || len(due) == 0 {
			return err
		}
		if err := s.engine.Decide(ctx, kindExpire, b); err != nil {
			return err
		}
	}
}

func applyExpire(t *engine.Tx, b expireRemoved) (any, error) {
	id, err := integer(t.DB, selectExpired, b.Before)
	if err != nil {
		return nil, err
	}
	return nil, open(t).purge(id, expireBatch)
}

// end deletes a removal with its changes, and leaves its spans.
func (l *ledger) end(id int64) error {
	if err := l.drop("removal_id", id); err != nil {
		return err
	}
	return l.ExecAll([]string{"DELETE FROM removal WHERE id = ?",
		"DELETE FROM removal_owner WHERE removal_id = ?"}, id)
}

// purge makes a removal final, and deletes up to limit rows of its spans; 0 means all. The last span
// goes first, so that indexes are gone before the messages that they describe.
func (l *ledger) purge(id int64, limit int) error {
	if err := l.end(id); err != nil {
		return err
	}
	spans, err := engine.ScanAll(l.DB, `SELECT table_name, column_name, first, last FROM removed_span
		WHERE removal_id = ? ORDER BY n`, func(st *sqlite.Stmt) engine.Span {
		return engine.Span{Table: st.ColumnText(0), Column: st.ColumnText(1),
			First: columnValue(st, 2), Last: columnValue(st, 3)}
	}, id)
	if err != nil {
		return err
	}
	for n, span := range slices.Backward(spans) {
		rows, err := l.DeleteSpan(span, limit)
		if err != nil || limit > 0 && rows == limit {
			return err
		}
		limit = max(limit-rows, 0)
		if _, err := l.DB.Exec("DELETE FROM removed_span WHERE removal_id = ? AND n = ?", id, n); err != nil {
			return err
		}
	}
	return nil
}

// Erase makes the removal of an erased account final, and that of the sites that only it owned. It
// replays the erasure on the other kept rows, except those of other holders of its address.
func Erase(t *engine.Tx, account Subject, event Event) error {
	l := open(t)
	for id := account.ID; id != 0; {
		err := l.purge(id, 0)
		if err == nil {
			id, err = integer(l.DB, `SELECT removal_id FROM removal_owner GROUP BY 1
				HAVING count(*) = 1 AND min(owner_id) = ? ORDER BY 1`, account.ID)
		}
		if err != nil {
			return err
		}
	}
	if _, err := l.DB.Exec("DELETE FROM removal_owner WHERE owner_id = ?", account.ID); err != nil {
		return err
	}
	choose := func(c *Change) bool {
		if slices.ContainsFunc(c.needs(), func(s Subject) bool { return s.ID == account.ID }) {
			*c = Change{Table: c.Table, id: c.id, removal: c.removal}
		}
		return !c.causedByNamesake(account)
	}
	if err := l.replayKept(idText(account.ID), choose, event); err != nil {
		return err
	}
	return l.replayKept(account.Name, choose, event)
}
