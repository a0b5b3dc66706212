// Package state is the part of the replicated state for scheduled fetching: the users' accounts at
// other servers, and which of their messages have been fetched.
package state

import (
	gatestate "trivet/internal/feature/gate/state"
	"trivet/storage/engine"
	"trivet/storage/queue"
)

// Store reads and changes sources.
type Store struct {
	engine *engine.Engine
	queue  *queue.Store
}

// New registers this part of the state.
func New(e *engine.Engine, q *queue.Store) *Store {
	e.Register(engine.Part{Schema: schema, Tables: tables, Commands: commands,
		Triggers: []engine.Trigger{engine.On(pauseDeleting), engine.On(resumeDeleting)}})
	return &Store{e, q}
}

var schema = []engine.Step{{Version: 38, Piece: 47, SQL: []string{
	`CREATE TABLE fetch_source (id INTEGER PRIMARY KEY, account_id INTEGER NOT NULL,
	server TEXT NOT NULL, user TEXT NOT NULL COLLATE NOCASE, mailbox TEXT NOT NULL,
	pin TEXT NOT NULL, password TEXT NOT NULL, token TEXT NOT NULL,
	minutes INTEGER NOT NULL, deletes INTEGER NOT NULL, paused INTEGER NOT NULL,
	start_validity INTEGER NOT NULL, start_uid INTEGER NOT NULL, start_time INTEGER NOT NULL,
	revision INTEGER NOT NULL DEFAULT 0, fetched INTEGER NOT NULL DEFAULT 0,
	checked INTEGER NOT NULL DEFAULT 0, due INTEGER NOT NULL DEFAULT 0,
	failures INTEGER NOT NULL DEFAULT 0, problem TEXT NOT NULL DEFAULT '',
	detail TEXT NOT NULL DEFAULT '', UNIQUE (account_id, server, user, mailbox)) STRICT`,
	`CREATE TABLE fetch_seen (account_id INTEGER NOT NULL, source_id INTEGER NOT NULL,
	validity INTEGER NOT NULL, uid INTEGER NOT NULL, digest TEXT NOT NULL,
	PRIMARY KEY (account_id, source_id, validity, uid)) STRICT, WITHOUT ROWID`,
}}}

var tables = []engine.Table{
	// Exports omit columns named password and token.
	{Rank: 470, Name: "fetch_source", Key: "id", OfAccount: true},
	{Rank: 471, Name: "fetch_seen", Key: "account_id, source_id, validity, uid", OfAccount: true, Bulk: true},
}

var commands engine.Commands

var (
	kindSave   = engine.Declare(&commands, 470, applySave).Since(9)
	kindChange = engine.Declare(&commands, 471, applyChange).Since(9).Freeing()
	kindRemove = engine.Declare(&commands, 472, applyRemove).Since(9).Freeing()
	kindFinish = engine.Declare(&commands, 473, applyFinish).Since(9)
	kindRotate = engine.Declare(&commands, 474, applyRotate).Since(9)
	kindRecord = engine.Declare(&commands, 475, applyRecord).Since(9)
)

// Restored is the problem of a source that a restore has paused.
const Restored = "restored"

// pauseDeleting keeps a restored copy, which may be a trial, from taking mail away from the original.
func pauseDeleting(t *engine.Tx, _ *engine.StandingAlone) error {
	_, err := t.DB.Exec(`UPDATE fetch_source SET paused = 1, problem = ?, detail = '', failures = 0,
		revision = revision + 1 WHERE deletes AND NOT paused`, Restored)
	return err
}

// resumeDeleting undoes [pauseDeleting].
func resumeDeleting(t *engine.Tx, _ gatestate.Activated) error {
	_, err := t.DB.Exec(`UPDATE fetch_source SET paused = 0, problem = '', due = 0, revision = revision + 1
		WHERE paused AND problem = ?`, Restored)
	return err
}
