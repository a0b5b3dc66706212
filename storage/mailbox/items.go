package mailbox

import (
	"context"
	"fmt"
	"strings"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/internal/mail/mailindex/thread"
	"trivet/storage/engine"
)

// Select returns a consistent snapshot of a mailbox and its UIDs.
func (s *Store) Select(ctx context.Context, mailbox int64) (View, error) {
	r, err := s.cache(ctx, mailbox)
	if err != nil {
		return View{}, engine.ReadError("select mailbox", err)
	}
	if r != nil {
		if v, ok, err := s.selectCache(ctx, r); ok || err != nil {
			return v, engine.ReadError("select mailbox", err)
		}
	}
	var v View
	err = s.engine.Snapshot(ctx, func(c *engine.Conn) error {
		var err error
		if v.Mailbox, err = ReadMailbox(c, mailbox); err != nil {
			return err
		}
		v.UIDs = make([]uint32, 0, v.Mailbox.Messages)
		return c.Rows("SELECT uid, flags FROM mailbox_message WHERE mailbox_id = ? ORDER BY uid",
			func(st *sqlite.Stmt) bool {
				uid := uint32(st.ColumnInt64(0))
				v.UIDs = append(v.UIDs, uid)
				if v.FirstUnseen == 0 && Flags(st.ColumnInt64(1))&FlagSeen == 0 {
					v.FirstUnseen = uid
				}
				return true
			}, mailbox)
	})
	s.engine.Settled()
	return v, engine.ReadError("select mailbox", err)
}

// selectCache implements Select from a cache. It reads the mailbox's row first, so that the cache
// is at least as new.
func (s *Store) selectCache(ctx context.Context, r *cache) (v View, ok bool, err error) {
	err = s.engine.Read(ctx, func(c *engine.Conn) error {
		v.Mailbox, err = ReadMailbox(c, r.id)
		return err
	})
	if err != nil {
		return v, false, err
	}
	s.engine.Settled()
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.full || r.modseq < v.Mailbox.HighestModSeq {
		return v, false, nil
	}
	v.UIDs, v.FirstUnseen = r.view()
	v.Mailbox.HighestModSeq, v.Mailbox.Messages = r.modseq, uint32(len(v.UIDs))
	v.Mailbox.UIDNext = max(v.Mailbox.UIDNext, r.lastUID()+1)
	return v, true, nil
}

// Changes returns a consistent snapshot of a mailbox's changes after a modification sequence. It
// fails with KindNotFound if the mailbox was deleted.
func (s *Store) Changes(ctx context.Context, mailbox int64, since uint64) (Changes, error) {
	if err := s.engine.Machine().Readable(); err != nil {
		return Changes{}, err
	}
	r := s.caches.find(mailbox)
	for range 2 {
		if r != nil {
			if ch, ok, err := s.cacheChanges(ctx, r, since); ok || err != nil {
				return ch, engine.ReadError("read changes", err)
			}
		}
		var err error
		if r, err = s.cache(ctx, mailbox); err != nil {
			return Changes{}, engine.ReadError("read changes", err)
		}
	}
	return s.readChanges(ctx, mailbox, since)
}

// cacheChanges implements Changes from a cache, reading older expunges from mail.db.
func (s *Store) cacheChanges(
	ctx context.Context, r *cache, since uint64,
) (ch Changes, ok bool, err error) {
	r.mu.RLock()
	var more bool
	ch.ModSeq = r.modseq
	ch.Changed, ch.Expunged, more, ok = r.changes(since)
	r.mu.RUnlock()
	if !ok || !more {
		return ch, ok, nil
	}
	err = s.engine.Snapshot(ctx, func(c *engine.Conn) error {
		ch.Expunged, ch.Forgotten, err = expungedBetween(c, r.id, since, ch.ModSeq)
		return err
	})
	return ch, true, err
}

