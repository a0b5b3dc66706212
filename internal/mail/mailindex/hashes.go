package mailindex

import (
	"context"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// hashPage is the most messages that one call of [Index.Hashes] returns.
const hashPage = 10_000

// Hashes returns the SHA-256 of a mailbox's next messages after a UID, by UID, or none at its end.
func (x *Index) Hashes(ctx context.Context, mailbox int64, after uint32) (map[uint32][]byte, error) {
	hashes := map[uint32][]byte{}
	err := x.engine.Read(ctx, func(c *engine.Conn) error {
		return c.Rows(`SELECT i.uid, m.hash FROM mailbox_message i
			JOIN message m ON m.id = i.message_id WHERE i.mailbox_id = ? AND i.uid > ?
			ORDER BY i.uid LIMIT ?`, func(st *sqlite.Stmt) bool {
			hashes[uint32(st.ColumnInt64(0))] = engine.ColumnBytes(st, 1)
			return true
		}, mailbox, int64(after), hashPage)
	})
	return hashes, engine.ReadError("read the hashes of messages", err)
}
