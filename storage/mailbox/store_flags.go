package mailbox

import (
	"errors"

	"zombiezen.com/go/sqlite"

	"trivet/internal/mail/mailindex/changelog"
	"trivet/internal/mail/mailindex/thread"
	"trivet/storage/engine"
)

// flagCount holds a mailbox's flag counters.
type flagCount struct{ unseen, deleted int64 }

// flagSQL is a message's flags after a STORE of the flags ?4, and the test whether they change.
// SQLite interprets these for each row, so each operator counts.
var flagSQL = map[FlagOp]struct{ after, changes string }{
	FlagsReplace: {"?4", "flags <> ?4"},
	FlagsAdd:     {"flags | ?4", "flags & ?4 <> ?4"},
	FlagsRemove:  {"flags & ~?4", "flags & ?4"},
}

// keywordSQL is a message's keywords after a STORE of the keywords ?8. The results for the two
// common cases are arguments, because a call of the function costs more than the rest of the row.
const keywordSQL = `CASE keywords WHEN '' THEN ?9 WHEN ?8 THEN ?10
	ELSE trivet_keywords(keywords, ?7, ?8) END`

// storeRange applies a STORE to a range of UIDs, and touches only messages that differ afterwards.
// It returns how many those are, and by how much the mailbox's counters change.
func storeRange(
	t *engine.Tx, b *storeFlags, r Range, since, modseq int64,
) (changed int, delta flagCount, err error) {
	where := " WHERE mailbox_id = ?1 AND uid BETWEEN ?2 AND ?3"
	if b.UnchangedSince > 0 {
		where += " AND modseq <= ?5"
	}
	args := []any{b.Mailbox, r.First, r.Last, b.Flags, since, modseq}
	each, uniform := b.deltaOfEach()
	if !uniform {
		if delta, err = countFlips(t, b.Op, where, args); err != nil {
			return 0, delta, err
		}
	}
	set, differs := "flags = "+flagSQL[b.Op].after, flagSQL[b.Op].changes
	if b.Keywords != "" || b.Op == FlagsReplace {
		set += ", keywords = " + keywordSQL
		differs += " OR keywords <> " + keywordSQL
		args = append(args, b.Op, b.Keywords, changeKeywords("", b.Op, b.Keywords),
			changeKeywords(b.Keywords, b.Op, b.Keywords))
	}
	// OR FAIL spares a copy of each page: what fails is undone with its command.
	changed, err = t.DB.Exec("UPDATE OR FAIL mailbox_message SET modseq = ?6, "+set+where+
		" AND ("+differs+")", args...)
	if uniform {
		delta = flagCount{each.unseen * int64(changed), each.deleted * int64(changed)}
	}
	return changed, delta, err
}

// logDeleted logs the messages in a range that a STORE is about to mark \Deleted as removed, and
// those that it unmarks as added.
func logDeleted(t *engine.Tx, log *changelog.Writer, b *storeFlags, r Range, since int64) error {
	named := b.Flags&FlagDeleted != 0
	if !log.Active() || !named && b.Op != FlagsReplace {
		return nil
	}
	kind, from := changelog.MessageAdded, deletedItems
	if named && b.Op != FlagsRemove {
		kind, from = changelog.MessageRemoved, allItems+" AND flags & 8 = 0"
	}
	var failed error
	err := t.DB.Rows("SELECT uid, message_id, thread FROM "+from+
		" AND uid BETWEEN ? AND ? AND modseq <= ? ORDER BY uid", func(st *sqlite.Stmt) bool {
		failed = log.Add(changelog.Entry{Kind: kind, Mailbox: b.Mailbox, UID: st.ColumnInt64(0),
			Message: st.ColumnInt64(1), Thread: thread.Column(st, 2)})
		return failed == nil
	}, b.Mailbox, r.First, r.Last, since)
	return errors.Join(err, failed)
}

// deltaOfEach returns how each message that a STORE changes alters the counters, if all do so
// alike. That spares marking as read or deleted a pass over the rows.
func (b *storeFlags) deltaOfEach() (each flagCount, uniform bool) {
	sign := int64(1)
	if b.Op == FlagsRemove {
		sign = -1
	}
	switch {
	case b.Op == FlagsReplace:
		return each, false
	case b.Flags == FlagSeen && b.Keywords == "":
		return flagCount{unseen: -sign}, true
	case b.Flags == FlagDeleted && b.Keywords == "":
		return flagCount{deleted: sign}, true
	}
	return each, b.Flags&(FlagSeen|FlagDeleted) == 0
}

// countFlips computes how a STORE will alter the counters.
func countFlips(t *engine.Tx, op FlagOp, where string, args []any) (delta flagCount, err error) {
	after := "(" + flagSQL[op].after + ")"
	// The last column only makes the statement take all arguments.
	_, err = t.DB.Row("SELECT sum((flags & 1) - ("+after+" & 1)), sum(("+after+
		" & 8) - (flags & 8)) / 8, ?6 FROM mailbox_message"+where, func(st *sqlite.Stmt) {
		delta = flagCount{st.ColumnInt64(0), st.ColumnInt64(1)}
	}, args...)
	return delta, err
}
