package archive

import "trivet/storage/engine"

// schema holds this package's migrations. Times are Unix milliseconds.
var schema = []engine.Step{
	{Version: 36, Piece: 62, SQL: []string{
		`CREATE TABLE archive_policy (domain_id INTEGER PRIMARY KEY, days INTEGER NOT NULL) STRICT`,
		`CREATE TABLE legal_hold (account_id INTEGER PRIMARY KEY, reason TEXT NOT NULL,
			created INTEGER NOT NULL) STRICT`,
		// account_id is 0 for mail forwarded by an alias or group. until is 0 for mail kept only by
		// a hold. address is the owner's address at the time; recipients come from the envelope.
		`CREATE TABLE archived (domain_id INTEGER NOT NULL, message_id INTEGER NOT NULL,
			account_id INTEGER NOT NULL, address TEXT NOT NULL, recipients TEXT NOT NULL,
			at INTEGER NOT NULL, until INTEGER NOT NULL,
			PRIMARY KEY (domain_id, message_id, account_id)) STRICT, WITHOUT ROWID`,
		`CREATE INDEX archived_until ON archived (until)`,
		`CREATE INDEX archived_account ON archived (account_id, until)`,
		// Mailboxes whose messages after a UID are still to be archived.
		`CREATE TABLE archive_backlog (mailbox_id INTEGER PRIMARY KEY, uid INTEGER NOT NULL)
			STRICT`,
		`CREATE TABLE archive_auditor (account_id INTEGER NOT NULL, domain_id INTEGER NOT NULL,
			PRIMARY KEY (account_id, domain_id)) STRICT, WITHOUT ROWID`,
		// The access log of auditors is never pruned.
		`CREATE TABLE archive_access (domain_id INTEGER NOT NULL, id INTEGER NOT NULL,
			at INTEGER NOT NULL, who TEXT NOT NULL, action TEXT NOT NULL, detail TEXT NOT NULL,
			PRIMARY KEY (domain_id, id)) STRICT, WITHOUT ROWID`,
	}},
}

var tables = []engine.Table{
	{Rank: 171, Name: "archive_policy", Key: "domain_id"},
	{Rank: 172, Name: "legal_hold", Key: "account_id"},
	{Rank: 173, Name: "archived", Key: "domain_id, message_id, account_id", HoldsMessages: true},
	{Rank: 174, Name: "archive_backlog", Key: "mailbox_id"},
	{Rank: 175, Name: "archive_auditor", Key: "account_id, domain_id", OfAccount: true},
	{Rank: 176, Name: "archive_access", Key: "domain_id, id"},
}
