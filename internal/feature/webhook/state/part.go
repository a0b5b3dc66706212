// Package state is the part of the replicated state for webhooks: their settings, their backlogs
// and their logs. An event joins a backlog in the command that causes it.
package state

import (
	gatestate "trivet/internal/feature/gate/state"
	"trivet/internal/feature/level"
	"trivet/storage/directory"
	"trivet/storage/engine"
)

const changed engine.Topic = "webhooks"

// Store reads and changes webhooks.
type Store struct {
	engine *engine.Engine
	// Work advances when there may be something to deliver.
	Work *engine.Generation
}

// New registers this part of the state.
func New(e *engine.Engine) *Store {
	e.Register(engine.Part{Schema: schema, Tables: tables, Commands: commands, Recounts: recounts,
		Triggers: []engine.Trigger{engine.On(onReceived), engine.On(onResult), engine.On(onCommit),
			engine.On(rescue), engine.On(eraseAddress), engine.On(pauseAll[*engine.StandingAlone]),
			engine.On(pauseAll[gatestate.Copied]), engine.On(resumeAll)}})
	return &Store{e, e.Follow(changed)}
}

// Times are Unix milliseconds. [Hook], [Event] and [Attempt] describe the columns.
var schema = []engine.Step{{Version: 44, Piece: 670, SQL: []string{
	`CREATE TABLE webhook (id INTEGER PRIMARY KEY, account_id INTEGER NOT NULL, name TEXT NOT NULL,
	url TEXT NOT NULL, secret TEXT NOT NULL, events TEXT NOT NULL, source INTEGER NOT NULL, tables TEXT NOT NULL,
	rotated INTEGER NOT NULL DEFAULT 0, revision INTEGER NOT NULL DEFAULT 0, paused INTEGER NOT NULL DEFAULT 0,
	due INTEGER NOT NULL DEFAULT 0, failures INTEGER NOT NULL DEFAULT 0, problem TEXT NOT NULL DEFAULT '',
	notice TEXT NOT NULL DEFAULT '', pending INTEGER NOT NULL DEFAULT 0, dropped INTEGER NOT NULL DEFAULT 0,
	events_added INTEGER NOT NULL DEFAULT 0, UNIQUE (account_id, name)) STRICT`,
	`CREATE INDEX webhook_source ON webhook (source)`,
	`CREATE TABLE webhook_event (account_id INTEGER NOT NULL, webhook_id INTEGER NOT NULL, position INTEGER NOT NULL,
	event INTEGER NOT NULL, type TEXT NOT NULL, occurred INTEGER NOT NULL, data TEXT NOT NULL, ref INTEGER NOT NULL,
	PRIMARY KEY (account_id, webhook_id, position)) STRICT, WITHOUT ROWID`,
	`CREATE TABLE webhook_attempt (account_id INTEGER NOT NULL, webhook_id INTEGER NOT NULL, id INTEGER NOT NULL,
	event INTEGER NOT NULL, type TEXT NOT NULL, occurred INTEGER NOT NULL, data TEXT NOT NULL, ref INTEGER NOT NULL,
	at INTEGER NOT NULL, milliseconds INTEGER NOT NULL, outcome TEXT NOT NULL, status INTEGER NOT NULL,
	detail TEXT NOT NULL, PRIMARY KEY (account_id, webhook_id, id)) STRICT, WITHOUT ROWID`,
}}, {Version: 46, Piece: 791, SQL: []string{
	`ALTER TABLE webhook ADD COLUMN no_attachments INTEGER NOT NULL DEFAULT 0`,
}}, {Version: 49, Piece: 981, SQL: []string{
	// inherited is the position of the last event that the original server may have sent, or NULL.
	`ALTER TABLE webhook ADD COLUMN inherited INTEGER`,
}}}

var _ = level.Declare(level.Kind{
	Name:    "webhook",
	Table:   "webhook",
	Added:   engine.Step{Version: 47, Piece: 670},
	Account: "account_id",
	Label:   "name",
})

var tables = []engine.Table{
	{Rank: 670, Name: "webhook", Key: "id", OfAccount: true},
	{Rank: 671, Name: "webhook_event", Key: "account_id, webhook_id, position", OfAccount: true, Bulk: true},
	{Rank: 672, Name: "webhook_attempt", Key: "account_id, webhook_id, id", OfAccount: true, Bulk: true},
}

var recounts = []string{`SELECT 'webhook ' || id || ': pending ' || pending FROM webhook h WHERE pending <>
	(SELECT count(*) FROM webhook_event WHERE account_id = h.account_id AND webhook_id = h.id)`}

var commands engine.Commands

var (
	kindAdd    = engine.Declare(&commands, 670, applyAdd).Since(10, 12)
	kindChange = engine.Declare(&commands, 671, applyChange).Since(10, 12).Changing(changed).Freeing()
	kindRemove = engine.Declare(&commands, 672, applyRemove).Since(10).Freeing()
	kindSend   = engine.Declare(&commands, 673, applySend).Since(10).Changing(changed)
	kindRecord = engine.Declare(&commands, 674, applyRecord).Since(10).Freeing()

	kindAddPaused = engine.Declare(&commands, 731, applyAddPaused).Since(11, 12)
)

// From eraseEventsLevel on, erasure blanks an address in events.
const eraseEventsLevel = 11

// eraseAddress blanks the logged and the waiting events about mail from or to an erased address.
func eraseAddress(t *engine.Tx, e directory.Erased) error {
	if t.Level < eraseEventsLevel {
		return nil
	}
	const blank = `data = json_replace(data, '$.trace', '', '$.sender', '', '$.from', '', '$.subject', '',
		'$.authentication', '', '$.recipient', '', '$.reply', '')
		WHERE ?1 IN (lower(data ->> 'sender'), lower(data ->> 'from'), lower(data ->> 'recipient'))
		OR instr(lower(data ->> 'reply'), '<' || ?1 || '>')`
	return t.ExecAll([]string{"UPDATE webhook_event SET " + blank, "UPDATE webhook_attempt SET detail = '', " + blank,
		"UPDATE webhook_attempt SET detail = '' WHERE instr(lower(detail), ?1)"}, e.Address)
}
