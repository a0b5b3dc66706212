package database

import (
	"cmp"
	"fmt"

	"trivet/internal/pgsql/deferrable"
	"trivet/internal/storage/writeset"
	"trivet/pgsql/types"
)

// The conditions for [conn.checkUnique].
const (
	afterStatement = "waits = 0"
	beforeCommit   = "true"
)

// checkUnique returns an error if a deferrable unique constraint that is due now has a duplicate.
func (c *conn) checkUnique(due string) error {
	if !c.hasDeferredViolations() {
		return nil
	}

	found := false
	err := c.Query("SELECT 1 FROM pragma_table_info(?) WHERE name = 'waits'", func([]Value) { found = true }, deferrable.Table)
	if !found {
		return err
	}

	var violation error
	err = c.Query(fmt.Sprintf(deferrable.First, due), func(row []Value) {
		violation = Translated(deferrable.Violation(types.String(row[0]), types.String(row[1])))
	})
	return cmp.Or(err, violation)
}

// checkDeferred locks and checks what the transaction's deferred constraints need.
func (t *sharedTx) checkDeferred(w *workspace) error {
	counted := w.hasDeferredViolations()
	switch err := t.set.CheckDeferred(w.rows); {
	case err != writeset.ErrOrphan:
		return Translated(err)
	case t.snapshot && !counted: // its snapshot has the parent
		return errConcurrentUpdate
	}

	return fail(StateForeignKey, "", "FOREIGN KEY constraint failed")
}
