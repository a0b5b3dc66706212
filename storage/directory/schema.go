package directory

import "trivet/storage/engine"

// schema holds this package's migrations. Times are Unix milliseconds unless noted.
var schema = []engine.Step{
	{Version: 1, Piece: 2, SQL: []string{
		`CREATE TABLE domain (id INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE, created INTEGER NOT NULL) STRICT`,
		`CREATE TABLE account (
		id INTEGER PRIMARY KEY, address TEXT NOT NULL UNIQUE, domain_id INTEGER NOT NULL, name TEXT NOT NULL,
		admin INTEGER NOT NULL, disabled INTEGER NOT NULL, created INTEGER NOT NULL,
		quota_bytes INTEGER NOT NULL, quota_messages INTEGER NOT NULL,
		used_bytes INTEGER NOT NULL, used_messages INTEGER NOT NULL,
		uidvalidity INTEGER NOT NULL) STRICT`, // the last UIDVALIDITY given out
		`CREATE INDEX account_domain ON account (domain_id)`,
		`CREATE TABLE credential (account_id INTEGER PRIMARY KEY, salt BLOB NOT NULL, iterations INTEGER NOT NULL,
		stored_key BLOB NOT NULL, server_key BLOB NOT NULL) STRICT`,
		`CREATE TABLE alias (id INTEGER PRIMARY KEY, address TEXT NOT NULL UNIQUE, domain_id INTEGER NOT NULL, created INTEGER NOT NULL) STRICT`,
		`CREATE INDEX alias_domain ON alias (domain_id)`,
		`CREATE TABLE alias_target (alias_id INTEGER NOT NULL, target TEXT NOT NULL, PRIMARY KEY (alias_id, target)) STRICT, WITHOUT ROWID`,
		`CREATE INDEX alias_target_target ON alias_target (target)`,
	}},
	// Credentials other than the account's password.
	{Version: 4, SQL: []string{
		// The secret of CRAM-MD5, of accounts that have it switched on.
		`CREATE TABLE cram_secret (account_id INTEGER PRIMARY KEY, secret BLOB NOT NULL) STRICT`,
		// App passwords of an account, each for one program; scope is a service or empty.
		`CREATE TABLE app_password (id INTEGER PRIMARY KEY, account_id INTEGER NOT NULL, name TEXT NOT NULL, scope TEXT NOT NULL,
		created INTEGER NOT NULL, salt BLOB NOT NULL, iterations INTEGER NOT NULL, stored_key BLOB NOT NULL, server_key BLOB NOT NULL,
		UNIQUE (account_id, name)) STRICT`,
	}},
	{Version: 7, SQL: []string{
		// DKIM signing keys (RFC 6376). private is a secret in PKCS #8; state is a DKIMState.
		`CREATE TABLE dkim_key (id INTEGER PRIMARY KEY, domain_id INTEGER NOT NULL, selector TEXT NOT NULL, private BLOB NOT NULL,
		state INTEGER NOT NULL, created INTEGER NOT NULL, changed INTEGER NOT NULL, UNIQUE (domain_id, selector)) STRICT`,
	}},
	{Version: 8, Piece: 1, SQL: []string{
		// Per-domain overrides. alias_of names another hosted domain and catch_all an address;
		// either may be empty.
		`CREATE TABLE domain_policy (domain_id INTEGER PRIMARY KEY, alias_of TEXT NOT NULL, delimiter TEXT NOT NULL, catch_all TEXT NOT NULL) STRICT`,
		// Account forwarding. targets holds addresses separated by spaces; keep also delivers
		// locally.
		`CREATE TABLE forward (account_id INTEGER PRIMARY KEY, keep INTEGER NOT NULL, targets TEXT NOT NULL) STRICT`,
		// Mailing lists. senders is a GroupSenders.
		`CREATE TABLE mail_group (id INTEGER PRIMARY KEY, address TEXT NOT NULL UNIQUE, domain_id INTEGER NOT NULL, name TEXT NOT NULL,
		owner TEXT NOT NULL, senders INTEGER NOT NULL, send_as INTEGER NOT NULL, created INTEGER NOT NULL) STRICT`,
		`CREATE INDEX mail_group_domain ON mail_group (domain_id)`,
		`CREATE TABLE mail_group_member (group_id INTEGER NOT NULL, address TEXT NOT NULL, PRIMARY KEY (group_id, address)) STRICT, WITHOUT ROWID`,
		// Senders allowed in addition to the group's policy.
		`CREATE TABLE mail_group_sender (group_id INTEGER NOT NULL, address TEXT NOT NULL, PRIMARY KEY (group_id, address)) STRICT, WITHOUT ROWID`,
		// Vacation replies. from_at and until_at are 0 if unbounded.
		`CREATE TABLE vacation (account_id INTEGER PRIMARY KEY, subject TEXT NOT NULL, text TEXT NOT NULL,
		from_at INTEGER NOT NULL, until_at INTEGER NOT NULL, every INTEGER NOT NULL) STRICT`,
		// When each sender last got a vacation reply, to enforce the interval.
		`CREATE TABLE vacation_answer (account_id INTEGER NOT NULL, sender TEXT NOT NULL, at INTEGER NOT NULL,
		PRIMARY KEY (account_id, sender)) STRICT, WITHOUT ROWID`,
	}},
	{Version: 11, SQL: []string{
		// Web sessions, by the hash of the cookie's secret. used is updated only periodically.
		`CREATE TABLE web_session (hash BLOB PRIMARY KEY, id INTEGER NOT NULL UNIQUE, account_id INTEGER NOT NULL, created INTEGER NOT NULL,
		used INTEGER NOT NULL, expires INTEGER NOT NULL, address TEXT NOT NULL, client TEXT NOT NULL) STRICT, WITHOUT ROWID`,
		`CREATE INDEX web_session_account ON web_session (account_id, used)`,
		`CREATE INDEX web_session_expires ON web_session (expires)`,
	}},
	// Marks the accounts of programs: they have no mailboxes, nobody can send them mail, and they
	// log in for SQL only.
	{Version: 22, SQL: []string{
		`ALTER TABLE account ADD COLUMN service INTEGER NOT NULL DEFAULT 0`,
	}},
	{Version: 23, SQL: []string{
		// Accounts that administer single domains.
		`CREATE TABLE domain_administrator (domain_id INTEGER NOT NULL, account_id INTEGER NOT NULL, PRIMARY KEY (domain_id, account_id)) STRICT, WITHOUT ROWID`,
		`CREATE INDEX domain_administrator_account ON domain_administrator (account_id)`,
	}},
	// Second factors for web login.
	{Version: 26, SQL: []string{
		// secret is a TOTP key or a passkey record. counter is the last accepted time step or
		// signature count, which prevents replay.
		`CREATE TABLE second_factor (id INTEGER PRIMARY KEY, account_id INTEGER NOT NULL, kind INTEGER NOT NULL, name TEXT NOT NULL,
		created INTEGER NOT NULL, used INTEGER NOT NULL, counter INTEGER NOT NULL, secret BLOB NOT NULL, UNIQUE (account_id, name)) STRICT`,
		// Recovery codes that were not used, by their hash.
		`CREATE TABLE recovery_code (account_id INTEGER NOT NULL, hash BLOB NOT NULL, PRIMARY KEY (account_id, hash)) STRICT, WITHOUT ROWID`,
		// Accounts with a second factor whose main password also works outside the web.
		`CREATE TABLE second_factor_choice (account_id INTEGER PRIMARY KEY) STRICT`,
		// Unfinished browser flows, by the hash of the browser's secret.
		`CREATE TABLE web_pending (hash BLOB NOT NULL, purpose INTEGER NOT NULL, account_id INTEGER NOT NULL, created INTEGER NOT NULL, expires INTEGER NOT NULL,
		data BLOB NOT NULL, PRIMARY KEY (hash, purpose)) STRICT, WITHOUT ROWID`,
		`CREATE INDEX web_pending_account ON web_pending (account_id, created)`,
		`CREATE INDEX web_pending_expires ON web_pending (expires)`,
	}},
	// Marks the aliases that were created together with their domain.
	{Version: 31, SQL: []string{
		`ALTER TABLE alias ADD COLUMN with_domain INTEGER NOT NULL DEFAULT 0`,
	}},
	// Networks that may send as an account without logging in.
	{Version: 34, SQL: []string{
		`CREATE TABLE device (network TEXT PRIMARY KEY, account_id INTEGER NOT NULL) STRICT, WITHOUT ROWID`,
	}},
	// Domains for which this system is a backup MX. everybody accepts all recipients without
	// asking the primary MX.
	{Version: 35, SQL: []string{
		`CREATE TABLE secondary (domain TEXT PRIMARY KEY, everybody INTEGER NOT NULL) STRICT, WITHOUT ROWID`,
	}},
	// Aliases and alias domains left by renames, which remain valid for login.
	{Version: 36, Piece: 60, SQL: []string{
		`CREATE TABLE former_address (alias_id INTEGER PRIMARY KEY, account_id INTEGER NOT NULL)
			STRICT`,
		`CREATE TABLE former_domain (domain_id INTEGER PRIMARY KEY, successor_id INTEGER NOT NULL)
			STRICT`,
	}},
	// SHA-256 hashes of addresses that accounts have given up, and of removed domains and groups
	// (account_id 0). Rows with an id below the column until were written while the former holder had the name.
	{Version: 37, Piece: 20, SQL: []string{
		`CREATE TABLE vacated_name (hash BLOB NOT NULL, account_id INTEGER NOT NULL,
			until INTEGER NOT NULL, PRIMARY KEY (hash, account_id)) STRICT, WITHOUT ROWID`,
	}},
	// Domains whose users do not see a directory of its addresses.
	{Version: 38, Piece: 65, SQL: []string{
		`CREATE TABLE unlisted_domain (domain_id INTEGER PRIMARY KEY) STRICT`,
	}},
	{Version: 44, Piece: 633, SQL: []string{
		`ALTER TABLE vacation ADD COLUMN html TEXT NOT NULL DEFAULT ''`,
		`ALTER TABLE vacation ADD COLUMN enabled INTEGER NOT NULL DEFAULT 1`,
		`ALTER TABLE vacation ADD COLUMN generated_text INTEGER NOT NULL DEFAULT 0`,
	}},
	// Unlisted domains whose users still find each other as guests; see [Lists.Searchable].
	{Version: 45, Piece: 2, SQL: []string{
		`CREATE TABLE searchable_domain (domain_id INTEGER PRIMARY KEY) STRICT`,
	}},
	// retired is the index in the log at which a password ended.
	{Version: 49, Piece: 1001, SQL: []string{
		`CREATE TABLE former_password (account_id INTEGER NOT NULL, stored_key BLOB NOT NULL, retired INTEGER NOT NULL,
		PRIMARY KEY (account_id, stored_key)) STRICT, WITHOUT ROWID`,
	}},
	{Version: 51, Piece: 2, SQL: []string{`CREATE INDEX mail_group_member_address ON mail_group_member (address)`}},
	// Masked addresses. hash is the SHA-256 of a local part; alias is the ID that it has or had.
	{Version: 52, Piece: 3, SQL: []string{
		`CREATE TABLE mask (alias_id INTEGER PRIMARY KEY, account_id INTEGER NOT NULL, note TEXT NOT NULL, used INTEGER NOT NULL) STRICT`,
		`CREATE INDEX mask_account ON mask (account_id)`,
		`CREATE TABLE mask_name (hash BLOB PRIMARY KEY, alias INTEGER NOT NULL) STRICT, WITHOUT ROWID`,
	}},
	// See Credentials.ImportedHash.
	{Version: 54, Piece: 1221, SQL: []string{
		`CREATE TABLE imported_password (account_id INTEGER PRIMARY KEY, hash TEXT NOT NULL) STRICT`,
	}},
	// See Forward.LocalOnly.
	{Version: 57, Piece: 1, SQL: []string{`ALTER TABLE forward ADD COLUMN local_only INTEGER NOT NULL DEFAULT 0`}},
	// See CRAMHolder.Networks. They are separated by spaces.
	{Version: 57, Piece: 20, SQL: []string{`ALTER TABLE cram_secret ADD COLUMN networks TEXT NOT NULL DEFAULT ''`}},
}

