package queue

import (
	"context"

	"trivet/internal/mail/held"
	"trivet/internal/mail/keeper"
	"trivet/internal/mail/route"
	"trivet/internal/mail/sieve/scripts"
	"trivet/storage/engine"
	"trivet/storage/mailbox"
	"trivet/storage/spam"
)

// HeldChanged signals one receiver when a copy has been held, rescued or deleted, or a keeper has a new note.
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

	if b.Show && t.Level >= keeper.Level {
		b.Readers = append(b.Readers, held.Reader{Account: b.Account, Message: b.Message})
	}
	for _, r := range b.Readers {
		_, err := t.DB.Exec("INSERT OR IGNORE INTO held_reader (account_id, copy, held) SELECT id, ?, ? FROM account WHERE id = ?",
			r.Message, b.ID, r.Account)
		if err != nil {
			return nil, err
		}
	}

	_, err = t.DB.Exec("UPDATE held_copy SET reader = ?1, copy = ?2, shown = ?3, untold = ?3, rescued = rescued OR ?5 WHERE id = ?4",
		b.Account, b.Message, b.Show, b.ID, b.Rescued)
	return nil, err
}

func forgetReaders(t *engine.Tx, id int64) error {
	_, err := t.DB.Exec("DELETE FROM held_reader WHERE held = ?", id)
	return err
}

// adoptShown lets the readers of the copies that an earlier release has shown end those holds too.
func adoptShown(t *engine.Tx, e engine.LevelRaised) error {
	if e.Level != keeper.Level {
		return nil
	}

	_, err := t.DB.Exec(`INSERT INTO held_reader (account_id, copy, held)
		SELECT reader, copy, id FROM held_copy WHERE shown AND reader IN (SELECT id FROM account)`)
	return err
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

// ToldHeld records that an account has been told of its copies and notes up to the id last.
func (s *Store) ToldHeld(ctx context.Context, account, last int64) error {
	return s.engine.Decide(ctx, kindToldHeld, toldHeld{account, last})
}

func applyToldHeld(t *engine.Tx, b toldHeld) (any, error) {
	if _, err := t.DB.Exec("UPDATE held_copy SET untold = 0 WHERE untold AND reader = ? AND id <= ?", b.Account, b.Last); err != nil {
		return nil, err
	}
	if _, err := t.DB.Exec("DELETE FROM keeper_note WHERE account_id = ? AND id <= ?", b.Account, b.Last); err != nil {
		return nil, err
	}
	return nil, scripts.Mark{Account: b.Account, Key: held.NoticeMark, Lifetime: held.NoticeInterval}.Apply(t)
}

// readsHeld reports whether an account decides on any held copy.
func readsHeld(t *engine.Tx, account int64) (bool, error) {
	return t.DB.Row("SELECT 1 FROM held_copy WHERE reader = ?1 UNION ALL SELECT 1 FROM held_reader WHERE account_id = ?1 LIMIT 1", nil, account)
}

// markRescued asks for the release of the copies that one of their readers has called not junk.
func markRescued(t *engine.Tx, e held.Rescued) error {
	if reads, err := readsHeld(t, e.Account); err != nil || !reads {
		return err
	}

	t.Changes(heldChanged)
	for _, message := range e.Messages {
		err := t.ExecAll([]string{
			"UPDATE held_copy SET rescued = 1 WHERE reader = ?1 AND copy = ?2",
			"UPDATE held_copy SET rescued = 1 WHERE id IN (SELECT held FROM held_reader WHERE account_id = ?1 AND copy = ?2)",
		}, e.Account, message)
		if err != nil {
			return err
		}
	}
	return nil
}

// selectOtherCopy finds what shows that a deletion was part of a move: the content ?2 in another place, or a
// message of its thread ?1 outside Junk and Trash, since a client that uploads it may change it. With ?5, the
// deletion is a move to Trash.
const selectOtherCopy = `SELECT 1 FROM mailbox_message m CROSS JOIN mailbox b ON b.id = m.mailbox_id WHERE m.thread = ?1
	AND (b.special_use IS NOT ?3 AND b.special_use IS NOT ?4 OR m.message_id = ?2 AND NOT (?5 AND b.special_use IS ?4)) LIMIT 1`

// markDeleted asks for the removal of the copies that their last reader has deleted.
func markDeleted(t *engine.Tx, e held.Deleted) error {
	if reads, err := readsHeld(t, e.Account); err != nil || !reads {
		return err
	}

	for _, m := range e.Messages {
		ids, err := t.DB.Integers("SELECT held FROM held_reader WHERE account_id = ? AND copy = ? AND NOT saved ORDER BY held", e.Account, m.Content)
		if err != nil {
			return err
		}
		if len(ids) == 0 || len(m.Thread) == 0 {
			continue
		}

		moved, err := t.DB.Row(selectOtherCopy, nil, m.Thread, m.Content, string(mailbox.UseJunk), string(mailbox.UseTrash), e.ToTrash)
		if err == nil && !moved {
			err = dropReader(t, e.Account, m.Content, ids)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func dropReader(t *engine.Tx, account, message int64, ids []int64) error {
	t.Changes(heldChanged)
	for _, id := range ids {
		err := t.ExecAll([]string{
			"DELETE FROM held_reader WHERE account_id = ?1 AND copy = ?2 AND held = ?3",
			"UPDATE held_copy SET deleted = 1 WHERE id = ?3 AND NOT EXISTS (SELECT 1 FROM held_reader WHERE held = ?3)",
		}, account, message, id)
		if err != nil {
			return err
		}
	}
	return nil
}

// markSaved notes the copies that a reader has taken to another account, where markDeleted would not find them.
func markSaved(t *engine.Tx, e mailbox.Transferred) error {
	if e.Source.AccountID == e.Dest.AccountID {
		return nil
	}

	for _, message := range e.Messages {
		if _, err := t.DB.Exec("UPDATE held_reader SET saved = 1 WHERE account_id = ? AND copy = ?", e.Source.AccountID, message); err != nil {
			return err
		}
	}
	return nil
}
