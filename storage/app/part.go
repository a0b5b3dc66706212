package app

import (
	"trivet/internal/base/memo"
	"trivet/storage/directory"
	"trivet/storage/engine"
	"trivet/storage/site"
)

const changed engine.Topic = "apps"

// Store reads and changes the settings of applications.
type Store struct {
	engine     *engine.Engine
	generation *engine.Generation
	settings   memo.Cache[Environment, *Settings]
}

// New registers this part of the state.
func New(e *engine.Engine) *Store {
	s := &Store{engine: e, generation: e.Follow(changed, site.Changed, directory.Changed)}
	e.Register(engine.Part{
		Schema:   schema,
		Tables:   tables,
		Commands: commands,
		Triggers: []engine.Trigger{
			engine.On(removeSite), engine.On(permitNewAddress), engine.On(eraseAuthor),
		},
		Housekeep: s.rewind,
	})
	return s
}

// commands lists this part's Raft commands and their numbers in the log.
var commands engine.Commands

var (
	kindChange  = engine.Declare(&commands, 380, applyChange).Since(6).Changing(changed)
	kindClaim   = engine.Declare(&commands, 381, applyClaim).Since(6).Changing(changed)
	kindAdvance = engine.Declare(&commands, 382, applyAdvance).Since(6).Changing(changed)

	kindAnnounce = engine.Declare(&commands, 383, applyAnnounce).Since(6).Changing(changed)
	kindSettle   = engine.Declare(&commands, 384, applySettle).Since(6).Changing(site.Changed)

	kindRewind = engine.Declare(&commands, 760, applyRewind).Since(12).Changing(changed).Freeing()
)

var schema = []engine.Step{{Version: 36, Piece: 50, SQL: []string{
	// The names of limits begin with a dash, which those of variables cannot.
	`CREATE TABLE app_value (site_id INTEGER NOT NULL, environment TEXT NOT NULL,
		name TEXT NOT NULL, value TEXT NOT NULL, secret INTEGER NOT NULL,
		PRIMARY KEY (site_id, environment, name)) STRICT, WITHOUT ROWID`,
	`CREATE TABLE app_schedule (site_id INTEGER NOT NULL, environment TEXT NOT NULL,
		cron TEXT NOT NULL, last INTEGER NOT NULL,
		PRIMARY KEY (site_id, environment, cron)) STRICT, WITHOUT ROWID`,
	`CREATE TABLE app_sender (site_id INTEGER NOT NULL, environment TEXT NOT NULL,
		local TEXT NOT NULL, domain_id INTEGER NOT NULL, account_id INTEGER NOT NULL,
		PRIMARY KEY (site_id, environment, local, domain_id)) STRICT, WITHOUT ROWID`,
	`CREATE TABLE app_inbox (site_id INTEGER NOT NULL, environment TEXT NOT NULL,
		account_id INTEGER NOT NULL, uidvalidity INTEGER NOT NULL, uidnext INTEGER NOT NULL,
		PRIMARY KEY (site_id, environment, account_id)) STRICT, WITHOUT ROWID`,
}}, {Version: 36, Piece: 51, SQL: []string{
	// id orders a row among those of site_release.
	`CREATE TABLE app_switch (site_id INTEGER NOT NULL, environment TEXT NOT NULL,
		number INTEGER NOT NULL, id INTEGER NOT NULL, at INTEGER NOT NULL, author TEXT NOT NULL,
		PRIMARY KEY (site_id, environment, number)) STRICT, WITHOUT ROWID`,
}}}

var tables = []engine.Table{
	{Rank: 155, Name: "app_value", Key: "site_id, environment, name"},
	{Rank: 156, Name: "app_schedule", Key: "site_id, environment, cron"},
	{Rank: 157, Name: "app_sender", Key: "site_id, environment, local, domain_id", OfAccount: true},
	{Rank: 158, Name: "app_inbox", Key: "site_id, environment, account_id", OfAccount: true},
	{Rank: 159, Name: "app_switch", Key: "site_id, environment, number", Names: []string{"author"}},
}

func removeSite(t *engine.Tx, gone site.Removed) error {
	for _, table := range tables {
		_, err := t.DB.Exec("DELETE FROM "+table.Name+" WHERE site_id = ?", gone.ID)
		if err != nil {
			return err
		}
	}
	return nil
}

func eraseAuthor(t *engine.Tx, e directory.Erased) (err error) {
	if t.Level >= followAccountsLevel {
		_, err = t.DB.Exec("UPDATE app_switch SET author = 'erased' WHERE author = ?", e.Address)
	}
	return err
}
