package queue

import (
	"context"

	"zombiezen.com/go/sqlite"

	"trivet/internal/mail/keeper"
	"trivet/internal/mail/mailtrace"
	"trivet/storage/directory"
	"trivet/storage/engine"
	"trivet/storage/mailbox"
)

// keeperPart declares the items of the keepers' next notices; see package keeper.
func keeperPart() engine.Part {
	return engine.Part{
		Schema: []engine.Step{{Version: 53, Piece: 1, SQL: []string{
			`CREATE TABLE keeper_note (id INTEGER PRIMARY KEY, account_id INTEGER NOT NULL, fate TEXT NOT NULL, trace TEXT NOT NULL,
		mailbox TEXT NOT NULL, on_for TEXT NOT NULL, target TEXT NOT NULL, status TEXT NOT NULL) STRICT`,
			`CREATE INDEX keeper_note_account ON keeper_note (account_id)`,
		}}},
		Tables:   []engine.Table{{Rank: 1160, Name: "keeper_note", Key: "id", OfAccount: true, Transient: true, Names: []string{"mailbox", "on_for"}}},
		Commands: keeperCommands,
	}
}

var (
	keeperCommands engine.Commands

	kindNoteForKeepers = engine.Declare(&keeperCommands, 1160, applyNoteForKeepers).Since(keeper.Level).Changing(heldChanged, queueChanged)
)

type noteForKeepers struct {
	Notes   []keeper.Note `cbor:"1,keyasint,omitempty"`
	Reports []reported    `cbor:"2,keyasint,omitempty"`
}

// NoteForKeepers adds to the next notices of some accounts, in place of some reports. A retry with the same id
// adds nothing.
func (s *Store) NoteForKeepers(ctx context.Context, id [32]byte, notes []keeper.Note, reports []QueueReport) error {
	b := noteForKeepers{Notes: notes}
	for _, r := range reports {
		b.Reports = append(b.Reports, reported(r))
	}

	_, err := s.engine.Propose(ctx, kindNoteForKeepers, id[:], b, new(bool))
	return err
}

func applyNoteForKeepers(t *engine.Tx, b noteForKeepers) (any, error) {
	for _, n := range b.Notes {
		_, err := t.DB.Exec("INSERT INTO keeper_note SELECT ?, id, ?, ?, ?, ?, ?, ? FROM account WHERE id = ?",
			t.NewID(), string(n.Fate), n.Trace, n.Mailbox, n.For, n.Target, n.Status, n.Account)
		if err != nil {
			return nil, err
		}
	}

	instead := "; no report goes out, because a reader of the address has the message"
	if len(b.Notes) > 0 {
		instead = "; the report goes to the mailbox that keeps the message, not to the sender, in a daily notice"
	}
	return true, markReported(t, b.Reports, instead)
}

// selectCopies reads what the accounts have done with the message of the traces ?1 and ?2.
const selectCopies = `SELECT a.id, a.address, t.on_for, x.message_id, a.disabled,
	b.special_use IS ?3 OR x.cause IN (?5, ?6), b.special_use IS ?4,
	b.special_use IS ?3 AND EXISTS (SELECT 1 FROM mailbox_message m CROSS JOIN mailbox i ON i.id = m.mailbox_id
		WHERE m.thread = x.thread AND m.message_id = x.message_id AND i.name = ?7)
	FROM trail t CROSS JOIN trail_account x ON x.trail = t.id CROSS JOIN account a ON a.id = x.account_id
	LEFT JOIN mailbox b ON b.account_id = a.id AND b.name = x.mailbox
	WHERE t.name IN (?1, ?2) AND t.name <> '' AND x.mailbox || x.cause <> '' ORDER BY t.id`

// Arrival returns who has got the message in custody.
func (s *Store) Arrival(ctx context.Context, c Custody) (a keeper.Arrival, _ error) {
	written, err := engine.List(ctx, s.engine, "SELECT sent_to FROM trail WHERE name IN (?, ?) AND name <> ''",
		engine.FirstText, c.Trace, c.Returns)
	if err != nil {
		return a, err
	}
	for _, addresses := range written {
		a.Written = append(a.Written, lines(addresses)...)
	}

	a.Copies, err = engine.List(ctx, s.engine, selectCopies, func(st *sqlite.Stmt) keeper.Copy {
		return keeper.Copy{Account: st.ColumnInt64(0), Address: st.ColumnText(1), By: st.ColumnText(2), Message: st.ColumnInt64(3),
			Disabled: st.ColumnBool(4), Junk: st.ColumnBool(5), Trash: st.ColumnBool(6), Rescued: st.ColumnBool(7)}
	}, c.Trace, c.Returns, string(mailbox.UseJunk), string(mailbox.UseTrash), mailtrace.CauseSpam, mailtrace.CauseDMARC, mailbox.Inbox)
	return a, err
}

// hasRoomForKept reports whether an account is below the bound for kept mail, whatever that mail's size.
func hasRoomForKept(a *directory.Account) bool {
	below := func(used, quota, extra int64) bool { return quota == 0 || used-quota < min(quota, extra) }
	return below(a.UsedBytes, a.QuotaBytes, keeper.MaxExtraBytes) && below(a.UsedMessages, a.QuotaMessages, keeper.MaxExtraMessages)
}

// charge counts a copy against an account's quota, or against the bound for kept mail.
func (b *dispatch) charge(t *engine.Tx, account int64) error {
	if b.Kept {
		fits, err := quotas{}.take(t.DB, account, b.Content.Size, 1, true)
		if err != nil {
			return err
		}

		n, err := t.DB.Exec("UPDATE account SET used_bytes = used_bytes + ?, used_messages = used_messages + 1 WHERE id = ? AND ?",
			b.Content.Size, account, fits)
		if err != nil || n > 0 {
			return err
		}
	}
	return mailbox.Charge(t, opDispatch, account, b.Content.Size, 1)
}
