package queue

import (
	"context"

	"trivet/internal/mail/held"
	"trivet/internal/mail/route"
	"trivet/internal/mail/sieve/scripts"
	"trivet/storage/engine"
	"trivet/storage/mailbox"
	"trivet/storage/spam"
)

// The methods in this file are for Trivet's own packages, and may change.

// HeldChanged signals one receiver when a copy has been held or rescued.
func (s *Store) HeldChanged() <-chan struct{} { return s.held.Changed() }

// ReadHeld gives a held copy its reader. It does nothing if the copy has one, is gone, or has a virus.
func (s *Store) ReadHeld(ctx context.Context, r held.Reading) error {
	return s.engine.Decide(ctx, kindReadHeld, r)
}

func applyReadHeld(t *engine.Tx, b held.Reading) (any, error) {
	rows, err := engine.ScanAll(t.DB, "SELECT * FROM held_copy WHERE id = ? AND reader = ?", scanHeld, b.ID, held.Pending)
	if err != nil || len(rows) == 0 {
		return nil, err
	}

	if b.Show {
		b.Message = rows[0].message
		if err := rows[0].show(t, b.Account); err != nil {
			return nil, err
		}
	}

	_, err = t.DB.Exec("UPDATE held_copy SET reader = ?1, copy = ?2, shown = ?3, untold = ?3 WHERE id = ?4",
		b.Account, b.Message, b.Show, b.ID)
	return nil, err
}

// show adds the message to an account's Junk folder, unless it is there for another address, or would take
// too much of the quota.
func (row heldRow) show(t *engine.Tx, account int64) error {
	fits, err := t.DB.Row(`SELECT 1 FROM account WHERE id = ?1
		AND (quota_bytes = 0 OR ?3 * 100 / quota_bytes < ?4 AND (used_bytes + ?3) * 100 / quota_bytes < ?5)
		AND (quota_messages = 0 OR (used_messages + 1) * 100 / quota_messages < ?5)
		AND NOT EXISTS (SELECT 1 FROM held_copy WHERE reader = ?1 AND copy = ?2)`,
		nil, account, row.message, row.Size, held.MaxShare, held.MaxUsage)
	if err != nil || !fits {
		return err
	}

	junk, _, err := mailbox.Landing(t, account, true, nil)
	if err != nil || junk.ID == 0 { // from the inbox, no move could rescue it
		return err
	}
	if err := mailbox.Charge(t, "show held mail", account, row.Size, 1); err != nil {
		return err
	}
	if _, err := t.DB.Exec("UPDATE message SET refs = refs + 1 WHERE id = ?", row.message); err != nil {
		return err
	}

	_, err = mailbox.AddItem(t, junk, mailbox.NewItem{Message: row.message, Size: row.Size, Date: row.Created.Unix()})
	return err
}

// awaitReader asks for a reader for a new copy without a virus. If the address that it is held for is an
// account's, it stores that account's verdict.
func (b *dispatch) awaitReader(t *engine.Tx, id, message int64, address string) error {
	if t.Level < route.KeeperLevel {
		return nil
	}

	t.Changes(heldChanged)
	if _, err := t.DB.Exec("UPDATE held_copy SET reader = ? WHERE id = ? AND NOT virus", held.Pending, id); err != nil {
		return err
	}

	accounts, err := t.DB.Integers("SELECT id FROM account WHERE address = ?", address)
	if err != nil {
		return err
	}
	return spam.KeepVerdicts(t, message, accounts, b.Verdicts)
}

type toldHeld struct {
	Account int64 `cbor:"1,keyasint"`
	Last    int64 `cbor:"2,keyasint"`
}

// ToldHeld records that an account has been told of its copies up to the id last.
func (s *Store) ToldHeld(ctx context.Context, account, last int64) error {
	return s.engine.Decide(ctx, kindToldHeld, toldHeld{account, last})
}

func applyToldHeld(t *engine.Tx, b toldHeld) (any, error) {
	if _, err := t.DB.Exec("UPDATE held_copy SET untold = 0 WHERE untold AND reader = ? AND id <= ?", b.Account, b.Last); err != nil {
		return nil, err
	}
	return nil, scripts.Mark{Account: b.Account, Key: held.NoticeMark, Lifetime: held.NoticeInterval}.Apply(t)
}

// markRescued asks for the release of the copies that their reader has called not junk.
func markRescued(t *engine.Tx, e held.Rescued) error {
	reads, err := t.DB.Row("SELECT 1 FROM held_copy WHERE reader = ? LIMIT 1", nil, e.Account)
	if err != nil || !reads {
		return err
	}

	t.Changes(heldChanged)
	for _, message := range e.Messages {
		if _, err := t.DB.Exec("UPDATE held_copy SET rescued = 1 WHERE reader = ? AND copy = ?", e.Account, message); err != nil {
			return err
		}
	}
	return nil
}
