package queue

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"
	"time"

	"trivet/internal/mail/held"
	"trivet/internal/mail/keeper"
	"trivet/internal/mail/mailtrace"
	"trivet/internal/mail/route"
	"trivet/storage/directory"
	"trivet/storage/engine"
)

// heldPart declares the copies that the spam verdict holds back; see package held.
func (s *Store) heldPart() engine.Part {
	return engine.Part{
		Schema: []engine.Step{{Version: 48, Piece: 920, SQL: []string{
			// recipients has one address on a line. sender, options and notify are as in the queue.
			`CREATE TABLE held_copy (id INTEGER PRIMARY KEY, on_for TEXT NOT NULL, virus INTEGER NOT NULL, spare INTEGER NOT NULL,
			recipients TEXT NOT NULL, author TEXT NOT NULL, subject TEXT NOT NULL, size INTEGER NOT NULL, trace TEXT NOT NULL,
			created INTEGER NOT NULL, message_id INTEGER NOT NULL, trail INTEGER NOT NULL, sender TEXT NOT NULL,
			options INTEGER NOT NULL, notify INTEGER NOT NULL) STRICT`,
			`CREATE INDEX held_copy_for ON held_copy (on_for, spare, id, size)`,
		}}, {Version: 51, Piece: 1, SQL: []string{
			// reader is the account of a held.Reading, or held.Pending, and copy is the content in its mailbox.
			// shown marks a copy that is there only because it is held. untold and rescued ask for a notice and
			// for the release.
			`ALTER TABLE held_copy ADD COLUMN reader INTEGER NOT NULL DEFAULT 0`,
			`ALTER TABLE held_copy ADD COLUMN copy INTEGER NOT NULL DEFAULT 0`,
			`ALTER TABLE held_copy ADD COLUMN shown INTEGER NOT NULL DEFAULT 0`,
			`ALTER TABLE held_copy ADD COLUMN untold INTEGER NOT NULL DEFAULT 0`,
			`ALTER TABLE held_copy ADD COLUMN rescued INTEGER NOT NULL DEFAULT 0`,
			`CREATE INDEX held_copy_reader ON held_copy (reader, copy)`,
			`CREATE INDEX held_copy_untold ON held_copy (reader) WHERE untold`,
			`CREATE INDEX held_copy_rescued ON held_copy (id) WHERE rescued`,
		}}, {Version: 53, Piece: 2, SQL: []string{
			// The accounts that have a held message in Junk, with its content there. saved means that the account
			// has copied it to another. When the last of them has deleted it, deleted asks for its removal.
			`CREATE TABLE held_reader (account_id INTEGER NOT NULL, copy INTEGER NOT NULL, held INTEGER NOT NULL,
			saved INTEGER NOT NULL DEFAULT 0, PRIMARY KEY (account_id, copy, held)) STRICT, WITHOUT ROWID`,
			`CREATE INDEX held_reader_held ON held_reader (held)`,
			`ALTER TABLE held_copy ADD COLUMN deleted INTEGER NOT NULL DEFAULT 0`,
			`CREATE INDEX held_copy_deleted ON held_copy (id) WHERE deleted`,
		}}},
		Tables: []engine.Table{{Rank: 920, Name: "held_copy", Key: "id", HoldsMessages: true, Names: []string{"on_for"},
			Mentions: engine.SQLMentions("SELECT DISTINCT on_for, 'held mail' FROM held_copy WHERE instr(on_for, ?)", ""),
			Export: `SELECT h.created, author, subject, recipients FROM held_copy h
				JOIN account a ON a.address = on_for WHERE a.id = ? AND h.id > a.id`},
			{Rank: 1161, Name: "held_reader", Key: "account_id, copy, held", OfAccount: true, Transient: true}},
		Commands: heldCommands,
		Triggers: []engine.Trigger{engine.On(eraseHeld), engine.On(eraseHeldTenure), engine.On(markRescued),
			engine.On(markDeleted), engine.On(markSaved), engine.On(adoptShown)},
		Housekeep: s.expireHeld,
	}
}

var (
	heldCommands engine.Commands

	kindReleaseHeld = engine.Declare(&heldCommands, 920, applyReleaseHeld).Since(held.Level).Changing(queueChanged)
	kindRemoveHeld  = engine.Declare(&heldCommands, 921, applyRemoveHeld).Since(held.Level).Freeing()
	kindReadHeld    = engine.Declare(&heldCommands, 1040, applyReadHeld).Since(route.KeeperLevel, keeper.Level)
	kindToldHeld    = engine.Declare(&heldCommands, 1041, applyToldHeld).Since(route.KeeperLevel)
)

// The texts of the trace's events, and the causes that they stand for.
const (
	heldAsJunk  = "junk is not passed on; see 'trivet spam held list'"
	heldAsVirus = "a virus is not passed on"
)

var heldCauses = map[string]string{heldAsJunk: mailtrace.CauseHeldJunk, heldAsVirus: mailtrace.CauseHeldVirus}

// heldCopy is the part of a dispatch that is held for one address.
type heldCopy struct {
	Hold     held.Hold `cbor:"1,keyasint"`
	Outbound outbound  `cbor:"2,keyasint"`
}

// addRecipients encodes the remote recipients of a dispatch: those to queue, and those to hold.
func (s *Store) addRecipients(b *dispatch, o *Outbound) error {
	if o == nil {
		return nil
	}

	byHold := map[held.Hold][]OutboundRecipient{}
	for _, r := range o.Recipients {
		byHold[r.Hold] = append(byHold[r.Hold], r)
	}

	for hold, recipients := range byHold {
		part := *o
		part.Recipients = recipients

		switch encoded, err := s.encodeOutbound(&part); {
		case err != nil:
			return err
		case hold == held.Hold{}:
			b.Outbound = encoded
		default:
			b.Held = append(b.Held, heldCopy{hold, *encoded})
		}
	}
	return nil
}

