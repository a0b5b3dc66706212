package collection

import "trivet/storage/engine"

// schema lists this part's schema steps. Times are Unix seconds.
var schema = []engine.Step{
	{Version: 36, Piece: 30, SQL: []string{
		// floor marks the point up to which records of deleted objects were pruned.
		`CREATE TABLE collection (id INTEGER PRIMARY KEY, account_id INTEGER NOT NULL,
		kind INTEGER NOT NULL, slug TEXT NOT NULL, modseq INTEGER NOT NULL DEFAULT 1,
		floor INTEGER NOT NULL DEFAULT 0, objects INTEGER NOT NULL DEFAULT 0,
		size INTEGER NOT NULL DEFAULT 0, link TEXT NOT NULL DEFAULT '', source TEXT NOT NULL,
		fetched INTEGER NOT NULL DEFAULT 0, problem TEXT NOT NULL DEFAULT '') STRICT`,
		`CREATE UNIQUE INDEX collection_slug ON collection (account_id, slug, kind = 3)`,
		`CREATE INDEX collection_link ON collection (link) WHERE link <> ''`,
		`CREATE INDEX collection_fetched ON collection (fetched) WHERE source <> ''`,
		`CREATE TABLE collection_property (collection_id INTEGER NOT NULL,
		account_id INTEGER NOT NULL, name TEXT NOT NULL, value TEXT NOT NULL,
		PRIMARY KEY (collection_id, account_id, name)) STRICT, WITHOUT ROWID`,
		// grantee is the id of an account, a group or a domain.
		`CREATE TABLE collection_share (collection_id INTEGER NOT NULL, grantee INTEGER NOT NULL,
		access INTEGER NOT NULL, PRIMARY KEY (collection_id, grantee)) STRICT, WITHOUT ROWID`,
		`CREATE INDEX collection_share_grantee ON collection_share (grantee)`,
		// data is compressed with zstd if it is shorter than size. It is the last column, so
		// listings do not read it.
		`CREATE TABLE collection_object (id INTEGER PRIMARY KEY, collection_id INTEGER NOT NULL,
		name TEXT NOT NULL, etag TEXT NOT NULL, schedule_tag TEXT NOT NULL, size INTEGER NOT NULL,
		modseq INTEGER NOT NULL, changed INTEGER NOT NULL, uid TEXT NOT NULL,
		first INTEGER NOT NULL, last INTEGER NOT NULL, alarm INTEGER NOT NULL,
		private INTEGER NOT NULL, title TEXT NOT NULL, addresses TEXT NOT NULL, data BLOB NOT NULL,
		UNIQUE (collection_id, name), UNIQUE (collection_id, uid)) STRICT`,
		`CREATE INDEX collection_object_modseq ON collection_object (collection_id, modseq)`,
		`CREATE INDEX collection_object_alarm ON collection_object (alarm) WHERE alarm > 0`,
		`CREATE TABLE collection_tombstone (collection_id INTEGER NOT NULL, modseq INTEGER NOT NULL,
		name TEXT NOT NULL, PRIMARY KEY (collection_id, modseq), UNIQUE (collection_id, name))
		STRICT, WITHOUT ROWID`,
		// Previous versions of replaced or deleted objects.
		`CREATE TABLE collection_version (id INTEGER PRIMARY KEY, collection_id INTEGER NOT NULL,
		name TEXT NOT NULL, title TEXT NOT NULL, replaced INTEGER NOT NULL, size INTEGER NOT NULL,
		data BLOB NOT NULL) STRICT`,
		`CREATE INDEX collection_version_age
		ON collection_version (collection_id, id, replaced, size)`,
		// Delivered messages that contain a calendar part. outcome is empty until the leader has
		// processed the invitation.
		`CREATE TABLE collection_mail (message_id INTEGER NOT NULL, account_id INTEGER NOT NULL,
		proved TEXT NOT NULL, outcome TEXT NOT NULL, PRIMARY KEY (message_id, account_id))
		STRICT, WITHOUT ROWID`,
		`CREATE INDEX collection_mail_waiting ON collection_mail (message_id) WHERE outcome = ''`,
	}},
	{Version: 44, Piece: 600, SQL: []string{
		// See CardChange. time is in milliseconds; the book and the card may no longer exist.
		`CREATE TABLE card_log (account_id INTEGER NOT NULL, number INTEGER NOT NULL,
		time INTEGER NOT NULL, book INTEGER NOT NULL, card INTEGER NOT NULL, existed INTEGER NOT NULL,
		remains INTEGER NOT NULL, PRIMARY KEY (account_id, number)) STRICT, WITHOUT ROWID`,
	}},
	{Version: 52, Piece: 2, SQL: []string{
		`CREATE INDEX collection_object_groups ON collection_object (last, addresses, collection_id) WHERE ` + invitesGroups,
	}},
	{Version: 57, Piece: 33, SQL: []string{`ALTER TABLE collection ADD COLUMN stamp INTEGER NOT NULL DEFAULT 0`}},
}

var tables = []engine.Table{
	{Rank: 120, Name: "collection", Key: "id", // link and source are secrets
		Export: "SELECT id, kind, slug, objects, size FROM collection WHERE account_id = ?"},
	{Rank: 121, Name: "collection_property", Key: "collection_id, account_id, name",
		OfAccount: true},
	{Rank: 122, Name: "collection_share", Key: "collection_id, grantee",
		Refers: map[string]string{"grantee": "account domain mail_group"}, Mentions: groupMentions,
		Export: `SELECT s.* FROM collection_share s JOIN collection c ON c.id = s.collection_id
			WHERE ? IN (c.account_id, s.grantee)`},
	{Rank: 123, Name: "collection_object", Key: "id", Bulk: true, Unpack: decompress,
		Files: files("collection_object", "o.name")},
	{Rank: 124, Name: "collection_tombstone", Key: "collection_id, modseq", Bulk: true},
	{Rank: 125, Name: "collection_version", Key: "id", Bulk: true, Unpack: decompress,
		Files: files("collection_version", "'history/' || o.id || '-' || o.name")},
	{Rank: 126, Name: "collection_mail", Key: "message_id, account_id", OfAccount: true},
	{Rank: 600, Name: "card_log", Key: "account_id, number", OfAccount: true, Bulk: true},
}

// files returns the query that selects an account's objects in a table, for its export.
func files(table, name string) string {
	return `SELECT iif(c.kind = 3, 'contacts/', 'calendars/') || c.slug || '/' || ` + name + `,
		o.data, o.size FROM collection c JOIN ` + table + ` o ON o.collection_id = c.id
		WHERE c.account_id = ?`
}

// recounts lists queries that find rows with wrong counters.
var recounts = []string{
	`SELECT 'collection ' || c.id || ': counts ' || c.objects || '/' || c.size
		FROM collection c LEFT JOIN collection_object o ON o.collection_id = c.id GROUP BY c.id
		HAVING c.objects <> count(o.id) OR c.size <> total(o.size)
			OR c.modseq < ifnull(max(o.modseq), 0)`,
	`SELECT 'collection_object ' || id || ': no such collection or account' FROM collection_object
		WHERE collection_id NOT IN
			(SELECT c.id FROM collection c JOIN account a ON a.id = c.account_id
			UNION ALL SELECT first FROM removed_span WHERE table_name = 'collection_object')`,
}
