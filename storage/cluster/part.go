package cluster

import "trivet/storage/engine"

// Store reads and changes invitations and certificates.
type Store struct {
	engine *engine.Engine
}

// New registers this package's schema and commands with e and returns the Store.
func New(e *engine.Engine) *Store {
	s := &Store{engine: e}
	e.Register(engine.Part{
		Schema:   schema,
		Tables:   tables,
		Commands: commands,
		Triggers: []engine.Trigger{engine.On(standAlone)},
	})
	return s
}

// standAlone ends the locks, whose holders are gone, and the invitations, which may have been used.
func standAlone(t *engine.Tx, _ *engine.StandingAlone) error {
	return t.Clear("certificate_lock", "invitation")
}

// commands holds this package's log commands and their numbers.
var commands engine.Commands

var kindCreateInvitation = engine.Declare(&commands, 65, applyCreateInvitation).Since(1, 12)
var kindUseInvitation = engine.Declare(&commands, 66, applyUseInvitation).Since(1)
var kindPutCertificateFile = engine.Declare(&commands, 176, applyPutCertificateFile).Since(2)
var kindDeleteCertificateFiles = engine.Declare(&commands, 177, applyDeleteCertificateFiles).
	Since(2)
var kindLockCertificates = engine.Declare(&commands, 178, applyLockCertificates).Since(2)
var kindUnlockCertificates = engine.Declare(&commands, 179, applyUnlockCertificates).Since(2)