func (c heldCopy) addresses() (all []string) {
	for _, r := range c.Outbound.Recipients {
		all = append(all, r.Address)
	}
	return all
}

// heldRecipients returns the remote addresses whose copies the spam verdict holds back.
func (b *dispatch) heldRecipients() (all []string) {
	for _, c := range b.Held {
		all = append(all, c.addresses()...)
	}
	return all
}

// hold stores the held copies of a dispatch.
func (b *dispatch) hold(t *engine.Tx, message, trail int64) error {
	for _, c := range b.Held {
		h := c.Hold
		o := c.Outbound
		id := t.NewID()
		_, err := t.DB.Exec(`INSERT INTO held_copy (id, on_for, virus, spare, recipients, author, subject, size, trace, created,
			message_id, trail, sender, options, notify) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`,
			id, h.For, h.Virus, h.Spare, strings.Join(c.addresses(), "\n"), b.Trail.Author, b.Trail.Subject,
			b.Content.Size, b.Trail.ID, t.At, message, trail, o.Sender, o.Options, int64(o.Recipients[0].Notify))
		if err != nil {
			return err
		}

		event := Event{Kind: EventHeld, Text: heldAsJunk}
		if h.Virus {
			event.Text = heldAsVirus
		}
		if err := addEvents(t, trail, c.addresses(), event); err != nil {
			return err
		}

		if err := boundHeld(t, id, h); err != nil {
			return err
		}
		if err := b.awaitReader(t, id, message, h.For); err != nil {
			return err
		}
	}
	return nil
}

// addEvents adds an event for each of some recipients to a trace.
func addEvents(t *engine.Tx, trail int64, recipients []string, e Event) error {
	e.At = time.UnixMilli(t.At)
	for _, e.Address = range recipients {
		if err := addEvent(t, trail, e); err != nil {
			return err
		}
	}
	return nil
}

// boundHeld enforces the limits of an address. Older spare copies make room. Other copies are the only
// ones of their messages, so the new message is refused, as by a full mailbox, unless somebody wants or
// stores it. id is the new copy.
func boundHeld(t *engine.Tx, id int64, h held.Hold) error {
	if h.Wanted && !h.Spare {
		return nil
	}

	excess, err := t.DB.Integers(`SELECT id FROM (SELECT id, count(*) OVER newer AS n, sum(size) OVER newer AS bytes
		FROM held_copy WHERE on_for = ? AND spare = ? WINDOW newer AS (ORDER BY id DESC))
		WHERE n > ? OR bytes > ? ORDER BY id`, h.For, h.Spare, held.MaxCopies, held.MaxBytes)
	if err != nil {
		return err
	}

	if len(excess) == 0 || h.Spare {
		return deleteHeld(t, excess)
	}
	if !h.Stored {
		return engine.Fail("hold mail for "+h.For, engine.KindOverQuota, "see 'trivet spam quarantine list'")
	}

	h.Spare = true
	if _, err := t.DB.Exec("UPDATE held_copy SET spare = 1 WHERE id = ?", id); err != nil {
		return err
	}
	return boundHeld(t, id, h)
}

func deleteHeld(t *engine.Tx, ids []int64) error {
	for _, id := range ids {
		if err := cmp.Or(t.DeleteRows("id", id, "held_copy"), forgetReaders(t, id)); err != nil {
			return err
		}
	}
	return nil
}

func eraseHeld(t *engine.Tx, e directory.Erased) error {
	return eraseHeldTenure(t, directory.TenureErased{Address: e.Address, Last: math.MaxInt64})
}

// eraseHeldTenure deletes the copies that were held for an address within the erased range of IDs,
// which is the time in which one holder had it.
func eraseHeldTenure(t *engine.Tx, e directory.TenureErased) error {
	ids, err := t.DB.Integers("SELECT id FROM held_copy WHERE on_for = ? AND id BETWEEN ? AND ? ORDER BY id",
		e.Address, e.First, e.Last)
	if err != nil {
		return err
	}
	return deleteHeld(t, ids)
}

// expireHeld removes old spare copies.
func (s *Store) expireHeld(ctx context.Context, clockTrusted bool) error {
	if !clockTrusted {
		return nil
	}

	ids, err := engine.List(ctx, s.engine, "SELECT id FROM held_copy WHERE spare AND created < ? LIMIT ?",
		engine.FirstInteger, s.engine.Now().Add(-held.SpareTime).UnixMilli(), maxQueueChange)
	if err != nil {
		return err
	}

	for _, id := range ids {
		if err := s.RemoveHeld(ctx, id); err != nil {
			return err
		}
	}
	return nil
}

// markHeldBack corrects the outcomes of forwards whose targets the verdict has held back. One that has
// reached nobody counts as held itself.
func markHeldBack(forwarded, queued []mailtrace.Outcome) {
	causes := map[string]string{}
	for _, o := range queued {
		if o.State == mailtrace.Held {
			causes[o.Address] = o.Cause
		}
	}

	for i, o := range forwarded {
		cause := causes[cmp.Or(o.Targets...)]
		forwarded[i].Targets = slices.DeleteFunc(o.Targets, func(target string) bool { return causes[target] != "" })
		if cause != "" && len(forwarded[i].Targets) == 0 {
			forwarded[i] = mailtrace.Outcome{Address: o.Address, State: mailtrace.Held, Cause: cause}
		}
	}
}
