package database

import (
	"cmp"
	"slices"

	"trivet/internal/pgsql/sqlfunc"
	"trivet/internal/storage/writeset"
	"trivet/pgsql"
	"trivet/pgsql/builtin"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// This file has the locks that a statement takes while it runs. Those of its changes follow when it ends.
//
// An error releases a transaction's locks at once, back to its last savepoint.

// locker is the part of a connection that takes them.
type locker struct {
	takesLocks  bool   // false on a private workspace, and when a statement is replayed or tried
	noWait      bool   // a locked row is an error
	inRoutine   string // the text of the innermost statement of a function, or ""
	skipsLocked bool   // the statement has asked which rows are locked
	blocked     error  // why a function has stopped the statement for now, or nil
}

// errBlocked ends a statement for the reason in [locker.blocked]. WHEN OTHERS does not catch its state.
var errBlocked = fail(StateCanceled, "", "the statement must wait for a lock")

// stopIfLocked turns an error of the lock manager into that of a function.
// If the statement must be repeated, it keeps the reason in c.blocked and returns errBlocked.
func (c *conn) stopIfLocked(err error) error {
	if !mustRepeat(err) {
		return err
	}

	c.blocked = cmp.Or(c.blocked, err)
	return errBlocked
}

// mustRepeat reports whether an error calls for another attempt of its statement.
func mustRepeat(err error) bool {
	return err != nil && (needsLock(err) || err == writeset.ErrStale || err == errRepeat)
}

const lockRowFunction = "lock_row"

// lockFunctions implement FOR UPDATE, ON CONFLICT and LOCK TABLE.
func lockFunctions() map[string]sqlfunc.Function {
	return map[string]sqlfunc.Function{
		lockRowFunction: rowFunction((*conn).lockRow),
		"row_is_free":   rowFunction((*conn).rowIsFree),
		"lock_table":    {Signature: "text text? -> bool", Kind: sqlfunc.Writing, Body: lockTable},
	}
}

// rowLock holds the arguments of a function on a row. The mode 0 waits for a change of the row, and locks nothing.
type rowLock struct {
	table string
	id    int64
	mode  writeset.Mode
}

// rowFunction makes a SQL function of (table, rowid, mode) from body.
func rowFunction(body func(*conn, rowLock) (bool, error)) sqlfunc.Function {
	return sqlfunc.Function{Signature: "text int8 int4 => bool", Kind: sqlfunc.Writing,
		Body: func(on sqlfunc.Connection, a builtin.Args) any {
			if a[1] == nil { // an outer join has found no row
				return true
			}

			mode := writeset.Mode(min(max(a.Int(2), 0), int(writeset.Update)))
			return pgsql.Must(body(on.(*invocation).c, rowLock{a.Text(0), types.Int(a[1]), mode}))
		}}
}

// lockRow implements lock_row. It never blocks: another's lock stops the statement for a later attempt, or
// is an error with NOWAIT.
func (c *conn) lockRow(l rowLock) (bool, error) {
	switch {
	case c.observer.wasBusy(l):
		return false, errLockTimeout
	case !c.takesLocks:
		return true, nil
	case l.mode == 0:
		return true, c.stopIfLocked(c.set.AwaitChange(c.rows, l.table, l.id))
	}

	err := c.set.LockRow(c.rows, l.table, l.id, l.mode)
	if needsLock(err) && (c.noWait || hasNoWait(c.inRoutine)) {
		c.observer.noteBusy(l)
		return false, errLockTimeout
	}
	return true, c.stopIfLocked(err)
}

func hasNoWait(sql string) bool {
	return slices.ContainsFunc(syntax.Tokens(sql), func(t syntax.Token) bool { return t.Is("NOWAIT") })
}

// rowIsFree implements row_is_free for SKIP LOCKED: it reports whether the row could be locked now. A
// trial gets the recorded answer.
func (c *conn) rowIsFree(l rowLock) (bool, error) {
	if !c.takesLocks {
		return !c.observer.wasBusy(l), nil
	}

	c.skipsLocked = true
	free, err := c.set.IsFree(c.rows, l.table, l.id, l.mode)
	if !free {
		c.observer.noteBusy(l)
	}
	return free, err
}

func lockTable(on sqlfunc.Connection, a builtin.Args) any {
	if c := on.(*invocation).c; c.takesLocks {
		pgsql.Abort(c.stopIfLocked(c.set.LockTable(a.Text(0), writeset.TableMode(a.Text(1)))))
	}
	return true
}

// AwaitUpdate implements [plpgsql.Connection].
func (v *invocation) AwaitUpdate(table string, rowid int64) error {
	c := v.c
	if !c.takesLocks {
		return nil
	}
	return c.stopIfLocked(c.set.AwaitUpdate(c.rows, table, rowid))
}

// lockTables locks the tables whose rows the statement is about to change or lock. It must wait for those
// even if it then finds no rows.
func (s *stmt) lockTables() error {
	c := s.c
	if !c.takesLocks || s.info.Explain {
		return nil
	}

	if target := s.info.target; target != "" && isUsersTable(target) {
		err := c.set.LockTable(target, writeset.RowExclusive)
		if err != nil && c.hasTable(target) { // a cached statement may have outlived its table
			return c.stopIfLocked(err)
		}
	}
	for _, table := range s.locksRowsOf {
		if err := c.set.LockTable(table, writeset.RowShare); err != nil {
			return c.stopIfLocked(err)
		}
	}
	return nil
}

// tablesOfRowLocks returns the tables that a statement passes to [lockRowFunction].
func tablesOfRowLocks(sql string) (tables []string) {
	var name, parenthesis syntax.Token
	for t := range syntax.Scan(sql) {
		if name.Text == builtin.Prefix+lockRowFunction && t.Kind == syntax.String {
			tables = append(tables, t.Value())
		}
		name, parenthesis = parenthesis, t
	}
	return tables
}
