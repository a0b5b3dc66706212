package mailbox

import (
	"context"
	"fmt"

	"zombiezen.com/go/sqlite"

	"trivet/internal/mail/guest"
	"trivet/internal/mail/held"
	"trivet/internal/mail/mailindex/changelog"
	"trivet/internal/mail/mailindex/thread"
	"trivet/storage/engine"
)

type (
	storeFlags struct {
		Mailbox        int64   `cbor:"1,keyasint"`
		UIDs           []Range `cbor:"2,keyasint"`
		Op             FlagOp  `cbor:"3,keyasint"`
		Flags          Flags   `cbor:"4,keyasint,omitempty"`
		Keywords       string  `cbor:"5,keyasint,omitempty"`
		UnchangedSince uint64  `cbor:"6,keyasint,omitempty"`
		Known          uint64  `cbor:"7,keyasint,omitempty"`
		Guest          int64   `cbor:"8,keyasint,omitempty"`
	}
	transferBody struct {
		Source int64   `cbor:"1,keyasint"`
		UIDs   []Range `cbor:"2,keyasint"`
		Dest   int64   `cbor:"3,keyasint"`
		Guest  int64   `cbor:"4,keyasint,omitempty"`
	}
	expunge struct {
		Mailbox int64   `cbor:"1,keyasint"`
		UIDs    []Range `cbor:"2,keyasint,omitempty"` // none: all with \Deleted
	}
)

// StoreFlags changes the flags of messages; UIDs that are gone are skipped. All messages that
// change get one modification sequence.
func (s *Store) StoreFlags(ctx context.Context, mailbox int64, ch FlagChange) (Stored, error) {
	var out Stored
	keywords, err := canonicalKeywords(ch.Keywords)
	if err != nil {
		return out, err
	}
	if err := CheckRanges("store flags", ch.UIDs); err != nil {
		return out, err
	}
	_, err = s.engine.Propose(ctx, kindStoreFlags, nil,
		storeFlags{mailbox, ch.UIDs, ch.Op, ch.Flags, keywords, ch.UnchangedSince, ch.Known, guest.Of(ctx)}, &out)
	return out, err
}

// Copy copies messages, in the order of their UIDs; those that are gone are skipped. It copies all
// of them or, when the quota does not allow it, none.
func (s *Store) Copy(ctx context.Context, source int64, uids []Range, dest int64) (Copied, error) {
	return s.transfer(ctx, kindCopy, source, uids, dest)
}

// Move moves messages in one step; those that are gone are skipped, so that a retried move does no
// harm (RFC 6851).
func (s *Store) Move(ctx context.Context, source int64, uids []Range, dest int64) (Copied, error) {
	return s.transfer(ctx, kindMove, source, uids, dest)
}

func (s *Store) transfer(
	ctx context.Context, k *engine.Command, source int64, uids []Range, dest int64,
) (Copied, error) {
	var out Copied
	if err := CheckRanges("copy", uids); err != nil {
		return out, err
	}
	_, err := s.engine.Propose(ctx, k, nil, transferBody{source, uids, dest, guest.Of(ctx)}, &out)
	return out, err
}

// Expunge permanently removes the messages in uids that have \Deleted, or all such messages if uids
// is empty. It returns the removed UIDs in ascending order.
func (s *Store) Expunge(ctx context.Context, mailbox int64, uids []Range) ([]uint32, error) {
	var out []uint32
	if err := CheckRanges("expunge", uids); err != nil {
		return nil, err
	}
	_, err := s.engine.Propose(ctx, kindExpunge, nil, expunge{mailbox, uids}, &out)
	return out, err
}

// RemoveItems permanently removes all of the messages in uids or none, whatever their flags.
func (s *Store) RemoveItems(ctx context.Context, mailbox int64, uids []Range) error {
	if err := CheckRanges("remove messages", uids); err != nil || len(uids) == 0 {
		return err
	}
	return s.engine.Decide(ctx, kindRemoveItems, expunge{mailbox, uids})
}

