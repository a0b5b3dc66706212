package removal

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// Report is the result of a restore.
type Report struct {
	Restored string `json:"restored" cbor:"1,keyasint"`
	// Missing describes what did not come back, and why.
	Missing []string `json:"missing,omitempty" cbor:"2,keyasint,omitempty"`
}

// Restoring is emitted, as a pointer, before the changes of a removal are undone. Handlers refuse
// conflicts of names, and may edit the changes and the report.
type Restoring struct {
	Subject
	Report
	At      int64 // of the removal, in Unix milliseconds
	Changes []*Change
}

// Restored is emitted after the changes are undone. Handlers may still add to the report.
type Restored struct{ *Restoring }

// DatabaseRestored is emitted when a dropped database returns, possibly under another name.
type DatabaseRestored struct{}

// Deleted returns the changes that deleted rows of a table.
func (r *Restoring) Deleted(table string) []*Change { return deleted(r.Changes, table) }

// Refuse returns an error that refuses the restore.
func (r *Restoring) Refuse(kind engine.Kind, hint string) error {
	return engine.Fail("restore "+r.Kind+" "+r.Name, kind, hint)
}

type restoreRemoved struct {
	ID int64  `cbor:"1,keyasint"`
	As string `cbor:"2,keyasint,omitempty"`
}

// Restore undoes a removal atomically. as is a canonical new address for an account, or empty.
func (s *Store) Restore(ctx context.Context, id int64, as string) (r Report, err error) {
	_, err = s.engine.Propose(ctx, kindRestore, nil, restoreRemoved{id, as}, &r)
	return r, err
}

func applyRestore(t *engine.Tx, b restoreRemoved) (any, error) {
	l, r := open(t), &Restoring{}
	found, err := t.DB.Row("SELECT kind, name, at FROM removal WHERE id = ?", func(st *sqlite.Stmt) {
		r.Subject, r.At = Subject{st.ColumnText(0), b.ID, st.ColumnText(1)}, st.ColumnInt64(2)
	}, b.ID)
	if !found {
		return nil, cmp.Or[error](err, errEnded)
	}
	if b.As != "" && r.Kind != Account {
		return nil, r.Refuse(engine.KindInvalid, "only an account can be restored under another name")
	}
	r.Restored = cmp.Or(b.As, r.Name)
	if r.Changes, err = l.load("removal_id = ?", b.ID); err != nil {
		return nil, err
	}
	if err := l.end(b.ID); err != nil {
		return nil, err
	}
	if _, err := t.DB.Exec("DELETE FROM removed_span WHERE removal_id = ?", b.ID); err != nil {
		return nil, err
	}
	err = l.restore(r)
	r.Missing = summarize(r.Missing)
	return r.Report, err
}

func (l *ledger) restore(r *Restoring) error {
	if err := engine.Emit(l.Tx, r); err != nil {
		return err
	}
	left, err := l.undoAll(r.Changes)
	if err != nil {
		return err
	}
	if back, err := l.exists(r.Subject); !back {
		return cmp.Or(err, r.Refuse(engine.KindExists, "another "+r.Kind+
			" has its name; remove that one first; then choose this one with --id"))
	}
	if err := l.postponeAll(left, &r.Report); err != nil {
		return err
	}
	return engine.Emit(l.Tx, Restored{r})
}

// undoAll undoes changes until no more can be undone, and returns the rest.
func (l *ledger) undoAll(changes []*Change) (left []*Change, err error) {
	for _, c := range changes {
		done, err := l.undo(c)
		if err != nil {
			return nil, err
		}
		if !done {
			left = append(left, c)
		}
	}
	if len(left) == len(changes) {
		return left, nil
	}
	return l.undoAll(left)
}

