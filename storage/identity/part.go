package identity

import (
	"trivet/internal/base/memo"
	"trivet/storage/directory"
	"trivet/storage/engine"
)

const changed engine.Topic = "identity" // sources and clients, which are cached

// Store reads and changes identity providers, links, clients, devices and tokens.
type Store struct {
	engine     *engine.Engine
	generation *engine.Generation
	sources    memo.Cache[struct{}, []Source]
	clients    memo.Cache[struct{}, []Client]
}

// New registers this package's schema and commands with e and returns the Store.
func New(e *engine.Engine) *Store {
	e.Register(engine.Part{
		Schema:   schema,
		Tables:   tables,
		Commands: commands,
		Triggers: []engine.Trigger{engine.On(removeDomain), engine.On(refuseTakenName),
			engine.On(revokeSigned), engine.On(endSuspension), engine.On(resetDevices),
			engine.On(forgetDevices)},
	})
	return &Store{engine: e, generation: e.Follow(changed, directory.Changed)}
}

const ofDomain = " WHERE domain_id = (SELECT id FROM domain WHERE name = ?1)"

// refuseTakenName refuses to rename a domain to a name with its own providers or tokens, which
// would end up under the old name.
func refuseTakenName(t *engine.Tx, r directory.Renamed) error {
	return t.RefuseIf(engine.Fail("rename "+r.From, engine.KindExists,
		r.To+" has single sign-on or API tokens of its own, which a rename cannot merge"),
		"SELECT 1 FROM identity_source"+ofDomain+" UNION SELECT 1 FROM api_token"+ofDomain, r.From)
}

// revokeSigned has all connections checked when package auth/issuer replaces its keys, which may
// revoke the tokens that they have signed.
func revokeSigned(t *engine.Tx, s engine.SettingSet) error {
	if s.Name == "openid.key" {
		directory.Revoke(t, directory.AllAccounts)
	}
	return nil
}

func removeDomain(t *engine.Tx, d directory.DomainRemoved) error {
	return t.ExecAll([]string{"DELETE FROM identity_source" + ofDomain,
		"DELETE FROM identity_link" + ofDomain, "DELETE FROM api_token" + ofDomain}, d.Name)
}

// commands holds this package's log commands and their numbers.
var commands engine.Commands

var (
	kindSetSource = engine.Declare(&commands, 405, applySetSource).Since(6).Changing(changed)
	kindSetLink   = engine.Declare(&commands, 406, applySetLink).Since(6)
	kindSetClient = engine.Declare(&commands, 407, applySetClient).Since(6).Changing(changed)
	kindSetToken  = engine.Declare(&commands, 408, applySetToken).Since(6).Freeing()

	kindSuspend = engine.Declare(&commands, 480, applySuspend).
			Since(9).Changing(directory.Changed).Freeing()
	kindSetStatus = engine.Declare(&commands, 481, applySetStatus).Since(9).Changing(changed)
	kindMoveLinks = engine.Declare(&commands, 482, applyMoveLinks).Since(9)

	// Like web sessions, devices work on a full disk: their users may have to delete mail.
	kindAddDevice     = engine.Declare(&commands, 550, applyAddDevice).Since(9).Freeing()
	kindRotateToken   = engine.Declare(&commands, 551, applyRotateToken).Since(9).Freeing()
	kindRevokeDevices = engine.Declare(&commands, 552, applyRevokeDevices).Since(9).Freeing()
)
