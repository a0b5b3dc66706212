package engine

// schema holds the engine's own migrations. Times are Unix milliseconds unless noted.
var schema = []Step{
	{Version: 1, Piece: 1, SQL: []string{
		// One row with the index of a command in this file. There may be later ones; see
		// ReadApplied.
		`CREATE TABLE applied (id INTEGER PRIMARY KEY CHECK (id = 1), "index" INTEGER NOT NULL) STRICT`,
		`INSERT INTO applied VALUES (1, 0)`,
		// Recent commands by request ID, so that a retry is applied only once. The newest row is
		// never deleted: it marks the last command in this file.
		`CREATE TABLE request ("index" INTEGER PRIMARY KEY, id BLOB NOT NULL UNIQUE, at INTEGER NOT NULL, result BLOB NOT NULL) STRICT`,
	}},
	{Version: 1, Piece: 4, SQL: []string{
		// One row for each distinct message, however many mailboxes hold it. refs counts the
		// references, and unreferenced is the time at which the last was removed.
		`CREATE TABLE message (
		id INTEGER PRIMARY KEY, hash BLOB NOT NULL UNIQUE, size INTEGER NOT NULL, refs INTEGER NOT NULL,
		unreferenced INTEGER NOT NULL, sent INTEGER, chunks BLOB NOT NULL, preview TEXT NOT NULL,
		envelope BLOB NOT NULL, bodystructure BLOB NOT NULL, structure BLOB NOT NULL) STRICT`,
		`CREATE INDEX message_unreferenced ON message (unreferenced) WHERE refs = 0`,
		// Chunks that were uploaded ahead of the command that will use them.
		`CREATE TABLE part (hash BLOB NOT NULL, n INTEGER NOT NULL, chunk INTEGER NOT NULL, at INTEGER NOT NULL, PRIMARY KEY (hash, n)) STRICT, WITHOUT ROWID`,
		`CREATE INDEX part_at ON part (at)`,
		// A chunk is in the pack with the greatest first_chunk that is not above its ID.
		`CREATE TABLE pack (id INTEGER PRIMARY KEY, first_chunk INTEGER NOT NULL UNIQUE) STRICT`,
		`INSERT INTO pack VALUES (1, 0)`,
	}},
	{Version: 2, Piece: 1, SQL: []string{
		// Cluster-wide settings, including secrets.
		`CREATE TABLE setting (name TEXT PRIMARY KEY, value BLOB NOT NULL) STRICT, WITHOUT ROWID`,
	}},
	{Version: 3, Piece: 2, SQL: []string{
		// The message IDs of the References field, in angle brackets and separated by spaces. NULL
		// for messages older than this column, whose header must be read.
		`ALTER TABLE message ADD COLUMN thread TEXT`,
	}},
	{Version: 10, Piece: 1, SQL: []string{
		// A user's database, stored in databases/ID.db. version counts the effects applied to it,
		// pages is its size, and changed the index of the last effect. dropped is the time at which
		// it was dropped, or 0; the file is kept for a while.
		`CREATE TABLE database (id INTEGER PRIMARY KEY, name TEXT NOT NULL, owner_id INTEGER NOT NULL, quota INTEGER NOT NULL,
		version INTEGER NOT NULL, pages INTEGER NOT NULL, changed INTEGER NOT NULL, created INTEGER NOT NULL, dropped INTEGER NOT NULL) STRICT`,
		`CREATE UNIQUE INDEX database_name ON database (name) WHERE dropped = 0`,
	}},
	{Version: 29, SQL: []string{
		"ALTER TABLE applied ADD COLUMN databases INTEGER NOT NULL DEFAULT 0",
	}},
	// The reason why a database is quarantined, or empty.
	{Version: 30, SQL: []string{
		`ALTER TABLE database ADD COLUMN quarantine TEXT NOT NULL DEFAULT ''`,
	}},
	{Version: 36, Piece: 92, SQL: []string{`CREATE INDEX database_owner ON database (owner_id)`}},
	// The ids of the Message-ID and In-Reply-To fields; see msgid.Join. Empty for messages stored
	// below feature level 8.
	{Version: 37, Piece: 1, SQL: []string{
		`ALTER TABLE message ADD COLUMN ids TEXT NOT NULL DEFAULT ''`,
	}},
	// The IDs that an epoch has skipped, from first to just below next.
	{Version: 57, Piece: 30, SQL: []string{`CREATE TABLE skipped_id (first INTEGER PRIMARY KEY, next INTEGER NOT NULL) STRICT`}},
}

var tables = []Table{
	{Rank: 21, Name: "message", Key: "id", Transient: true}, // refs follows the rows that hold it
	{Rank: 36, Name: "pack", Key: "id"},
	{Rank: 37, Name: "part", Key: "hash, n"},
	{Rank: 38, Name: "request", Key: `"index"`},
	{Rank: 39, Name: "setting", Key: "name"},
	{Rank: 41, Name: "database", Key: "id"},
	{Rank: 1270, Name: "skipped_id", Key: "first"},
}