// CheckRanges refuses ranges of UIDs that are too many or not in order.
func CheckRanges(op string, ranges []Range) error {
	if len(ranges) > MaxRanges {
		return engine.Fail(op, engine.KindTooLarge,
			fmt.Sprintf("name at most %d ranges of messages at a time", MaxRanges))
	}
	last := uint32(0)
	for _, r := range ranges {
		if r.First > r.Last || r.First <= last && last > 0 {
			return engine.Fail(op, engine.KindInvalid, "UID ranges must ascend and must not overlap")
		}
		last = r.Last
	}
	return nil
}

func applyStoreFlags(t *engine.Tx, b storeFlags) (any, error) {
	m, err := findMailbox(t, "store flags", b.Mailbox)
	if err != nil {
		return nil, err
	}
	since := int64(b.UnchangedSince)
	if since == 0 {
		since = 1<<63 - 1
	}

	outsider, err := isOutsider(t, b.Guest, m.AccountID)
	if err != nil {
		return nil, err
	}
	if err := engine.Emit(t,
		StoringFlags{m, b.UIDs, b.Op, b.Flags, b.Keywords, since, outsider}); err != nil {
		return nil, err
	}
	log, err := changelog.Open(t, m.AccountID)
	if err != nil {
		return nil, err
	}
	last, err := lastModSeq(t, m.ID)
	if err != nil {
		return nil, err
	}

	var out Stored
	modseq := last + 1
	changed, unseen, deleted := 0, int64(0), int64(0)
	for _, r := range b.UIDs {
		if b.Known > 0 && b.Known < m.HighestModSeq {
			if out.News, err = changedAfter(t, out.News, b.Mailbox, r, b.Known); err != nil {
				return nil, err
			}
		}
		if b.UnchangedSince > 0 {
			if out.Modified, err = changedAfter(t, out.Modified, b.Mailbox, r,
				b.UnchangedSince); err != nil {
				return nil, err
			}
		}
		if err := logDeleted(t, &log, &b, r, since); err != nil {
			return nil, err
		}
		n, delta, err := storeRange(t, &b, r, since, modseq)
		if err != nil {
			return nil, err
		}
		if n == 0 {
			continue
		}
		err = log.Add(changelog.Entry{Kind: changelog.FlagsChanged, Mailbox: m.ID,
			UID: int64(r.First), LastUID: int64(min(r.Last, m.UIDNext-1)), ModSeq: modseq})
		if err != nil {
			return nil, err
		}
		changed += n
		unseen, deleted = unseen+delta.unseen, deleted+delta.deleted
	}
	if changed == 0 {
		return out, nil
	}
	out.ModSeq = uint64(modseq)
	if err := noteStored(t, &b, out.ModSeq, changed); err != nil {
		return nil, err
	}
	_, err = t.DB.Exec(`UPDATE mailbox SET highestmodseq = ?, unseen = unseen + ?,
		deleted = deleted + ? WHERE id = ?`, modseq, unseen, deleted, b.Mailbox)
	t.Touch(m.ID, m.AccountID)
	return out, err
}

// maxFew is the largest STORE, in UIDs, whose changed rows are read back for a light cache.
const maxFew = 64

// noteStored passes a STORE to the caches. It includes the changed rows for a light cache, which
// cannot compute them.
func noteStored(t *engine.Tx, b *storeFlags, modseq uint64, changed int) error {
	c := cacheChange{mailbox: b.Mailbox, modseq: modseq, store: b, stored: changed}
	span := uint64(0)
	for _, r := range b.UIDs {
		span += uint64(r.Last-r.First) + 1
	}
	if span > maxFew || !engine.CacheOf[memory](t).caches.needsFew(b.Mailbox) {
		t.Note(&c)
		return nil
	}
	for _, r := range b.UIDs {
		err := t.DB.Rows(`SELECT uid, flags, keywords FROM mailbox_message WHERE mailbox_id = ?
			AND uid BETWEEN ? AND ? AND modseq = ? ORDER BY uid`,
			func(st *sqlite.Stmt) bool {
				c.few = append(c.few, Change{UID: uint32(st.ColumnInt64(0)),
					Flags: Flags(st.ColumnInt64(1)), Keywords: st.ColumnText(2), ModSeq: modseq})
				return true
			}, b.Mailbox, r.First, r.Last, modseq)
		if err != nil {
			return err
		}
	}
	t.Note(&c)
	return nil
}

