package state

import (
	"context"

	"trivet/storage/engine"
)

// withdrawLevel is the feature level from which a single grant can be withdrawn or suspended.
const withdrawLevel = 15

var (
	kindWithdraw = engine.Declare(&commands, 1003, applyWithdraw).Since(withdrawLevel).Changing(grantsChanged)
	kindSuspend  = engine.Declare(&commands, 1004, applySuspend).Since(withdrawLevel).Freeing()
)

type withdrawGrant struct {
	Database int64  `cbor:"1,keyasint"`
	Role     Role   `cbor:"2,keyasint"`
	Address  string `cbor:"3,keyasint"`
}

// Withdraw ends the grant of one address. Unlike [Store.Grant], it neither resumes a paused outbox nor
// makes another sender the default.
func (s *Store) Withdraw(ctx context.Context, database int64, role Role, address string) error {
	return s.engine.Decide(ctx, kindWithdraw, withdrawGrant{database, role, address})
}

func applyWithdraw(t *engine.Tx, b withdrawGrant) (any, error) {
	const ofRole = " WHERE database_id = ?1 AND role = ?2"

	t.Note(Wake{b.Database, Configured})
	return nil, t.ExecAll([]string{
		"UPDATE sqlmail_grant SET paused = ?4" + ofRole + " AND role = 'send' AND ?4 IN (SELECT paused FROM sqlmail_grant" + ofRole + ")",
		"DELETE FROM sqlmail_grant" + ofRole + " AND address = ?3",
		"UPDATE sqlmail_link SET revision = revision + 1 WHERE database_id = ?1",
	}, b.Database, string(b.Role), b.Address, untilGranted)
}

type suspendInboxes struct {
	Account int64 `cbor:"1,keyasint"`
}

// SuspendInboxes switches off the inboxes that an account has connected itself, until they are granted
// again.
func (s *Store) SuspendInboxes(ctx context.Context, account int64) error {
	return s.engine.Decide(ctx, kindSuspend, suspendInboxes{account})
}

func applySuspend(t *engine.Tx, b suspendInboxes) (any, error) {
	_, err := t.DB.Exec("UPDATE sqlmail_grant SET paused = ? WHERE role = 'receive' AND personal AND account_id = ?",
		untilGranted, b.Account)
	return nil, err
}
