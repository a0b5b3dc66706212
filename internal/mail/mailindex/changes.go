package mailindex

import (
	"cmp"
	"slices"

	"zombiezen.com/go/sqlite"

	"trivet/internal/mail/mailindex/changelog"
)

// Change is one change of a message or a mailbox.
type Change struct {
	Entry int64 // its number in the log; 0 for FlagsChanged
	Kind  changelog.Kind
	Item  // as the message is now; for a change of a mailbox, only Mailbox is set
}

// Changes returns the changes after a log entry, oldest first. The changes of flags follow all
// others, once for each message that still exists.
func (l *Log) Changes(after int64) (changes []Change, err error) {
	var stores []changelog.Entry
	err = l.items(`SELECT c.mailbox_id, c.uid, c.message_id, c.thread, flags, keywords, internal_date,
		size, c.id, kind, last_uid, c.modseq FROM mail_change c LEFT JOIN mailbox_message i
		ON i.mailbox_id = c.mailbox_id AND i.uid = c.uid AND flags & 8 = 0
		WHERE account_id = ? AND c.id > ? ORDER BY c.id`, func(it Item, st *sqlite.Stmt) {
		if kind := changelog.Kind(st.ColumnInt(9)); kind != changelog.FlagsChanged {
			changes = append(changes, Change{st.ColumnInt64(8), kind, it})
			return
		}
		stores = append(stores, changelog.Entry{Mailbox: it.Mailbox, UID: int64(it.UID),
			LastUID: st.ColumnInt64(10), ModSeq: st.ColumnInt64(11)})
	}, l.account, after)
	for _, e := range mergeRanges(stores) {
		if err == nil {
			err = l.stored(e, func(it Item) {
				changes = append(changes, Change{Kind: changelog.FlagsChanged, Item: it})
			})
		}
	}
	return changes, err
}

// mergeRanges joins the entries whose UIDs overlap, so that no message is read twice.
func mergeRanges(stores []changelog.Entry) (merged []changelog.Entry) {
	slices.SortFunc(stores, func(a, b changelog.Entry) int {
		return cmp.Or(cmp.Compare(a.Mailbox, b.Mailbox), cmp.Compare(a.UID, b.UID))
	})
	for _, e := range stores {
		n := len(merged) - 1
		if n < 0 || merged[n].Mailbox != e.Mailbox || merged[n].LastUID < e.UID {
			merged = append(merged, e)
			continue
		}
		m := &merged[n]
		m.LastUID, m.ModSeq = max(m.LastUID, e.LastUID), min(m.ModSeq, e.ModSeq)
	}
	return merged
}

// Latest returns the newest change of each kind in each mailbox after a log entry. Only Entry, Kind
// and Mailbox are set.
func (l *Log) Latest(after int64) (latest []Change, err error) {
	err = l.old.conn.Rows(`SELECT max(id), kind, mailbox_id FROM mail_change
		WHERE account_id = ? AND id > ? GROUP BY kind, mailbox_id`, func(st *sqlite.Stmt) bool {
		latest = append(latest, Change{st.ColumnInt64(0), changelog.Kind(st.ColumnInt(1)),
			Item{Place: Place{Mailbox: st.ColumnInt64(2)}}})
		return true
	}, l.account, after)
	return latest, err
}