// readChanges implements Changes for an uncached mailbox.
func (s *Store) readChanges(ctx context.Context, mailbox int64, since uint64) (Changes, error) {
	var ch Changes
	err := s.engine.Snapshot(ctx, func(c *engine.Conn) error {
		m, err := ReadMailbox(c, mailbox)
		if ch.ModSeq = m.HighestModSeq; err != nil || ch.ModSeq == since {
			return err
		}
		if ch.Expunged, ch.Forgotten, err = expungedBetween(c, mailbox, since,
			ch.ModSeq); err != nil {
			return err
		}
		return c.Rows(`SELECT uid, flags, keywords, modseq FROM mailbox_message WHERE mailbox_id = ?
			AND modseq > ? ORDER BY uid`, func(st *sqlite.Stmt) bool {
			ch.Changed = append(ch.Changed,
				Change{UID: uint32(st.ColumnInt64(0)), Flags: Flags(st.ColumnInt64(1)),
					Keywords: st.ColumnText(2), ModSeq: uint64(st.ColumnInt64(3))})
			return true
		}, mailbox, since)
	})
	s.engine.Settled()
	return ch, engine.ReadError("read changes", err)
}

const itemColumns = "i.uid, i.message_id, i.flags, i.keywords, i.modseq, i.size, " +
	"i.internal_date, i.zone, i.save_date"

// MaxItemsBytes limits the envelopes and structures that one call of [Store.Items] returns. The
// last message may exceed it. A hostile message can have megabytes of them.
const MaxItemsBytes = 4 << 20

// Items returns a mailbox's messages in UID order, up to limit messages and about [MaxItemsBytes].
// To get more, continue after the last UID until the result is empty. A limit of 0 disables both
// limits.
func (s *Store) Items(
	ctx context.Context, mailbox int64, uids []Range, fields Fields, limit int,
) ([]Item, error) {
	return s.AppendItems(ctx, nil, mailbox, uids, fields, limit)
}

// AppendItems is like [Store.Items] but reuses and overwrites the memory of out.
func (s *Store) AppendItems(
	ctx context.Context, out []Item, mailbox int64, uids []Range, fields Fields, limit int,
) ([]Item, error) {
	if err := s.engine.Machine().Readable(); err != nil {
		return nil, err
	}
	out = out[:0]
	if r := s.caches.find(mailbox); r != nil {
		if items, ok, err := s.cacheItems(ctx, r, out, uids, fields, limit); ok || err != nil {
			return items, engine.ReadError("read messages", err)
		}
	}
	return s.readItems(ctx, out, mailbox, uids, fields, limit)
}

// readItems implements AppendItems for an uncached mailbox.
func (s *Store) readItems(
	ctx context.Context, out []Item, mailbox int64, uids []Range, fields Fields, limit int,
) ([]Item, error) {
	if fields&FieldThreadID != 0 {
		fields |= FieldEnvelope | FieldThread
	}
	sql := itemsQuery(fields)
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		zones := map[int]*time.Location{0: time.UTC}
		byteCount := 0
		// Avoid LIMIT: its changing value would make SQLite replan for each range.
		wantsMore := func() bool { return limit <= 0 || len(out) < limit && byteCount < MaxItemsBytes }
		for _, r := range uids {
			err := c.Rows(sql, func(st *sqlite.Stmt) bool {
				it := scanItem(st, fields, zones)
				out = append(out, it)
				byteCount += len(it.Envelope) + len(it.BodyStructure) + len(it.Structure) +
					len(it.Thread.References)
				return wantsMore()
			}, mailbox, r.First, r.Last)
			if err != nil || !wantsMore() {
				return err
			}
		}
		return nil
	})
	s.engine.Settled()
	for i := 0; i < len(out) && fields&FieldThreadID != 0 && err == nil; i++ {
		err = s.completeThread(ctx, &out[i])
	}
	return out, engine.ReadError("read messages", err)
}

// completeThread computes the fields of it.Thread that are not stored.
func (s *Store) completeThread(ctx context.Context, it *Item) error {
	th := &it.Thread
	if !th.Known {
		references, err := thread.ReadReferences(ctx, s.engine, it.MessageID)
		if err != nil {
			return err
		}
		th.Known, th.References = true, strings.Join(references, " ")
	}
	if th.Root != "" {
		return nil
	}
	m := thread.Parse(it.MessageID, it.Envelope, th.References)
	th.Root = m.Root()
	if th.ID == "" {
		th.ID = m.RootName().ID()
	}
	return nil
}

