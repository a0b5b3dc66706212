package mailbox

import (
	"trivet/internal/feature/level"
	"trivet/storage/engine"
)

// schema holds this package's migrations. Times are Unix milliseconds unless noted.
var schema = []engine.Step{
	{Version: 1, Piece: 3, SQL: []string{
		`CREATE TABLE mailbox (
		id INTEGER PRIMARY KEY, account_id INTEGER NOT NULL, name TEXT NOT NULL, special_use TEXT NOT NULL,
		uidvalidity INTEGER NOT NULL, uidnext INTEGER NOT NULL, highestmodseq INTEGER NOT NULL,
		messages INTEGER NOT NULL, unseen INTEGER NOT NULL, deleted INTEGER NOT NULL, size INTEGER NOT NULL,
		created INTEGER NOT NULL, UNIQUE (account_id, name)) STRICT`,
		`CREATE TABLE subscription (account_id INTEGER NOT NULL, name TEXT NOT NULL, PRIMARY KEY (account_id, name)) STRICT, WITHOUT ROWID`,
	}},
	{Version: 1, Piece: 5, SQL: []string{
		`CREATE TABLE mailbox_message (
		mailbox_id INTEGER NOT NULL, uid INTEGER NOT NULL, message_id INTEGER NOT NULL,
		flags INTEGER NOT NULL, keywords TEXT NOT NULL, modseq INTEGER NOT NULL, size INTEGER NOT NULL,
		internal_date INTEGER NOT NULL, zone INTEGER NOT NULL, save_date INTEGER NOT NULL,
		PRIMARY KEY (mailbox_id, uid)) STRICT, WITHOUT ROWID`,
		`CREATE INDEX mailbox_message_modseq ON mailbox_message (mailbox_id, modseq)`,
		`CREATE TABLE expunged (mailbox_id INTEGER NOT NULL, modseq INTEGER NOT NULL, uid INTEGER NOT NULL,
		PRIMARY KEY (mailbox_id, modseq, uid)) STRICT, WITHOUT ROWID`,
	}},
	{Version: 3, Piece: 1, SQL: []string{
		// UIDs from recent_uid on have been shown to no session yet (\Recent of RFC 3501 section
		// 2.3.2).
		`ALTER TABLE mailbox ADD COLUMN recent_uid INTEGER NOT NULL DEFAULT 1`,
	}},
	{Version: 3, Piece: 3, SQL: []string{
		// Access control lists (RFC 4314). The owner has all rights and needs no row. identifier is
		// an account's address or "anyone"; rights holds sorted letters.
		`CREATE TABLE acl (mailbox_id INTEGER NOT NULL, identifier TEXT NOT NULL, rights TEXT NOT NULL,
		PRIMARY KEY (mailbox_id, identifier)) STRICT, WITHOUT ROWID`,
		`CREATE INDEX acl_identifier ON acl (identifier)`,
		// Annotations (RFC 5464): of a mailbox, or of the account as a whole with mailbox_id 0.
		// reader is the account that a /private entry belongs to, 0 for a /shared one. Entries are
		// in lower case.
		`CREATE TABLE annotation (account_id INTEGER NOT NULL, mailbox_id INTEGER NOT NULL, reader INTEGER NOT NULL,
		entry TEXT NOT NULL, value BLOB NOT NULL, PRIMARY KEY (account_id, mailbox_id, reader, entry)) STRICT, WITHOUT ROWID`,
		`CREATE INDEX annotation_mailbox ON annotation (mailbox_id)`,
		// For deleting a removed account's private entries.
		`CREATE INDEX annotation_reader ON annotation (reader) WHERE reader <> 0`,
	}},
	{Version: 15, Piece: 2, SQL: []string{
		// Filters for incoming mail; the first match applies. An empty text matches anything.
		`CREATE TABLE mail_filter (account_id INTEGER NOT NULL, n INTEGER NOT NULL, "from" TEXT NOT NULL, "to" TEXT NOT NULL, subject TEXT NOT NULL,
		mailbox_id INTEGER NOT NULL, actions INTEGER NOT NULL, PRIMARY KEY (account_id, n)) STRICT, WITHOUT ROWID`,
		`CREATE TABLE preference (account_id INTEGER NOT NULL, name TEXT NOT NULL, value TEXT NOT NULL, PRIMARY KEY (account_id, name)) STRICT, WITHOUT ROWID`,
	}},
	// Drops the index on modification sequences, which the caches replace. It cost a STORE three
	// times as much as the rows, and added a page write to each delivery.
	{Version: 17, SQL: []string{
		`DROP INDEX mailbox_message_modseq`,
	}},
	// The modification sequence up to which expunge records were deleted, or 0.
	{Version: 24, SQL: []string{
		`ALTER TABLE mailbox ADD COLUMN expunged_floor INTEGER NOT NULL DEFAULT 0`,
	}},
	// Lets filters forward mail.
	{Version: 27, SQL: []string{
		`ALTER TABLE mail_filter ADD COLUMN forward TEXT NOT NULL DEFAULT ''`,
	}},
	{Version: 28, SQL: []string{
		// Address book overrides: a display name, or hiding an address from suggestions. The
		// addresses themselves come from sent mail.
		`CREATE TABLE contact (account_id INTEGER NOT NULL, address TEXT NOT NULL, name TEXT NOT NULL, hidden INTEGER NOT NULL,
		PRIMARY KEY (account_id, address)) STRICT, WITHOUT ROWID`,
	}},
	{Version: 33, SQL: []string{
		// The keys that sign an account's URLs to a mailbox (URLAUTH).
		`CREATE TABLE url_key (
		account_id INTEGER NOT NULL, mailbox_id INTEGER NOT NULL, key BLOB NOT NULL,
		PRIMARY KEY (account_id, mailbox_id)) STRICT, WITHOUT ROWID`,
		`CREATE INDEX url_key_mailbox ON url_key (mailbox_id)`,
		// The accounts of submission servers, which read what users send by URL.
		`CREATE TABLE url_submitter (account_id INTEGER PRIMARY KEY) STRICT`,
	}},
	// Lets EXPUNGE read only the messages with \Deleted.
	{Version: 36, Piece: 91, SQL: []string{
		`CREATE INDEX mailbox_message_deleted ON mailbox_message (mailbox_id, uid)
		WHERE flags & 8 <> 0`,
	}},
	{Version: 36, Piece: 10, SQL: []string{
		// The rules of an account in JSON, if mail_filter cannot express them.
		`CREATE TABLE mail_rules (account_id INTEGER PRIMARY KEY, rules TEXT NOT NULL) STRICT`,
	}},
	// thread is a thread.Key; NULL: the message is not indexed yet. The indexes start empty, and
	// package mailindex fills them in steps.
	{Version: 37, Piece: 2, SQL: []string{
		`ALTER TABLE mailbox ADD COLUMN threads INTEGER NOT NULL DEFAULT 0`,
		`ALTER TABLE mailbox_message ADD COLUMN thread BLOB`,
		`CREATE INDEX mailbox_message_thread ON mailbox_message
		(thread, mailbox_id, internal_date, message_id) WHERE thread IS NOT NULL`,
		`CREATE INDEX mailbox_message_date ON mailbox_message
		(mailbox_id, internal_date, message_id, uid, thread) WHERE thread IS NOT NULL`,
	}},
	// The rights that colleagues get on an account's new mailboxes.
	{Version: 49, Piece: 1000, SQL: []string{
		`CREATE TABLE account_share (account_id INTEGER NOT NULL, grantee_id INTEGER NOT NULL, rights TEXT NOT NULL,
		PRIMARY KEY (account_id, grantee_id)) STRICT, WITHOUT ROWID`,
	}},
	// See Shared.HidesUse.
	{Version: 51, Piece: 10, SQL: []string{`ALTER TABLE acl ADD COLUMN hides_use INTEGER NOT NULL DEFAULT 0`}},
	{Version: 54, Piece: 1220, SQL: []string{
		// The source's UIDNEXT while all UIDs here are the source's, and otherwise 0.
		`ALTER TABLE mailbox ADD COLUMN mirror_next INTEGER NOT NULL DEFAULT 0`,
		// See mirror.Folder. target is a mailbox, and modseq what its highestmodseq is if only the mirror has changed it.
		`CREATE TABLE mirror_folder (account_id INTEGER NOT NULL, name TEXT NOT NULL, user TEXT NOT NULL, target INTEGER NOT NULL,
		validity INTEGER NOT NULL, next INTEGER NOT NULL, modseq INTEGER NOT NULL, PRIMARY KEY (account_id, name)) STRICT, WITHOUT ROWID`,
		`CREATE TABLE mirror_missing (account_id INTEGER NOT NULL, name TEXT NOT NULL, uid INTEGER NOT NULL,
		PRIMARY KEY (account_id, name, uid)) STRICT, WITHOUT ROWID`,
	}},
	{Version: 56, Piece: 1220, SQL: []string{
		// The UIDs at the source of mirrored messages that got others here, or high ones; see readOrigins.
		`CREATE TABLE mirror_origin (account_id INTEGER NOT NULL, name TEXT NOT NULL, uid INTEGER NOT NULL, origin INTEGER NOT NULL,
		PRIMARY KEY (account_id, name, uid)) STRICT, WITHOUT ROWID`,
		`CREATE UNIQUE INDEX mirror_origin_source ON mirror_origin (account_id, name, origin)`,
	}},
	{Version: 57, Piece: 31, SQL: []string{
		// The epochs in which the counters were last used, and uidSpace.leapt.
		`ALTER TABLE mailbox ADD COLUMN uid_epoch INTEGER NOT NULL DEFAULT 0`,
		`ALTER TABLE mailbox ADD COLUMN modseq_epoch INTEGER NOT NULL DEFAULT 0`,
		`ALTER TABLE mailbox ADD COLUMN leapt INTEGER NOT NULL DEFAULT 0`,
		// The modification sequences between these two were skipped last.
		`ALTER TABLE mailbox ADD COLUMN skipped_after INTEGER NOT NULL DEFAULT 0`,
		`ALTER TABLE mailbox ADD COLUMN skipped_before INTEGER NOT NULL DEFAULT 0`,
	}},
}