// changedAfter appends the UIDs in a range that changed after a modification sequence.
func changedAfter(
	t *engine.Tx, uids []uint32, mailbox int64, r Range, modseq uint64,
) ([]uint32, error) {
	err := t.DB.Rows(`SELECT uid FROM mailbox_message WHERE mailbox_id = ? AND uid BETWEEN ? AND ?
		AND modseq > ? ORDER BY uid`, func(st *sqlite.Stmt) bool {
		uids = append(uids, uint32(st.ColumnInt64(0)))
		return true
	}, mailbox, r.First, r.Last, modseq)
	return uids, err
}

func applyCopy(t *engine.Tx, b transferBody) (any, error) { return transfer(t, b, false) }

func applyMove(t *engine.Tx, b transferBody) (any, error) { return transfer(t, b, true) }

// transferred is a message that is being copied.
type transferred struct {
	uid    int64
	thread thread.Key
	NewItem
}

// transfer copies messages, and with move removes the originals.
func transfer(t *engine.Tx, b transferBody, move bool) (any, error) {
	source, err := findMailbox(t, "copy", b.Source)
	if err != nil {
		return nil, err
	}
	dest, err := findMailbox(t, "copy", b.Dest)
	if err != nil {
		return nil, err
	}
	moved, size, err := itemsOf(t, b.Source, b.UIDs, allItems)
	if err != nil {
		return nil, err
	}
	if !move || dest.AccountID != source.AccountID {
		if err := Charge(t, "copy", dest.AccountID, size, int64(len(moved))); err != nil {
			return nil, err
		}
	}
	out, err := addCopies(t, source, dest, moved)
	if err != nil {
		return nil, err
	}
	messages := make([]int64, len(moved))
	for i, m := range moved {
		messages[i] = m.Message
	}

	outsider, err := isOutsider(t, b.Guest, dest.AccountID)
	if err != nil {
		return nil, err
	}
	if len(out.Dest) > 0 {
		dest.UIDNext = out.Dest[0] // UIDs may have skipped
	}
	if err := engine.Emit(t, Transferred{source, dest, messages, outsider}); err != nil {
		return nil, err
	}
	if !move || len(moved) == 0 {
		return out, retain(t, moved)
	}
	if err := removeOriginals(t, source, moved); err != nil {
		return nil, err
	}
	if dest.AccountID != source.AccountID {
		err = Charge(t, "move", source.AccountID, -size, -int64(len(moved)))
	} else if source.SpecialUse == UseJunk && dest.SpecialUse == UseTrash {
		err = emitDeleted(t, held.Deleted{Account: source.AccountID, ToTrash: true}, moved)
	}
	return out, err
}

// From takeOutLevel on, a move leaves message.unreferenced alone.
const takeOutLevel = 8

// removeOriginals ends a move. The copies take over the references, which spares rewriting the rows
// of the contents.
func removeOriginals(t *engine.Tx, source Mailbox, moved []transferred) error {
	if t.Level >= takeOutLevel {
		return takeOut(t, source.ID, source.AccountID, moved)
	}
	// Older releases set message.unreferenced here, which the checksum includes.
	if err := retain(t, moved); err != nil {
		return err
	}
	return removeItems(t, source.ID, source.AccountID, moved)
}

