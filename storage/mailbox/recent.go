package mailbox

import (
	"context"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// claimRecent is the body of kindClaimRecent.
type claimRecent struct {
	Mailbox int64  `cbor:"1,keyasint"`
	Next    uint32 `cbor:"2,keyasint"` // UIDs below it are claimed
}

// ClaimRecent claims the messages below UID next that no session has seen, and returns the first
// claimed UID. They are \Recent only for the first session to claim them (RFC 3501 section 2.3.2).
func (s *Store) ClaimRecent(
	ctx context.Context, mailbox int64, next uint32,
) (first uint32, err error) {
	_, err = s.engine.Propose(ctx, kindClaimRecent, nil, claimRecent{mailbox, next}, &first)
	return first, err
}

func applyClaimRecent(t *engine.Tx, b claimRecent) (any, error) {
	m, err := findMailbox(t, "claim recent messages", b.Mailbox)
	if err != nil || m.RecentUID >= b.Next {
		return m.RecentUID, err
	}
	_, err = t.DB.Exec("UPDATE mailbox SET recent_uid = min(?, uidnext) WHERE id = ?",
		b.Next, b.Mailbox)
	return m.RecentUID, err
}

// CountFrom counts the messages of a mailbox from a UID on.
func (s *Store) CountFrom(ctx context.Context, mailbox int64, uid uint32) (n int64, err error) {
	err = s.engine.Read(ctx, func(c *engine.Conn) error {
		_, err := c.Row("SELECT count(*) FROM mailbox_message WHERE mailbox_id = ? AND uid >= ?",
			func(st *sqlite.Stmt) { n = st.ColumnInt64(0) }, mailbox, uid)
		return err
	})
	return n, engine.ReadError("count messages", err)
}

// DeletedSize adds up the bytes of the messages with \Deleted in a mailbox (RFC 9208 section
// 4.1.4).
func (s *Store) DeletedSize(ctx context.Context, mailbox int64) (n int64, err error) {
	err = s.engine.Read(ctx, func(c *engine.Conn) error {
		_, err := c.Row("SELECT total(size) FROM "+deletedItems,
			func(st *sqlite.Stmt) { n = st.ColumnInt64(0) }, mailbox)
		return err
	})
	return n, engine.ReadError("add up messages", err)
}