// fieldColumns maps each of [Fields] to its column in the message table, in query order.
var fieldColumns = [...]struct {
	field  Fields
	column string
}{
	{FieldSentDate, "sent"}, {FieldEnvelope, "envelope"}, {FieldBodyStructure, "bodystructure"},
	{FieldStructure, "structure"}, {FieldPreview, "preview"}, {FieldThread, "thread"},
}

// liveMailbox is a parameter for a mailbox ID that matches no message of a removed account.
const liveMailbox = "(SELECT id FROM mailbox WHERE id = ?)"

func itemsQuery(fields Fields) string {
	columns, join := itemColumns, ""
	for _, f := range fieldColumns {
		if fields&f.field != 0 {
			columns += ", m." + f.column
			join = " JOIN message m ON m.id = i.message_id"
		}
	}
	if fields&FieldThreadID != 0 {
		columns += ", i.thread, (SELECT root FROM thread_root r WHERE r.thread = i.thread)"
	}
	return "SELECT " + columns + " FROM mailbox_message i" + join +
		" WHERE i.mailbox_id = " + liveMailbox + " AND i.uid BETWEEN ? AND ? ORDER BY i.uid"
}

func scanItem(st *sqlite.Stmt, fields Fields, zones map[int]*time.Location) Item {
	it := Item{
		UID: uint32(st.ColumnInt64(0)), MessageID: st.ColumnInt64(1),
		Flags:    Flags(st.ColumnInt64(2)),
		Keywords: st.ColumnText(3), ModSeq: uint64(st.ColumnInt64(4)), Size: st.ColumnInt64(5),
		InternalDate: time.Unix(st.ColumnInt64(6), 0).In(zone(zones, st.ColumnInt(7))),
		SaveDate:     engine.Millis(st.ColumnInt64(8)),
	}
	col := 9
	for _, f := range fieldColumns {
		if fields&f.field == 0 {
			continue
		}
		switch f.field {
		case FieldSentDate:
			if !st.ColumnIsNull(col) {
				it.SentDate = time.Unix(st.ColumnInt64(col), 0).UTC()
			}
		case FieldEnvelope:
			it.Envelope = engine.ColumnBytes(st, col)
		case FieldBodyStructure:
			it.BodyStructure = engine.ColumnBytes(st, col)
		case FieldStructure:
			it.Structure = engine.ColumnBytes(st, col)
		case FieldPreview:
			it.Preview = st.ColumnText(col)
		case FieldThread:
			it.Thread = Thread{Known: !st.ColumnIsNull(col), References: st.ColumnText(col)}
		}
		col++
	}
	if fields&FieldThreadID != 0 && !st.ColumnIsNull(col) {
		it.Thread.ID, it.Thread.Root = thread.Column(st, col).Name().ID(), st.ColumnText(col+1)
	}
	return it
}

// zone returns a time zone by its offset in minutes.
func zone(zones map[int]*time.Location, minutes int) *time.Location {
	z := zones[minutes]
	if z == nil {
		sign, m := '+', minutes
		if m < 0 {
			sign, m = '-', -m
		}
		z = time.FixedZone(fmt.Sprintf("%c%02d%02d", sign, m/60, m%60), minutes*60)
		zones[minutes] = z
	}
	return z
}

// OpenItem opens the content of an item. A body of one chunk is read at once.
func (s *Store) OpenItem(ctx context.Context, it *Item) (*engine.Body, error) {
	return s.engine.OpenRef(ctx, it.body())
}

// OpenItems opens the contents of as many leading items as are efficient to read together, and at
// least one. The caller must open a nil entry separately.
func (s *Store) OpenItems(ctx context.Context, items []Item) ([]*engine.Body, error) {
	return s.engine.OpenRefs(ctx, len(items), func(i int) engine.BodyRef { return items[i].body() })
}

func (it *Item) body() engine.BodyRef {
	return engine.BodyRef{MessageID: it.MessageID, Size: it.Size}
}