// addCopies adds messages of source to dest. Within an account they keep their threads. The caller
// counts the references to their contents.
func addCopies(t *engine.Tx, source, dest Mailbox, items []transferred) (Copied, error) {
	out := Copied{UIDValidity: dest.UIDValidity}
	if len(items) == 0 {
		return out, nil
	}
	a, err := startAdding(t, Target{ID: dest.ID}, len(items), 0)
	if err != nil {
		return out, err
	}
	for _, m := range items {
		if dest.AccountID != source.AccountID {
			m.thread = ""
		}
		uid, err := a.add(m.NewItem, m.thread)
		if err != nil {
			return out, err
		}
		out.Source, out.Dest = append(out.Source, uint32(m.uid)), append(out.Dest, uint32(uid))
	}
	return out, a.finish()
}

// The rows of a mailbox, and those of them with \Deleted.
const (
	allItems     = "mailbox_message WHERE mailbox_id = ?"
	deletedItems = `mailbox_message INDEXED BY mailbox_message_deleted
		WHERE mailbox_id = ? AND flags & 8 <> 0`
)

// itemsOf reads messages of a mailbox, from [allItems] or [deletedItems].
func itemsOf(
	t *engine.Tx, mailbox int64, uids []Range, from string,
) (items []transferred, size int64, err error) {
	for _, r := range uids {
		err := t.DB.Rows(`SELECT uid, message_id, size, flags, keywords, internal_date, zone,
			thread FROM `+from+` AND uid BETWEEN ? AND ? ORDER BY uid`,
			func(st *sqlite.Stmt) bool {
				items = append(items,
					transferred{st.ColumnInt64(0), thread.Column(st, 7),
						NewItem{Message: st.ColumnInt64(1), Size: st.ColumnInt64(2),
							Flags: Flags(st.ColumnInt64(3)), Keywords: st.ColumnText(4),
							Date: st.ColumnInt64(5), Zone: st.ColumnInt(6)}})
				size += st.ColumnInt64(2)
				return true
			}, mailbox, r.First, r.Last)
		if err != nil {
			return nil, 0, err
		}
	}
	return items, size, nil
}

// removeItems takes messages out of a mailbox and drops their references to their contents.
func removeItems(t *engine.Tx, mailbox, account int64, items []transferred) error {
	if err := takeOut(t, mailbox, account, items); err != nil {
		return err
	}
	return release(t, items)
}

// retain adds a reference to the content of each item.
func retain(t *engine.Tx, items []transferred) error {
	for _, m := range items {
		_, err := t.DB.Exec("UPDATE OR FAIL message SET refs = refs + 1 WHERE id = ?", m.Message)
		if err != nil {
			return err
		}
	}
	return nil
}

// release drops a reference to the content of each item.
func release(t *engine.Tx, items []transferred) error {
	for _, m := range items {
		_, err := t.DB.Exec(`UPDATE OR FAIL message SET refs = refs - 1, unreferenced = ?
			WHERE id = ?`, t.At, m.Message)
		if err != nil {
			return err
		}
	}
	return nil
}

// takeOut deletes the rows of messages and remembers their UIDs as expunged, all with one
// modification sequence.
func takeOut(t *engine.Tx, mailbox, account int64, items []transferred) error {
	var unseen, deleted, size int64
	for _, m := range items {
		size += m.Size
		if m.Flags&FlagSeen == 0 {
			unseen++
		}
		if m.Flags&FlagDeleted != 0 {
			deleted++
		}
	}

	last, err := lastModSeq(t, mailbox)
	if err != nil {
		return err
	}
	modseq := last + 1
	_, err = t.DB.Exec(`UPDATE mailbox SET highestmodseq = ?, messages = messages - ?, unseen = unseen - ?,
		deleted = deleted - ?, size = size - ? WHERE id = ?`, modseq, len(items), unseen, deleted, size, mailbox)
	if err != nil {
		return err
	}
	const rows = " FROM mailbox_message WHERE mailbox_id = ?1 AND uid BETWEEN ?2 AND ?3"
	for _, r := range uidRuns(items) {
		err := t.ExecAll([]string{
			"INSERT OR FAIL INTO expunged (mailbox_id, modseq, uid) SELECT ?1, ?4, uid" + rows,
			"DELETE" + rows,
		}, mailbox, r.First, r.Last, modseq)
		if err != nil {
			return err
		}
	}
	if err := unindex(t, mailbox, account, items); err != nil {
		return err
	}
	t.Touch(mailbox, account)
	gone := make([]uint32, len(items))
	for i := range items {
		gone[i] = uint32(items[i].uid)
	}
	t.Note(&cacheChange{mailbox: mailbox, modseq: uint64(modseq), gone: gone})
	return nil
}

