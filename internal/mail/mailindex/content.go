package mailindex

import (
	"context"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
	"trivet/storage/mailbox"
)

// ContentID returns the id of the content with a hash, or 0.
func (x *Index) ContentID(ctx context.Context, hash []byte) (id int64, err error) {
	err = x.engine.Read(ctx, func(c *engine.Conn) (err error) {
		id, err = contentID(c, hash)
		return err
	})
	return id, engine.ReadError("find message", err)
}

// Contents returns the envelope, structure, preview and references of the first of some contents:
// at least one, and up to about [mailbox.MaxItemsBytes]. A deleted content gives the zero Item.
func (x *Index) Contents(ctx context.Context, ids []int64) (items []mailbox.Item, err error) {
	items = make([]mailbox.Item, 0, len(ids))
	err = x.engine.Snapshot(ctx, func(c *engine.Conn) error {
		for size := 0; len(items) < len(ids) && size < mailbox.MaxItemsBytes; {
			var it mailbox.Item
			_, err := c.Row("SELECT id, envelope, structure, preview, thread FROM message WHERE id = ?",
				func(st *sqlite.Stmt) {
					it = mailbox.Item{MessageID: st.ColumnInt64(0), Envelope: engine.ColumnBytes(st, 1),
						Structure: engine.ColumnBytes(st, 2), Preview: st.ColumnText(3),
						Thread: mailbox.Thread{Known: !st.ColumnIsNull(4), References: st.ColumnText(4)}}
				}, ids[len(items)])
			if err != nil {
				return err
			}
			items, size = append(items, it), size+len(it.Envelope)+len(it.Structure)
		}
		return nil
	})
	return items, engine.ReadError("read messages", err)
}