// hasRules is the condition that a row of account has rules.
const hasRules = "(id IN (SELECT account_id FROM mail_filter) OR id IN (SELECT account_id FROM mail_rules))"

// An account's rules are saved together, so they are one program, which its first rule makes.
var _ = level.Declare(level.Kind{
	Name:    "rule",
	Table:   "account",
	Added:   engine.Step{Version: 47, Piece: 270},
	Column:  "rules_level",
	Where:   hasRules,
	Account: "id",
})

var tables = []engine.Table{
	{Rank: 2, Name: "acl", Key: "mailbox_id, identifier", Names: []string{"identifier"},
		Export: `SELECT m.name AS mailbox, l.* FROM acl l JOIN mailbox m ON m.id = l.mailbox_id
			JOIN account a ON a.id = m.account_id OR a.address = l.identifier WHERE a.id = ?`},
	{Rank: 14, Name: "annotation", Key: "account_id, mailbox_id, reader, entry", OfAccount: true,
		Refers: map[string]string{"reader": "account"},
		Export: `SELECT mailbox_id, entry, CAST(value AS TEXT) AS value FROM annotation
			WHERE reader = ?1 OR reader = 0 AND account_id = ?1`},
	{Rank: 17, Name: "expunged", Key: "mailbox_id, modseq, uid", Bulk: true},
	{Rank: 19, Name: "mailbox", Key: "id"},
	{Rank: 20, Name: "mailbox_message", Key: "mailbox_id, uid", Bulk: true, HoldsMessages: true,
		Export: `SELECT i.* FROM mailbox m JOIN mailbox_message i ON i.mailbox_id = m.id
			WHERE m.account_id = ?`,
		Files: `SELECT 'mail/' || m.name || '/' || i.uid || '.eml', i.message_id FROM mailbox m
			JOIN mailbox_message i ON i.mailbox_id = m.id WHERE m.account_id = ?`},
	{Rank: 40, Name: "subscription", Key: "account_id, name", OfAccount: true},
	{Rank: 74, Name: "contact", Key: "account_id, address", OfAccount: true, Bulk: true},
	{Rank: 76, Name: "mail_filter", Key: "account_id, n", OfAccount: true,
		Names: []string{"forward"}, Mentions: filterMentions},
	{Rank: 77, Name: "preference", Key: "account_id, name", OfAccount: true,
		Names: []string{"name"}},
	{Rank: 80, Name: "url_key", Key: "account_id, mailbox_id", OfAccount: true},
	{Rank: 81, Name: "url_submitter", Key: "account_id", OfAccount: true},
	{Rank: 95, Name: "mail_rules", Key: "account_id", OfAccount: true, Mentions: ruleMentions},
	{Rank: 1000, Name: "account_share", Key: "account_id, grantee_id", OfAccount: true,
		Refers: map[string]string{"grantee_id": "account"},
		Export: "SELECT * FROM account_share WHERE ? IN (account_id, grantee_id)"},
	{Rank: 1220, Name: "mirror_folder", Key: "account_id, name", OfAccount: true},
	{Rank: 1221, Name: "mirror_missing", Key: "account_id, name, uid", OfAccount: true},
	{Rank: 1229, Name: "mirror_origin", Key: "account_id, name, uid", OfAccount: true},
}

