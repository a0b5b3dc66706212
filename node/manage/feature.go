package manage

import (
	"context"
	"slices"

	"trivet/internal/feature"
	"trivet/storage"
)

// Feature declares domains, accounts, addresses and databases.
func (d *Directory) Feature() feature.Part {
	return feature.Part{
		Name:       "directory",
		Operations: d.Operations(),
		Reads: []string{
			"account.id", "account.limit.show", "account.list", "account.salt", "account.show", "alias.list",
			"alias.dependent.list", "database.list", "database.totals", "device.list", "directory.totals",
			"domain.list", "factor.list", "forward.list", "group.list", "group.show", "imap.submitters",
			"imap.withheld", "password.list", "removal.list", "session.list",
			"sql.limits.show", "token.list", "vacation.show",
		},
		Changes: []string{
			"account.add", "account.disable", "account.import", "account.limit", "account.password",
			"account.quota", "account.remove", "account.rename", "account.restore", "account.set",
			"alias.add", "alias.import", "alias.remove", "alias.set", "database.convert", "database.create",
			"database.drop", "database.erase", "database.feed", "database.grant", "database.quota", "database.restore", "database.set",
			"device.add", "device.remove", "domain.add", "domain.administrator", "domain.remove",
			"domain.rename", "domain.restore", "domain.set", "factor.remove", "forward.set",
			"group.add", "group.remove", "group.set", "imap.submitter", "imap.withhold", "password.add",
			"password.remove", "session.end", "token.add", "token.remove", "vacation.set",
		},
		Once: []string{
			"account.add", "account.disable", "account.import", "account.password", "alias.import", "database.convert",
			"database.create", "database.drop", "database.erase", "database.feed", "database.restore", "session.end",
		},
		Data: accountData,
		None: feature.Findings | feature.Jobs,
	}
}

var accountData = feature.Declare(
	feature.Data{
		Kind:      "device",
		Tables:    "device",
		Views:     feature.Show(feature.Access, removeDevice),
		Lock:      feature.Review,
		Removal:   feature.Undoable,
		Departure: feature.Ends,
		Shared:    listDevices,
		List:      listDevices,
		Restore:   feature.OmitAccess,
	},
	feature.Data{
		Kind:      "database-grant",
		Tables:    "database_grant",
		Views:     feature.Show(feature.Access, removeDatabaseGrant),
		Lock:      feature.Review,
		Removal:   feature.Undoable,
		Departure: feature.Stays,
		List:      listDatabaseGrants,
		Restore:   feature.OmitAccess,
	},
	feature.Data{
		Kind:      "administrator",
		Tables:    "domain_administrator",
		Views:     roleViews,
		Lock:      feature.Review,
		Removal:   feature.Undoable,
		Departure: feature.Ends,
		List:      listAdministration,
		Restore:   feature.OmitAccess,
	},
	feature.Data{
		Kind:      "database",
		Views:     databaseViews,
		Lock:      feature.Harmless,
		Removal:   feature.Undoable,
		Departure: feature.Passes,
		Shared:    listOwnDatabases,
		List: feature.Select(`SELECT name FROM database WHERE dropped = 0
			AND (owner_id = ?1 OR id IN (SELECT database_id FROM database_grant WHERE account_id = ?1))`),
		Restore: feature.Omit("see 'trivet restore --database' and 'trivet database grant'"),
	},
	feature.Data{
		Kind:      "address",
		Tables:    "alias mail_group",
		Views:     addressViews,
		Lock:      feature.Harmless,
		Removal:   feature.Undoable,
		Departure: feature.Passes,
		List: feature.Select(`SELECT l.address, 'alias' FROM alias l JOIN alias_target t ON t.alias_id = l.id
			JOIN account a ON a.address = t.target WHERE a.id = ?1 AND l.id NOT IN (SELECT alias_id FROM mask)
			UNION SELECT g.address, 'group' FROM mail_group g JOIN mail_group_member m ON m.group_id = g.id
			JOIN account a ON a.address = m.address WHERE a.id = ?1`),
		Restore: feature.OmitAccess,
	},
	feature.Data{
		Kind:      "account-setting",
		Tables:    "account submission_limit url_submitter",
		Lock:      feature.Harmless,
		Removal:   feature.Undoable,
		Departure: feature.Stays,
		List: feature.Select(`SELECT 'name', name FROM account WHERE id = ?1 AND name <> ''
			UNION SELECT 'quota', quota_bytes || ' bytes' FROM account WHERE id = ?1 AND quota_bytes
			UNION SELECT 'quota', quota_messages || ' messages' FROM account WHERE id = ?1 AND quota_messages
			UNION SELECT 'sending limit', '' FROM submission_limit WHERE account_id = ?1
			UNION SELECT 'IMAP submitter', '' FROM url_submitter WHERE account_id = ?1`),
		Restore: feature.Omit("set it again if it is still wanted"),
	},
	feature.Records("former_address vacated_name"),
)

func listDevices(ctx context.Context, s *storage.Store, a storage.Account) (items []feature.Item, _ error) {
	devices, err := s.Devices(ctx)
	for _, d := range devices {
		if d.Account == a.Address {
			items = append(items, feature.Item{Name: d.Network.String(), Scope: feature.WholeSystem})
		}
	}
	return items, err
}

// listDatabaseGrants lists the others' grants on the databases that the account could grant.
func listDatabaseGrants(ctx context.Context, s *storage.Store, a storage.Account) (items []feature.Item, _ error) {
	databases, err := s.Databases(ctx, false)
	owns := storage.DatabaseGrant{Address: a.Address, Privilege: "own"}
	for _, d := range databases {
		if d.Owner != a.Address && !slices.Contains(d.Grants, owns) {
			continue
		}
		for _, g := range d.Grants {
			if g.Address != a.Address {
				items = append(items, feature.Item{Name: d.Name, Detail: g.Address + ": " + g.Privilege})
			}
		}
	}
	return items, err
}

// listAdministration names the roles with which a thief may have changed other accounts too.
func listAdministration(ctx context.Context, s *storage.Store, a storage.Account) (items []feature.Item, _ error) {
	domains, err := s.AdministeredDomains(ctx, a.ID)
	if a.Admin {
		domains = []string{"*"}
	}
	for _, domain := range domains {
		items = append(items, feature.Item{Name: domain})
	}
	return items, err
}
