package cluster

import "trivet/storage/engine"

// schema holds this package's migrations. Times are Unix milliseconds unless noted.
var schema = []engine.Step{
	{Version: 2, Piece: 2, SQL: []string{
		// Tokens that let a node join, by the hash of their secret.
		`CREATE TABLE invitation (hash BLOB PRIMARY KEY, expires INTEGER NOT NULL, replica INTEGER NOT NULL, used_by TEXT NOT NULL) STRICT, WITHOUT ROWID`,
	}},
	// Storage for the ACME client.
	{Version: 6, SQL: []string{
		// The ACME client's files by path: accounts, certificates, private keys and challenge
		// responses. No view exposes them.
		`CREATE TABLE certificate_file (name TEXT PRIMARY KEY, value BLOB NOT NULL, modified INTEGER NOT NULL) STRICT, WITHOUT ROWID`,
		// Locks for ordering certificates. token is the log index of the command that took the
		// lock, used for fencing.
		`CREATE TABLE certificate_lock (name TEXT PRIMARY KEY, token INTEGER NOT NULL, holder TEXT NOT NULL, expires INTEGER NOT NULL) STRICT, WITHOUT ROWID`,
	}},
}

var tables = []engine.Table{
	{Rank: 12, Name: "certificate_file", Key: "name"},
	{Rank: 13, Name: "certificate_lock", Key: "name"},
	{Rank: 18, Name: "invitation", Key: "hash"},
}
