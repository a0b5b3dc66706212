package upgrade

import (
	"context"
	"fmt"
	"slices"

	"zombiezen.com/go/sqlite"

	"trivet/groupware"
	"trivet/internal/base/opening"
	"trivet/internal/storage/removal"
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

// unmarkedLeaverLevel is the feature level at which only the audit log records that a leaver has kept shared
// calendars. That is 0.6.0, with 'account offboard --no-access'.
const unmarkedLeaverLevel = 19

// unmarkedLeavers names the accounts that may be such leavers. It includes those that the audit log still has,
// because the entry may expire before the removal.
func (t *trial) unmarkedLeavers(ctx context.Context) error {
	if t.level != unmarkedLeaverLevel {
		return nil
	}

	disabled, err := t.selecting(leaversWhoShare)(ctx)
	if err != nil {
		return err
	}

	var owners []string
	for _, address := range disabled {
		switch owns, err := t.ownsTeamCollection(ctx, address); {
		case err != nil:
			return err
		case owns:
			owners = append(owners, address)
		}
	}

	t.name("disabled accounts that own a team's calendars or address books: %s; if you have offboarded one with --no-access, "+
		"repeat that command after the upgrade, or 'trivet account remove' may delete them for the team", owners)
	return nil
}

// ownsTeamCollection reports whether an account has a collection that a departure passes on, or may pass on once a
// legal hold has ended.
func (t *trial) ownsTeamCollection(ctx context.Context, address string) (bool, error) {
	a, err := t.store.AccountByAddress(ctx, address)
	if err != nil {
		return false, err
	}
	all, err := t.store.Collections.List(ctx, a.ID)
	if err != nil {
		return false, err
	}

	owner := groupware.New(groupware.Config{Store: t.store, Now: t.store.Core.(*engine.Engine).Now}).For(a)
	for _, c := range all {
		isHeld := c.Owner == a.ID && t.store.Collections.CheckRemove(ctx, c.ID) != nil
		if passes, err := owner.Passes(ctx, c); passes || isHeld || err != nil {
			return err == nil, err
		}
	}
	return false, nil
}

// removedSharers names the accounts that took shared collections with them, and can still be restored.
func (t *trial) removedSharers(ctx context.Context) error {
	if t.level > unmarkedLeaverLevel {
		return nil
	}

	removed, err := t.store.Removals.List(ctx, removal.Account)
	if err != nil {
		return err
	}

	var owners []string
	for _, r := range removed {
		switch shared, err := t.hadSharedCollection(ctx, r.ID); {
		case err != nil:
			return err
		case shared:
			owners = append(owners, fmt.Sprintf("%s (until %s)", r.Name, r.Until.UTC().Format("2006-01-02 15:04 UTC")))
		}
	}

	t.name("removed accounts that took shared calendars or address books with them: %s; if others need those, "+
		"run 'trivet account restore' in time and 'trivet account disable' at once; "+
		"after the upgrade, offboard the account with --no-access and remove it again", owners)
	return nil
}

func (t *trial) hadSharedCollection(ctx context.Context, account int64) (bool, error) {
	owned, err := t.store.Removals.Rows(ctx, account, "collection")
	if err != nil {
		return false, err
	}

	shares, err := t.store.Removals.Rows(ctx, account, "collection_share") // those that it had received too
	if err != nil {
		return false, err
	}

	return slices.ContainsFunc(owned, func(c removal.Row) bool {
		return slices.ContainsFunc(shares, func(s removal.Row) bool { return s.Int("collection_id") == c.Int("id") })
	}), nil
}
