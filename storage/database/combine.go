package database

import (
	"cmp"

	lib "modernc.org/sqlite/lib"

	"trivet/internal/pgsql/plpgsql"
	"trivet/internal/pgsql/sqlfunc"
	"trivet/internal/storage/cptr"
	"trivet/internal/storage/cvalue"
)

// combination is a running call of Combine.
type combination struct {
	observer   sqlfunc.Observer
	caller     *stmt
	outer      *combination
	err        error
	defers     bool // foreign keys, which were immediate before
	inVolatile bool // a statement of a VOLATILE function is running within it
}

// Combine implements [sqlfunc.Connection]. It sets SQLite's fields itself: PRAGMA
// defer_foreign_keys would abort the running statement, and no function sets the count of changes.
// The statements that run executes count as one: their foreign keys are checked at the end, and observer
// is told of their changes.
func (v *invocation) Combine(observer sqlfunc.Observer, run func() (int64, error)) error {
	c := v.c
	db := cptr.At[lib.Tsqlite3](c.db)
	k := &combination{observer: observer, caller: c.nesting.current, outer: c.combining}
	deferred := db.Fflags & lib.SQLITE_DeferFKs
	violations := db.FnDeferredImmCons
	k.defers = deferred == 0
	c.combining = k
	db.Fflags |= lib.SQLITE_DeferFKs
	c.installHook()
	defer func() {
		c.combining = k.outer
		c.installHook()
		if deferred == 0 {
			db.Fflags &^= lib.SQLITE_DeferFKs
			db.FnDeferredImmCons = violations
		}
	}()

	changed, err := run()
	if err = cmp.Or(k.err, err); err == nil && deferred == 0 && db.FnDeferredImmCons > violations {
		return fail(StateForeignKey, "", "FOREIGN KEY constraint failed")
	}

	db.FnChange = changed
	return err
}

// queryInRoutine runs a statement of a function. Within Combine, that of a STABLE function sees the earlier
// rows, and any other has its foreign keys checked when it ends.
func (c *conn) queryInRoutine(s *plpgsql.Statement, args []any, row func([]any) error) (int64, error) {
	switch k := c.combining; {
	case k == nil, k.inVolatile:
	case !s.Stable:
		defer c.enterVolatile(k)()
	default:
		sql, params, err := k.observer.AsBefore(cmp.Or(s.Plan.Unplanned, s.Plan.SQL), args)
		if err != nil {
			return 0, err
		}
		if sql != "" {
			return c.invocation.Query(sql, params, row)
		}
	}

	return c.invocation.Query(s.Plan.SQL, args, row)
}

// enterVolatile marks a statement of a VOLATILE function as running within Combine. Until leave, foreign
// keys that Combine has deferred are immediate again.
func (c *conn) enterVolatile(k *combination) (leave func()) {
	db := cptr.At[lib.Tsqlite3](c.db)
	k.inVolatile = true
	if k.defers {
		db.Fflags &^= lib.SQLITE_DeferFKs
	}

	return func() {
		k.inVolatile = false
		db.Fflags |= lib.SQLITE_DeferFKs
	}
}

// observeRow tells the running calls of Combine of a change.
func (c *conn) observeRow(op int32, from, to int64) {
	for k := c.combining; k != nil; k = k.outer {
		if k.err == nil && k.observer.Watches(c.table) {
			k.err = c.showChange(k, op, c.table, from, to)
		}
	}
}

// showChange tells an observer of the row that is about to change, and of its new id.
func (c *conn) showChange(k *combination, op int32, table string, from, to int64) error {
	if op == lib.SQLITE_INSERT {
		return k.observer.Changing(table, to, nil, k.inVolatile)
	}

	pointer := c.tls.Alloc(8)
	defer c.tls.Free(8)

	old := make([]Value, lib.Xsqlite3_preupdate_count(c.tls, c.db))
	for i := range old {
		if rc := lib.Xsqlite3_preupdate_old(c.tls, c.db, int32(i), pointer); rc != lib.SQLITE_OK {
			return c.failure(rc)
		}
		old[i] = cvalue.Copy(c.tls, *cptr.At[uintptr](pointer))
	}

	if err := k.observer.Changing(table, from, old, k.inVolatile); err != nil || op == lib.SQLITE_DELETE {
		return err
	}
	return k.observer.Changing(table, to, nil, k.inVolatile)
}
