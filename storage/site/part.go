package site

import (
	"trivet/internal/base/memo"
	"trivet/storage/directory"
	"trivet/storage/engine"
	"trivet/storage/sql"
)

// Changed is the topic signalled when anything in the [Catalogue] changes.
const Changed engine.Topic = "sites"

// Removed is emitted before a site is removed, so that other parts can delete their data for it.
type Removed struct{ ID int64 }

// Store reads and changes sites.
type Store struct {
	engine     *engine.Engine
	generation *engine.Generation
	catalogue  memo.Cache[struct{}, *Catalogue]
}

// New registers this part of the state.
func New(e *engine.Engine) *Store {
	s := &Store{engine: e, generation: e.Follow(Changed, directory.Changed, sql.CatalogueChanged)}
	e.Register(engine.Part{
		Schema:   schema,
		Tables:   tables,
		Commands: commands,
		Triggers: []engine.Trigger{
			engine.On(refuseOnlyOwner), engine.On(eraseAuthor), engine.On(refuseHeld), engine.On(positionEarlier),
			engine.On(renameInRules), engine.On(eraseFromRules),
			engine.On(prepareRestore), engine.On(grantToRestored),
		},
		Recounts:  recounts,
		Housekeep: s.collect,
	})
	return s
}

// commands lists this part's Raft commands and their numbers in the log.
var commands engine.Commands

var (
	kindCreate      = engine.Declare(&commands, 350, applyCreate).Since(6, 9).Changing(Changed)
	kindConfigure   = engine.Declare(&commands, 351, applyConfigure).Since(6).Changing(Changed)
	kindPutFiles    = engine.Declare(&commands, 352, applyPutFiles).Since(6)
	kindCommit      = engine.Declare(&commands, 353, applyCommit).Since(6).Changing(Changed)
	kindSwitch      = engine.Declare(&commands, 354, applySwitch).Since(6).Changing(Changed)
	kindDropFiles   = engine.Declare(&commands, 355, applyDropFiles).Since(6).Freeing()
	kindAddDatabase = engine.Declare(&commands, 356, applyAddDatabase).Since(6).Changing(Changed)
	kindGrant       = engine.Declare(&commands, 357, applyGrant).Since(6).Changing(Changed)
	kindAddToken    = engine.Declare(&commands, 358, applyAddToken).Since(6).Changing(Changed)
	kindSetSetting  = engine.Declare(&commands, 359, applySetSetting).
			Since(6).Changing(Changed).Freeing()
)

var kindRemove = engine.Declare(&commands, 360, applyRemove).Since(6).Changing(Changed).Freeing()
var kindRevoke = engine.Declare(&commands, 361, applyRevoke).Since(6).Changing(Changed).Freeing()
var kindAttach = engine.Declare(&commands, 490, applyAttach).Since(9).Changing(Changed)