// undo reverts a change, unless a row that it needs is missing or its own row has changed again.
func (l *ledger) undo(c *Change) (done bool, err error) {
	absent, err := l.absentParent(c)
	if err != nil || absent.ID != 0 || c.row() == nil {
		return false, err
	}
	tb := l.described[c.Table]
	now, err := tb.find(l.DB, c.row())
	switch {
	case err != nil:
		return false, err
	case c.Before == nil && len(c.After.without(now)) > 0:
		return true, nil // a later removal has written the row again
	case c.Before == nil:
		return true, tb.delete(l.DB, c.After)
	case now == nil && c.After == nil:
		if done, err = tb.insert(l.DB, c.Before); done && err == nil {
			_, err = l.DB.Exec(holdMessage, tb.heldBy(c))
		}
		return done, err
	case now == nil:
		return false, nil
	}
	return tb.revert(l.DB, c, now)
}

// revert gives the changed columns of the stored row now their earlier values.
func (tb *table) revert(db *engine.Conn, c *Change, now Row) (done bool, err error) {
	earlier := c.Before.without(c.After)
	if len(earlier.without(now)) == 0 {
		return true, nil
	}
	if c.After == nil || len(c.After.without(c.Before).without(now)) > 0 {
		return false, nil
	}
	if err := tb.delete(db, now); err != nil {
		return false, err
	}
	if done, err = tb.insert(db, earlier.over(now)); !done && err == nil {
		_, err = tb.insert(db, now)
	}
	return done, err
}

// needs returns the rows that must exist before the change can be undone.
func (c *Change) needs() (all []Subject) {
	if c.Table != c.Cause.Kind || c.Before.Int("id") != c.Cause.ID {
		all = append(all, c.Cause)
	}
	for _, column := range slices.Sorted(maps.Keys(c.Parents)) {
		all = append(all, c.Parents[column])
	}
	return all
}

// absentParent returns a missing row that a change needs, or the zero Subject.
func (l *ledger) absentParent(c *Change) (Subject, error) {
	if c.row() == nil {
		return Subject{}, nil
	}
	for _, parent := range c.needs() {
		if found, err := l.exists(parent); !found {
			return parent, err
		}
	}
	return Subject{}, nil
}

// postponeAll postpones first the changes that lack a parent, because others may wait for their rows.
func (l *ledger) postponeAll(changes []*Change, report *Report) error {
	for _, orphans := range []bool{true, false} {
		for _, c := range changes {
			absent, err := l.absentParent(c)
			// A row about a collected message would have been deleted with it.
			if err == nil && (absent.ID != 0) == orphans && absent.Kind != "message" {
				err = l.postpone(c, absent, report)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// postpone reports a change that cannot be undone. If another removal is the reason, the change
// passes to that removal, so that subjects can be restored in any order.
func (l *ledger) postpone(c *Change, absent Subject, report *Report) (err error) {
	var keeper Subject
	if absent.ID != 0 {
		keeper, err = l.keeper(absent.Kind, absent.ID)
	} else if c.After != nil {
		keeper, err = l.keeper(c.Table, c.After.values(l.described[c.Table].key)...)
	}
	report.Missing = append(report.Missing, c.describe()+": "+reason(c, absent, keeper))
	if err != nil || keeper.ID == 0 {
		return err
	}
	c.id, c.removal = 0, keeper.ID
	return l.save(*c)
}

// keeper returns the subject of the removal that last changed a row, or the zero Subject.
func (l *ledger) keeper(table string, key ...any) (s Subject, err error) {
	encoded, err := encoding.Marshal(key)
	if err == nil {
		_, err = l.DB.Row(`SELECT r.kind, r.id, r.name FROM removed_row c
			JOIN removal r ON r.id = c.removal_id WHERE table_name = ? AND row_key = ?
			ORDER BY c.id DESC LIMIT 1`, func(st *sqlite.Stmt) {
			s = Subject{st.ColumnText(0), st.ColumnInt64(1), st.ColumnText(2)}
		}, table, encoded)
	}
	return s, err
}
