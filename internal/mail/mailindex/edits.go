package mailindex

import (
	"cmp"
	"context"
	"slices"

	"zombiezen.com/go/sqlite"

	"trivet/internal/mail/guest"
	"trivet/internal/mail/mailindex/changelog"
	"trivet/internal/mail/mailindex/edit"
	"trivet/storage/engine"
	"trivet/storage/mailbox"
)

// Edit is an atomic change that was planned on an account's mail as it was at a log entry. It is
// applied only if nothing that the plan relies on has changed since: no mailbox's name or rights,
// and none of Mailboxes, Contents and Places.
type Edit struct {
	Account   int64   `cbor:"1,keyasint"`
	Since     int64   `cbor:"2,keyasint"`
	Mailboxes []int64 `cbor:"3,keyasint,omitempty"` // no message in them has changed
	Contents  []int64 `cbor:"4,keyasint,omitempty"` // none has gained or lost a copy
	Places    []Place `cbor:"5,keyasint,omitempty"` // their flags are the same

	Messages []edit.Messages `cbor:"6,keyasint,omitempty"`
	Append   *edit.Append    `cbor:"7,keyasint,omitempty"` // its content counts among Contents
	Tree     []edit.Mailbox  `cbor:"8,keyasint,omitempty"`

	Guest int64 `cbor:"9,keyasint,omitempty"` // set by [Index.Edit]
}

// Layout implements [engine.Layered].
func (e Edit) Layout() uint8 { return guest.Layout(e.Guest) }

// Edited is the result of an [Edit].
type Edited struct {
	Conflict bool  `cbor:"1,keyasint,omitempty"` // nothing was done; plan again
	Before   int64 `cbor:"2,keyasint,omitempty"` // the newest log entry before the edit
	After    int64 `cbor:"3,keyasint,omitempty"`
}

// Carries implements [engine.Carrier].
func (e Edit) Carries() []engine.Record {
	if e.Append == nil {
		return nil
	}
	return []engine.Record{e.Append.Content}
}

// Record returns the form in which an [edit.Append] carries a content.
func (x *Index) Record(c *engine.Content) engine.Record { return x.engine.Record(c) }

// Edit proposes an edit. After a conflict, this node has applied the change that caused it.
func (x *Index) Edit(ctx context.Context, e Edit) (done Edited, err error) {
	e.Guest = guest.Of(ctx)

	kind := kindEdit
	if e.Append != nil {
		kind = kindEditAppending
	}
	_, err = x.engine.Propose(ctx, kind, nil, e, &done)
	return done, err
}

func applyEdit(t *engine.Tx, e Edit) (any, error) {
	before, err := changelog.ReadSpan(t.DB, e.Account)
	if err != nil || !before.Has(e.Since) {
		return Edited{Conflict: true}, err
	}
	if conflict, err := e.conflicts(t.DB); conflict || err != nil {
		return Edited{Conflict: true}, err
	}
	if err := e.emit(t); err != nil {
		return nil, err
	}
	after, err := changelog.ReadSpan(t.DB, e.Account)
	return Edited{Before: before.Newest, After: after.Newest}, err
}

func (e Edit) emit(t *engine.Tx) error {
	for _, step := range e.Messages {
		step.Guest = e.Guest
		if err := engine.Emit(t, step); err != nil {
			return err
		}
	}
	for _, step := range e.Tree {
		t.Changes(mailbox.NamesChanged)
		if err := engine.Emit(t, step); err != nil {
			return err
		}
	}
	if e.Append != nil {
		e.Append.Guest = e.Guest
		return engine.Emit(t, *e.Append)
	}
	return nil
}

func (e Edit) conflicts(c *engine.Conn) (conflict bool, _ error) {
	if e.Append != nil {
		known, err := contentID(c, e.Append.Content.Hash)
		if err != nil {
			return false, err
		}
		e.Contents = append(e.Contents, known)
	}
	err := c.Rows(`SELECT kind, mailbox_id, uid, last_uid, message_id FROM mail_change
		WHERE account_id = ? AND id > ?`, func(st *sqlite.Stmt) bool {
		switch kind, id := changelog.Kind(st.ColumnInt(0)), st.ColumnInt64(1); {
		case kind.OfMailbox() || slices.Contains(e.Mailboxes, id):
			conflict = true
		case kind == changelog.FlagsChanged:
			first, last := uint32(st.ColumnInt64(2)), uint32(st.ColumnInt64(3))
			conflict = slices.ContainsFunc(e.Places, func(p Place) bool {
				return p.Mailbox == id && first <= p.UID && p.UID <= last
			})
		default:
			conflict = slices.Contains(e.Contents, st.ColumnInt64(4))
		}
		return !conflict
	}, e.Account, e.Since)
	return conflict, err
}

func contentID(c *engine.Conn, hash []byte) (int64, error) {
	ids, err := c.Integers("SELECT id FROM message WHERE hash = ?", hash)
	return cmp.Or(ids...), err
}
