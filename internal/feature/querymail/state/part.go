// Package state is the part of the replicated state for the schedules of saved queries.
package state

import (
	gatestate "trivet/internal/feature/gate/state"
	"trivet/internal/storage/removal"
	"trivet/storage/engine"
	"trivet/storage/queue"
	"trivet/storage/sql"
)

// Store reads and changes schedules.
type Store struct {
	engine *engine.Engine
	queue  *queue.Store
}

// New registers this part of the state.
func New(e *engine.Engine, q *queue.Store) *Store {
	e.Register(engine.Part{Schema: schema, Tables: tables, Commands: commands,
		Triggers: []engine.Trigger{engine.On(pauseAll[*engine.StandingAlone]), engine.On(pauseAll[gatestate.Copied]),
			engine.On(removeWithQuery),
			engine.On(bindAll[engine.LevelRaised]), engine.On(bindAll[removal.Restored]),
			engine.On(bindAll[removal.DatabaseRestored])}})
	return &Store{e, q}
}

// Times are Unix milliseconds. due is 0 while a schedule is paused.
var schema = []engine.Step{{Version: 44, Piece: 680, SQL: []string{
	`CREATE TABLE query_schedule (account_id INTEGER NOT NULL, database TEXT NOT NULL, name TEXT NOT NULL,
	cron TEXT NOT NULL, zone TEXT NOT NULL, if_rows INTEGER NOT NULL, due INTEGER NOT NULL,
	ran INTEGER NOT NULL DEFAULT 0, row_count INTEGER NOT NULL DEFAULT 0, problem TEXT NOT NULL DEFAULT '',
	PRIMARY KEY (account_id, database, name)) STRICT, WITHOUT ROWID`,
	`CREATE TABLE query_recipient (account_id INTEGER NOT NULL, database TEXT NOT NULL, name TEXT NOT NULL,
	address TEXT NOT NULL, PRIMARY KEY (account_id, database, name, address)) STRICT, WITHOUT ROWID`,
}}, {Version: 45, Piece: 680, SQL: []string{
	// source is the ID of the database. It is 0 for the mail views, and below bindLevel.
	`ALTER TABLE query_schedule ADD COLUMN source INTEGER NOT NULL DEFAULT 0`,
}}}

var tables = []engine.Table{
	{Rank: 680, Name: "query_schedule", Key: "account_id, database, name", OfAccount: true},
	{Rank: 681, Name: "query_recipient", Key: "account_id, database, name, address", OfAccount: true,
		Names: []string{"address"},
		Mentions: engine.SQLMentions(`SELECT address, 'recipient of a scheduled query on ' || database
			FROM query_recipient WHERE instr(address, ?)`, "DELETE FROM query_recipient WHERE address = ?")},
}

var commands engine.Commands

var (
	kindSet    = engine.Declare(&commands, 680, applySet).Since(10)
	kindRemove = engine.Declare(&commands, 681, applyRemove).Since(10).Freeing()
	kindFinish = engine.Declare(&commands, 682, applyFinish).Since(10)
)

const problemRestored = "paused by a restore"

// AwaitsActivation reports whether only a restore or a copy has paused the schedule.
func (s Schedule) AwaitsActivation() bool { return s.Problem == problemRestored }

// pauseAll keeps a restored copy, which may be a trial, from mailing old data.
func pauseAll[Event any](t *engine.Tx, _ Event) error {
	_, err := t.DB.Exec("UPDATE query_schedule SET due = 0, problem = ? WHERE due", problemRestored)
	return err
}

func removeWithQuery(t *engine.Tx, e sql.QueryRemoved) error {
	_, err := applyRemove(t, Key(e))
	return err
}
