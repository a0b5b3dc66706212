package sql

import (
	"trivet/internal/feature/level"
	"trivet/storage/engine"
)

// schema holds this package's migrations. Times are Unix milliseconds unless noted.
var schema = []engine.Step{
	{Version: 10, Piece: 2, SQL: []string{
		// The privileges (database.Privilege) of accounts other than the owner.
		`CREATE TABLE database_grant (database_id INTEGER NOT NULL, account_id INTEGER NOT NULL, privilege INTEGER NOT NULL,
		PRIMARY KEY (database_id, account_id)) STRICT, WITHOUT ROWID`,
		`CREATE INDEX database_grant_account ON database_grant (account_id)`,
		// Parts of an effect, sent before the command that applies it. They are kept for a while so
		// that the effect can be replayed after a power cut.
		`CREATE TABLE database_part (effect BLOB NOT NULL, n INTEGER NOT NULL, at INTEGER NOT NULL, data BLOB NOT NULL, PRIMARY KEY (effect, n)) STRICT`,
		`CREATE INDEX database_part_at ON database_part (at)`,
		// Access tokens, by their SHA-256.
		`CREATE TABLE token (id INTEGER PRIMARY KEY, account_id INTEGER NOT NULL, name TEXT NOT NULL, hash BLOB NOT NULL UNIQUE,
		created INTEGER NOT NULL, expires INTEGER NOT NULL, UNIQUE (account_id, name)) STRICT`,
	}},
	{Version: 18, SQL: []string{
		// Saved queries. They refer to a database by name, so that they survive a drop and restore.
		`CREATE TABLE saved_query (account_id INTEGER NOT NULL, database TEXT NOT NULL, name TEXT NOT NULL, sql TEXT NOT NULL, changed INTEGER NOT NULL,
		PRIMARY KEY (account_id, database, name)) STRICT, WITHOUT ROWID`,
	}},
	// The change feed.
	{Version: 25, SQL: []string{
		// feed is 0 if disabled, and otherwise the first version that it recorded.
		`ALTER TABLE database ADD COLUMN feed INTEGER NOT NULL DEFAULT 0`,
		// The rows that a version changed, in package database's encoding; empty if unknown. total
		// is the cumulative size in bytes.
		`CREATE TABLE database_change (database_id INTEGER NOT NULL, version INTEGER NOT NULL, at INTEGER NOT NULL, total INTEGER NOT NULL, data BLOB NOT NULL,
		PRIMARY KEY (database_id, version)) STRICT, WITHOUT ROWID`,
	}},
	{Version: 36, Piece: 21, SQL: []string{
		`ALTER TABLE saved_query ADD COLUMN view TEXT NOT NULL DEFAULT ''`,
		// The ID of the database whose users see the query, or 0.
		`ALTER TABLE saved_query ADD COLUMN shared_in INTEGER NOT NULL DEFAULT 0`,
		`CREATE INDEX saved_query_shared ON saved_query (shared_in)`,
	}},
}

var _ = level.Declare(level.Kind{
	Name:  "database",
	Table: "database",
	Added: engine.Step{Version: 47, Piece: 128},
	Where: "dropped = 0",
	Label: "name",
})

var _ = level.Declare(level.Kind{
	Name:    "saved-query",
	Table:   "saved_query",
	Added:   engine.Step{Version: 47, Piece: 174},
	Account: "account_id",
	Label:   "database || ': ' || name",
})

var tables = []engine.Table{
	{Rank: 10, Name: "saved_query", Key: "account_id, database, name", OfAccount: true},
	{Rank: 42, Name: "database_grant", Key: "database_id, account_id", OfAccount: true},
	{Rank: 43, Name: "database_part", Key: "effect, n"},
	{Rank: 44, Name: "token", Key: "id", OfAccount: true},
	{Rank: 79, Name: "database_change", Key: "database_id, version"},
}
