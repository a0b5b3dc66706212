// Package state holds the tables and log commands of corrections to the spam filter.
package state

import (
	"trivet/internal/base/memo"
	"trivet/storage/directory"
	"trivet/storage/engine"
)

// level is the feature level from which marks and imports are recorded.
const level = 12

const changed engine.Topic = "spam corrections"

// Store reads and changes corrections, and the marks and imports that they are derived from.
type Store struct {
	engine     *engine.Engine
	generation *engine.Generation
	senders    memo.Cache[senderKey, Sender]
	corrected  memo.Cache[int64, bool] // by account

	ruleGeneration *engine.Generation
	rules          memo.Cache[string, map[string]Rule] // by scope and sender
}

// New registers this part of the state.
func New(e *engine.Engine) *Store {
	e.Register(engine.Part{
		Schema:   schema,
		Tables:   tables,
		Commands: commands,
		Triggers: []engine.Trigger{
			engine.On(markMoved), engine.On(markFlagged), engine.On(markReplied), engine.On(markAppended),
			engine.On(importAppended), engine.On(importCopied), engine.On(eraseAddress),
			engine.On(eraseWriter), engine.On(removeDomain),
		},
	})
	return &Store{engine: e, generation: e.Follow(changed, directory.Changed),
		ruleGeneration: e.Follow(rulesChanged, directory.Changed)}
}

// Changed signals one receiver when there may be new marks.
func (s *Store) Changed() <-chan struct{} { return s.generation.Changed() }

var schema = []engine.Step{{Version: 46, Piece: 880, SQL: []string{
	// The columns of these two tables are the fields of Correction and Mark.
	`CREATE TABLE spam_correction (account_id INTEGER NOT NULL, address TEXT NOT NULL, kind TEXT NOT NULL,
	name TEXT NOT NULL, cause TEXT NOT NULL, at INTEGER NOT NULL,
	PRIMARY KEY (account_id, address, kind, name)) STRICT, WITHOUT ROWID`,
	`CREATE TABLE spam_mark (account_id INTEGER NOT NULL, entry INTEGER NOT NULL, message INTEGER NOT NULL,
	cause TEXT NOT NULL, at INTEGER NOT NULL, reply INTEGER NOT NULL, recipients TEXT NOT NULL,
	PRIMARY KEY (account_id, entry, message)) STRICT, WITHOUT ROWID`,
	// The range of a mailbox's UIDs that holds imported mail. It has been learned from up to done_uid.
	`CREATE TABLE spam_import (account_id INTEGER NOT NULL, mailbox INTEGER NOT NULL,
	first_uid INTEGER NOT NULL, last_uid INTEGER NOT NULL, done_uid INTEGER NOT NULL,
	PRIMARY KEY (account_id, mailbox)) STRICT, WITHOUT ROWID`,
}}, {Version: 48, Piece: 910, SQL: []string{
	// The correction that a row has replaced, for the webmail's Undo.
	`ALTER TABLE spam_correction ADD COLUMN former_cause TEXT NOT NULL DEFAULT ''`,
	`ALTER TABLE spam_correction ADD COLUMN former_at INTEGER NOT NULL DEFAULT 0`,
	// The fields of Rule. account_id is 0 unless the scope is an account.
	`CREATE TABLE sender_rule (scope TEXT NOT NULL, sender TEXT NOT NULL, action TEXT NOT NULL, at INTEGER NOT NULL,
	account_id INTEGER NOT NULL, PRIMARY KEY (scope, sender)) STRICT, WITHOUT ROWID`,
}}}

var tables = []engine.Table{
	{Rank: 880, Name: "spam_correction", Key: "account_id, address, kind, name", OfAccount: true, Export: exportCorrections},
	{Rank: 881, Name: "spam_mark", Key: "account_id, entry, message", OfAccount: true},
	{Rank: 882, Name: "spam_import", Key: "account_id, mailbox", OfAccount: true},
	{Rank: 910, Name: "sender_rule", Key: "scope, sender", OfAccount: true, Names: []string{"scope"}},
}

var (
	commands engine.Commands

	kindSettle       = engine.Declare(&commands, 880, applySettle).Since(level).Changing(changed).Freeing()
	kindAdd          = engine.Declare(&commands, 881, applyAdd).Since(level).Changing(changed)
	kindUndo         = engine.Declare(&commands, 882, applyUndo).Since(level).Changing(changed).Freeing()
	kindFinishImport = engine.Declare(&commands, 883, applyFinishImport).Since(level).Freeing()
	kindSetRule      = engine.Declare(&commands, 910, applySetRule).Since(RuleLevel).Changing(rulesChanged)
	kindRemoveRule   = engine.Declare(&commands, 911, applyRemoveRule).Since(RuleLevel).Changing(rulesChanged).Freeing()
)

func eraseAddress(t *engine.Tx, e directory.Erased) error {
	t.Changes(changed)
	t.Changes(rulesChanged)
	return t.ExecAll([]string{
		"DELETE FROM sender_rule WHERE sender = ?1",
		"DELETE FROM spam_correction WHERE address = ?1",
		"DELETE FROM spam_mark WHERE instr(' ' || recipients || ' ', ' ' || ?1 || ' ')",
	}, e.Address)
}
