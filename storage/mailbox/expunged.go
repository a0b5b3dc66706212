package mailbox

import (
	"context"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// DefaultExpungedKept is the default number of recently expunged UIDs kept for each mailbox.
const DefaultExpungedKept = 100_000

// forgetExpunged is the body of kindForgetExpunged.
type forgetExpunged struct {
	Mailbox int64  `cbor:"1,keyasint"`
	Through uint64 `cbor:"2,keyasint"` // last modification sequence to delete
}

// expungedBetween lists the UIDs expunged after since and up to upTo. forgotten reports that the
// list may be incomplete. The caller must hold a read transaction.
func expungedBetween(
	c *engine.Conn, mailbox int64, since, upTo uint64,
) (uids []uint32, forgotten bool, err error) {
	err = c.Rows(`SELECT uid FROM expunged WHERE mailbox_id = ? AND modseq > ? AND modseq <= ?
		ORDER BY uid`, func(st *sqlite.Stmt) bool {
		uids = append(uids, uint32(st.ColumnInt64(0)))
		return true
	}, mailbox, since, upTo)
	if err == nil {
		_, err = c.Row("SELECT expunged_floor FROM mailbox WHERE id = ?", func(st *sqlite.Stmt) {
			forgotten = since < uint64(st.ColumnInt64(0))
		}, mailbox)
	}
	return uids, forgotten, err
}

// pruneExpunged deletes old expunge records, in small batches because they block apply.
func (s *Store) pruneExpunged(ctx context.Context, _ bool) error {
	var due []forgetExpunged
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		var mailboxes []int64
		err := c.Rows(`SELECT mailbox_id FROM expunged GROUP BY mailbox_id
			HAVING count(*) > ? AND mailbox_id IN (SELECT id FROM mailbox)`,
			func(st *sqlite.Stmt) bool {
				mailboxes = append(mailboxes, st.ColumnInt64(0))
				return true
			}, s.expungedKept)
		for _, id := range mailboxes {
			if err == nil {
				var b forgetExpunged
				b, err = s.oldExpunges(c, id)
				due = append(due, b)
			}
		}
		return err
	})
	for _, b := range due {
		if err == nil {
			err = s.engine.Decide(ctx, kindForgetExpunged, b)
		}
	}
	return engine.ReadError("forget expunges", err)
}

// oldExpunges returns the next batch of expunge records to delete. It never splits a modification
// sequence.
func (s *Store) oldExpunges(c *engine.Conn, mailbox int64) (forgetExpunged, error) {
	b := forgetExpunged{Mailbox: mailbox}
	newest := uint64(0)
	_, err := c.Row(
		"SELECT modseq FROM expunged WHERE mailbox_id = ? ORDER BY modseq DESC LIMIT 1 OFFSET ?",
		func(st *sqlite.Stmt) { newest = uint64(st.ColumnInt64(0)) }, mailbox, s.expungedKept)
	if err != nil {
		return b, err
	}
	b.Through = newest
	_, err = c.Row(
		"SELECT modseq FROM expunged WHERE mailbox_id = ? ORDER BY modseq LIMIT 1 OFFSET ?",
		func(st *sqlite.Stmt) {
			b.Through = min(newest, uint64(st.ColumnInt64(0)))
		}, mailbox, engine.ForgetBatch)
	return b, err
}

func applyForgetExpunged(t *engine.Tx, b forgetExpunged) (any, error) {
	if _, err := t.DB.Exec("DELETE FROM expunged WHERE mailbox_id = ? AND modseq <= ?",
		b.Mailbox, b.Through); err != nil {
		return nil, err
	}
	_, err := t.DB.Exec("UPDATE mailbox SET expunged_floor = max(expunged_floor, ?) WHERE id = ?",
		b.Through, b.Mailbox)
	return nil, err
}
