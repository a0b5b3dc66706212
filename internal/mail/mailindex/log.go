package mailindex

import (
	"context"
	"errors"
	"strconv"

	"zombiezen.com/go/sqlite"

	"trivet/internal/mail/mailindex/changelog"
	"trivet/internal/mail/mailindex/edit"
	"trivet/internal/mail/mailindex/thread"
	"trivet/storage/engine"
	"trivet/storage/mailbox"
)

// StartLog starts the change log of an account, unless it has one, so that other accounts do not
// pay for a log. When it returns, this node has applied all earlier commands.
func (x *Index) StartLog(ctx context.Context, account int64) error {
	return x.engine.Decide(ctx, kindStartLog, startLog{account})
}

type startLog struct {
	Account int64 `cbor:"1,keyasint"`
}

// applyStartLog numbers the entries from the command's first id, which is above those of any log
// that the account had before a restore.
func applyStartLog(t *engine.Tx, b startLog) (any, error) {
	return nil, t.ExecOr(
		engine.Fail("start the change log", engine.KindNotFound, "there is no such account"),
		`INSERT INTO mail_log SELECT id, ? FROM account WHERE id = ?
			ON CONFLICT DO UPDATE SET floor = floor`, t.FirstID(), b.Account)
}

// Log reads an account's change log, and its mail as of the newest entry, in one transaction.
// Messages with \Deleted do not exist for it.
type Log struct {
	changelog.Span // zero: the log has not been started
	account        int64
	old            *oldMail
}

// ReadLog calls f with the log of an account. It may call f again, and then only the results of the
// last call are valid.
func (x *Index) ReadLog(ctx context.Context, account int64, f func(*Log) error) error {
	return engine.ReadError("read changes", x.withOldMail(ctx, func(old *oldMail) error {
		span, err := changelog.ReadSpan(old.conn, account)
		if err != nil {
			return err
		}
		return f(&Log{span, account, old})
	}))
}

// Knows reports whether a client's state is the floor or an entry. A number between entries is from a lost history.
func (l *Log) Knows(entry int64) (bool, error) {
	if !l.Has(entry) || entry == l.Floor {
		return l.Has(entry), nil
	}
	return l.old.conn.Row("SELECT 1 FROM mail_change WHERE account_id = ? AND id = ?", nil, l.account, entry)
}

// Mailbox describes a mailbox as one user sees it.
type Mailbox struct {
	ID         int64
	Path       string // its name in the owner's account
	Use        mailbox.SpecialUse
	Rights     mailbox.Rights // in no order
	Subscribed bool
	SortOrder  uint32
}

// Mailboxes returns all mailboxes of the account by path, with a user's rights and settings.
func (l *Log) Mailboxes(user int64) ([]Mailbox, error) {
	return engine.ScanAll(l.old.conn, `SELECT m.id, m.name, m.special_use,
		iif(?1 = ?2, ?3, (SELECT group_concat(rights, '') FROM acl
			WHERE mailbox_id = m.id AND identifier IN (u.address, 'anyone'))),
		EXISTS (SELECT 1 FROM subscription s WHERE s.account_id = ?2
			AND s.name = iif(?1 = ?2, '', ?4 || o.address || '/') || m.name),
		(SELECT value FROM annotation a WHERE a.account_id = ?1 AND mailbox_id = m.id AND reader = ?2
			AND entry = ?5)
		FROM account o, account u, mailbox m WHERE o.id = ?1 AND u.id = ?2 AND m.account_id = ?1
		ORDER BY m.name`, func(st *sqlite.Stmt) Mailbox {
		order, _ := strconv.ParseUint(st.ColumnText(5), 10, 31) // IMAP clients may store any text
		return Mailbox{st.ColumnInt64(0), st.ColumnText(1),
			mailbox.SpecialUse(st.ColumnText(2)), mailbox.Rights(st.ColumnText(3)), st.ColumnBool(4),
			uint32(order)}
	}, l.account, user, mailbox.RightsAll, mailbox.OthersPrefix, edit.SortOrderEntry)
}

// Place names a message by its mailbox and UID.
type Place struct {
	Mailbox int64  `cbor:"1,keyasint"`
	UID     uint32 `cbor:"2,keyasint"`
}

// Item is the metadata of a message in one mailbox.
type Item struct {
	Place
	Content  int64
	Thread   string // empty if the message was removed before it was indexed, and its content is gone
	Exists   bool   // false: the fields below are not set
	Flags    mailbox.Flags
	Keywords string
	Received int64 // Unix seconds
	Size     int64
}

// Items calls visit for each message of a mailbox.
func (l *Log) Items(mailbox int64, visit func(Item)) error {
	return l.stored(changelog.Entry{Mailbox: mailbox, LastUID: 1 << 32}, visit)
}

// stored visits the messages in the range of an entry that it, or a later one, has changed.
func (l *Log) stored(e changelog.Entry, visit func(Item)) error {
	return l.items(`SELECT mailbox_id, uid, message_id, thread, flags, keywords, internal_date, size
		FROM mailbox_message WHERE mailbox_id = ? AND uid BETWEEN ? AND ? AND modseq >= ?
		AND flags & 8 = 0`, func(it Item, _ *sqlite.Stmt) { visit(it) },
		e.Mailbox, e.UID, e.LastUID, e.ModSeq)
}

// items runs a query whose first columns are those of an [Item].
func (l *Log) items(query string, visit func(Item, *sqlite.Stmt), args ...any) error {
	var failed error
	err := l.old.conn.Rows(query, func(st *sqlite.Stmt) bool {
		it := Item{Place: Place{st.ColumnInt64(0), uint32(st.ColumnInt64(1))},
			Content: st.ColumnInt64(2), Exists: !st.ColumnIsNull(4),
			Flags: mailbox.Flags(st.ColumnInt64(4)), Keywords: st.ColumnText(5),
			Received: st.ColumnInt64(6), Size: st.ColumnInt64(7)}
		name := thread.Column(st, 3).Name()
		if name == "" && it.Content != 0 {
			name, failed = l.old.name(it.Content)
		}
		if name != "" {
			it.Thread = name.ID()
		}
		visit(it, st)
		return failed == nil
	}, args...)
	return errors.Join(err, failed)
}
