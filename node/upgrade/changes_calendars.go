package upgrade

import (
	"context"

	"zombiezen.com/go/sqlite"

	"trivet/internal/base/opening"
	"trivet/storage/collection"
	"trivet/storage/engine"
)

// delegatedCalendars names all who use a calendar by the right to send. An earlier release has neither listed them,
// nor recorded for whom somebody has tried to close the calendar.
func (t *trial) delegatedCalendars(ctx context.Context) error {
	if t.level >= opening.Level {
		return nil
	}

	pairs, err := engine.List(ctx, t.store.Core.(*engine.Engine), `SELECT d.address, a.address FROM mail_delegate
		JOIN account a ON a.id = mail_delegate.account_id JOIN account d ON d.id = delegate_id
		JOIN collection c ON c.account_id = a.id AND c.slug = ? WHERE calendar AND NOT d.disabled ORDER BY 2, 1`,
		func(st *sqlite.Stmt) string { return st.ColumnText(0) + " for " + st.ColumnText(1) }, collection.MainCalendar)

	t.name("those who may send as an account can use its calendar, even after 'trivet calendar share ADDRESS NAME WHO none': %s; "+
		"if one should not, run that command after the upgrade", pairs)
	return err
}
