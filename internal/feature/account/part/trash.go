package part

import (
	"context"
	"errors"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/internal/feature"
	"trivet/storage"
)

// trashBatch limits the messages that one command deletes.
const trashBatch = 1000

// emptyTrash deletes the messages that came into Trash or Junk long enough ago, whatever their date. It
// spares accounts under a legal hold.
func (p Accounts) emptyTrash(ctx context.Context) error {
	age := time.Duration(p.Effective().EmptyTrashAfter)
	if age <= 0 {
		return nil
	}

	folders, err := feature.Query(ctx, p.Store, `SELECT m.id FROM mailbox m WHERE special_use IN (?, ?) AND messages
		AND account_id NOT IN (SELECT account_id FROM legal_hold)`,
		func(st *sqlite.Stmt) int64 { return st.ColumnInt64(0) }, string(storage.UseTrash), string(storage.UseJunk))

	before := p.Now().Add(-age)
	for _, folder := range folders {
		err = errors.Join(err, p.removeBefore(ctx, folder, before))
	}
	return err
}

// removeBefore looks at the first messages of a folder, which have been there longest.
func (p Accounts) removeBefore(ctx context.Context, folder int64, before time.Time) error {
	uids, err := feature.Query(ctx, p.Store, `SELECT uid FROM (SELECT uid, save_date FROM mailbox_message
		WHERE mailbox_id = ? ORDER BY uid LIMIT ?) WHERE save_date < ? ORDER BY uid`,
		func(st *sqlite.Stmt) storage.Range {
			uid := uint32(st.ColumnInt64(0))
			return storage.Range{First: uid, Last: uid}
		}, folder, trashBatch, before.UnixMilli())

	if err != nil || !p.Store.MayExpire() {
		return err
	}
	return p.Store.RemoveItems(ctx, folder, uids)
}