// recounts find rows whose counters are wrong.
var recounts = []string{
	`SELECT 'mailbox ' || b.id || ': counts ' || b.messages || '/' || b.unseen || '/' || b.deleted || '/' || b.size
		FROM mailbox b LEFT JOIN mailbox_message i ON i.mailbox_id = b.id GROUP BY b.id
		HAVING b.messages <> count(i.uid) OR b.unseen <> total(i.flags & 1 = 0) OR b.deleted <> total(i.flags & 8 <> 0) OR b.size <> total(i.size)
			OR b.uidnext <= ifnull(max(i.uid), 0) OR b.highestmodseq < ifnull(max(i.modseq), 0)`,
	`SELECT 'account ' || a.address || ': uses ' || a.used_bytes || ' octets in ' || a.used_messages || ' messages'
		FROM account a LEFT JOIN mailbox b ON b.account_id = a.id GROUP BY a.id
		HAVING a.used_bytes <> total(b.size) OR a.used_messages <> total(b.messages)`,
	`SELECT 'mailbox_message ' || i.mailbox_id || '/' || i.uid || ': no such message or mailbox' FROM mailbox_message i
		WHERE NOT EXISTS (SELECT 1 FROM message m WHERE m.id = i.message_id) OR NOT EXISTS (SELECT 1 FROM mailbox b WHERE b.id = i.mailbox_id)
			AND i.mailbox_id NOT IN (SELECT first FROM removed_span WHERE table_name = 'mailbox_message')`,
}
