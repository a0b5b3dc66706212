package erasure

import (
	"math"

	"trivet/storage/directory"
	"trivet/storage/engine"
	"trivet/storage/mailbox"
)

// Store erases and exports people's data.
type Store struct {
	engine    *engine.Engine
	mailboxes *mailbox.Store
}

// New registers this package's schema and commands with e and returns the Store.
func New(e *engine.Engine, mailboxes *mailbox.Store) *Store {
	s := &Store{e, mailboxes}
	e.Register(engine.Part{
		Schema:    schema,
		Tables:    tables,
		Commands:  commands,
		Triggers:  []engine.Trigger{engine.On(eraseJournal), engine.On(eraseTenure)},
		Housekeep: s.housekeep,
	})
	return s
}

// eraseJournal deletes the journal entries about an erased account and anonymizes its actions on
// others.
func eraseJournal(t *engine.Tx, e directory.Erased) error {
	if _, err := t.DB.Exec("DELETE FROM journal WHERE account_id = ?", e.Account); err != nil {
		return err
	}
	return eraseTenure(t, directory.TenureErased{Address: e.Address, Last: math.MaxInt64})
}

// eraseTenure removes an address from a range of the journal.
func eraseTenure(t *engine.Tx, e directory.TenureErased) error {
	return t.ExecAll([]string{
		"DELETE FROM journal WHERE ?1 IN (lower(sender), lower(text), lower(author)) AND id BETWEEN ?2 AND ?3",
		`UPDATE journal SET address = 'erased', remote = '', text = replace(text, address, 'erased'),
		subject = '' WHERE lower(address) = ?1 AND id BETWEEN ?2 AND ?3`,
	}, e.Address, e.First, e.Last)
}

var schema = []engine.Step{
	{Version: 36, Piece: 63, SQL: []string{
		// id is the former account ID. at and released are Unix milliseconds; collected and
		// scrubbed are log indexes. 0 means not yet.
		`CREATE TABLE erasure (id INTEGER PRIMARY KEY, reference TEXT NOT NULL, at INTEGER NOT NULL,
			released INTEGER NOT NULL, collected INTEGER NOT NULL, scrubbed INTEGER NOT NULL)
			STRICT`,
		// The log index up to which each node has scrubbed deleted data.
		`CREATE TABLE node_scrub (node TEXT PRIMARY KEY, through INTEGER NOT NULL)
			STRICT, WITHOUT ROWID`,
	}},
	// purging is 1 if the erasure has waited for objects in tiered storage.
	{Version: 43, Piece: 2, SQL: []string{
		`ALTER TABLE erasure ADD COLUMN purging INTEGER NOT NULL DEFAULT 0`,
	}},
}

var tables = []engine.Table{
	{Rank: 177, Name: "erasure", Key: "id"},
	{Rank: 178, Name: "node_scrub", Key: "node"},
}

// commands holds this package's log commands and their numbers.
var commands engine.Commands

var (
	kindErase = engine.Declare(&commands, 420, applyErase).
			Since(6).Changing(directory.Changed).Freeing()
	kindAdvance  = engine.Declare(&commands, 421, applyAdvance).Since(6).Freeing()
	kindRedate   = engine.Declare(&commands, 761, applyRedate).Since(12).Freeing()
	kindScrubbed = engine.Declare(&commands, 422, applyScrubbed).Since(6)
	kindPad      = engine.Declare(&commands, 423, applyPad).Since(6)
)