// uidRuns returns the UIDs of items, with consecutive ones in one range.
func uidRuns(items []transferred) (runs []Range) {
	for _, m := range items {
		runs = appendUID(runs, uint32(m.uid))
	}
	return runs
}

func appendUID(runs []Range, uid uint32) []Range {
	if n := len(runs); n > 0 && runs[n-1].Last+1 == uid {
		runs[n-1].Last = uid
		return runs
	}
	return append(runs, Range{uid, uid})
}

// unindex takes messages whose rows were deleted out of their threads, and logs their removal.
func unindex(t *engine.Tx, mailbox, account int64, items []transferred) error {
	log, err := changelog.Open(t, account)
	if err != nil {
		return err
	}
	keys := make([]thread.Key, len(items))
	for i, m := range items {
		keys[i] = m.thread
		if m.Flags&FlagDeleted != 0 {
			continue // logged when it got the flag
		}
		err := log.Add(changelog.Entry{Kind: changelog.MessageRemoved, Mailbox: mailbox, UID: m.uid,
			Message: m.Message, Thread: m.thread})
		if err != nil {
			return err
		}
	}
	keeper := thread.NewKeeper(t, account, mailbox)
	if err := keeper.Left(keys); err != nil {
		return err
	}
	threads, err := keeper.Flush()
	if err == nil && threads != 0 {
		_, err = t.DB.Exec("UPDATE mailbox SET threads = threads + ? WHERE id = ?", threads, mailbox)
	}
	return err
}

func applyExpunge(t *engine.Tx, b expunge) (any, error) {
	if len(b.UIDs) == 0 {
		b.UIDs = []Range{{1, 1<<32 - 1}}
	}
	return expungeFrom(t, b, deletedItems, true)
}

func applyRemoveItems(t *engine.Tx, b expunge) (any, error) {
	_, err := expungeFrom(t, b, allItems, false)
	return nil, err
}

// expungeFrom removes messages among [allItems] or [deletedItems], and returns their UIDs. byUser says
// that it is not the server's own cleaning.
func expungeFrom(t *engine.Tx, b expunge, from string, byUser bool) ([]uint32, error) {
	m, err := findMailbox(t, "expunge", b.Mailbox)
	if err != nil {
		return nil, err
	}
	gone, size, err := itemsOf(t, b.Mailbox, b.UIDs, from)
	if err != nil || len(gone) == 0 {
		return []uint32{}, err
	}
	if err := removeItems(t, m.ID, m.AccountID, gone); err != nil {
		return nil, err
	}
	if err := Charge(t, "expunge", m.AccountID, -size, -int64(len(gone))); err != nil {
		return nil, err
	}
	out := make([]uint32, len(gone))
	for i, g := range gone {
		out[i] = uint32(g.uid)
	}
	if byUser && (m.SpecialUse == UseJunk || m.SpecialUse == UseTrash) {
		return out, emitDeleted(t, held.Deleted{Account: m.AccountID}, gone)
	}
	return out, nil
}

func emitDeleted(t *engine.Tx, e held.Deleted, items []transferred) error {
	for _, m := range items {
		e.Messages = append(e.Messages, held.Item{Content: m.Message, Thread: []byte(m.thread)})
	}
	return engine.Emit(t, e)
}
