package state

import (
	"context"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
	"trivet/storage/queue"
)

// Key identifies a message in the mailbox of a source.
type Key struct {
	Validity uint32 `cbor:"1,keyasint"`
	UID      uint32 `cbor:"2,keyasint"`
}

// Seen is a message that needs no more fetching.
type Seen struct {
	Key
	// Digest identifies the content. It is empty if the message was passed over, not delivered.
	Digest string `cbor:"3,keyasint,omitempty"`
}

// Progress is one atomic step of a pass.
type Progress struct {
	Seen   []Seen
	Forget []Key
	Mail   []queue.Delivery // the copies of one message
}

type record struct {
	Ref
	Seen   []Seen      `cbor:"4,keyasint,omitempty"`
	Forget []Key       `cbor:"5,keyasint,omitempty"`
	Mail   queue.Batch `cbor:"6,keyasint"`
}

// Carries implements [engine.Carrier].
func (b record) Carries() []engine.Record { return b.Mail.Carries() }

// Seen returns what has been seen of a source, in the order of the keys.
func (s *Store) Seen(ctx context.Context, r Ref) ([]Seen, error) {
	return engine.List(ctx, s.engine, `SELECT validity, uid, digest FROM fetch_seen
		WHERE account_id = ? AND source_id = ? ORDER BY 1, 2`, func(st *sqlite.Stmt) Seen {
		key := Key{uint32(st.ColumnInt64(0)), uint32(st.ColumnInt64(1))}
		return Seen{key, st.ColumnText(2)}
	}, r.Account, r.ID)
}

// Record delivers mail and marks it as seen in one command. It fails with KindExists if another pass
// has recorded the message, the source has changed, or its owner is disabled. A mark replaces one with
// the same key and another digest.
func (s *Store) Record(ctx context.Context, r Ref, p Progress) error {
	mail, err := s.queue.Batch(ctx, p.Mail)
	if err != nil {
		return err
	}
	return s.engine.Decide(ctx, kindRecord, record{r, p.Seen, p.Forget, mail})
}

func applyRecord(t *engine.Tx, b record) (any, error) {
	outdated := engine.Fail("store a fetched message", engine.KindExists, "the next pass continues")
	if err := t.ExecOr(outdated, `UPDATE fetch_source SET fetched = fetched + ?
		WHERE id = ? AND revision = ? AND account_id = (SELECT id FROM account WHERE id = ? AND NOT disabled)`,
		min(len(b.Mail.Messages), 1), b.ID, b.Revision, b.Account); err != nil {
		return nil, err
	}
	for _, m := range b.Seen {
		if err := t.ExecOr(outdated, `INSERT INTO fetch_seen VALUES (?, ?, ?, ?, ?)
			ON CONFLICT DO UPDATE SET digest = excluded.digest WHERE digest <> excluded.digest`,
			b.Account, b.ID, m.Validity, m.UID, m.Digest); err != nil {
			return nil, err
		}
	}
	for _, k := range b.Forget {
		if err := t.ExecOr(outdated, `DELETE FROM fetch_seen
			WHERE account_id = ? AND source_id = ? AND validity = ? AND uid = ?`,
			b.Account, b.ID, k.Validity, k.UID); err != nil {
			return nil, err
		}
	}
	return nil, b.Mail.Apply(t)
}
