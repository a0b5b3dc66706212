package site

import (
	"trivet/internal/app/workers"
	"trivet/internal/feature/level"
	"trivet/storage/engine"
)

// schema lists this part's schema steps. Times are Unix milliseconds.
var schema = []engine.Step{{Version: 36, Piece: 40, SQL: []string{
	// deployed holds the number of the site's latest deployment.
	`CREATE TABLE site (id INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE, rules TEXT NOT NULL,
		created INTEGER NOT NULL, deployed INTEGER NOT NULL) STRICT`,
	`CREATE TABLE site_environment (site_id INTEGER NOT NULL, name TEXT NOT NULL,
		public INTEGER NOT NULL, database_id INTEGER NOT NULL,
		PRIMARY KEY (site_id, name)) STRICT, WITHOUT ROWID`,
	`CREATE TABLE site_host (name TEXT PRIMARY KEY, site_id INTEGER NOT NULL,
		environment TEXT NOT NULL, position INTEGER NOT NULL) STRICT, WITHOUT ROWID`,
	// site_id is 0 for drafts and for deployments awaiting garbage collection.
	`CREATE TABLE site_deployment (id INTEGER PRIMARY KEY, site_id INTEGER NOT NULL DEFAULT 0,
		number INTEGER NOT NULL DEFAULT 0, created INTEGER NOT NULL,
		author TEXT NOT NULL DEFAULT '', trusted INTEGER NOT NULL DEFAULT 0,
		files INTEGER NOT NULL DEFAULT 0, bytes INTEGER NOT NULL DEFAULT 0) STRICT`,
	`CREATE INDEX site_deployment_number ON site_deployment (site_id, number)`,
	`CREATE TABLE site_file (deployment_id INTEGER NOT NULL, path TEXT NOT NULL,
		message_id INTEGER NOT NULL, PRIMARY KEY (deployment_id, path)) STRICT, WITHOUT ROWID`,
	// When an environment last switched to each deployment. The greatest id is the current one.
	`CREATE TABLE site_release (id INTEGER PRIMARY KEY, site_id INTEGER NOT NULL,
		environment TEXT NOT NULL, number INTEGER NOT NULL, at INTEGER NOT NULL,
		author TEXT NOT NULL, UNIQUE (site_id, environment, number)) STRICT`,
	`CREATE TABLE site_role (site_id INTEGER NOT NULL, account_id INTEGER NOT NULL,
		role TEXT NOT NULL, PRIMARY KEY (site_id, account_id)) STRICT, WITHOUT ROWID`,
	// account_id is the token's creator, or 0 for the operator.
	`CREATE TABLE site_token (site_id INTEGER NOT NULL, name TEXT NOT NULL, hash BLOB NOT NULL,
		account_id INTEGER NOT NULL, created INTEGER NOT NULL, expires INTEGER NOT NULL,
		PRIMARY KEY (site_id, name)) STRICT, WITHOUT ROWID`,
	`CREATE TABLE site_setting (name TEXT PRIMARY KEY, value TEXT NOT NULL) STRICT`,
}}, {Version: 57, Piece: 2, SQL: []string{
	// See Deployment.Position.
	`ALTER TABLE site_deployment ADD COLUMN position INTEGER NOT NULL DEFAULT 0`,
}}}

var _ = level.Declare(level.Kind{
	Name:  "site",
	Table: "site",
	Added: engine.Step{Version: 47, Piece: 350},
	Label: "name",
	Changes: []level.Change{
		{Level: workers.WorkerdLevel, Text: "a Workers project gets Cloudflare's D1 values, headers and encodings"},
	},
})

var tables = []engine.Table{
	{Rank: 140, Name: "site", Key: "id",
		Mentions: ruleMentions("site", "rules", "'rules of the site ' || name")},
	{Rank: 141, Name: "site_environment", Key: "site_id, name"},
	{Rank: 142, Name: "site_host", Key: "name"},
	{Rank: 143, Name: "site_deployment", Key: "id", Names: []string{"author"}},
	{Rank: 144, Name: "site_file", Key: "deployment_id, path", Bulk: true, HoldsMessages: true,
		Files: ownedFiles},
	{Rank: 145, Name: "site_release", Key: "id", Names: []string{"author"}},
	{Rank: 146, Name: "site_role", Key: "site_id, account_id", OfAccount: true},
	{Rank: 147, Name: "site_token", Key: "site_id, name", OfAccount: true},
	{Rank: 148, Name: "site_setting", Key: "name",
		Mentions: ruleMentions("site_setting", "value", "'rules of the forward proxy'")},
}

var recounts = []string{
	`SELECT 'deployment ' || number || ' of site ' || site_id || ' lacks files'
		FROM site_deployment d WHERE site_id <> 0
		AND files <> (SELECT count(*) FROM site_file WHERE deployment_id = d.id)`,
}
