package dbmail

import (
	"cmp"
	"context"
	"strings"

	"trivet/internal/feature"
	"trivet/internal/feature/gate"
	"trivet/internal/feature/sqlmail"
	"trivet/node/health"
	"trivet/storage"
)

// Feature declares the mail of databases. Its other folders are internal/feature/sqlmail and web/dbmail.
func (p *Part) Feature() feature.Part {
	return feature.Part{
		Name:       "database mail",
		Operations: p.Operations(),
		Reads:      []string{"database.mail", "suppression.list"},
		Changes: []string{
			"database.inbox", "database.outbox", "database.retry", "suppression.add",
			"suppression.remove",
		},
		Once:     []string{"database.inbox", "database.outbox", "database.retry"},
		Findings: feature.Checks(health.Automation, p.Findings),
		Holds:    []gate.Hold{p.Service.Hold()},
		Jobs:     p.Service.Jobs,
		Data:     accountData,
	}
}

var accountData = feature.Declare(
	feature.Data{
		Kind:      "outbox",
		Tables:    "sqlmail_grant",
		Views:     grantViews(feature.Access, sqlmail.Send),
		Lock:      pauseOutboxes,
		Removal:   feature.Undoable,
		Departure: feature.Ends,
		Shared:    selectGrants(sqlmail.Send, "g.account_id = ?1"),
		List:      listGrants(sqlmail.Send),
		Restore:   feature.OmitAccess,
	},
	feature.Data{
		Kind:      "inbox",
		Views:     grantViews(feature.Delivery, sqlmail.Receive),
		Lock:      suspendInboxes,
		Removal:   feature.Undoable,
		Departure: feature.Stays,
		Shared:    selectGrants(sqlmail.Receive, "g.account_id = ?1"),
		List:      listGrants(sqlmail.Receive),
		Restore:   feature.OmitAccess,
	},
	feature.Data{
		Kind:      "suppression",
		Tables:    "suppression",
		Lock:      feature.Harmless,
		Removal:   feature.Undoable,
		Departure: feature.Stays,
		List:      listSuppressions,
		Restore:   feature.Add("restored", restoreSuppression),
	},
	feature.Records("sqlmail_sent sqlmail_result sqlmail_arrival suppression_doubt"),
	feature.Records("sqlmail_expected sqlmail_arrived"),
)

// listGrants lists the connections of the account's addresses, and those of the databases that it can
// write to, where a thief may have left rows or triggers.
func listGrants(role sqlmail.Role) feature.Lister {
	return selectGrants(role, `?1 IN (g.account_id, d.owner_id)
		OR d.id IN (SELECT database_id FROM database_grant WHERE account_id = ?1 AND privilege > 1)`)
}

// suspendInboxes switches off the inboxes that a thief can have connected, and lists all.
func suspendInboxes(ctx context.Context, l *feature.Lockout, d feature.Data) error {
	err := l.Store.SQLMail.SuspendInboxes(ctx, l.Account.ID)
	return cmp.Or(err, feature.Review(ctx, l, d))
}

// pauseOutboxes keeps pending rows from leaving in the account's name once it is enabled again.
func pauseOutboxes(ctx context.Context, l *feature.Lockout, d feature.Data) error {
	pauseErr := l.Store.SQLMail.Pause(ctx, l.Account.ID)
	outboxes, err := d.List(ctx, l.Store, l.Account)
	for _, o := range outboxes {
		database, findErr := l.Store.DatabaseByName(ctx, o.Name)
		link, linkErr := l.Store.SQLMail.Link(ctx, database.ID)
		if link.Paused {
			o.Detail += ": paused"
		}
		l.Found(d.Kind, o)
		err = cmp.Or(err, findErr, linkErr)
	}
	return cmp.Or(pauseErr, err)
}

func listSuppressions(ctx context.Context, s *storage.Store, a storage.Account) (items []feature.Item, _ error) {
	all, err := s.SQLMail.Suppressions(ctx, a.ID)
	for _, entry := range all {
		if !entry.Expires.IsZero() { // a restore would make it last
			continue
		}
		items = append(items, feature.Item{Name: strings.TrimSpace(entry.Address + " " + entry.List), Value: entry})
	}
	return items, err
}

func restoreSuppression(ctx context.Context, m feature.Missing, entry sqlmail.Suppression) error {
	entry.Account = m.Account.ID
	entry.Address = cmp.Or(m.Renamed[entry.Address], entry.Address)
	return m.Store.SQLMail.Suppress(ctx, entry)
}