var tables = []engine.Table{
	{Rank: 1, Name: "account", Key: "id", Names: []string{"address"},
		Export: "SELECT * FROM account WHERE id = ?"},
	{Rank: 3, Name: "alias", Key: "id", Names: []string{"address"},
		Export: `SELECT l.address FROM alias l JOIN alias_target t ON t.alias_id = l.id
			JOIN account a ON a.address = t.target WHERE a.id = ?`},
	{Rank: 4, Name: "alias_target", Key: "alias_id, target", Names: []string{"target"},
		Mentions: targetMentions},
	{Rank: 5, Name: "web_session", Key: "hash", Transient: true},
	{Rank: 6, Name: "second_factor", Key: "id"},
	{Rank: 7, Name: "recovery_code", Key: "account_id, hash"},
	{Rank: 8, Name: "second_factor_choice", Key: "account_id"},
	{Rank: 9, Name: "web_pending", Key: "hash, purpose", Transient: true},
	{Rank: 11, Name: "domain_administrator", Key: "domain_id, account_id", OfAccount: true},
	{Rank: 15, Name: "credential", Key: "account_id", OfAccount: true},
	{Rank: 16, Name: "domain", Key: "id"},
	{Rank: 22, Name: "app_password", Key: "id", OfAccount: true},
	{Rank: 23, Name: "cram_secret", Key: "account_id", OfAccount: true},
	{Rank: 24, Name: "dkim_key", Key: "id"},
	{Rank: 25, Name: "domain_policy", Key: "domain_id", Names: []string{"alias_of", "catch_all"},
		Mentions: catchAllMentions},
	{Rank: 26, Name: "forward", Key: "account_id", OfAccount: true, Mentions: forwardMentions},
	{Rank: 27, Name: "mail_group", Key: "id", Names: []string{"address", "owner"},
		Mentions: ownerMentions,
		Export: `SELECT g.address FROM mail_group g JOIN mail_group_member m ON m.group_id = g.id
			JOIN account a ON a.address = m.address WHERE a.id = ?`},
	{Rank: 28, Name: "mail_group_member", Key: "group_id, address",
		Refers: map[string]string{"group_id": "mail_group"}, Names: []string{"address"},
		Mentions: memberMentions},
	{Rank: 29, Name: "mail_group_sender", Key: "group_id, address",
		Refers: map[string]string{"group_id": "mail_group"}, Names: []string{"address"},
		Mentions: senderMentions},
	{Rank: 30, Name: "vacation", Key: "account_id", OfAccount: true},
	{Rank: 31, Name: "vacation_answer", Key: "account_id, sender", OfAccount: true, Bulk: true},
	{Rank: 82, Name: "device", Key: "network", OfAccount: true},
	{Rank: 83, Name: "secondary", Key: "domain"},
	{Rank: 165, Name: "former_address", Key: "alias_id"},
	{Rank: 166, Name: "former_domain", Key: "domain_id",
		Refers: map[string]string{"successor_id": "domain"}},
	{Rank: 200, Name: "vacated_name", Key: "hash, account_id"},
	{Rank: 265, Name: "unlisted_domain", Key: "domain_id"},
	{Rank: 266, Name: "searchable_domain", Key: "domain_id"},
	{Rank: 1001, Name: "former_password", Key: "account_id, stored_key", OfAccount: true},
	{Rank: 1125, Name: "mask", Key: "alias_id", OfAccount: true,
		Export: "SELECT address, note, created, used FROM mask JOIN alias ON id = alias_id WHERE account_id = ?"},
	{Rank: 1126, Name: "mask_name", Key: "hash"},
	{Rank: 1222, Name: "imported_password", Key: "account_id", OfAccount: true,
		Export: "SELECT account_id FROM imported_password WHERE account_id = ?"},
}
