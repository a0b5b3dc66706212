package mailindex

import (
	"context"

	"zombiezen.com/go/sqlite"

	"trivet/internal/mailindex/thread"
	"trivet/storage/engine"
)

// LastFiled lists the threads of one mailbox by their highest UID, descending. It skips offset
// threads, and returns up to limit threads and the number of all.
func (x *Index) LastFiled(
	ctx context.Context, account, mailbox int64, offset, limit int,
) (page []Conversation, total int, err error) {
	err = x.read(ctx, Scope{account, []int64{mailbox}}, func(v *view) (err error) {
		if total, err = v.countThreads(); err != nil || offset >= total {
			return err
		}
		keys, err := v.lastFiled(mailbox, offset+min(limit, total-offset))
		if err != nil {
			return err
		}
		for _, key := range keys[min(len(keys), offset):] {
			c, err := v.conversation(key)
			if err != nil {
				return err
			}
			page = append(page, c)
		}
		return nil
	})
	return page, total, engine.ReadError("list conversations", err)
}

// lastFiled returns the first n distinct threads of a mailbox, reading from the highest UID down.
func (v *view) lastFiled(mailbox int64, n int) (keys []thread.Key, err error) {
	pending := make(map[int64]thread.Key, len(v.pending)) // by UID
	for _, r := range v.pending {
		pending[r.uid] = r.thread
	}
	seen := make(map[thread.Key]bool, n)
	err = v.conn.Rows("SELECT uid, thread FROM mailbox_message WHERE mailbox_id = ? ORDER BY uid DESC",
		func(st *sqlite.Stmt) bool {
			key, isPending := pending[st.ColumnInt64(0)]
			if !isPending {
				key = thread.Column(st, 1)
			}
			if !seen[key] && len(keys) < n {
				seen[key], keys = true, append(keys, key)
			}
			return len(keys) < n
		}, mailbox)
	return keys, err
}
