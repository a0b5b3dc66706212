package queue

import (
	"cmp"
	"context"
	"fmt"
	"math"

	"zombiezen.com/go/sqlite"

	"trivet/internal/mail/held"
	"trivet/internal/mail/route"
	"trivet/storage/engine"
)

// heldRow is a row of the table held_copy.
type heldRow struct {
	held.Copy
	message, trail int64
	sender         string
	options        int64
	notify         Notify
}

func scanHeld(st *sqlite.Stmt) heldRow {
	return heldRow{
		Copy: held.Copy{
			ID:         st.ColumnInt64(0),
			Hold:       held.Hold{For: st.ColumnText(1), Virus: st.ColumnBool(2), Spare: st.ColumnBool(3)},
			Recipients: lines(st.ColumnText(4)),
			Author:     st.ColumnText(5),
			Subject:    st.ColumnText(6),
			Size:       st.ColumnInt64(7),
			Trace:      st.ColumnText(8),
			Created:    engine.Millis(st.ColumnInt64(9)),
		},
		message: st.ColumnInt64(10),
		trail:   st.ColumnInt64(11),
		sender:  st.ColumnText(12),
		options: st.ColumnInt64(13),
		notify:  Notify(st.ColumnInt(14)),
	}
}

// HeldCopies lists the copies that the spam verdict holds back, the newest first.
func (s *Store) HeldCopies(ctx context.Context, f held.Filter) ([]held.Copy, error) {
	return engine.List(ctx, s.engine, `SELECT * FROM held_copy WHERE id BETWEEN ?1 AND ?2
		AND instr(lower(concat_ws(' ', on_for, recipients, author, subject)), lower(?3))
		AND (?4 = '' OR instr(' ' || ?4 || ' ', ' ' || substr(on_for, instr(on_for, '@') + 1) || ' '))
		ORDER BY id DESC LIMIT ?5`, func(st *sqlite.Stmt) held.Copy { return scanHeld(st).Copy },
		f.ID, cmp.Or(f.ID, math.MaxInt64), f.Text, f.Within, cmp.Or(f.Limit, -1))
}

type releaseHeld struct {
	ID         int64               `cbor:"1,keyasint"`
	Recipients []outboundRecipient `cbor:"2,keyasint"`
	Route      route.Route         `cbor:"3,keyasint,omitempty"`
}

// ReleaseHeld queues a held copy, unless it has a virus. via is the route of the address for which it is
// held, whose inbox tables get it too.
func (s *Store) ReleaseHeld(ctx context.Context, c held.Copy, via route.Route) error {
	b := releaseHeld{ID: c.ID, Route: via}
	for _, address := range c.Recipients {
		domain, err := destinationOf(address)
		if err != nil {
			return err
		}
		b.Recipients = append(b.Recipients, outboundRecipient{Address: address, Domain: domain})
	}

	return s.engine.Decide(ctx, kindReleaseHeld, b)
}

func applyReleaseHeld(t *engine.Tx, b releaseHeld) (any, error) {
	row, err := endHold(t, b.ID, EventRetried)
	if err != nil {
		return nil, err
	}
	if row.Virus {
		return nil, engine.Fail(fmt.Sprint("release the held message ", b.ID), engine.KindDenied,
			"it has a virus, so it can only be removed")
	}

	// The queue takes over the reference to the content.
	if _, err := t.DB.Exec("DELETE FROM held_copy WHERE id = ?", b.ID); err != nil {
		return nil, err
	}
	if err := forgetReaders(t, b.ID); err != nil {
		return nil, err
	}
	if err := row.enqueue(t, b.Recipients); err != nil || row.Spare {
		return nil, err
	}

	return nil, engine.Emit(t, route.Taken{Route: b.Route, Trace: row.Trace, Subject: row.Subject, Message: row.message})
}

// enqueue queues a released copy. If its trace has ended, it begins another: the queue needs one to keep
// a message that the next server refuses.
func (row heldRow) enqueue(t *engine.Tx, recipients []outboundRecipient) error {
	for i := range recipients {
		recipients[i].Notify = row.notify
	}
	b := dispatch{
		Content:  engine.Record{Size: row.Size},
		Trail:    trailStart{ID: row.Trace, Sender: row.sender, For: row.For, Subject: row.Subject},
		Outbound: &outbound{Sender: row.sender, Options: row.options, NotBefore: t.At, Recipients: recipients},
	}

	if row.trail == 0 {
		row.trail = t.NewID()
		if err := startTrail(t, row.trail, b, nil); err != nil {
			return err
		}
	}

	_, err := enqueue(t, row.message, row.trail, b)
	return err
}

// RemoveHeld deletes a held copy. Its sender is not told.
func (s *Store) RemoveHeld(ctx context.Context, id int64) error {
	return s.engine.Decide(ctx, kindRemoveHeld, id)
}

func applyRemoveHeld(t *engine.Tx, id int64) (any, error) {
	if _, err := endHold(t, id, EventDropped); err != nil {
		return nil, err
	}
	return nil, deleteHeld(t, []int64{id})
}

// endHold returns a held copy, and records in its trace how the hold ends. If the copy has outlasted its
// trace, trail is 0.
func endHold(t *engine.Tx, id int64, kind EventKind) (heldRow, error) {
	rows, err := engine.ScanAll(t.DB, "SELECT * FROM held_copy WHERE id = ?", scanHeld, id)
	if err != nil {
		return heldRow{}, err
	}
	if len(rows) == 0 {
		return heldRow{}, engine.Fail(fmt.Sprint("find the held message ", id), engine.KindNotFound, "see 'trivet spam quarantine list'")
	}

	row := rows[0]
	traced, err := t.DB.Row("SELECT 1 FROM trail WHERE id = ? AND name <> ''", nil, row.trail)
	if !traced {
		row.trail = 0
		return row, err
	}
	return row, addEvents(t, row.trail, row.Recipients, Event{Kind: kind})
}
